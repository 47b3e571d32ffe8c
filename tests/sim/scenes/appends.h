/* appends.h - scenes about appends that wait for a disk. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

extern const struct scene append_scenes[];
