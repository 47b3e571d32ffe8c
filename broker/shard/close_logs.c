/* close_logs.c - closes the logs of all shards when the broker stops cleanly.
 *
 * Each log needs several syncs of its own.  Where a log directory has many that were written to,
 * they are first prepared without any, and one sync of the file system then serves them all. */
#include "broker/shard/close_logs.h"

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/move.h"
#include "common/base/log.h"

/* A sync of the file system also waits for what other programs have written. */
#define SYNC_ALL_MIN 64

struct closing {
	struct job job;
	struct partition *p;
	bool is_prepared, is_synced;
};

static bool is_writable(struct partition *p)
{
	return p->state == PARTITION_OPEN && !plog_failed(p->log) &&
	       !atomic_load(&p->shard->broker->dirs->v[p->dir].offline);
}

/* After a failure the log is closed in the ordinary way, which also reports it. */
static void prepare_log(struct job *job)
{
	struct closing *c = CONTAINER_OF(job, struct closing, job);

	former_retention_persist_now(c->p);
	c->is_prepared = !plog_prepare_close(c->p->log) && !persist_epochs_now(c->p) &&
			 !persist_producers_unsynced(c->p);
}

static void close_log(struct job *job)
{
	struct closing *c = CONTAINER_OF(job, struct closing, job);

	move_close(c->p);
	partition_close(c->p, c->is_synced);
}

static void sync_directory(struct env *env, const struct dirs *dirs, int dir, struct closing *v,
			   size_t n)
{
	struct job *first = NULL;
	int32_t n_written = 0;

	for (size_t i = 0; i < n; i++) {
		if (v[i].p->dir != dir || !is_writable(v[i].p) || plog_end(v[i].p->log) == 0)
			continue;
		v[i].job = (struct job){ .work = prepare_log, .next = first };
		first = &v[i].job;
		n_written++;
	}
	if (n_written < SYNC_ALL_MIN)
		return;
	env_work_all(env, first);
	if (env->files->sync_all(env, dirs->v[dir].path) != ERR_OK)
		return;
	log_info("dirs", "logs synced together", F_Z("dir", dirs->v[dir].path),
		 F_I64("logs", n_written));
	for (size_t i = 0; i < n; i++)
		if (v[i].p->dir == dir)
			v[i].is_synced = v[i].is_prepared;
}

void broker_close_logs(struct broker *b)
{
	struct env *env = b->shards[0]->env;
	struct job *first = NULL;
	struct closing *v;
	size_t n = 0;

	for (int i = 0; i < b->n_shards; i++)
		n += b->shards[i]->partitions.n;
	v = mem_alloc(sizeof(*v) * (n + 1));
	n = 0;
	for (int i = 0; i < b->n_shards; i++) {
		/* From here on several threads close the shard's logs. */
		open_files_leave_all(&b->shards[i]->files);
		MAP_FOR (slot, &b->shards[i]->partitions)
			v[n++].p = slot->value;
	}
	for (int dir = 0; env->files->sync_all && dir < b->dirs->n; dir++)
		sync_directory(env, b->dirs, dir, v, n);
	for (size_t i = 0; i < n; i++) {
		v[i].job = (struct job){ .work = close_log, .next = first };
		first = &v[i].job;
	}
	env_work_all(env, first);
	mem_free(v);
}
