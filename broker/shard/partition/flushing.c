/* flushing.c - see flushing.h. */
#include "broker/shard/partition/flushing.h"

#include "broker/log/append.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/journal/log_journal.h"
#include "broker/log/log.h"
#include "broker/log/page_cache.h"
#include "broker/shard/dirs/dir_journal.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/dirty_bytes.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/log_upkeep.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/base/shard.h"

/* Of a shard at once: the journal's own job must find a free thread. */
#define SWEEP_FLUSHES_MAX 2
#define DIRTY_FLUSHES_MAX 2 /* of a shard at once, in each directory */
#define BUFFER_MS 250       /* how long a segment file may lack buffered appends */
/* The page that the next write continues stays cached, also behind a full buffer. */
#define WINDOW_BYTES_MIN (INT64_C(2) * FILE_BUFFERED_MAX)

struct partition_write {
	struct journal_write write;
	struct partition *p;
	struct mail mail; /* for log_change_defer */
	enum err err;
};
struct flush_job {
	struct job job;
	struct partition *p;
	struct plog_flush *flush;
	bool is_sweeping;
	int64_t dirty_bytes;
	struct writeback_job *counted_in; /* its n_flushes, or NULL */
};
static bool queue_for_journal(struct partition *);
static void schedule_buffer_write(struct partition *);
static void sweep_journaled(struct shard *);
static struct flush_job *submit_flush(struct partition *, enum job_priority, enum job_lane);
static void start_piece(struct partition *);
static void piece_work(struct job *);
static void piece_done(struct job *);
static bool start_flush(struct partition *);
static void flush_work(struct job *);
static void flush_done(struct job *);

static bool is_stalled(const struct partition *p)
{
	return dirs_is_stalled(p->shard->broker->dirs, p->dir);
}

static bool would_buffer_block(struct partition *p)
{
	return plog_is_buffering(p->log) && (is_stalled(p) || !plog_is_tail_cached(p->log));
}

/* The buffer's timer retries, and reports a failure. */
void flushing_write_buffer(struct partition *p)
{
	if (!would_buffer_block(p))
		(void)!plog_write_buffer(p->log);
}

enum err flushing_stop_buffering(struct partition *p)
{
	if (!would_buffer_block(p))
		return plog_stop_buffering(p->log);
	log_upkeep_request(p);
	return ERR_PENDING;
}

/* These flushes are long, and must leave the urgent threads to other topics. */
static void flush_dirty_bytes(struct partition *p)
{
	struct writeback_job *dir = &p->shard->write_back[p->dir];
	struct flush_job *j;

	if (dir->n_flushes == DIRTY_FLUSHES_MAX || plog_flushes(p->log) || plog_is_lent(p->log) ||
	    p->shard->is_stopping)
		return;
	if (!(j = submit_flush(p, flushing_is_over(p) ? JOB_BACKGROUND : JOB_URGENT,
			       LANE_PROMPT))) {
		dirty_bytes_clear(p); /* no flush would end the wait */
		return;
	}
	j->counted_in = dir;
	dir->n_flushes++;
}

/* With one round after the other the partition could never move. */
void flushing_due(struct partition *p)
{
	schedule_buffer_write(p);
	if (move_is_next(p)) {
		(void)!flushing_stop_buffering(p);
		return;
	}
	if (plog_flush_due(p->log, env_wall_ms(p->shard->env)) ||
	    (!flushing_is_over(p) && !queue_for_journal(p)))
		(void)start_flush(p);
	if (dirty_bytes_need_flush(p))
		flush_dirty_bytes(p);
	if (plog_pins_old_lap(p->log) && !plog_flushes(p->log))
		sweep_journaled(p->shard);
	start_piece(p);
}

/* On a full disk a buffer may outlast flush.ack=fsync. */
static bool needs_sync(const struct partition *p)
{
	return p->conf.flush_ack == TOPIC_ACK_SYNCED || plog_is_buffering(p->log);
}

bool flushing_is_over(const struct partition *p)
{
	return !needs_sync(p) || plog_durable_end(p->log) == plog_end(p->log);
}

