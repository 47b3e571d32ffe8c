/* log_starts.h - reads where the source's logs begin before their topic is created here.  Records
 * that the source deletes later are then a gap, even in a copy that is still empty. */
#pragma once
#include "broker/mirror/manager/task.h"

/* Gives the creation a start for each partition, and queues them for their leaders. */
void log_starts_queue(struct mirror_task *, struct task_list *queues, Weir__MirrorTopicChange *,
		      const struct metadata_response_topic *);
/* A start that cannot be read stays 0, so that no gap is hidden. */
void log_starts_read(struct mirror_task *, const struct task_list *queues);
