/* scrubbing.c - whose turn it is, and what is known to be bad. */
#include "broker/shard/tasks/scrubbing.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/log_roll.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tasks/compacting.h"
#include "broker/shard/tasks/damage_hint.h"
#include "broker/log/holes.h"
#include "broker/log/loan.h"
#include "broker/log/read_check.h"
#include "common/base/log.h"

#define AGAIN_MS 600000 /* until what nobody has is looked for again */
#define SOON_MS 1000
#define TRUST_MS 30000 /* at most, for cached bytes: another process may have loaded them again */

static bool is_active(const struct partition *, int64_t offset);
static void close_segment(struct partition *, int64_t damaged_at);

void scrubbing_init(struct shard *s)
{
	for (int dir = 0; dir < DISKS_MAX; dir++)
		list_init(&s->scrubber.dirs[dir].due);
}

struct scrub_queue *scrubbing_get_queue(const struct partition *p)
{
	return &p->shard->scrubber.dirs[p->dir];
}

static bool is_on(const struct shard *s)
{
	return s->dynamic.scrub_rate > 0;
}

/* After a start anywhere within the interval, and another time after each: so a broker that is
 * restarted often gets round to every log, too. */
static int64_t first_due_ms(const struct partition *p)
{
	uint64_t chance;

	memcpy(&chance, p->shard->broker->incarnation.b, sizeof(chance));
	chance = (chance ^ partition_key(p->topic_id, p->number)) * UINT64_C(0x9e3779b97f4a7c15);
	return (int64_t)((chance >> 1) % (uint64_t)i64_max(p->shard->dynamic.scrub_interval_ms, 1));
}

bool scrubbing_has_space(const struct partition *p, int64_t bytes)
{
	const struct dir *d = &p->shard->broker->dirs->v[p->dir];

	return compacting_can_write_segment(p, bytes + atomic_load(&d->repair_bytes));
}

/* Before all else that is due. */
static void look_at_once(struct partition *p, int64_t offset)
{
	struct scrubbed *s = &p->scrubbed;

	s->is_urgent = true;
	s->suspect = offset;
	list_remove(&s->node);
	list_push_front(&scrubbing_get_queue(p)->due, &s->node);
}

/* Who had the records may be back; or the last look came to no end. */
static void look_again(struct partition *p, int64_t now_ms)
{
	struct scrub_note *n = p->scrubbed.note;

	for (int i = 0; i < n->n; i++) {
		struct scrub_place *v = &n->v[i];

		if (v->again_ms <= now_ms ||
		    (v->awaited_bytes > 0 && scrubbing_has_space(p, v->awaited_bytes))) {
			v->awaited_bytes = 0;
			v->again_ms = now_ms + (v->is_hint ? SOON_MS : AGAIN_MS);
			/* A segment that is being written to may never be checked. */
			if (v->is_hint && is_active(p, v->from))
				close_segment(p, v->from);
			look_at_once(p, v->from);
			return;
		}
	}
}

/* A check clears only places that begin in its segment, so a hint must begin within the log. */
static void drop_places_outside_log(struct partition *p)
{
	struct scrub_note *n = p->scrubbed.note;
	int64_t start = plog_start(p->log);
	int n_kept = 0;

	for (int i = 0; i < n->n; i++) {
		struct scrub_place v = n->v[i];

		if (v.is_hint)
			v.from = i64_max(v.from, start);
		if (v.to > start && v.from < plog_end(p->log))
			n->v[n_kept++] = v;
	}
	n->n = n_kept;
}

void scrubbing_care(struct partition *p)
{
	struct scrubbed *s = &p->scrubbed;
	int64_t now_ms = env_mono_ms(p->shard->env);

	if (s->trust_period != (uint8_t)(now_ms / TRUST_MS) && !plog_is_lent(p->log)) {
		s->trust_period = (uint8_t)(now_ms / TRUST_MS);
		plog_distrust_all(p->log);
	}
	if (s->note)
		drop_places_outside_log(p);
	damage_hint_save(p);
	if (!is_on(p->shard) || !list_empty(&s->node) || scrubbing_get_queue(p)->at == p)
		return;
	if (s->due_ms == 0)
		s->due_ms = now_ms + first_due_ms(p) + 1;
	/* The interval may be shorter by now. */
	s->due_ms = i64_min(s->due_ms, now_ms + p->shard->dynamic.scrub_interval_ms + 1);
	if (s->is_urgent)
		look_at_once(p, s->suspect);
	else if (s->due_ms <= now_ms && plog_bytes(p->log) > 0)
		list_push_back(&scrubbing_get_queue(p)->due, &s->node);
	else if (s->note)
		look_again(p, now_ms);
}