static void report_durable_end(struct partition *p)
{
	int64_t flushed = needs_sync(p) ? plog_durable_end(p->log) : INT64_MAX;

	if (flushed != p->replica.flushed)
		partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_FLUSHED,
							   .now_ms = env_mono_ms(p->shard->env),
							   .flushed = flushed });
}

void flushing_before_close(struct files_user *u)
{
	if (is_stalled(plog_owner(u)) || !start_flush(plog_owner(u)))
		open_files_flushed(u);
}

/* Its flush must not keep the logs of other directories from being closed. */
void flushing_note_stall(struct partition *p)
{
	if (p->state == PARTITION_OPEN)
		plog_cancel_closing(p->log);
}

/* True: one is under way.  It is a bulk job unless an acknowledgement waits for it. */
static bool start_flush(struct partition *p)
{
	return submit_flush(p, JOB_URGENT, flushing_is_over(p) ? LANE_BULK : LANE_PROMPT) ||
	       plog_flushes(p->log);
}

/* A log of large batches alone pays nothing for the journal. */
static bool wants_journal(const struct partition *p)
{
	return !flushing_is_over(p) && !p->is_dropped && !p->shard->is_stopping &&
	       plog_bytes_between(p->log, plog_durable_end(p->log), plog_end(p->log)) <=
		       JOURNAL_ENTRY_MAX;
}

/* NULL: there is nothing to flush, a flush is under way, or a change must come first. */
static struct flush_job *submit_flush(struct partition *p, enum job_priority priority,
				      enum job_lane lane)
{
	struct plog_flush *flush;
	struct journal *journal;
	struct flush_job *j;

	if (plog_owes_rewrite(p->log) || would_buffer_block(p)) {
		log_upkeep_request(p);
		return NULL;
	}
	if (!(flush = plog_flush_begin(p->log)))
		return NULL;
	if (wants_journal(p) && (journal = dir_journal_open(p->shard, p->dir)))
		plog_enrol(p->log, flush, journal);
	j = mem_alloc(sizeof(*j));
	*j = (struct flush_job){ .job = { .priority = priority,
					  .lane = lane,
					  .work = flush_work,
					  .done = flush_done },
				 .p = p,
				 .flush = flush,
				 .dirty_bytes = p->dirty.bytes };
	p->n_jobs++;
	partition_submit(p, &j->job);
	return j;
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
	report_durable_end(p);
	PARTITION_NOTIFY(flushed, p);
}

void flushing_note_change(struct partition *p)
{
	if (p->state != PARTITION_OPEN) /* an append that was resumed has failed */
		return;
	if (plog_recovery_point(p->log) == plog_end(p->log))
		dirty_bytes_clear(p);
	go_on(p);
}

static void resume_flush(struct mail *mail)
{
	flush_done(CONTAINER_OF(mail, struct job, mail));
}

static void flush_done(struct job *job)
{
	struct flush_job *j = CONTAINER_OF(job, struct flush_job, job);
	struct shard *s = j->p->shard;
	enum err e;

	job->mail.fn = resume_flush;
	if (log_change_defer(j->p, &job->mail))
		return;
	e = plog_flush_end(j->p->log, j->flush);
	s->journaling.n_syncing -= j->is_sweeping;
	if (j->counted_in)
		j->counted_in->n_flushes--;
	dirty_bytes_add(j->p, -j->dirty_bytes);
	if (!e && plog_has_stale_point(j->p->log))
		log_upkeep_request(j->p);
	/* Without a descriptor or space, the next check of what is due retries. */
	if (e && !j->p->is_dropped && !partition_note_full(j->p, e))
		partition_fail(j->p, e);
	else if (!e && !j->p->is_dropped && j->p->state == PARTITION_OPEN)
		go_on(j->p);
	else if (!e && j->p->is_dropped)
		flushing_note_dropped(j->p);
	partition_job_back(j->p);
	if (!e && j->is_sweeping)
		sweep_journaled(s);
	mem_free(j);
}

/* ---- the journal ----------------------------------------------------------------------------- */

/* True: the journal takes care of what is not durable, or the partition is looked at again when its
 * write is over. */
