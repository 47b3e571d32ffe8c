/* append_queue.c - see append_queue.h. */
#include "broker/shard/partition/append_queue.h"

#include "broker/log/append.h"
#include "broker/log/holes.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/dirty_bytes.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/log_upkeep.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist.h"
#include "common/base/mark.h"

#define RETRY_MS 2
#define THROTTLED_RETRY_MS 10
#define STALLED_RETRY_MS 100
#define TURN_BYTES (2 << 20) /* of one queue; then the shard serves others */
#define FILES_WAIT_MS 1000   /* for any log to close its files; their disk may hang */
#define RECLAIMS_MAX 8
#define SPARE_FILES_DIVISOR 8 /* below this part of the budget, descriptors are plentiful */

struct preparation {
	struct log_change change;
	struct list node; /* in shard->appends.sleepers, until it is submitted */
	struct partition *p;
	struct append_plan plan;
	struct plog_appended done;
	int64_t log_end; /* that the plan is for */
	bool wakes_log, had_holes;
};

static bool is_stalled(const struct partition *p)
{
	return dirs_is_stalled(p->shard->broker->dirs, p->dir);
}

/* change_ended follows. */
static bool is_changing(const struct partition *p)
{
	return p->appends.preparation || plog_is_lent(p->log);
}

static struct append_waiter *get_first(const struct partition *p)
{
	return LIST_FIRST(&p->appends.waiters, struct append_waiter, node);
}

/* ---- preparing the log ----------------------------------------------------------------------- */

/* Logs open faster than others are flushed and closed, so the budget may be exceeded by half. */
static bool may_wake_log(struct shard *s)
{
	struct open_files *files = &s->files;
	int32_t n_in_jobs = files->n_lent + s->appends.n_waking;
	int64_t now_ms = env_mono_ms(s->env);

	open_files_make_room(files);
	if (files->n + n_in_jobs < files->n_max + files->n_max / 2) {
		s->appends.crowded_until_ms = 0;
		return true;
	}
	if (s->appends.crowded_until_ms == 0)
		s->appends.crowded_until_ms = now_ms + FILES_WAIT_MS;
	return files->n_asked + n_in_jobs == 0 || now_ms >= s->appends.crowded_until_ms;
}

static void wake_logs(void *arg)
{
	struct shard *s = arg;
	struct preparation *r;

	while ((r = LIST_FIRST(&s->appends.sleepers, struct preparation, node)) &&
	       may_wake_log(s)) {
		list_remove(&r->node);
		s->appends.n_waking++;
		log_change_submit(r->p, &r->change);
	}
	if (r && !s->appends.timer.set) {
		MARK(append_waits_for_descriptors);
		timer_after_ms(s->env, &s->appends.timer, RETRY_MS);
	}
}

static bool begin_preparation(struct log_change *c)
{
	struct preparation *r = CONTAINER_OF(c, struct preparation, change);
	const struct shard *s = r->p->shard;

	r->plan.opens_indexes = s->files.n + s->files.n_lent + s->appends.n_waking <
				s->files.n_max / SPARE_FILES_DIVISOR;
	r->had_holes = plog_was_compacted(r->p->log);
	return plog_end(r->p->log) == r->log_end && !s->is_stopping;
}

static enum err run_preparation(struct log_change *c, struct plog *log)
{
	struct preparation *r = CONTAINER_OF(c, struct preparation, change);

	return plog_prepare_append(log, &r->plan, &r->done);
}

static void apply_preparation(const struct preparation *r, enum err e)
{
	struct partition *p = r->p;
	struct append_queue *q = &p->appends;

	if (r->done.rolled && !p->shard->is_stopping)
		persist_producers(p, r->done.roll_offset);
	/* A gap may have held all the batches of a producer. */
	if (!r->had_holes && plog_was_compacted(p->log) && !partition_is_leader(p))
		producer_sync_again(p);
	if (e == ERR_NOFILES && q->n_reclaims++ < RECLAIMS_MAX &&
	    open_files_reclaim(&p->shard->files))
		return;
	q->n_reclaims = 0;
	if (partition_note_full(p, e))
		q->shortage = e;
	else if (e)
		partition_fail(p, e);
}

