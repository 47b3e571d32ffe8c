/* late_writes.h - finds the records that the source takes in topics that are promoted here.
 *
 * It stops when the mirror ends: the source may then be off, or copy this cluster's records. */
#pragma once
#include "broker/mirror/manager/task.h"

struct late_writes { /* of one round; zeroed: empty */
	struct task_list topics, queues;
};

/* Adds the topic if it is to be watched.  `in` is the source's topic that `copy` was made from. */
void late_writes_add_topic(struct mirror_task *, struct late_writes *,
			   const struct image_topic *copy,
			   const struct metadata_response_topic *in);
/* Two steps of a round. */
void late_writes_read_ends(struct mirror_task *, const struct late_writes *);
void late_writes_note_problems(struct mirror_task *, const struct late_writes *);
