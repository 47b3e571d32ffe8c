/* compacting.c - see compacting.h.
 *
 *   on_timer -> begin: each idle worker asks shard 0, 1, ... (look_work) -> looked
 *            -> the dirtiest: run_work on its shard -> ran -> looks again at once */
#include "broker/shard/partition/aborts.h"
#include "broker/shard/tasks/compacting.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/tasks/scrubbing.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/log_roll.h"
#include "common/base/log.h"
#include "common/meta/topic_names.h"

#define WORKERS_MAX 64
#define COMMIT_WAIT_MS 5000 /* then a request compacts only the committed segments */
#define FULL_BACKOFF_MS 500 /* commits must not use up the reserve between two looks */
#define RESERVE_SEGMENT_BYTES (128 << 10) /* of an internal topic on a full disk */
#define WANTED_AGAIN_MS 20                /* its last segment is on the way to the device */

struct candidate {
	double ratio; /* of dirty bytes; 2: wanted; -1: none */
	struct uuid topic_id;
	int32_t number;
	int dir;
	bool is_waiting; /* a wanted one cannot begin yet */
};
struct troubles {
	int32_t n;
	char first[COMPACT_TROUBLE_MAX];
};
struct worker {
	struct call call;
	struct compacting *c;
	bool is_busy;
	bool is_running; /* a round of `best` */
	int at;          /* shard being asked */
	struct candidate found, best;
	struct troubles troubles; /* of the shards asked so far */
};
struct compacting {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	_Atomic int64_t look_us; /* when idle workers look next */
	bool is_stopping;
	struct troubles troubles;
	struct worker worker[WORKERS_MAX];
};
struct kick {
	struct mail mail;
	struct compacting *c;
};

static void on_timer(void *arg);
static void begin(struct compacting *);
static void kicked(struct mail *);
static void ask(struct worker *, int shard);
static void look_work(struct call *);
static void looked(struct call *);
static void run_work(struct call *);
static void ran(struct call *);
static void look_at(struct partition *, struct candidate *best);
static void roll_if_due(struct partition *);
static bool repeat_lost_roll(struct partition *);
static bool is_idle(const struct partition *, int64_t now_ms);
static bool is_overdue(struct partition *, const struct compact_extent *);

struct compacting *compacting_new(struct broker *b)
{
	struct compacting *c = mem_alloc(sizeof(*c));

	c->broker = b;
	c->env = b->shards[0]->env;
	timer_init(&c->timer, on_timer, c);
	for (int i = 0; i < WORKERS_MAX; i++)
		c->worker[i].c = c;
	return c;
}

void compacting_free(struct compacting *c)
{
	mem_free(c);
}

static void rest(struct compacting *c, int64_t ms)
{
	timer_after_ms(c->env, &c->timer, ms);
	atomic_store(&c->look_us, c->timer.at_us);
}

void compacting_start(struct compacting *c)
{
	rest(c, c->broker->shards[0]->dynamic.cleaner_backoff_ms);
}

void compacting_stop(struct compacting *c)
{
	c->is_stopping = true;
	timer_clear(c->env, &c->timer);
}

/* ---- shard 0: who works, and on what --------------------------------------------------------- */

static bool has_full_dir(const struct broker *b)
{
	for (int i = 0; i < b->dirs->n; i++)
		if (dirs_is_full(b->dirs, i))
			return true;
	return false;
}

static void on_timer(void *arg)
{
	struct compacting *c = arg;
	int64_t backoff_ms = c->broker->shards[0]->dynamic.cleaner_backoff_ms;

	if (has_full_dir(c->broker))
		backoff_ms = i64_min(backoff_ms, FULL_BACKOFF_MS);
	rest(c, i64_max(backoff_ms, WANTED_AGAIN_MS));
	begin(c);
}

void compacting_note_space(struct compacting *c)
{
	if (c->timer.set)
		on_timer(c);
}

static bool is_hung(const struct worker *w)
{
	return w->is_running && dirs_is_stalled(w->c->broker->dirs, w->best.dir);
}

static void begin(struct compacting *c)
{
	int64_t n_free = c->broker->shards[0]->dynamic.cleaner_threads;

	for (int i = 0; i < WORKERS_MAX; i++)
		n_free -= c->worker[i].is_busy && !is_hung(&c->worker[i]);
	for (int i = 0; i < WORKERS_MAX && n_free > 0 && !c->is_stopping; i++) {
		struct worker *w = &c->worker[i];

		if (w->is_busy)
			continue;
		n_free--;
		w->is_busy = true;
		w->best = (struct candidate){ .ratio = -1 };
		w->troubles.n = 0;
		ask(w, 0);
	}
}

