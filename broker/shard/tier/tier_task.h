/* tier_task.h - keeps the remote logs of a shard: those of the partitions that it leads, and its
 * share of those of deleted topics.  broker/core/tier/tier_plan.h decides each step. */
#pragma once
#include "broker/shard/partition/discard.h"

struct image;
struct remote_log;

/* Asks a leader to raise its log start, for DeleteRecords or a mirror.  Call it before every such
 * trim; it waits neither for an upload nor for the store, and may be repeated.
 *
 * True: the remote log is open.  The task retries until the image shows the new start.  It gives up
 * when the leadership is lost, the log is truncated below `offset`, or the remote log is closed.
 * False: the caller trims the local log.  If a remote log opens meanwhile, the task raises its
 * start before it uploads anything. */
bool tier_task_raise_start(struct partition *, int64_t offset, struct discard);

/* These do nothing without an object store. */
void tier_tasks_start(struct shard *);
void tier_tasks_note_image(struct shard *, const struct image *was);
void tier_tasks_note_row(struct shard *, const struct remote_log *); /* it changed or went */
void tier_tasks_stop(struct shard *);
void tier_tasks_free(struct shard *); /* after the partitions */

/* partition_listeners.c */
void tier_task_lead(struct partition *);
void tier_task_refresh(struct partition *); /* its configs or its remote log have changed */
void tier_task_leave(struct partition *, enum kerr);
void tier_task_note_truncation(struct partition *, int64_t offset);
