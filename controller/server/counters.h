/* counters.h - counts leader and ISR changes in committed records, for /metrics.  Only the
 * active one counts what happens to partitions, so that sums over all controllers are right. */
#pragma once
#include "common/meta/image.h"

enum counters_cause {
	COUNTERS_FAILURE,
	COUNTERS_SHUTDOWN,
	COUNTERS_OPERATOR,
	COUNTERS_PREFERRED,
	COUNTERS_REASSIGNMENT,
	COUNTERS_RETURN,
	COUNTERS_UNCLEAN,
	COUNTERS_CAUSES
};
extern const char *const counters_cause_names[COUNTERS_CAUSES];

struct node_counters {
	int64_t leaders[COUNTERS_CAUSES]; /* partitions that got another one */
	int64_t isr_shrinks, isr_expands;
	int64_t leaderless_us;      /* of all partitions, added up */
	int64_t records, commit_ms; /* from their decision on, added up */
	int32_t n_leaderless;       /* since at_us */
	int64_t at_us;
	bool is_counted; /* n_leaderless is the image's */
};
/* Of what this one has decided itself, before the record is applied to the image. */
void counters_record(struct node_counters *, const struct image *, const Weir__MetadataRecord *,
		  int64_t wall_ms);
/* When records were applied, and before leaderless_us is read. */
void counters_settle(struct node_counters *, const struct image *, bool is_active, int64_t now_us);