static void ask(struct worker *w, int shard)
{
	struct broker *b = w->c->broker;

	w->at = shard;
	w->call = (struct call){
		.from = b->shards[0], .to = b->shards[shard], .work = look_work, .done = looked
	};
	call_send(&w->call);
}

static void looked(struct call *call)
{
	struct worker *w = CONTAINER_OF(call, struct worker, call);
	struct compacting *c = w->c;
	bool is_waiting = w->best.is_waiting || w->found.is_waiting;

	if (w->found.ratio > w->best.ratio)
		w->best = w->found;
	w->best.is_waiting = is_waiting;
	if (w->at + 1 < c->broker->n_shards && !c->is_stopping) {
		ask(w, w->at + 1);
		return;
	}
	c->troubles = w->troubles;
	if (w->best.ratio < 0 || c->is_stopping) {
		w->is_busy = false;
		if (is_waiting && !c->is_stopping)
			rest(c, WANTED_AGAIN_MS);
	} else {
		w->is_running = true;
		w->call.to = broker_shard(c->broker, w->best.topic_id, w->best.number);
		w->call.work = run_work;
		w->call.done = ran;
		call_send(&w->call);
	}
}

static void ran(struct call *call)
{
	struct worker *w = CONTAINER_OF(call, struct worker, call);

	w->is_busy = w->is_running = false;
	begin(w->c);
}

static void kick(struct broker *b)
{
	struct kick *k = mem_alloc(sizeof(*k));

	k->mail.fn = kicked;
	k->c = b->compacting;
	env_post(b->shards[0]->env, &k->mail);
}

static void kicked(struct mail *mail)
{
	struct kick *k = CONTAINER_OF(mail, struct kick, mail);

	begin(k->c);
	mem_free(k);
}

int32_t compacting_troubles(const struct compacting *c, char *first, size_t cap)
{
	snprintf(first, cap, "%s", c && c->troubles.n > 0 ? c->troubles.first : "");
	return c ? c->troubles.n : 0;
}

/* ---- on each shard --------------------------------------------------------------------------- */

static void note_trouble(const struct partition *p, struct troubles *t)
{
	char why[160];

	if (p->conf.is_compacted && compacting_trouble(p, why, sizeof(why)) && t->n++ == 0)
		snprintf(t->first, sizeof(t->first), "%s: %s", p->dir_name, why);
}

static void look_for_worker(struct partition *p, void *arg)
{
	struct worker *w = arg;

	note_trouble(p, &w->troubles);
	look_at(p, &w->found);
	roll_if_due(p);
}

static void look_work(struct call *call)
{
	struct worker *w = CONTAINER_OF(call, struct worker, call);

	w->found = (struct candidate){ .ratio = -1 };
	if (!call->to->is_stopping)
		pass_all(call->to, look_for_worker, w);
	call_return(call);
}

static void run_work(struct call *call)
{
	struct worker *w = CONTAINER_OF(call, struct worker, call);
	struct partition *p = partition_find(call->to, w->best.topic_id, w->best.number);

	if (!p || call->to->is_stopping || !is_idle(p, env_mono_ms(call->to->env)))
		call_return(call);
	else
		compact_run_start(p, call);
}

/* A round depends on the clock three times: for min.compaction.lag.ms, for the tombstones that it
 * drops, and for the delete horizon that it writes into the others. */
static bool may_compact(const struct partition *p)
{
	bool is_requested = p->compact && p->compact->is_wanted;

	return discard_allows_compaction(p, is_requested) && discard_is_allowed(p, DISCARD_EXPIRED);
}

/* After a lack of space, more space ends the backoff. */
static bool is_backing_off(const struct partition *p, int64_t now_ms)
{
	const struct compact_note *n = p->compact;

	return n->next_ms > now_ms &&
	       (n->err != ERR_NOSPACE ||
		(compacting_get_spare_bytes(p) - COMPACT_SPARE_BYTES_MIN) / 2 <= n->spare_bytes);
}

static bool is_idle(const struct partition *p, int64_t now_ms)
{
	return p->state == PARTITION_OPEN && p->conf.is_compacted && !p->move &&
	       !scrubbing_mends(p) &&
	       (!p->compact || (!p->compact->run && !is_backing_off(p, now_ms))) && may_compact(p);
}

static bool is_dirty_enough(struct partition *p, const struct compact_extent *extent)
{
	return extent->dirty_bytes > 0 &&
	       (compact_ratio(extent) > p->conf.min_cleanable_dirty_ratio || is_overdue(p, extent));
}

/* A round without the segment that was closed for it would be followed by another over all.  The
 * recovery point does not tell: its records may have been on the device before its indexes. */
static bool is_half_closed(const struct partition *p)
{
	return p->compact->is_rolling || plog_is_lent(p->log) ||
	       plog_is_closing(p->log, p->compact->end_then);
}

