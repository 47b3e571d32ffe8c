/* compact_run.c - one round of compaction: slices in jobs, with exchanges between them.
 *
 *   compact_run_start -> prepare_log (loans) -> slice_work (job) -> slice_done -> ... -> end
 *                                                 ^  waits for log.cleaner.io.max.bytes.per.second
 *                                                 +- a segment is ready: exchange_run.h
 *
 * The partition stays as long as a round is under way (n_jobs); who wants it otherwise ends the
 * round after the slice that is being worked on. */
#include <stdatomic.h>

#include "broker/log/holes.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/exchange_run.h"
#include "common/base/log.h"

#define SLICE_BYTES (8 << 20)
#define AGAIN_MS 60000 /* after a failure; doubles up to: */
#define AGAIN_MS_MAX 3600000
#define CHANGED_AGAIN_MS 1000
#define WAIT_MS 1000 /* at most: the partition may be wanted otherwise meanwhile */

struct compact_run {
	struct job job;
	struct timer timer;
	struct partition *p;
	struct log_change preparation;
	enum compact_need need;
	struct compact_extent extent;
	int64_t oldest_ms;
	struct compaction *round;
	struct exchange_run exchange;
	struct call *back;
	bool must_end, lacks_space;
	bool must_clear;                    /* the old segments of the last exchange */
	int64_t slice_bytes, counted_bytes; /* counted: by the throttle */
};

static struct compact_producer *producers_of(const struct partition *, int32_t *n);
static void begin_slice(struct compact_run *);
static void slice_work(struct job *);
static void slice_done(struct job *);
static void go_on(void *run);
static void exchange(struct compact_run *);
static bool is_over(const struct compact_run *);
static void free_run(struct compact_run *);
static void end(struct compact_run *);
static void free_work(struct job *);
static void free_done(struct job *);
static void note_result(struct partition *, const struct compaction *);

/* A replica that is behind may have a value whose tombstone it has yet to fetch: it would keep that
 * value for ever, were the tombstone gone by then. */
static bool are_all_in_sync(const struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	const struct image_partition *ip = t ? image_partition(t, p->number) : NULL;

	return ip && ip->isr.n == ip->replicas.n;
}

static void begin_round(struct compact_run *r)
{
	struct partition *p = r->p;
	const struct dynamic_conf *c = &p->shard->dynamic;
	int64_t threads = i64_max(c->cleaner_threads, 1);
	struct compact_note *note = compacting_note(p);
	struct compact_order o = {
		.bounds = { .from = partition_get_clean_end(p),
			    .most = i64_min(partition_last_stable(p), aborts_told_to(p)),
			    .min_lag_ms = p->conf.min_compaction_lag_ms,
			    .now_ms = env_wall_ms(p->shard->env) },
		.delete_retention_ms = p->conf.delete_retention_ms,
		.may_forget = are_all_in_sync(p),
		.keeps_markers = discard_has_trim_in_trash(p), /* they may end its transactions */
		.map_bytes = c->cleaner_map_bytes / threads,
		.output_bytes_max =
			compacting_has_room(p, &r->extent) ? 0 : i64_max(note->spare_bytes, 1),
		.buffer_bytes = i64_max(c->cleaner_buffer_bytes / threads, 1024),
		.map_load =
			c->cleaner_load >= 0.1 && c->cleaner_load <= 0.95 ? c->cleaner_load : 0.9,
		.aborted = p->aborted.v,
		.n_aborted = p->aborted.n,
	};

	if (o.may_forget)
		p->reconcile.tombstones_removed_to = i64_max(
			p->reconcile.tombstones_removed_to,
			i64_min(o.bounds.most, plog_segment_base(p->log, plog_end(p->log))));
	o.producers = producers_of(p, &o.n_producers);
	if (!(r->round = compaction_new(p->log, p->shard->env, &o))) {
		mem_free(o.producers);
		note->next_ms = env_mono_ms(p->shard->env) + CHANGED_AGAIN_MS;
		free_run(r);
		return;
	}
	note->counts = r->round->counts;
	note->truncated_to = plog_end(p->log);
	begin_slice(r);
}

