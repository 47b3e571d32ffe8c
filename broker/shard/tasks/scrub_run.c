/* scrub_run.c - checks and repairs the segments of one partition, one after the other.
 *
 *   scrub_run_start -> next_segment -> slice_work (job) -> slice_done -> ...
 *     sound                      the next segment
 *     rotten                     told, and written anew (repair.c); a retry is a trial at first:
 *       wants                    repair_fetch_send -> on_copy -> give_work (job) -> slice_done
 *       ready                    exchange_run.h -> end_exchange
 *
 * The partition stays as long as this goes on (n_jobs); who wants it otherwise ends it after the
 * slice that is being worked on. */
#include <inttypes.h>
#include <stdatomic.h>

#include "broker/log/check/scrub.h"
#include "broker/log/holes.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/tasks/damage_hint.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/tasks/repair_fetch.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/exchange_run.h"
#include "common/base/log.h"

#define SLICE_BYTES (1 << 20)
#define URGENT_FACTOR 16 /* of the scrub rate */
#define AGAIN_MS 600000  /* what nobody has, or no room */
#define RETRY_MS 2000    /* the former at first: a replica may be restarting, or under repair */
#define SOON_MS 1000     /* something else has the log now */
#define WAIT_MS 1000     /* at most: the partition may be wanted otherwise meanwhile */
#define COMPACT_MS 100   /* until compaction has let go of the log */

struct scrub_run {
	struct job job;
	struct timer timer;
	struct partition *p;
	struct scrub *s;
	struct exchange_run exchange;
	struct repair_fetch *others;
	struct scrub_place lost[SCRUB_PLACES_MAX]; /* of this segment */
	int n_lost;
	int64_t counted_bytes, slice_bytes;
	struct dir *claimed_in; /* has claimed_bytes among its repair_bytes, or NULL */
	int64_t claimed_bytes;
	int64_t again_ms; /* 0: the next segment follows; else an end, and this one again */
	bool is_urgent;   /* one segment, and somebody waits */
	bool is_busy, must_end, is_useful, is_exchanged;
	bool has_tried; /* this segment has had its trial */
};

static bool next_segment(struct scrub_run *);
static void submit(struct scrub_run *, void (*work)(struct job *));
static void slice_work(struct job *);
static void slice_done(struct job *);
static void go_on(void *run);
static void found_rotten(struct scrub_run *);
static void ask(struct scrub_run *);
static void ask_next(struct scrub_run *);
static void on_copy(void *run);
static void give_work(struct job *);
static void give_up_work(struct job *);
static void exchange(struct scrub_run *);
static void segment_over(struct scrub_run *, bool is_well);
static void end(struct scrub_run *, int64_t again_ms);

bool scrub_run_start(struct partition *p)
{
	struct scrub_run *r = mem_alloc(sizeof(*r));

	r->p = p;
	r->is_urgent = p->scrubbed.is_urgent;
	timer_init(&r->timer, go_on, r);
	if (!next_segment(r)) {
		mem_free(r);
		return false;
	}
	scrubbing_get_queue(p)->run = r;
	scrubbing_get_queue(p)->at = p;
	p->n_jobs++;
	submit(r, slice_work);
	return true;
}

/* The run is the pass that scrubbing_confirm_log waits for.  It must not end as complete unless it
 * has read every segment, and has noted all damage. */
static bool is_confirming(const struct scrub_run *r)
{
	return !r->is_urgent && r->p->scrubbed.haste == SCRUB_HASTE;
}

/* Below the minimum ISR the high watermark waits for the followers, and after a loss those wait for
 * the repair. */
static int64_t find_repairable_end(const struct partition *p)
{
	bool is_awaited = p->scrubbed.hastened_epoch > 0 && partition_is_leader(p) &&
			  !replica_has_enough(&p->replica);

	return i64_min(is_awaited ? p->replica.log_end : p->replica.high_watermark,
		       aborts_told_to(p));
}

static struct scrub_order order_for(const struct scrub_run *r)
{
	const struct partition *p = r->p;
	int64_t from = r->is_urgent ? p->scrubbed.suspect : p->scrubbed.next;
	struct scrub_order o = { .from = i64_max(from, plog_start(p->log)),
				 .bound = find_repairable_end(p),
				 .required_to = is_confirming(r) ? p->scrubbed.haste_end : 0,
				 .clean_to = p->compacted_to,
				 .expired_to =
					 plog_was_compacted(p->log) ? p->reconcile.expired_to : 0,
				 .n_epochs = p->epochs.n,
				 .n_aborted = p->aborted.n };