/* A round stops at the high watermark, which a follower learns late, and at the first aborted
 * transaction that is not in a .txnindex yet.  A request would end with nothing compacted. */
static bool awaits_bounds(const struct partition *p)
{
	const struct compact_note *n = p->compact;

	if (persist_is_busy(p) && persist_busy_at(p) <= n->end_then)
		return true;
	return p->replica.high_watermark < i64_min(n->end_then, plog_end(p->log)) &&
	       env_mono_ms(p->shard->env) < n->requested_ms + COMMIT_WAIT_MS;
}

static bool knows_oldest(const struct partition *p, const struct compact_extent *extent)
{
	return p->compact && p->compact->oldest_at == extent->from;
}

enum compact_need compacting_find_need(struct partition *p, struct compact_extent *extent)
{
	enum err e = compacting_extent(p, extent);

	if (extent->dirty_bytes == 0 || !p->conf.is_compacted || !may_compact(p))
		return COMPACT_NOTHING;
	if (e == ERR_PENDING)
		return COMPACT_TIMES;
	if ((p->compact && p->compact->is_wanted) || is_dirty_enough(p, extent))
		return COMPACT_ROUND;
	if (p->conf.max_compaction_lag_ms < INT64_MAX && !knows_oldest(p, extent))
		return COMPACT_OLDEST;
	return COMPACT_NOTHING;
}

static void look_at(struct partition *p, struct candidate *best)
{
	bool is_wanted = p->compact && p->compact->is_wanted;
	struct compact_extent extent;
	double ratio;

	if (!is_idle(p, env_mono_ms(p->shard->env)))
		return;
	if (dirs_is_stalled(p->shard->broker->dirs, p->dir) ||
	    (is_wanted && (is_half_closed(p) || awaits_bounds(p) || repeat_lost_roll(p)))) {
		best->is_waiting |= is_wanted;
		return;
	}
	if (compacting_find_need(p, &extent) == COMPACT_NOTHING) {
		if (is_wanted)
			p->compact->is_wanted = false;
		return;
	}
	ratio = is_wanted ? 2 : compact_ratio(&extent);
	if (ratio > best->ratio)
		*best = (struct candidate){ ratio, p->topic_id, p->number, p->dir,
					    best->is_waiting };
}

enum err compacting_extent(struct partition *p, struct compact_extent *out)
{
	/* A doubt alone starts no round, or every kill would have all logs read again at once. */
	bool is_wanted = p->compact && p->compact->is_wanted;
	struct compact_bounds b = { .from = is_wanted ? partition_get_clean_end(p)
						      : p->compacted_to,
				    .most = i64_min(partition_last_stable(p), aborts_told_to(p)),
				    .min_lag_ms = p->conf.min_compaction_lag_ms,
				    .now_ms = env_wall_ms(p->shard->env) };

	return plog_compact_look(p->log, &b, out);
}

static bool is_overdue(struct partition *p, const struct compact_extent *extent)
{
	return knows_oldest(p, extent) &&
	       env_wall_ms(p->shard->env) - p->compact->oldest_ms > p->conf.max_compaction_lag_ms;
}

void compacting_note_truncation(struct partition *p, int64_t offset)
{
	if (!p->compact)
		return;
	p->compact->oldest_at = -1;
	p->compact->truncated_to = i64_min(p->compact->truncated_to, offset);
}

int64_t compacting_get_spare_bytes(const struct partition *p)
{
	const struct broker *b = p->shard->broker;
	int64_t free_bytes = atomic_load(&b->dirs->v[p->dir].free_bytes);

	if (!dirs_is_full(b->dirs, p->dir))
		free_bytes -= atomic_load(&b->free_bytes_min);
	return i64_max(free_bytes, 0) / 2;
}

static bool fits_above_reserve(const struct partition *p, int64_t bytes)
{
	const struct dir *d = &p->shard->broker->dirs->v[p->dir];

	return atomic_load(&d->total_bytes) <= 0 ||
	       atomic_load(&d->free_bytes) - bytes > atomic_load(&p->shard->broker->free_bytes_min);
}

bool compacting_has_room(const struct partition *p, const struct compact_extent *extent)
{
	return fits_above_reserve(
		p, i64_min(extent->clean_bytes + extent->dirty_bytes, p->conf.segment_bytes));
}

bool compacting_can_write_segment(const struct partition *p, int64_t bytes)
{
	return fits_above_reserve(p, bytes) || bytes <= compacting_get_spare_bytes(p);
}

int64_t compacting_get_rate(const struct shard *s)
{
	double rate = s->dynamic.cleaner_rate;

	return rate <= 0 || rate >= 1e18 ? THROTTLE_NONE : i64_max((int64_t)rate, 1);
}

