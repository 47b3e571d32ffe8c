/* trash.h - asks the brokers about their trash (trash/trash.h). */
#pragma once
#include "controller/cli/model/trash/trash_plan.h"
#include "controller/cli/client/view.h"

struct trash_list {
	struct trash_item *items; /* in cli->mem, the oldest first */
	int32_t n_items;
	const struct trash_item *all; /* as they were before a command selected some */
	int32_t n_all;
	int32_t n_silent, n_too_old; /* brokers; stderr names them */
	bool lacks_store;            /* the cluster is tiered, and no controller responds */
};
/* topic NULL: all.  An exit code; CLI_OK also when only some brokers answered. */
must_check int trash_collect(struct cli *, const struct view *, const char *topic,
			     struct trash_list *);
/* For a list with lacks_store: prints what is missing, and returns the exit code. */
int trash_report_missing_store(struct cli *);

struct trash_change { /* a request that stages or purges */
	int32_t broker;
	Weir__TrashRequest request;
	const Weir__TrashEntries *result;
};
/* The brokers work concurrently.  Prints the errors, and returns an exit code. */
must_check int trash_send_changes(struct cli *, struct trash_change *, int n);
/* partition -1: all of the item. */
must_check int trash_purge_item(struct cli *, const struct view *, const struct trash_item *,
				int32_t partition);
/* After a purge: waits for the removals that brokers have scheduled, and prints on stderr which
 * files may still hold the records. */
void trash_report_remnants(struct cli *, const struct view *, const char *topic, struct uuid id,
			   enum trash_kind, int32_t partition);

/* For --purge: what `topics delete` and `topics trim` have just put there.  `code` is the exit code
 * of the deletion, and counts first. */
must_check int trash_purge_deleted(struct cli *, const Weir__Response *, int code);
must_check int trash_purge_trimmed(struct cli *, const struct view *, const struct image_topic *,
				   int32_t partition);
/* For their dry runs: fails if the purge would be incomplete. */
must_check int trash_check_purge(struct cli *, const struct view *, const char *topic);
/* Disk space of the entries that expire; 0 if the broker does not tell. */
int64_t trash_sum_bytes(struct cli *, const struct image_broker *);

/* Creates the topic `name` from the item, and prints the result (trash_restore.c). */
must_check int trash_restore_item(struct cli *, const struct view *, const struct trash_list *,
				  const struct trash_item *, const char *name);
