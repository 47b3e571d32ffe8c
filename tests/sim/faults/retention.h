/* retention.h - one wrong clock, and brokers whose files differ; check_retention.c has the rule. */
#pragma once
#include "tests/sim/swarm.h"

void retention_draw_swarm(struct swarm *, uint64_t seed);
void retention_set_up(const struct swarm *, struct cluster *); /* after brokers and topics */
void retention_begin(const struct swarm *, struct cluster *);  /* before the first fault */
void retention_draw_wrong_clock(struct fault *, const struct swarm *, struct prng *);
