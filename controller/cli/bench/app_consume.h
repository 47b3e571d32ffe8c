/* app_consume.h - the consumers of `weir bench app`, with incremental fetch sessions (KIP-227).
 *
 * The consumers of a subscription get equal ranges of the partitions, and join no group. */
#pragma once
#include "controller/cli/bench/app_link.h"

struct app_cursor;
struct app_consumers {
	struct app_clients clients; /* by subscription, then consumer */
	struct app_cursor *cursors; /* by subscription, then partition */
	int32_t n_cursors;
	uint32_t *expected; /* record numbers, by subscription, then producer, then partition */
};

void app_consumers_init(struct app_consumers *, struct bench_run *);
void app_consumers_fini(struct app_consumers *);
void app_consumers_follow_leaders(struct app_consumers *);
/* Returns a link that still has to find a start offset, or NULL. */
const struct app_link *app_consumers_find_unready(const struct app_consumers *);
/* Returns how many acknowledged records the subscriptions together have yet to read. */
int64_t app_consumers_count_lag(const struct app_consumers *);