int64_t compacting_next_ms(struct partition *p, const struct compact_extent *extent)
{
	struct env *env = p->shard->env;
	const struct compact_note *n = p->compact;
	int64_t look_us = atomic_load(&p->shard->broker->compacting->look_us),
		now_ms = env_mono_ms(env);

	if (n && (n->run || n->is_wanted))
		return 0;
	if (!is_dirty_enough(p, extent))
		return -1;
	return i64_max(i64_max(look_us / 1000, n ? n->next_ms : 0) - now_ms, 0);
}

struct compact_note *compacting_note(struct partition *p)
{
	if (!p->compact) {
		p->compact = mem_alloc(sizeof(*p->compact));
		p->compact->bytes_then = p->compact->oldest_at = -1;
	}
	return p->compact;
}

static void note_request(struct partition *p, enum err e)
{
	struct compact_note *n = compacting_note(p);

	n->is_wanted = e == ERR_OK;
	n->requested_ms = env_mono_ms(p->shard->env);
	n->next_ms = 0;
	n->err = e;
	n->bytes_then = plog_bytes(p->log);
	n->end_then = plog_end(p->log);
	n->records_gone = 0;
}

static void end_requested_roll(struct partition *p, enum err e)
{
	p->compact->is_rolling = false;
	if (e == ERR_CLOSED)
		return;
	note_request(p, e);
	kick(p->shard->broker);
}

/* A request may have come meanwhile. */
static void end_automatic_roll(struct partition *p, enum err e)
{
	p->compact->is_rolling = false;
	if (p->compact->is_wanted)
		end_requested_roll(p, e);
}

/* The last segment of an idle log would never be closed by itself. */
static void begin_roll(struct partition *p, void (*done)(struct partition *, enum err))
{
	if (compacting_note(p)->is_rolling)
		return;
	p->compact->is_rolling = true;
	log_roll_submit(p, done);
}

void compacting_want(struct partition *p)
{
	note_request(p, ERR_OK);
	begin_roll(p, end_requested_roll);
}

static void end_repeated_roll(struct partition *p, enum err e)
{
	p->compact->is_rolling = false;
	if (e && e != ERR_CLOSED)
		note_request(p, e);
}

/* A move to another directory joins segments, and a truncation reopens one. */
static bool repeat_lost_roll(struct partition *p)
{
	int64_t active = plog_segment_base(p->log, plog_end(p->log));

	if (active >= p->compact->end_then ||
	    plog_compact_segment(p->log, plog_segments(p->log) - 1).bytes == 0)
		return false;
	begin_roll(p, end_repeated_roll);
	return true;
}

static bool is_roll_due(const struct partition *p)
{
	int64_t lag_ms = p->conf.max_compaction_lag_ms;

	if (!dirs_is_full(p->shard->broker->dirs, p->dir))
		return lag_ms < INT64_MAX &&
		       plog_may_have_begun_before(p->log, env_wall_ms(p->shard->env) - lag_ms);
	/* Their active segments together could be many times as large as the reserve. */
	return topic_name_internal(p->topic) &&
	       compacting_get_spare_bytes(p) >= COMPACT_SPARE_BYTES_MIN &&
	       plog_compact_segment(p->log, plog_segments(p->log) - 1).bytes >
		       RESERVE_SEGMENT_BYTES;
}

static void roll_if_due(struct partition *p)
{
	if (is_idle(p, env_mono_ms(p->shard->env)) && !plog_is_lent(p->log) &&
	    !dirs_is_stalled(p->shard->broker->dirs, p->dir) && is_roll_due(p))
		begin_roll(p, end_automatic_roll);
}

void compacting_note_move_end(struct partition *p)
{
	if (p->compact && p->compact->is_wanted && !p->shard->is_stopping)
		kick(p->shard->broker);
}

void compacting_note_repair(struct partition *p)
{
	if (!p->compact || p->compact->err != ERR_CORRUPT)
		return;
	p->compact->next_ms = 0;
	kick(p->shard->broker);
}

bool compacting_trouble(const struct partition *p, char *why, size_t cap)
{
	const struct compact_note *n = p->compact;

	if (n && n->is_wanted && !n->run && !discard_is_allowed(p, DISCARD_EXPIRED)) {
		snprintf(why, cap, "%s", discard_missing_text(DISCARD_EXPIRED, 0));
		return true;
	}
	if (!n || n->err == ERR_OK)
		return false;
	if (n->err == ERR_CORRUPT)
		snprintf(why, cap, "the batch at offset %lld is damaged", (long long)n->bad_offset);
	else if (n->err == ERR_NOSPACE)
		snprintf(why, cap,
			 "its disk has too little space for a compacted segment: free some");
	else
		snprintf(why, cap, "%s", err_text(n->err));
	return true;
}