static bool queue_for_journal(struct partition *p)
{
	struct shard *s = p->shard;

	if (!list_empty(&p->to_journal) || plog_is_journaling(p->log))
		return true;
	if (s->is_stopping || !plog_can_journal(p->log))
		return false;
	p->n_jobs++;
	list_push_back(&s->journaling.waiting, &p->to_journal);
	nudge_send(s->env, &s->journaling.submit);
	return true;
}

static bool is_served(const struct partition *p)
{
	return !p->is_dropped && p->state == PARTITION_OPEN;
}

static void finish_write(struct mail *mail)
{
	struct partition_write *w = CONTAINER_OF(mail, struct partition_write, mail);
	struct partition *p = w->p;
	enum err e = w->err;

	mail->fn = finish_write;
	if (log_change_defer(p, mail))
		return;
	if (plog_journal_end(p->log, &w->write) && list_empty(&p->in_journal))
		list_push_back(&p->shard->journaling.pinning, &p->in_journal);
	if (is_served(p) && e)
		partition_fail(p, e);
	if (is_served(p) && w->write.lap == 0 && !flushing_is_over(p))
		(void)start_flush(p);
	else if (is_served(p))
		go_on(p);
	partition_job_back(p);
	mem_free(w);
}

static void finish_batch(struct mail *mail)
{
	struct journal_batch *batch = CONTAINER_OF(mail, struct journal_batch, mail);

	for (struct journal_write *w = batch->first, *next; w; w = next) {
		struct partition_write *write = CONTAINER_OF(w, struct partition_write, write);

		next = w->next;
		write->err = batch->err;
		finish_write(&write->mail);
	}
	mem_free(batch);
}

static void add_write(struct journal_batch **batch, struct partition *p)
{
	struct partition_write *w = mem_alloc(sizeof(*w));

	w->p = p;
	plog_journal_begin(p->log, &w->write);
	if (*batch) {
		(*batch)->last->next = &w->write;
	} else {
		*batch = mem_alloc(sizeof(**batch));
		(*batch)->mail.fn = finish_batch;
		(*batch)->first = &w->write;
	}
	(*batch)->last = &w->write;
}

static void submit_batch(struct shard *s, int dir, struct journal_batch *batch)
{
	dir_journal_append(s, dir, batch);
	for (struct journal_write *w = batch->first; w; w = w->next)
		if (w->lap == 0)
			(void)!flushing_stop_buffering(
				CONTAINER_OF(w, struct partition_write, write)->p);
	dir_journal_submit(s, dir, batch);
}

/* At the end of a turn, so that all its appends share one sync. */
static void submit_waiting(struct nudge *n)
{
	struct shard *s = CONTAINER_OF(n, struct shard, journaling.submit);
	struct journal_batch *batches[BROKER_DIRS_MAX] = { 0 };

	LIST_FOR (p, &s->journaling.waiting, struct partition, to_journal) {
		list_remove(&p->to_journal);
		if (is_served(p) && plog_can_journal(p->log) && !is_stalled(p) &&
		    plog_is_entry_cached(p->log)) {
			add_write(&batches[p->dir], p);
			continue;
		}
		if (is_served(p) && !flushing_is_over(p))
			(void)start_flush(p);
		partition_job_back(p);
	}
	for (int dir = 0; dir < BROKER_DIRS_MAX; dir++)
		if (batches[dir])
			submit_batch(s, dir, batches[dir]);
}

/* Flushes the logs that pin the half of a journal that is written next, a few at a time. */
static void sweep_journaled(struct shard *s)
{
	struct shard_journaling *journaling = &s->journaling;

	LIST_FOR (p, &journaling->pinning, struct partition, in_journal) {
		struct flush_job *j;

		if (journaling->n_syncing == SWEEP_FLUSHES_MAX || s->is_stopping)
			return;
		if (plog_is_lent(p->log))
			continue;
		if (!is_served(p) || !plog_pins_journal(p->log)) {
			list_remove(&p->in_journal);
		} else if (plog_pins_old_lap(p->log) && !move_is_next(p) &&
			   (j = submit_flush(p, JOB_URGENT, LANE_PROMPT))) {
			j->is_sweeping = true;
			journaling->n_syncing++;
			list_remove(&p->in_journal);
			list_push_back(&journaling->pinning, &p->in_journal);
		}
	}
}

