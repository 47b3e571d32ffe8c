/* switch_rules.h - the state machine of promotions and failovers, for one topic.
 *
 *   promote    DRAINING <-> STOPPING -> PROMOTED; past the deadline, back to ACTIVE
 *   failover   FAILING_OVER -> FAILED_OVER
 *
 * The state is in the metadata, and each step rests on the facts of one round that began in that
 * state.  A manager that starts with an empty memory therefore only takes longer. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/base/base.h"
#include "common/meta/mirror_status.h"

#define SWITCH_QUIET_MS 3000 /* the source's ends must not move for this long */
#define SWITCH_WHY_MAX 640

struct switch_partition {
	/* From the leader here.  False: it did not respond in the present epoch and generation. */
	bool has_status, is_settled;
	enum mirror_partition_state state;
	struct str reason;
	int32_t leader_epoch, source_epoch;
	int64_t high_watermark, last_stable, log_end, highest_producer_id;
	int64_t fetched_end;     /* the source's high watermark in the leader's last fetch */
	int64_t truncate_offset; /* if it has diverged */
	bool is_unchecked;       /* it may have diverged without knowing it yet */
	/* From the source's leader, after the offsets were copied. */
	bool has_source_end;
	int64_t source_end;
};
struct switch_facts {
	Weir__MirrorTopicState state;
	int64_t now_ms; /* monotonic */
	bool is_overdue;
	const struct switch_partition *partitions;
	int32_t n_partitions;
	const char *source_problem;  /* why the source could not be asked, or NULL */
	bool is_described;           /* the partitions and configs here are the source's */
	const char *offsets_problem; /* why some group's offsets may be missing, or NULL */
	struct str moving_group;     /* its offsets of the topic changed lately; or null */
	bool has_final_offsets;      /* all are stored, and none lies beyond a log's end */
};
struct switch_memory { /* zeroed at first */
	bool has_ends, has_seen_writes;
	uint64_t ends_hash;
	int64_t ends_since_ms;
};
struct switch_decision {
	Weir__MirrorTopicState state; /* the next one, or the same */
	char why[SWITCH_WHY_MAX];     /* what it waits for, or why it goes back; else empty */
};

void switch_decide(struct switch_memory *, const struct switch_facts *, struct switch_decision *);