	o.epochs = mem_alloc(sizeof(*o.epochs) * (size_t)(o.n_epochs + 1));
	for (int32_t i = 0; i < o.n_epochs; i++)
		o.epochs[i] = p->epochs.v[i];
	o.aborted = mem_alloc(sizeof(*o.aborted) * (size_t)(o.n_aborted + 1));
	if (o.n_aborted > 0)
		memcpy(o.aborted, p->aborted.v, sizeof(*o.aborted) * (size_t)o.n_aborted);
	return o;
}

static bool next_segment(struct scrub_run *r)
{
	struct scrub_order o = order_for(r);

	r->s = scrub_new(r->p->log, r->p->shard->env, &o);
	r->n_lost = 0;
	r->counted_bytes = r->again_ms = 0;
	r->is_exchanged = r->has_tried = false;
	return r->s != NULL;
}

static void submit(struct scrub_run *r, void (*work)(struct job *))
{
	r->job = (struct job){ .priority = JOB_BACKGROUND, .work = work, .done = slice_done };
	r->is_busy = true;
	partition_submit(r->p, &r->job);
}

static void slice_work(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);

	scrub_work(r->s, r->slice_bytes > 0 ? r->slice_bytes : SLICE_BYTES / 16);
}

/* Of a reader that waits, or of what is damaged. */
static bool is_urgent(const struct scrub_run *r)
{
	return r->is_urgent || scrubbing_mends(r->p);
}

static bool is_hasty(const struct partition *p)
{
	return p->scrubbed.haste != SCRUB_CALM;
}

/* Consumers and other repairs wait for a repair, so it is as fast as a compaction. */
static int64_t get_rate(const struct scrub_run *r)
{
	const struct shard *s = r->p->shard;
	int64_t rate = i64_max(s->dynamic.scrub_rate, 1); /* it may have been switched off */

	if (!is_urgent(r) && !is_hasty(r->p))
		return rate;
	return i64_max(i64_min(rate, THROTTLE_NONE / URGENT_FACTOR) * URGENT_FACTOR,
		       compacting_get_rate(s));
}

static bool is_overtaken(const struct scrub_run *r)
{
	const struct partition *next =
		LIST_FIRST(&scrubbing_get_queue(r->p)->due, struct partition, scrubbed.node);

	return next && !is_urgent(r) &&
	       (next->scrubbed.is_urgent || (is_hasty(next) && !is_hasty(r->p)));
}

/* The log may be gone, failed, or on its way to another directory. */
static bool is_over(const struct scrub_run *r)
{
	const struct partition *p = r->p;

	return r->must_end || p->is_dropped || p->shard->is_stopping || p->move ||
	       p->state != PARTITION_OPEN || p->shard->dynamic.scrub_rate == 0 ||
	       atomic_load(&p->shard->broker->dirs->v[p->dir].offline);
}

/* What looks wrong may be the work of a compaction or truncation since the reading began. */
static bool is_outdated(const struct scrub_run *r)
{
	return r->s->what && !scrub_is_current(r->s, r->p->log);
}

static void repeat_done(struct mail *mail)
{
	struct job *job = CONTAINER_OF(mail, struct job, mail);

	job->done(job);
}

/* A stand-in does not show the changes that a slice may have run into. */
static bool defer_done(struct scrub_run *r)
{
	r->job.mail.fn = repeat_done;
	return log_change_defer(r->p, &r->job.mail);
}

static void slice_done(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);
	struct shard *s = r->p->shard;
	int64_t bytes = r->s->read_bytes + r->s->written_bytes;

	if (defer_done(r))
		return;
	r->is_busy = false;
	throttle_take(&s->broker->scrub_throttle, get_rate(r), env_mono_us(s->env),
		      bytes - r->counted_bytes);
	r->counted_bytes = bytes;
	if (is_over(r) || is_outdated(r)) {
		end(r, SOON_MS);
		return;
	}
	switch (r->s->state) {
	case SCRUB_ON: go_on(r); break;
	case SCRUB_SOUND: segment_over(r, true); break;
	case SCRUB_ROTTEN: found_rotten(r); break;
	case SCRUB_WANTS: ask(r); break;
	case SCRUB_READY: exchange(r); break;
	case SCRUB_FAILED: segment_over(r, false); break;
	}
}

