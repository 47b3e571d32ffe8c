/* stage_batch.h - stages the replicas of one request in one log directory (trash_stage.h).
 *
 * A replica takes about ten syncs in a row, so several jobs share the batch.  They stop at the
 * first error. */
#pragma once
#include <stdatomic.h>

#include "broker/shard/base/broker.h"
#include "broker/shard/trash/trash_index.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/arena.h"
#include "common/env/env.h"

#define STAGE_BATCH_JOBS 4 /* half of a directory's threads, by default */

struct stage_task {
	const Weir__TrashStage *request;
	const struct trash_source *sources;
	struct uuid topic_id, unique;
	enum err err;
	bool is_staged;
	char name[LOGDIR_NAME_MAX]; /* once it is staged */
};

struct stage_batch {
	const struct broker *broker;
	int dir;
	int64_t copied_bytes;
	struct stage_task *tasks;
	size_t n_tasks;
	void (*done)(struct stage_batch *); /* on the submitting shard, after the last job */

	_Atomic size_t next;
	_Atomic bool has_failed;
	int n_running;
	struct stage_worker {
		struct job job;
		struct stage_batch *batch;
	} workers[STAGE_BATCH_JOBS];
};

void stage_batch_init(struct stage_batch *, const struct broker *, int dir, struct arena *,
		      size_t tasks_max);
/* For each replica of the request, in the job that has the directory's index.  It becomes a task if
 * its last source is in this directory; earlier ones lie elsewhere if it has moved.  The request
 * and the sources must outlast the batch.  ERR_INVALID: the topic id is malformed, or the batch has
 * this partition already, so that two jobs could work on the same files. */
must_check enum err stage_batch_add(struct stage_batch *, struct trash_index *,
				    const Weir__TrashStage *, const struct trash_source *,
				    struct prng *);
/* The batch must have a task. */
void stage_batch_submit(struct stage_batch *, struct env *, void (*done)(struct stage_batch *));
