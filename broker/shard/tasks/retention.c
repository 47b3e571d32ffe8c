/* retention.c - see retention.h.
 *
 *   step (borrows the log, renames one segment) -> sync of the directory -> step ... -> purge
 *
 * The first step raises the log start past all expired segments.  The syncs and the purge take most
 * of the time, and the partition is served while they run. */
#include "broker/shard/tasks/retention.h"

#include <stdatomic.h>

#include "broker/log/retention.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/trash.h"
#include "common/base/log.h"

struct retention_run {
	struct log_change change;
	struct discard_expiry expiry;
	struct producers_copy *snapshot; /* NULL: this step needs none */
	bool lacks_snapshot;
	enum err snapshot_err;
	int32_t n_expired;
	struct env *env;
	struct job sync;
	enum err sync_err;
	int dir;
	char path[PARTITION_PATH_MAX];
};
struct purge_job {
	struct job job;
	struct partition *p;
	struct plog_purge *purge;
};

static bool is_served(const struct partition *p)
{
	return p->state == PARTITION_OPEN && !p->is_dropped;
}

/* ---- the purge ------------------------------------------------------------------------------- */

static void run_purge(struct job *job)
{
	plog_purge_work(CONTAINER_OF(job, struct purge_job, job)->purge);
}

static void end_purge(struct mail *mail)
{
	struct purge_job *j = CONTAINER_OF(mail, struct purge_job, job.mail);

	mail->fn = end_purge;
	if (log_change_defer(j->p, mail))
		return;
	plog_purge_end(j->p->log, j->purge);
	j->p->discarding.is_retaining = false;
	partition_job_back(j->p);
	mem_free(j);
}

static void on_purged(struct job *job)
{
	end_purge(&job->mail);
}

static void start_purge(struct partition *p)
{
	bool is_urgent = trash_is_urgent(p->shard->broker, p->dir);
	struct plog_purge *purge =
		plog_purge_begin(p->log, is_urgent ? INT64_MAX : env_wall_ms(p->shard->env),
				 p->durable_start.offset);
	struct purge_job *j;

	if (!purge)
		return;
	j = mem_alloc(sizeof(*j));
	*j = (struct purge_job){ .job = { .work = run_purge, .done = on_purged },
				 .p = p,
				 .purge = purge };
	j->job.priority = is_urgent ? JOB_URGENT : JOB_BACKGROUND;
	p->discarding.is_retaining = true;
	p->n_jobs++;
	partition_submit(p, &j->job);
}

static void release_files(struct partition *p)
{
	plog_close_unused(p->log);
	start_purge(p);
}

void retention_resume_purge(struct partition *p)
{
	if (is_served(p) && !p->shard->is_stopping && !p->discarding.is_retaining &&
	    !plog_is_lent(p->log))
		start_purge(p);
}

/* ---- the steps ------------------------------------------------------------------------------- */

/* Without their records, a restart knows producers only by a snapshot.  While snapshots are being
 * written, only segments go whose successors have theirs.  Returns whether a job is needed. */
static bool plan_step(struct partition *p, struct discard_expiry *x, bool *needs_snapshot)
{
	bool has_producers = producers_count(&p->producers) > 0;
	int32_t n;

	x->now_ms = env_wall_ms(p->shard->env);
	x->bound = p->replica.high_watermark;
	if (has_producers && persist_is_busy(p))
		x->bound = p->lacks_producers ? 0 : i64_min(x->bound, persist_busy_at(p) - 1);
	n = discard_plan_expiry(x, p);
	*needs_snapshot = has_producers && !persist_is_busy(p) &&
			  (p->lacks_producers || n == plog_segments(p->log));
	return n > 0 || *needs_snapshot || plog_failed(p->log);
}

static bool begin_step(struct log_change *c)
{
	struct retention_run *r = CONTAINER_OF(c, struct retention_run, change);
	struct partition *p = c->p;
	enum err doubt;
	bool needs_snapshot;

	if (p->shard->is_stopping)
		return false;
	if ((doubt = partition_know_producers(p)) && doubt != ERR_NOSPACE)
		return false;
	if (!plan_step(p, &r->expiry, &needs_snapshot)) {
		discard_end_expiry(&r->expiry, p, ERR_OK);
		return false;
	}
	discard_begin_expiry(&r->expiry, p);
	if (needs_snapshot && !doubt) {
		r->snapshot = producers_copy(p, plog_end(p->log));
		producers_copy_add_aborts(r->snapshot, p, p->log);
		r->lacks_snapshot = p->lacks_producers;
	}
	return true;
}

