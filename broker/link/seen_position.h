/* seen_position.h - how far this broker has seen the metadata log, kept across restarts; lives on
 * shard 0.
 *
 * The position goes into every log directory before an image reaches the shards: one small write
 * to the page cache for each metadata push, synced in the background.  So after a stop or a kill it
 * is exact: every replica on disk was assigned at or before it.  After a power loss, or in a copy
 * of the directory, it may be older than the replicas.  It then still tells an outdated controller,
 * but it cannot prove that a record removed a replica.
 *
 * A failed write is retried, and is no reason to stop or to fail the directory. */
#pragma once
#include "broker/log/format/position_file.h"
#include "broker/shard/base/broker.h"

struct seen {
	struct broker *broker;
	struct env *env;
	struct history_position position;
	bool is_exact;        /* no replica on disk is unaccounted for at this position */
	int64_t broker_epoch; /* as written */
	struct file *files[BROKER_DIRS_MAX];
	struct timer timer;
	struct job job;
	struct file *syncing[BROKER_DIRS_MAX]; /* the job's */
	bool is_name_synced[BROKER_DIRS_MAX];  /* likewise */
	bool is_syncing, must_retry, is_stopped;
};

void seen_open(struct seen *, struct broker *); /* reads the log directories; blocks */
void seen_save(struct seen *, int64_t broker_epoch); /* after a change of position or is_exact */
void seen_stop(struct seen *);
void seen_close(struct seen *); /* when no job runs any more; blocks */
