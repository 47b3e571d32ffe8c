/* mirror_run.h - `weir-sim --mirror`, and the scenes with two sites. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

/* The seed draws the options, the faults and the switches.  Returns when everything held. */
void mirror_run_play(uint64_t seed, bool is_loud, bool is_brief, struct outcome *);

extern const struct scene mirror_scenes[];
