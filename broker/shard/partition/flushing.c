/* flushing.c - see flushing.h. */
#include "broker/shard/partition/flushing.h"

#include "broker/log/log.h"
#include "broker/log/page_cache.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/base/shard.h"

struct flush_job {
	struct job job;
	struct partition *p;
	struct plog_flush *flush;
};
static void start_piece(struct partition *);
static void piece_work(struct job *);
static void piece_done(struct job *);
static bool start_flush(struct partition *);
static void flush_work(struct job *);
static void flush_done(struct job *);

/* With one round after the other the partition could never move. */
void flushing_due(struct partition *p)
{
	if (move_is_next(p))
		return;
	if (!flushing_is_over(p) || plog_flush_due(p->log, env_wall_ms(p->shard->env)))
		(void)start_flush(p);
	start_piece(p);
}

bool flushing_is_over(const struct partition *p)
{
	return p->conf.flush_ack != TOPIC_ACK_SYNCED ||
	       plog_recovery_point(p->log) == plog_end(p->log);
}

void flushing_tell(struct partition *p)
{
	int64_t flushed =
		p->conf.flush_ack == TOPIC_ACK_SYNCED ? plog_recovery_point(p->log) : INT64_MAX;

	if (flushed != p->replica.flushed)
		partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_FLUSHED,
							   .now_ms = env_mono_ms(p->shard->env),
							   .flushed = flushed });
}

void flushing_before_close(struct files_user *u)
{
	if (!start_flush(plog_owner(u)))
		open_files_flushed(u);
}

/* True: one is under way. */
static bool start_flush(struct partition *p)
{
	struct plog_flush *flush = plog_flush_begin(p->log);
	struct flush_job *j;

	if (!flush)
		return plog_flushes(p->log);
	j = mem_alloc(sizeof(*j));
	*j = (struct flush_job){ .job = { .work = flush_work, .done = flush_done },
				 .p = p,
				 .flush = flush };
	p->n_jobs++;
	env_submit(p->shard->env, &j->job);
	return true;
}

static void flush_work(struct job *job)
{
	struct flush_job *j = CONTAINER_OF(job, struct flush_job, job);

	plog_flush_work(j->flush);
}

/* The next round begins at once if more has become due; then whoever waited for this one. */
static void go_on(struct partition *p)
{
	flushing_due(p);
	flushing_tell(p);
	PARTITION_NOTIFY(flushed, p);
}

static void flush_done(struct job *job)
{
	struct flush_job *j = CONTAINER_OF(job, struct flush_job, job);
	enum err e = plog_flush_end(j->p->log, j->flush);

	/* Without a descriptor or space, the next check of what is due retries. */
	if (e && !j->p->is_dropped && !partition_note_full(j->p, e))
		partition_fail(j->p, e);
	else if (!e && !j->p->is_dropped && j->p->state == PARTITION_OPEN)
		go_on(j->p);
	partition_job_back(j->p);
	mem_free(j);
}

/* ---- write-back ------------------------------------------------------------------------------ */

static void take_stale_pages(struct partition *p, struct writeback_chunk *out)
{
	struct shard *s = p->shard;
	int64_t window = partition_is_leader(p) ? s->dynamic.leader_cache_bytes
						: s->dynamic.follower_cache_bytes;

	if (window > 0 && s->env->files->evict)
		(void)plog_take_stale(p->log, window, env_mono_ms(s->env), out);
}

/* The job waits when the device's queue is full: more of them would take every thread. */
static void start_piece(struct partition *p)
{
	struct writeback_job *j = &p->shard->write_back;

	if (j->p)
		return;
	j->piece.file = j->stale.file = NULL;
	if (!plog_flushes(p->log))
		(void)plog_take_chunk(p->log, &j->piece);
	take_stale_pages(p, &j->stale);
	if (!j->piece.file && !j->stale.file)
		return;
	j->job = (struct job){ .work = piece_work, .done = piece_done };
	j->p = p;
	p->n_jobs++;
	env_submit(p->shard->env, &j->job);
}

static void piece_work(struct job *job)
{
	const struct writeback_job *j = CONTAINER_OF(job, struct writeback_job, job);
	const struct writeback_chunk *piece = &j->piece, *stale = &j->stale;

	if (stale->file)
		stale->file->ops->evict(stale->file, stale->at, stale->n);
	if (piece->file && piece->file->ops->write_back)
		piece->file->ops->write_back(piece->file, piece->at, piece->n);
	file_put(stale->file);
	file_put(piece->file);
}

static void piece_done(struct job *job)
{
	struct writeback_job *j = CONTAINER_OF(job, struct writeback_job, job);

	partition_job_back(j->p);
	j->p = NULL;
}
