/* scene_silent.h - scenes about those who say nothing, and what they need. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

extern const struct scene silent_scenes[], slow_scenes[], slow_disk_scenes[], cold_read_scenes[];

/* What is sent on the connections that they have vanishes, and nobody is told; new ones work. */
void lose_ways(struct stage *, int a, int b);
