/* slow_links.h - a node whose name lookups are slow, or that is far from all other machines. */
#pragma once
#include "tests/sim/faults/strike.h"

void slow_links_draw_swarm(struct swarm *, uint64_t seed);
/* FAULT_LOOKUP and FAULT_DISTANT. */
void slow_links_draw_fault(struct fault *, const struct swarm *, struct prng *);
bool slow_links_strike(struct strike *);