/* A full disk must not keep the segments that are deleted to free it; descriptors come back. */
static enum err run_step(struct log_change *c, struct plog *log)
{
	struct retention_run *r = CONTAINER_OF(c, struct retention_run, change);

	if (r->expiry.is_continued && !r->sync_err)
		plog_note_delete_synced(log);
	r->snapshot_err = ERR_OK;
	plog_set_config(log, &r->expiry.allowed); /* local retention may be shorter */
	if (r->snapshot &&
	    (r->lacks_snapshot || plog_expires(log, r->expiry.bound, r->expiry.now_ms)))
		r->snapshot_err = producers_copy_write(r->env, r->snapshot);
	if (r->snapshot_err && r->snapshot_err != ERR_NOSPACE)
		return r->snapshot_err;
	return discard_run_expiry(&r->expiry, log, &r->n_expired);
}

static void run_sync(struct job *job)
{
	struct retention_run *r = CONTAINER_OF(job, struct retention_run, sync);

	r->sync_err = r->env->files->sync_dir(r->env, r->path);
}

static void on_synced(struct job *job)
{
	struct retention_run *r = CONTAINER_OF(job, struct retention_run, sync);
	struct partition *p = r->change.p;

	if (r->sync_err && is_served(p) && p->dir == r->dir && !partition_note_full(p, r->sync_err))
		partition_fail(p, r->sync_err);
	r->expiry.is_continued = true;
	log_change_submit(p, &r->change);
	partition_job_back(p);
}

static void submit_sync(struct retention_run *r, struct partition *p)
{
	r->sync = (struct job){ .work = run_sync, .done = on_synced, .lane = LANE_BULK };
	r->dir = p->dir;
	partition_path(p, r->path);
	p->n_jobs++;
	partition_submit(p, &r->sync);
}

/* After a shortage the next check retries. */
static void apply_step(struct retention_run *r, struct partition *p, enum err e)
{
	discard_end_expiry(&r->expiry, p, e);
	if (r->snapshot) {
		p->lacks_producers &= !r->lacks_snapshot || r->snapshot_err;
		(void)partition_note_full(p, r->snapshot_err);
		producers_copy_free(r->snapshot);
		r->snapshot = NULL;
	}
	if (is_served(p) && e && !partition_note_full(p, e))
		partition_fail(p, e);
	if (!is_served(p))
		return;
	if (!e && plog_start(p->log) > p->replica.log_start)
		log_info("retention", "deleted old segments", F_Z("partition", p->dir_name),
			 F_I64("segments", r->n_expired), F_I64("from", p->replica.log_start),
			 F_I64("log_start", plog_start(p->log)));
	partition_start_moved(p);
}

static void end_step(struct log_change *c, enum err e)
{
	struct retention_run *r = CONTAINER_OF(c, struct retention_run, change);
	struct partition *p = c->p;

	if (e != ERR_CLOSED)
		apply_step(r, p, e);
	if (!e && r->n_expired > 1) {
		submit_sync(r, p);
		return;
	}
	mem_free(r);
	p->discarding.is_retaining = false;
	if (is_served(p) && !p->shard->is_stopping)
		release_files(p);
}

static void apply_retention(struct partition *p)
{
	struct discard_expiry x = { 0 };
	struct retention_run *r;
	bool needs_snapshot;

	if (!plog_is_lent(p->log) && !plan_step(p, &x, &needs_snapshot)) {
		discard_end_expiry(&x, p, ERR_OK);
		release_files(p);
		return;
	}
	(void)!partition_know_producers(p); /* a rebuild then comes before the first step */
	r = mem_alloc(sizeof(*r));
	r->change = (struct log_change){ .begin = begin_step, .work = run_step, .end = end_step };
	r->env = p->shard->env;
	p->discarding.is_retaining = true;
	log_change_submit(p, &r->change);
}

void retention_look(struct partition *p, bool is_due)
{
	struct discarding *d = &p->discarding;

	if (atomic_load(&p->shard->broker->dirs->v[p->dir].offline))
		return; /* nothing is changed there any more */
	former_retention_persist(p);
	d->is_retention_due |= is_due || trash_is_urgent(p->shard->broker, p->dir);
	if (!d->is_retention_due || d->is_retaining)
		return;
	d->is_retention_due = false;
	apply_retention(p);
}