/* Most rounds need none, and only wait here until the log is not lent. */
static bool needs_preparation(struct log_change *c)
{
	struct compact_run *r = CONTAINER_OF(c, struct compact_run, preparation);

	r->need = is_over(r) ? COMPACT_NOTHING : compacting_find_need(r->p, &r->extent);
	r->p->compact->spare_bytes = compacting_get_spare_bytes(r->p);
	r->lacks_space = r->need == COMPACT_ROUND && !compacting_has_room(r->p, &r->extent) &&
			 r->p->compact->spare_bytes < COMPACT_SPARE_BYTES_MIN;
	if (r->lacks_space)
		return false;
	return r->need == COMPACT_ROUND ? !plog_was_compacted(r->p->log)
					: r->need != COMPACT_NOTHING;
}

static enum err prepare_log(struct log_change *c, struct plog *log)
{
	struct compact_run *r = CONTAINER_OF(c, struct compact_run, preparation);

	if (r->need == COMPACT_TIMES)
		return plog_compact_load_times(log, r->extent.from);
	if (r->need == COMPACT_OLDEST)
		return plog_compact_oldest(log, &r->extent, &r->oldest_ms);
	return plog_expect_holes(log);
}

static void end_preparation(struct log_change *c, enum err e)
{
	struct compact_run *r = CONTAINER_OF(c, struct compact_run, preparation);
	struct partition *p = r->p;

	if (r->lacks_space)
		e = ERR_NOSPACE;
	if (!e && r->need == COMPACT_OLDEST) {
		p->compact->oldest_at = r->extent.from;
		p->compact->oldest_ms = r->oldest_ms;
	}
	if (plog_is_shortage(e) && r->need != COMPACT_ROUND)
		p->compact->next_ms = env_mono_ms(p->shard->env) + CHANGED_AGAIN_MS;
	else if (e && e != ERR_CLOSED && !p->is_dropped)
		note_result(p, &(struct compaction){ .state = COMPACTION_FAILED,
						     .err = e,
						     .upto = r->extent.from });
	if (!e)
		log_change_submit(p, c);
	else if (e == ERR_CLOSED && r->need == COMPACT_ROUND && !is_over(r))
		begin_round(r);
	else
		free_run(r);
}

void compact_run_start(struct partition *p, struct call *back)
{
	struct compact_note *note = compacting_note(p);
	struct compact_run *r = mem_alloc(sizeof(*r));

	ASSERT(!note->run);
	r->p = p;
	r->back = back;
	r->preparation = (struct log_change){ .begin = needs_preparation,
					      .work = prepare_log,
					      .end = end_preparation };
	timer_init(&r->timer, go_on, r);
	note->run = r;
	p->n_jobs++;
	log_change_submit(p, &r->preparation);
}

/* Whoever goes on writing must find its last sequence in the log. */
static struct compact_producer *producers_of(const struct partition *p, int32_t *n)
{
	const struct producer_entry **rows;
	struct compact_producer *v;

	*n = producers_count(&p->producers);
	rows = mem_alloc(sizeof(*rows) * (size_t)(*n + 1));
	v = mem_alloc(sizeof(*v) * (size_t)(*n + 1));
	*n = producers_rows(&p->producers, 0, rows, *n);
	for (int32_t i = 0; i < *n; i++)
		v[i] = (struct compact_producer){
			.id = rows[i]->id,
			.epoch = rows[i]->epoch,
			.last_offset =
				rows[i]->n > 0 ? rows[i]->batches[rows[i]->n - 1].last_offset : -1,
		};
	mem_free(rows);
	return v;
}