static bool is_active(const struct partition *p, int64_t offset)
{
	return plog_segment_base(p->log, offset) == plog_segment_base(p->log, plog_end(p->log));
}

/* The repair of a segment needs its aborted transactions on disk, and the next roll, which would
 * store them, may be days away. */
static void store_aborts(struct partition *p, int64_t offset)
{
	if (plog_segment_base(p->log, aborts_told_to(p)) <= offset && !persist_is_busy(p) &&
	    !partition_know_producers(p))
		persist_producers(p, plog_end(p->log));
}

/* A suspect stays until its segment is closed, synced and committed. */
static void start_run(struct partition *p)
{
	struct scrubbed *s = &p->scrubbed;

	if (s->is_urgent && s->is_rolling)
		return;
	if (!s->is_urgent && s->haste == SCRUB_HASTE_DUE) {
		s->haste = SCRUB_HASTE;
		s->haste_end = plog_end(p->log);
		s->next = 0;
	}
	if (scrub_run_start(p) || (s->is_urgent && is_active(p, s->suspect)))
		s->is_urgent = false;
	else if (s->is_urgent)
		store_aborts(p, s->suspect);
	else
		scrubbing_over(p, 0);
}

static void begin_next(struct scrub_queue *q)
{
	struct partition *p;

	while (!q->run && (p = LIST_FIRST(&q->due, struct partition, scrubbed.node))) {
		bool is_here = p->state == PARTITION_OPEN && !p->is_dropped && !p->move &&
			       scrubbing_get_queue(p) == q;

		if (is_here && plog_is_lent(p->log))
			return; /* until scrubbing_resume */
		list_remove(&p->scrubbed.node);
		if (is_here)
			start_run(p);
		else
			scrubbing_over(p, SOON_MS);
	}
}

void scrubbing_begin(struct shard *s)
{
	for (int dir = 0; dir < DISKS_MAX && !s->is_stopping; dir++)
		begin_next(&s->scrubber.dirs[dir]);
}

void scrubbing_resume(struct partition *p)
{
	if (!list_empty(&p->scrubbed.node))
		scrubbing_begin(p->shard);
}

void scrubbing_over(struct partition *p, int64_t again_ms)
{
	struct scrubbed *s = &p->scrubbed;

	if (again_ms == 0) {
		s->next = 0;
		s->haste = s->haste == SCRUB_HASTE ? SCRUB_CALM : s->haste;
		again_ms = p->shard->dynamic.scrub_interval_ms;
	}
	s->due_ms = env_mono_ms(p->shard->env) + again_ms + 1;
}

static bool has_place_at(const struct scrub_note *n, int64_t offset)
{
	for (int i = 0; n && i < n->n; i++)
		if (n->v[i].from <= offset && offset < n->v[i].to)
			return true;
	return false;
}

/* As a hint, health names the damage, and look_again repeats the roll. */
static void wait_for_space_to_roll(struct partition *p)
{
	int64_t at = p->scrubbed.rolling_for;
	struct scrub_place place = { .from = at,
				     .to = at + 1,
				     .is_hint = true,
				     .err = ERR_NOSPACE,
				     .again_ms = env_mono_ms(p->shard->env) + SOON_MS,
				     .awaited_bytes = !scrubbing_has_space(p, 1) };

	if (!has_place_at(p->scrubbed.note, at))
		scrubbing_note(p, at, at + 1, &place, 1);
	scrubbing_postpone(p, at, INT64_MAX, &place);
}

static void end_roll(struct partition *p, enum err e)
{
	p->scrubbed.is_rolling = false;
	if (!e)
		return;
	p->scrubbed.is_urgent = false; /* the next read or scrub tries again */
	list_remove(&p->scrubbed.node);
	if (e == ERR_NOSPACE && p->state == PARTITION_OPEN && !p->is_dropped)
		wait_for_space_to_roll(p);
}

/* Only a closed segment can be replaced. */
static void close_segment(struct partition *p, int64_t damaged_at)
{
	if (p->scrubbed.is_rolling)
		return;
	p->scrubbed.is_rolling = true;
	p->scrubbed.rolling_for = damaged_at;
	log_roll_submit(p, end_roll);
}