/* Nobody is to notice the reading. */
static void go_on(void *run)
{
	struct scrub_run *r = run;
	struct partition *p = r->p;
	struct shard *s = p->shard;
	int64_t wait_us =
		throttle_wait_us(&s->broker->scrub_throttle, get_rate(r), env_mono_us(s->env));

	r->slice_bytes = throttle_piece(get_rate(r), SLICE_BYTES);
	if (is_over(r) || is_overtaken(r))
		end(r, SOON_MS);
	else if (scrubbing_mends(p) && p->compact && p->compact->run)
		timer_after_ms(s->env, &r->timer, COMPACT_MS);
	else if (wait_us > 0)
		timer_after_ms(s->env, &r->timer, i64_min(wait_us / 1000 + 1, WAIT_MS));
	else
		submit(r, slice_work);
}

/* ---- something is wrong ---------------------------------------------------------------------- */

/* Readers are told to come again; of what is known to be lost they know. */
static void note_place(struct scrub_run *r)
{
	struct scrub_place place = { r->s->from, r->s->to,
				     .again_ms = env_mono_ms(r->p->shard->env) + SOON_MS };

	if (!scrubbing_is_lost(r->p, place.from, place.to))
		scrubbing_note(r->p, place.from, place.to, &place, place.from < place.to);
}

static void release_space(struct scrub_run *r)
{
	if (r->claimed_in)
		atomic_fetch_sub(&r->claimed_in->repair_bytes, r->claimed_bytes);
	r->claimed_in = NULL;
	r->claimed_bytes = 0;
}

/* Other shards repair on the same disk, and two segments may fit only one at a time. */
static bool claim_space(struct scrub_run *r)
{
	r->claimed_in = &r->p->shard->broker->dirs->v[r->p->dir];
	r->claimed_bytes = scrub_exchange(r->s)->old_bytes;
	atomic_fetch_add(&r->claimed_in->repair_bytes, r->claimed_bytes);
	if (!scrubbing_has_space(r->p, 0))
		release_space(r);
	return r->claimed_in != NULL;
}

static bool has_failed_before(const struct scrub_run *r)
{
	const struct scrub_note *n = r->p->scrubbed.note;

	for (int i = 0; n && i < n->n; i++)
		if ((n->v[i].is_lost || n->v[i].is_hint) && n->v[i].from == r->s->from &&
		    n->v[i].to == r->s->to)
			return true;
	return false;
}

/* Compaction works with files of the same names, and puts a damaged segment off anyway. */
static void found_rotten(struct scrub_run *r)
{
	struct partition *p = r->p;

	if (r->s->is_active) {
		(void)!scrubbing_suspect(p, r->s->base);
		end(r, is_confirming(r) ? SOON_MS : 0);
		return;
	}
	if (!r->has_tried && has_failed_before(r)) {
		r->has_tried = true;
		scrub_begin_trial(r->s);
		go_on(r);
		return;
	}
	repair_fetch_free(r->others); /* the repair forgets what a trial has found */
	r->others = NULL;
	r->n_lost = 0;
	if (!scrubbing_is_lost(p, r->s->from, r->s->to))
		log_error("scrub", "a closed segment is corrupt: repairing it",
			  F_Z("partition", p->dir_name), F_I64("segment", r->s->base),
			  F_Z("what", r->s->what), F_I64("from", r->s->from),
			  F_I64("to", r->s->to));
	note_place(r);
	if (!p->scrubbed.note)
		p->scrubbed.note = mem_alloc(sizeof(*p->scrubbed.note));
	if (!claim_space(r)) {
		r->s->err = ERR_NOSPACE;
		segment_over(r, false);
		return;
	}
	p->scrubbed.note->is_mending = true;
	compact_run_stop(p);
	go_on(r);
}

static void ask(struct scrub_run *r)
{
	if (!r->others) {
		note_place(r);
		r->others = repair_fetch_new(r->p, on_copy, r);
		ask_next(r);
	} else if (r->is_useful) {
		repair_fetch_send(r->others, r->s->from);
	} else {
		ask_next(r);
	}
}

static const char *explain_loss(const struct scrub *s)
{
	if (s->has_refused_uncompacted)
		return "these corrupt records can be repaired once another replica has compacted "
		       "as far: run weir topics compact";
	return "no replica has an intact copy of these corrupt records: fetches of them get an "
	       "error";
}

