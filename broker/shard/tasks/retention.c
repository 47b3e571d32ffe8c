/* retention.c - old segments go: renamed here on the shard, unlinked in a job. */
#include "broker/shard/tasks/retention.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/trash.h"
#include "common/base/log.h"

struct purge_job {
	struct job job;
	struct partition *p;
	int64_t now_ms;
};

static enum err keep_producers(struct partition *, int64_t now_ms, int64_t *bound);
static void purge_work(struct job *);
static void purge_done(struct job *);
static void apply_retention(struct partition *);

void retention_look(struct partition *p, bool is_due)
{
	former_retention_persist(p);
	if (is_due || trash_is_urgent(p->shard->broker, p->dir))
		apply_retention(p);
}

static void apply_retention(struct partition *p)
{
	int64_t now_ms = env_wall_ms(p->shard->env), start = plog_start(p->log);
	int64_t bound = p->replica.high_watermark;
	int32_t n = 0;
	struct purge_job *j;
	enum err e;

	if (atomic_load(&p->shard->broker->dirs->v[p->dir].offline))
		return; /* nothing is changed there any more */
	e = keep_producers(p, now_ms, &bound);
	if (!e)
		e = discard_old_segments(p, bound, &n);
	if (partition_note_full(p, e)) {
		partition_start_moved(p); /* some may be gone */
		return;                   /* the next round tries again */
	}
	if (e) {
		partition_fail(p, e);
		return;
	}
	if (n > 0 && plog_start(p->log) > start)
		log_info("retention", "deleted old segments", F_Z("partition", p->dir_name),
			 F_I64("segments", n), F_I64("from", start),
			 F_I64("log_start", plog_start(p->log)));
	partition_start_moved(p);
	if (!plog_has_doomed(p->log))
		return;
	j = mem_alloc(sizeof(*j));
	*j = (struct purge_job){ .job = { .work = purge_work, .done = purge_done },
				 .p = p,
				 .now_ms = trash_is_urgent(p->shard->broker, p->dir) ? INT64_MAX
										     : now_ms };
	p->n_jobs++;
	partition_submit(p, &j->job);
}

/* Without their records a snapshot is all that a restart knows producers by.  A full disk must not
 * keep what is deleted to make room; descriptors come back.  While snapshots are being written,
 * only segments go whose successors have theirs. */
static enum err keep_producers(struct partition *p, int64_t now_ms, int64_t *bound)
{
	enum err e = ERR_OK;

	if (producers_count(&p->producers) == 0)
		return ERR_OK;
	if (persist_is_busy(p))
		*bound = p->lacks_producers ? 0 : i64_min(*bound, persist_busy_at(p) - 1);
	else if (p->lacks_producers || plog_expires(p->log, *bound, now_ms))
		e = persist_producers_now(p);
	return e != ERR_NOFILES && partition_note_full(p, e) ? ERR_OK : e;
}

static void purge_work(struct job *job)
{
	struct purge_job *j = CONTAINER_OF(job, struct purge_job, job);

	plog_purge(j->p->log, j->now_ms);
}

static void purge_done(struct job *job)
{
	struct purge_job *j = CONTAINER_OF(job, struct purge_job, job);

	partition_job_back(j->p);
	mem_free(j);
}