static void end_preparation(struct log_change *c, enum err e)
{
	struct preparation *r = CONTAINER_OF(c, struct preparation, change);
	struct partition *p = r->p;

	p->appends.preparation = NULL;
	p->shard->appends.n_waking -= r->wakes_log;
	if (e != ERR_CLOSED && !p->is_dropped && p->state == PARTITION_OPEN)
		apply_preparation(r, e);
	mem_free(r);
}

/* Thousands of logs may wake at once, and each first append then syncs its leader epoch.  So they
 * are opened by the threads for reads, where they do not queue behind those syncs. */
static void prepare_log(struct partition *p, const struct append_plan *plan)
{
	struct preparation *r = mem_alloc(sizeof(*r));

	*r = (struct preparation){ .change = { .is_prompt = true,
					       .begin = begin_preparation,
					       .work = run_preparation,
					       .end = end_preparation },
				   .p = p,
				   .plan = *plan,
				   .log_end = plog_end(p->log),
				   .wakes_log = plog_sleeps(p->log) };
	p->appends.preparation = r;
	list_init(&r->node);
	if (!r->wakes_log) {
		log_change_submit(p, &r->change);
		return;
	}
	r->change.priority = JOB_READ;
	list_push_back(&p->shard->appends.sleepers, &r->node);
	if (!p->shard->appends.timer.set)
		wake_logs(p->shard);
}

enum err append_queue_write(struct partition *p, const struct plog_batch *v, int n)
{
	struct plog_appended done;
	struct append_plan plan;
	enum err e;

	if (is_changing(p) || is_stalled(p))
		return ERR_PENDING;
	e = plog_try_append(p->log, v, n, env_wall_ms(p->shard->env), &plan, &done);
	if (e == ERR_PENDING && p->appends.shortage)
		return p->appends.shortage;
	if (e == ERR_PENDING && !p->shard->is_stopping)
		prepare_log(p, &plan);
	if (e == ERR_NOSPACE)
		log_upkeep_request(p);
	if (e)
		return e;
	if (done.rolled)
		persist_producers(p, done.roll_offset);
	dirty_bytes_add(p, plan.bytes);
	for (const struct plog_batch *b = v; b < v + n && partition_is_leader(p); b++)
		p->tail = tail_cache_add(&p->shard->tail, p->tail, &b->view, b->header, b->body);
	return ERR_OK;
}

/* ---- waiting --------------------------------------------------------------------------------- */

bool append_queue_admits(struct partition *p, struct append_waiter *w)
{
	const struct append_waiter *first = get_first(p);

	if (w->ticket == 0)
		w->ticket = ++p->appends.n_tickets;
	return (!first || first->ticket > w->ticket) && !is_changing(p) && !is_stalled(p) &&
	       !dirty_bytes_must_wait(p);
}

void append_queue_cancel(struct append_waiter *w)
{
	struct partition *p = w->p;

	if (!p)
		return;
	w->p = NULL;
	w->waited_us += env_mono_us(p->shard->env) - w->since_us;
	list_remove(&w->node);
	timer_clear(p->shard->env, &w->deadline);
	if (!get_first(p))
		timer_clear(p->shard->env, &p->appends.timer);
	p->shard->appends.kept_bytes -= (int64_t)w->n_kept;
	mem_free(w->kept);
	w->kept = NULL;
	w->n_kept = 0;
}

static void fail_waiter(struct append_waiter *w, enum kerr e)
{
	struct partition *p = w->p;

	append_queue_cancel(w);
	if (e == KERR_REQUEST_TIMED_OUT || e == KERR_KAFKA_STORAGE_ERROR) {
		struct outage failure = { .cause = is_stalled(p) ? OUTAGE_HUNG_DISK
								 : OUTAGE_SLOW_DISK };

		failure.since_ms = (env_mono_us(p->shard->env) - w->waited_us) / 1000;
		suspects_note_failure(p, failure);
	}
	w->fail(w, p, e);
}

static void expire_waiter(void *arg)
{
	struct append_waiter *w = arg;

	fail_waiter(w, w->p->shard->is_stopping ? KERR_NOT_LEADER_OR_FOLLOWER
		       : is_stalled(w->p)       ? KERR_KAFKA_STORAGE_ERROR
						: KERR_REQUEST_TIMED_OUT);
}

/* No event tells of a page that was loaded, of the flushes of other shards, or of a stall's end. */
static void schedule_retry(struct partition *p)
{
	if (!get_first(p) || is_changing(p) || p->appends.timer.set)
		return;
	timer_after_ms(p->shard->env, &p->appends.timer,
		       is_stalled(p)              ? STALLED_RETRY_MS
		       : dirty_bytes_must_wait(p) ? THROTTLED_RETRY_MS
						  : RETRY_MS);
}