bool scrubbing_suspect(struct partition *p, int64_t offset)
{
	int64_t base = plog_segment_base(p->log, offset), bound = INT64_MAX;

	if (scrubbing_admits(p, offset, &bound) != KERR_NONE)
		return true; /* it is known, and scrubbing_care repeats a repair that has failed */
	/* No follower gets past uncommitted damage, but one of them can lead. */
	if (!is_on(p->shard) ||
	    (offset >= p->replica.high_watermark && replica_isr_count(&p->replica) > 1))
		return false;
	if (is_active(p, offset) && !p->scrubbed.is_rolling) {
		log_error("scrub", "the active segment is corrupt: closing it for a repair",
			  F_Z("partition", p->dir_name), F_I64("offset", offset));
		close_segment(p, offset);
	}
	if (!scrubbing_mends(p))
		look_at_once(p, base);
	scrubbing_begin(p->shard);
	return true;
}

/* Only urgent checks stay ahead of it. */
static void queue_pass(struct partition *p)
{
	struct list *due = &scrubbing_get_queue(p)->due, *before = due;

	list_remove(&p->scrubbed.node);
	while (before->next != due && CONTAINER_OF(before->next, struct scrubbed, node)->is_urgent)
		before = before->next;
	list_push_front(before, &p->scrubbed.node);
	scrubbing_begin(p->shard);
}

/* The scrubber leaves a log alone while it moves, which may take hours. */
bool scrubbing_confirm_log(struct partition *p)
{
	struct scrubbed *s = &p->scrubbed;
	bool is_busy = scrubbing_get_queue(p)->at == p || s->is_urgent || s->is_rolling;
	bool has_damage = s->note && s->note->n > 0;

	if (!is_on(p->shard))
		return true;
	if (s->hastened_epoch != p->reconcile.loss_epoch) {
		s->hastened_epoch = p->reconcile.loss_epoch;
		s->haste = SCRUB_HASTE_DUE;
		log_info("scrub",
			 "checking the log after an unclean election: until it is intact, the "
			 "followers keep their logs and stay out of the ISR",
			 F_Z("partition", p->dir_name), F_I64("bytes", plog_bytes(p->log)));
	}
	if (s->haste != SCRUB_CALM && !p->move) {
		if (!is_busy && !has_damage)
			queue_pass(p);
		return false;
	}
	return (p->move || (!s->is_urgent && !s->is_rolling)) && !has_damage;
}

/* Like the scrubber, it compares only committed batches with the recorded epochs. */
enum err scrubbing_read(const struct partition *p, int64_t offset, int64_t bound, int64_t max_bytes,
			unsigned flags, struct plog_read *out)
{
	struct known_epochs epochs = {
		.max = i32_max(p->replica.leader_epoch, epoch_cache_latest(&p->epochs)),
		.v = p->epochs.v,
		.n = offset < p->replica.high_watermark ? p->epochs.n : 0,
	};

	return is_on(p->shard)
		       ? plog_read_verified(p->log, offset, bound, max_bytes, flags, &epochs, out)
		       : plog_read_with(p->log, offset, bound, max_bytes, flags | PLOG_READ_ORDERED,
					out);
}

/* ---- what is known --------------------------------------------------------------------------- */

enum kerr scrubbing_admits(const struct partition *p, int64_t offset, int64_t *bound)
{
	const struct scrub_note *n = is_on(p->shard) ? p->scrubbed.note : NULL;

	for (int i = 0; n && i < n->n; i++) {
		if (n->v[i].to <= offset || n->v[i].is_hint)
			continue;
		if (n->v[i].from <= offset)
			return n->v[i].is_lost ? KERR_CORRUPT_MESSAGE : KERR_KAFKA_STORAGE_ERROR;
		*bound = i64_min(*bound, n->v[i].from);
		break;
	}
	return KERR_NONE;
}

bool scrubbing_mends(const struct partition *p)
{
	return p->scrubbed.note && p->scrubbed.note->is_mending;
}

static bool is_alone_after_loss(const struct partition *p)
{
	return p->reconcile.loss_epoch > 0 && partition_is_leader(p) &&
	       replica_isr_count(&p->replica) == 1;
}

