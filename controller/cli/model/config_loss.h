/* config_loss.h - the records that a change of retention, compaction or tiering would delete.
 *
 * Leaders are asked with ListOffsets and DescribeLogDirs.  The figures are of one replica, and are
 * upper estimates: retention deletes whole segments only.  Bytes are in proportion to offsets. */
#pragma once
#include "controller/cli/model/configs.h"

struct topic_loss {
	struct str topic;
	int64_t records, of_records;
	int64_t bytes;       /* -1: unknown */
	int32_t n_unchecked; /* partitions whose leader gave no figures */
	const char *reason;
};
struct config_loss { /* in cli->mem, but for the names: they are the view's */
	bool is_relevant; /* the change has a key that can delete records */
	bool is_partial;  /* ACLs hide topics, or their configs, that it may affect */
	struct topic_loss *v;
	int32_t n;
};

void config_loss_find(struct cli *, struct view *, const Weir__AlterConfigsResource *,
		      struct config_loss *);
/* Prints one warning per topic on stderr; verb: "would be", "will be". */
void config_loss_warn(struct cli *, const struct config_loss *, const char *verb);
const char *config_loss_json(struct cli *, const struct config_loss *);