/* New appends belong at the back; those that were retried or verified, near the front. */
static struct list *find_place(struct list *waiters, int64_t ticket)
{
	if (list_empty(waiters) ||
	    CONTAINER_OF(waiters->prev, struct append_waiter, node)->ticket <= ticket)
		return waiters;
	LIST_FOR (w, waiters, struct append_waiter, node)
		if (w->ticket > ticket)
			return &w->node;
	return waiters;
}

void append_queue_park(struct partition *p, struct append_waiter *w, int64_t timeout_ms)
{
	struct env *env = p->shard->env;
	int64_t left_ms = i64_max(timeout_ms, APPEND_WAIT_MS_MIN) - w->waited_us / 1000;

	ASSERT(!w->p);
	w->p = p;
	w->since_us = env_mono_us(env);
	list_insert_before(find_place(&p->appends.waiters, w->ticket), &w->node);
	p->appends.n_parked++;
	suspects_add(p);
	timer_init(&w->deadline, expire_waiter, w);
	if (w->fail)
		timer_after_ms(env, &w->deadline,
			       is_stalled(p) || p->shard->is_stopping ? 0 : i64_max(left_ms, 0));
	schedule_retry(p);
}

void append_queue_keep(struct append_waiter *w, struct str records)
{
	struct shard *s = w->p->shard;

	if (records.n == 0 || is_stalled(w->p) ||
	    s->appends.kept_bytes > s->broker->conf->queued_bytes_max / s->broker->n_shards / 2)
		return;
	w->kept = memcpy(mem_grow(NULL, records.n), records.at, records.n);
	w->n_kept = records.n;
	s->appends.kept_bytes += (int64_t)records.n;
}

static void retry_waiter(struct append_waiter *w)
{
	char *kept = w->kept;
	size_t n = w->n_kept;

	w->kept = NULL;
	append_queue_cancel(w);
	w->retry(w, (struct str){ kept, n });
	mem_free(kept);
}

void append_queue_resume(struct partition *p)
{
	struct append_queue *q = &p->appends;
	int64_t n_parked = q->n_parked, until = plog_written(p->log) + TURN_BYTES;
	struct append_waiter *w;

	while ((w = get_first(p)) && q->n_parked == n_parked && !is_changing(p) && !is_stalled(p)) {
		if (w->ticket > 0 && dirty_bytes_must_wait(p)) {
			MARK(append_waits_for_write_back);
			flushing_due(p);
			break;
		}
		if (plog_written(p->log) >= until) {
			timer_after_ms(p->shard->env, &q->timer, 0);
			break;
		}
		retry_waiter(w);
	}
	q->shortage = ERR_OK;
	schedule_retry(p);
}

static void on_timer(void *arg)
{
	if (!partition_fail_if_lost(arg))
		append_queue_resume(arg);
}

/* A waiter that fails may park or cancel others. */
void append_queue_fail(struct partition *p, enum kerr e)
{
	struct append_waiter *first;
	struct list failing;

	list_init(&failing);
	LIST_FOR (w, &p->appends.waiters, struct append_waiter, node)
		if (w->fail) {
			list_remove(&w->node);
			list_push_back(&failing, &w->node);
		}
	while ((first = LIST_FIRST(&failing, struct append_waiter, node)))
		fail_waiter(first, e);
}

void append_queue_note_stall(struct partition *p)
{
	append_queue_fail(p, KERR_KAFKA_STORAGE_ERROR);
}

void append_queue_close(struct partition *p, enum kerr e)
{
	struct shard *s = p->shard;
	struct preparation *r;

	append_queue_fail(p, e);
	r = p->appends.preparation;
	if (!r || list_empty(&r->node))
		return;
	list_remove(&r->node);
	mem_free(r);
	p->appends.preparation = NULL;
	if (list_empty(&s->appends.sleepers))
		timer_clear(s->env, &s->appends.timer);
}

void append_queue_init(struct partition *p)
{
	list_init(&p->appends.waiters);
	timer_init(&p->appends.timer, on_timer, p);
}

void append_queue_init_shard(struct shard *s)
{
	list_init(&s->appends.sleepers);
	timer_init(&s->appends.timer, wake_logs, s);
}
