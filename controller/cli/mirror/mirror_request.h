/* mirror_request.h - sends an operator's changes of mirrors to the controller.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"

#define ORDER(name) WEIR__ALTER_MIRROR_TOPICS__ACTION__##name

/* protobuf-c's messages have no const. */
static inline char *mirror_text(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* `what` begins the error: "create mirror dr". */
must_check int mirror_send_record(struct cli *, Weir__AlterMirror__Action, Weir__MirrorRecord *,
				  bool validate_only, const char *what);
/* Splits "host:port,host:port" into the record. */
void mirror_set_addresses(struct cli *, Weir__MirrorRecord *, const char *addresses);

/* A request in cli->mem with space for n_topics.  Without topics it is about the whole mirror. */
Weir__AlterMirrorTopics *mirror_orders_new(struct cli *, const char *mirror,
					   Weir__AlterMirrorTopics__Action, int n_topics);
/* The same with the topics that the command line names; --dry-run only validates. */
Weir__AlterMirrorTopics *mirror_orders_from_args(struct cli *, Weir__AlterMirrorTopics__Action);
Weir__MirrorTopicOrder *mirror_orders_add_topic(struct cli *, Weir__AlterMirrorTopics *,
						const char *topic, int32_t n_partitions);
Weir__MirrorPartitionOrder *mirror_orders_add_partition(struct cli *, Weir__MirrorTopicOrder *,
							int32_t partition);
/* `verb` begins the error: "pause". */
must_check int mirror_send_orders(struct cli *, Weir__AlterMirrorTopics *, const char *verb);
