/* open_transactions.h - the transactions that a failover aborts, and where they may be committed.
 *
 * Partitions are copied independently, so a commit marker may have reached one and not another.
 * Markers do not name their transaction.  A commit marker of the same producer in another partition
 * counts if it has a later producer epoch, or is younger than the last record that is open. */
#pragma once
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/name_list.h"

struct open_transaction { /* its part in one partition */
	const char *topic;
	int32_t partition;
	int64_t producer_id, first_offset;
	bool is_aborted;
	bool is_checked; /* all other partitions were searched for its commit marker */
	struct name_list committed_in;
	int64_t last_timestamp_ms; /* -1: unknown */
	int32_t producer_epoch;
};

struct open_transactions { /* in cli->mem, by producer id; a zeroed one is empty */
	struct open_transaction *v;
	int32_t n;
};

/* Adds those of the reports that are new, and notes which have been aborted. */
void open_transactions_collect(struct open_transactions *, const struct mirror_state *);
/* Searches the mirror's copies for the commit markers, for some seconds at most. */
void open_transactions_find_commits(struct open_transactions *, const struct mirror_state *);
void open_transactions_print(struct cli *, const struct open_transactions *);
void open_transactions_write_json(struct json *, struct cli *, const struct open_transactions *);
