/* source_offsets.h - reads the log starts or the ends of the source's partitions. */
#pragma once
#include "broker/mirror/manager/task.h"

enum source_bound { SOURCE_LOG_START = -2, SOURCE_LOG_END = -1 }; /* as in ListOffsets */

/* Queues the partitions by leader.  Returns their offsets by number, in the round's arena; each
 * is `fallback` unless its leader responds. */
Weir__MirrorPartitionEnd **source_offsets_queue(struct mirror_task *, struct task_list *queues,
						const struct metadata_response_topic *,
						int64_t fallback);
void source_offsets_read(struct mirror_task *, const struct task_list *queues, enum source_bound);