static void describe_place(const struct partition *p, const struct scrub_place *v, char *out,
			   size_t cap)
{
	const char *cause = "no replica has";
	const char *advice = "start any broker that may have an intact replica";
	int64_t needed_bytes = v->awaited_bytes + atomic_load(&p->shard->broker->free_bytes_min);
	char space_advice[128];

	if (v->err == ERR_NOSPACE) {
		cause = "no space to repair";
		snprintf(space_advice, sizeof(space_advice),
			 "the disk needs %" PRId64 " MiB free (see `weir trash list`); let "
			 "another replica lead until then",
			 needed_bytes / (1 << 20) + 1);
		advice = v->awaited_bytes > 0 ? space_advice : "check the disk's quota and inodes";
	} else if (v->err) {
		cause = "an I/O error prevents the repair of";
		advice = "let another replica lead, and replace the disk";
	} else if (v->is_hint) {
		cause = "the broker has started with damage at";
		advice = is_on(p->shard) ? "it is checking them"
					 : "set log.scrub.bytes.per.second above 0 to check them";
	} else if (plog_has_holes(p->log) && is_alone_after_loss(p)) {
		advice = "start the stopped brokers. If that does not help, they may have "
			 "compacted these offsets: stop this broker and elect another replica with "
			 "weir leaders elect --unclean";
	} else if (plog_has_holes(p->log)) {
		advice = "start the stopped brokers, and run weir topics compact. If that fails "
			 "and others are in sync, stop this broker and move the partition's "
			 "directory away";
	}
	snprintf(out, cap, "%s: %s offsets %" PRId64 " to %" PRId64 ": %s", p->dir_name, cause,
		 v->from, v->to - 1, advice);
}

bool scrubbing_trouble(const struct partition *p, char *why, size_t cap)
{
	const struct scrub_note *n = p->scrubbed.note;

	for (int i = 0; n && i < n->n; i++)
		if ((n->v[i].is_lost || n->v[i].err || n->v[i].is_hint) &&
		    n->v[i].to > p->replica.log_start) {
			describe_place(p, &n->v[i], why, cap);
			return true;
		}
	return false;
}

bool scrubbing_is_lost(const struct partition *p, int64_t from, int64_t to)
{
	const struct scrub_note *n = p->scrubbed.note;

	for (int i = 0; n && i < n->n; i++)
		if (n->v[i].is_lost && n->v[i].from <= from && to <= n->v[i].to)
			return true;
	return false;
}

void scrubbing_postpone(struct partition *p, int64_t from, int64_t to,
			const struct scrub_place *state)
{
	struct scrubbed *s = &p->scrubbed;
	struct scrub_note *n = s->note;

	/* A read may have requested another check before this one found the damage. */
	if (state->err == ERR_NOSPACE && s->is_urgent && s->suspect >= from && s->suspect < to) {
		s->is_urgent = false;
		list_remove(&s->node);
	}
	for (int i = 0; n && i < n->n; i++)
		if (n->v[i].from >= from && n->v[i].to <= to) {
			n->v[i].is_lost |= state->is_lost && !n->v[i].is_hint;
			n->v[i].err = state->err;
			n->v[i].again_ms = state->again_ms;
			n->v[i].awaited_bytes = state->awaited_bytes;
		}
}

/* More than fit become one that covers them. */
static void put(struct scrub_note *n, const struct scrub_place *place)
{
	if (n->n < SCRUB_PLACES_MAX) {
		n->v[n->n++] = *place;
		return;
	}
	n->v[n->n - 1].to = place->to;
	n->v[n->n - 1].is_lost |= place->is_lost;
	n->v[n->n - 1].is_hint &= place->is_hint;
}

void scrubbing_note(struct partition *p, int64_t from, int64_t to, const struct scrub_place *v,
		    int n)
{
	struct scrub_note *was = p->scrubbed.note, now = { .is_mending = was && was->is_mending,
							   .retry_ms = was ? was->retry_ms : 0 };
	int i = 0;

	if (!was && n == 0)
		return;
	if (!was)
		was = p->scrubbed.note = mem_alloc(sizeof(*was));
	for (; i < was->n && was->v[i].from < from; i++)
		put(&now, &was->v[i]);
	for (int k = 0; k < n; k++)
		put(&now, &v[k]);
	for (; i < was->n; i++)
		if (was->v[i].from >= to)
			put(&now, &was->v[i]);
	*was = now;
}

enum err scrubbing_load_hints(struct partition *p, const char *dir)
{
	struct scrub_place v[SCRUB_PLACES_MAX];
	int n;
	enum err e = damage_hint_load(p, dir, v, &n);

	scrubbing_note(p, 0, INT64_MAX, v, n);
	return e;
}

void scrubbing_note_emptied(struct partition *p, const struct plog *log)
{
	struct scrub_place place = { .is_hint = true };

	/* After an error, a read or the scrubber finds the rest. */
	while (plog_find_emptied(log, &place.from, &place.to) == ERR_OK) {
		scrubbing_note(p, place.from, place.to, &place, 1);
		damage_hint_count(p);
	}
}

void scrubbing_free(struct partition *p)
{
	list_remove(&p->scrubbed.node);
	damage_hint_free(p);
	mem_free(p->scrubbed.note);
	p->scrubbed.note = NULL;
}
