/* retention.h - one wrong clock, brokers whose files differ, and the rule that no record is deleted
 * before its time by the true clock and the most lenient setting (72). */
#pragma once
#include "tests/sim/check.h"
#include "tests/sim/nemesis.h"

void retention_draw_swarm(struct swarm *, uint64_t seed);
void retention_set_up(const struct swarm *, struct cluster *); /* after brokers and topics */
void retention_begin(const struct swarm *, struct cluster *);  /* before the first fault */
void retention_draw_wrong_clock(struct fault *, const struct swarm *, struct prng *);
void check_retention(const struct spot *); /* before the view forgets deleted batches */