static void submit(struct compact_run *r, void (*work)(struct job *), void (*done)(struct job *))
{
	r->job = (struct job){ .priority = JOB_BACKGROUND, .work = work, .done = done };
	partition_submit(r->p, &r->job);
}

static void begin_slice(struct compact_run *r)
{
	r->slice_bytes = throttle_piece(compacting_get_rate(r->p->shard), SLICE_BYTES);
	submit(r, slice_work, slice_done);
}

static void slice_work(struct job *job)
{
	struct compact_run *r = CONTAINER_OF(job, struct compact_run, job);

	if (r->must_clear)
		plog_exchange_clear(compaction_exchange(r->round));
	r->must_clear = false;
	compaction_work(r->round, r->slice_bytes);
}

/* The log may be gone, failed, or on its way to another directory, or its policy in doubt. */
static bool is_over(const struct compact_run *r)
{
	const struct partition *p = r->p;

	return r->must_end || p->is_dropped || p->shard->is_stopping || p->move ||
	       p->state != PARTITION_OPEN || !discard_allows_compaction(p, p->compact->is_wanted) ||
	       atomic_load(&p->shard->broker->dirs->v[p->dir].offline);
}

static void slice_done(struct job *job)
{
	struct compact_run *r = CONTAINER_OF(job, struct compact_run, job);
	const struct compact_counts *c = &r->round->counts;
	struct shard *s = r->p->shard;
	int64_t bytes = c->read_bytes + c->written_bytes, now_us = env_mono_us(s->env);
	struct throttle *t = &s->broker->cleaner_throttle;

	r->p->compact->counts = *c;
	r->p->reconcile.expired_to = i64_max(r->p->reconcile.expired_to, r->round->expired_to);
	throttle_take(t, compacting_get_rate(s), now_us, bytes - r->counted_bytes);
	r->counted_bytes = bytes;
	if (is_over(r) || r->round->state == COMPACTION_OVER ||
	    r->round->state == COMPACTION_FAILED)
		end(r);
	else if (r->round->state == COMPACTION_READY)
		exchange(r);
	else
		go_on(r);
}

static void go_on(void *run)
{
	struct compact_run *r = run;
	struct shard *s = r->p->shard;
	int64_t wait_us = throttle_wait_us(&s->broker->cleaner_throttle, compacting_get_rate(s),
					   env_mono_us(s->env));

	if (is_over(r))
		end(r);
	else if (wait_us > 0)
		timer_after_ms(s->env, &r->timer, i64_min(wait_us / 1000 + 1, WAIT_MS));
	else
		begin_slice(r);
}

/* ---- the exchange ---------------------------------------------------------------------------- */

static bool is_dropped(const void *round, int64_t marker)
{
	return compaction_drops_abort(round, marker);
}

static void forget_aborts(struct exchange_run *x)
{
	struct compact_run *r = CONTAINER_OF(x, struct compact_run, exchange);

	aborted_forget(&r->p->aborted, x->exchange->base, x->exchange->end, is_dropped, r->round);
}

static void end_exchange(struct exchange_run *x, enum err e)
{
	struct compact_run *r = CONTAINER_OF(x, struct compact_run, exchange);

	r->must_clear = e == ERR_OK;
	if (e == ERR_OK && !r->p->is_dropped && r->p->state == PARTITION_OPEN &&
	    !r->p->shard->is_stopping)
		persist_abort_checksums(r->p);
	compaction_exchanged(r->round, e);
	if (e != ERR_OK)
		end(r);
	else
		go_on(r);
}

static void exchange(struct compact_run *r)
{
	r->exchange = (struct exchange_run){ .exchange = compaction_exchange(r->round),
					     .switched = forget_aborts,
					     .done = end_exchange };
	exchange_run_start(r->p, &r->exchange);
}

/* ---- the end --------------------------------------------------------------------------------- */

