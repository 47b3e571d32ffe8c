/* tiering.h - runs with `--tiered yes`: their options, the store's faults, and an operator who
 * switches tiering on and off.  check_tier.h has the rules. */
#pragma once
#include "tests/sim/faults/strike.h"

/* Before the brokers start.  Failed writes complete within a quarter of abandoned_ms. */
void tiering_add_store(struct cluster *, int64_t task_ms, int64_t abandoned_ms, int64_t trash_ms);

void tiering_draw_swarm(struct swarm *, uint64_t seed);
void tiering_set_up(const struct swarm *, struct cluster *);
void tiering_draw_fault(struct fault *, const struct swarm *, struct prng *);
strikes tiering_fail_store, tiering_slow_store, tiering_crash_writer, tiering_change_configs;
void tiering_heal(struct cluster *);