static void start_sweep(struct nudge *n)
{
	sweep_journaled(CONTAINER_OF(n, struct shard, journaling.sweep));
}

void flushing_init(struct shard *s)
{
	list_init(&s->journaling.waiting);
	list_init(&s->journaling.pinning);
	nudge_init(&s->journaling.submit, submit_waiting);
	nudge_init(&s->journaling.sweep, start_sweep);
}

static enum err write_last_buffer(struct log_change *c, struct plog *log)
{
	(void)c;
	return plog_write_buffer(log);
}

static void flush_dropped(struct log_change *c, enum err e)
{
	if (!e && plog_pins_journal(c->p->log))
		(void)start_flush(c->p);
	mem_free(c);
}

void flushing_note_dropped(struct partition *p)
{
	if (p->state != PARTITION_OPEN)
		return;
	if (plog_is_lent(p->log) || would_buffer_block(p)) {
		struct log_change *c = mem_alloc(sizeof(*c));

		*c = (struct log_change){ .work = write_last_buffer,
					  .end = flush_dropped,
					  .outlasts_drop = true };
		log_change_submit(p, c);
	} else if (!plog_write_buffer(p->log) && plog_pins_journal(p->log)) {
		(void)start_flush(p);
	}
}

void flushing_forget(struct partition *p)
{
	list_remove(&p->to_journal);
	list_remove(&p->in_journal);
}

/* ---- buffered appends ------------------------------------------------------------------------ */

static void on_buffer_timer(void *arg)
{
	struct partition *p = arg;
	enum err e;

	if (!is_served(p) || partition_fail_if_lost(p))
		return;
	e = would_buffer_block(p) ? flushing_stop_buffering(p) : plog_write_buffer(p->log);
	if (e && !partition_note_full(p, e))
		partition_fail(p, e);
	else
		go_on(p); /* a flush may have waited for space */
}

static void schedule_buffer_write(struct partition *p)
{
	if (p->buffer_timer.set || !plog_is_buffering(p->log) || !is_served(p) ||
	    p->shard->is_stopping)
		return;
	timer_init(&p->buffer_timer, on_buffer_timer, p);
	timer_after_ms(p->shard->env, &p->buffer_timer, BUFFER_MS);
}

void flushing_note_config(struct partition *p)
{
	if (p->conf.flush_ack != TOPIC_ACK_SYNCED)
		(void)!flushing_stop_buffering(p);
	report_durable_end(p);
	if (!flushing_is_over(p))
		flushing_due(p);
}

void flushing_note_closed(struct partition *p, enum kerr why)
{
	(void)why;
	dirty_bytes_clear(p);
	timer_clear(p->shard->env, &p->buffer_timer);
}

/* ---- write-back ------------------------------------------------------------------------------ */

static void take_stale_pages(struct partition *p, int64_t now_ms, struct writeback_chunk *out)
{
	struct shard *s = p->shard;
	int64_t window = partition_is_leader(p) ? s->dynamic.leader_cache_bytes
						: s->dynamic.follower_cache_bytes;

	if (window > 0 && s->env->files->evict)
		(void)plog_take_stale(p->log, i64_max(window, WINDOW_BYTES_MIN), now_ms, out);
}

/* The job waits when the device's queue is full: more of them would take every thread. */
static void start_piece(struct partition *p)
{
	struct writeback_job *j = &p->shard->write_back[p->dir];
	int64_t now_ms;

	if (j->p || plog_is_lent(p->log))
		return;
	now_ms = env_mono_ms(p->shard->env);
	j->piece.file = j->stale.file = NULL;
	if (!plog_flushes(p->log))
		(void)plog_take_chunk(p->log, now_ms, &j->piece);
	take_stale_pages(p, now_ms, &j->stale);
	if (!j->piece.file && !j->stale.file)
		return;
	j->job = (struct job){ .work = piece_work, .done = piece_done };
	j->p = p;
	p->n_jobs++;
	partition_submit(p, &j->job);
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