static void lose(struct scrub_run *r)
{
	struct scrub_place place = { r->s->from, r->s->to, .is_lost = true };

	if (r->n_lost < SCRUB_PLACES_MAX)
		r->lost[r->n_lost++] = place;
	else
		r->lost[r->n_lost - 1].to = place.to;
	if (!scrubbing_is_lost(r->p, place.from, place.to))
		log_error("scrub", explain_loss(r->s), F_Z("partition", r->p->dir_name),
			  F_I64("from", place.from), F_I64("to", place.to));
}

static void ask_next(struct scrub_run *r)
{
	if (repair_fetch_next(r->others)) {
		repair_fetch_send(r->others, r->s->from);
		return;
	}
	lose(r);
	repair_fetch_free(r->others);
	r->others = NULL;
	submit(r, give_up_work);
}

static void on_copy(void *run)
{
	struct scrub_run *r = run;
	const struct repair_fetch_response *a = repair_fetch_response(r->others);

	if (is_over(r))
		end(r, SOON_MS);
	else if (a->error != KERR_NONE)
		ask_next(r);
	else
		submit(r, give_work);
}

static void give_work(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);
	const struct repair_fetch_response *a = repair_fetch_response(r->others);

	r->s->accepts_holes = a->has_only_superseded_holes;
	r->s->source_compacted_to = a->compacted_to;
	r->s->doubts_source = a->may_predate_loss;
	r->is_useful = scrub_give(r->s, (const uint8_t *)a->records.at, a->records.n,
				  a->records.n == 0 && a->end >= r->s->to);
}

static void give_up_work(struct job *job)
{
	scrub_give_up(CONTAINER_OF(job, struct scrub_run, job)->s);
}

/* ---- the new segment ------------------------------------------------------------------------- */

static void end_exchange(struct exchange_run *x, enum err e)
{
	struct scrub_run *r = CONTAINER_OF(x, struct scrub_run, exchange);
	struct partition *p = r->p;

	r->is_busy = false;
	r->is_exchanged = e == ERR_OK;
	if (e == ERR_OK) {
		bool is_repaired = r->s->n_lost == 0;

		p->shard->scrubber.n_mended += is_repaired;
		/* Superseded records may be back. */
		p->doubts_compacted_to |= r->s->n_mended > 0 && r->s->base < p->compacted_to;
		log_warn("scrub",
			 is_repaired ? "the corrupt segment was repaired: check its disk"
				     : "the segment still has corrupt records: check its disk",
			 F_Z("partition", p->dir_name), F_I64("segment", r->s->base),
			 F_I64("places", r->s->n_mended), F_I64("lost", r->s->n_lost));
	}
	segment_over(r, e == ERR_OK);
}

static void exchange(struct scrub_run *r)
{
	r->is_busy = true;
	r->exchange =
		(struct exchange_run){ .exchange = scrub_exchange(r->s), .done = end_exchange };
	exchange_run_start(r->p, &r->exchange);
}

/* ---- the end --------------------------------------------------------------------------------- */

static void clear_work(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);

	if (r->is_exchanged)
		plog_exchange_clear(scrub_exchange(r->s));
	else
		scrub_clear(r->s);
	scrub_free(r->s); /* closing a deleted file frees its blocks */
	r->s = NULL;
}

/* Only now may compaction use the names. */
static void let_go(struct scrub_run *r)
{
	release_space(r);
	if (r->p->scrubbed.note)
		r->p->scrubbed.note->is_mending = false;
}

static void clear_done(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);

	if (defer_done(r))
		return;
	r->is_busy = false;
	let_go(r);
	if (r->is_exchanged && r->n_lost == 0 && !is_over(r))
		compacting_note_repair(r->p);
	if (is_over(r) || r->again_ms > 0)
		end(r, i64_max(r->again_ms, SOON_MS));
	else if (!r->is_urgent && next_segment(r))
		go_on(r);
	else
		end(r, 0);
}

static int64_t double_retry_ms(struct scrub_note *n)
{
	return n->retry_ms = i64_min(i64_max(2 * n->retry_ms, RETRY_MS), AGAIN_MS);
}

/* A write may fail although there are enough free bytes, as under a quota. */
static void wait_for_space(struct scrub_run *r)
{
	struct partition *p = r->p;
	int64_t bytes = scrub_exchange(r->s)->old_bytes;
	bool seems_to_fit = scrubbing_has_space(p, bytes - r->claimed_bytes);
	struct scrub_place state = { .err = ERR_NOSPACE,
				     .awaited_bytes = seems_to_fit ? 0 : bytes,
				     .again_ms = env_mono_ms(p->shard->env) };

	log_error("scrub", "no space to repair a corrupt segment", F_Z("partition", p->dir_name),
		  F_I64("segment", r->s->base), F_I64("bytes", bytes));
	state.again_ms +=
		seems_to_fit && p->scrubbed.note ? double_retry_ms(p->scrubbed.note) : AGAIN_MS;
	scrubbing_postpone(p, r->s->base, r->s->end, &state);
}

