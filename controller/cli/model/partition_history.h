/* partition_history.h - a partition's leader and ISR changes, read from the metadata log.
 *
 * Every PartitionChange carries a time and a reason.  If the log no longer reaches back to the
 * partition's creation, the history starts at its oldest record, and leader epochs are counted back
 * from the current one. */
#pragma once
#include "controller/cli/client/view.h"

/* The partition after one record about it. */
struct partition_event {
	int64_t offset, time_ms; /* time -1: not recorded */
	const char *reason;
	bool is_creation, sets_leader, sets_isr, knows_isr;
	int32_t leader, leader_epoch;
	struct image_ids isr;
};

struct partition_history {
	const struct image_topic *topic;
	int32_t partition;
	struct partition_event *events;
	int n;
	int64_t log_start;
	bool is_whole; /* from its creation */
};

/* The story of the partition that cli->args[0] names, and the cluster as it is; an exit code.  The
 * view is the caller's to end, whatever came of it. */
must_check int partition_history_load(struct cli *, struct view *, struct partition_history *);
/* On stderr, when the story has no beginning. */
void partition_history_note_beginning(const struct partition_history *);