/* The map is large, and files may have to go: not on this thread. */
static void end(struct compact_run *r)
{
	struct partition *p = r->p;

	if (!p->is_dropped && p->state == PARTITION_OPEN && !p->shard->is_stopping)
		note_result(p, r->round);
	submit(r, free_work, free_done);
}

static void free_work(struct job *job)
{
	struct compact_run *r = CONTAINER_OF(job, struct compact_run, job);

	if (r->must_clear)
		plog_exchange_clear(compaction_exchange(r->round));
	compaction_clear(r->round);
	compaction_free(r->round);
	r->round = NULL;
}

static void free_done(struct job *job)
{
	free_run(CONTAINER_OF(job, struct compact_run, job));
}

static void free_run(struct compact_run *r)
{
	struct partition *p = r->p;
	struct call *back = r->back;

	p->compact->run = NULL;
	mem_free(r);
	partition_job_back(p);
	call_return(back);
}

static void note_failure(struct partition *p, const struct compaction *c)
{
	struct compact_note *n = p->compact;
	int64_t rest_ms = AGAIN_MS << i32_min(n->n_failures, 6);
	char why[160];

	n->err = c->err;
	n->bad_offset = c->err == ERR_CORRUPT ? c->upto : -1;
	n->is_wanted = false;
	n->next_ms = env_mono_ms(p->shard->env) + i64_min(rest_ms, AGAIN_MS_MAX);
	n->n_failures++;
	if (compacting_trouble(p, why, sizeof(why)))
		log_error("compact",
			  "the log cannot be compacted to its end, and compaction will be retried",
			  F_Z("partition", p->dir_name), F_Z("why", why),
			  F_I64("again_ms", i64_min(rest_ms, AGAIN_MS_MAX)));
	if (c->err == ERR_CORRUPT)
		(void)!scrubbing_suspect(p, c->upto);
}

static void note_success(struct partition *p, const struct compaction *c)
{
	struct compact_note *n = p->compact;

	p->compacted_to = i64_min(c->upto, n->truncated_to);
	p->doubts_compacted_to = false;
	n->err = ERR_OK;
	n->n_failures = 0;
	n->records_gone += c->counts.records_gone;
	n->ended_ms = env_wall_ms(p->shard->env);
	log_info("compact",
		 c->is_map_full ? "the log was compacted in part: the key map is full"
				: "compacted",
		 F_Z("partition", p->dir_name), F_I64("upto", c->upto),
		 F_I64("keys", c->counts.keys), F_I64("records_gone", c->counts.records_gone),
		 F_I64("bytes_before", c->counts.bytes_before),
		 F_I64("bytes_after", c->counts.bytes_after));
}

/* A round that somebody else ended, or whose log has changed meanwhile, was no failure. */
static void note_result(struct partition *p, const struct compaction *c)
{
	if (plog_failed(p->log)) {
		partition_fail(p, ERR_IO);
		return;
	}
	if (c->state == COMPACTION_OVER)
		note_success(p, c);
	else if (c->state == COMPACTION_FAILED && c->err == ERR_IO)
		partition_fail(p, ERR_IO);
	else if (c->state == COMPACTION_FAILED && c->err != ERR_INVALID)
		note_failure(p, c);
	else
		p->compact->next_ms = env_mono_ms(p->shard->env) + CHANGED_AGAIN_MS;
}

void compact_run_stop(struct partition *p)
{
	struct compact_run *r = p->compact ? p->compact->run : NULL;

	if (!r)
		return;
	r->must_end = true;
	if (r->timer.set) {
		timer_clear(p->shard->env, &r->timer);
		end(r);
	}
}

/* Process end: nothing runs any more. */
void compact_run_free(struct partition *p)
{
	struct compact_run *r = p->compact ? p->compact->run : NULL;

	if (r) {
		timer_clear(p->shard->env, &r->timer);
		if (r->round)
			compaction_free(r->round);
	}
	mem_free(r);
	mem_free(p->compact);
	p->compact = NULL;
}