/* One that was changed meanwhile, or has no room to be written anew, has its turn again. */
static void put_off(struct scrub_run *r)
{
	enum err e = r->s->err;

	if (e == ERR_IO || e == ERR_CORRUPT) {
		struct scrub_place state = { .is_lost = true,
					     .err = e == ERR_IO ? e : ERR_OK,
					     .again_ms = env_mono_ms(r->p->shard->env) + AGAIN_MS };

		log_error("scrub", "a closed segment cannot be repaired",
			  F_Z("partition", r->p->dir_name), F_I64("segment", r->s->base),
			  F_Z("why", err_text(e)));
		scrubbing_postpone(r->p, r->s->base, r->s->end, &state);
		r->again_ms = is_confirming(r) ? AGAIN_MS : 0;
		return;
	}
	if (e == ERR_NOSPACE)
		wait_for_space(r);
	r->again_ms = e == ERR_NOSPACE ? AGAIN_MS : SOON_MS;
}

static void note_result(struct scrub_run *r)
{
	struct scrub_note *n = r->p->scrubbed.note;

	if (r->s->is_trial && r->n_lost > 0)
		log_info("scrub", "still no replica has the corrupt records: the segment stays",
			 F_Z("partition", r->p->dir_name), F_I64("segment", r->s->base));
	if (r->n_lost > 0)
		double_retry_ms(n);
	for (int i = 0; i < r->n_lost; i++)
		r->lost[i].again_ms = env_mono_ms(r->p->shard->env) + n->retry_ms;
	scrubbing_note(r->p, r->s->base, r->s->end, r->lost, r->n_lost);
	if (n && n->n == 0)
		n->retry_ms = 0;
}

static void segment_over(struct scrub_run *r, bool is_well)
{
	struct partition *p = r->p;

	repair_fetch_free(r->others);
	r->others = NULL;
	if (plog_failed(p->log)) {
		partition_fail(p, ERR_IO);
		end(r, SOON_MS);
		return;
	}
	if (is_well)
		note_result(r);
	else
		put_off(r);
	damage_hint_save(p);
	if (!r->is_urgent)
		p->scrubbed.next = r->again_ms > 0 ? r->s->base : r->s->end;
	r->job = (struct job){ .priority = JOB_BACKGROUND, .work = clear_work, .done = clear_done };
	r->is_busy = true;
	partition_submit(p, &r->job);
}

static void free_work(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);

	if (r->s)
		clear_work(job);
}

static void free_done(struct job *job)
{
	struct scrub_run *r = CONTAINER_OF(job, struct scrub_run, job);
	struct partition *p = r->p;
	struct shard *shard = p->shard;

	let_go(r);
	scrubbing_get_queue(p)->run = NULL;
	scrubbing_get_queue(p)->at = NULL;
	mem_free(r);
	partition_job_back(p);
	scrubbing_begin(shard);
}

static void end(struct scrub_run *r, int64_t again_ms)
{
	struct partition *p = r->p;

	repair_fetch_free(r->others);
	r->others = NULL;
	if (!r->is_urgent)
		scrubbing_over(p, again_ms);
	r->job = (struct job){ .priority = JOB_BACKGROUND, .work = free_work, .done = free_done };
	r->is_busy = true;
	partition_submit(p, &r->job);
}

void scrub_run_stop(struct shard *shard)
{
	for (int dir = 0; dir < DISKS_MAX; dir++) {
		struct scrub_run *r = shard->scrubber.dirs[dir].run;

		if (!r || r->must_end)
			continue;
		r->must_end = true;
		timer_clear(shard->env, &r->timer);
		if (!r->is_busy)
			end(r, SOON_MS);
	}
}

/* Process end: nothing runs any more. */
void scrub_run_free(struct shard *shard)
{
	for (int dir = 0; dir < DISKS_MAX; dir++) {
		struct scrub_run *r = shard->scrubber.dirs[dir].run;

		if (!r)
			continue;
		timer_clear(shard->env, &r->timer);
		repair_fetch_free(r->others);
		if (r->s)
			scrub_free(r->s);
		mem_free(r);
		shard->scrubber.dirs[dir].run = NULL;
	}
}
