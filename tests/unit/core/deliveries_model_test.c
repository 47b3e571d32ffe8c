/* Random events on a share partition, compared after each with a model that has one entry for each
 * offset.  Writes fail, or fail and take effect; the leader crashes and loads the stored state. */
#include "broker/core/share/acquisition.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"
#include "tests/unit/core/deliveries_check.h"

enum { OFFSETS = 120, MEMBERS = 3, SEEDS = 300, STEPS = 250, LOCK_MS = 50 };

struct entry {
	enum record_state state, outcome;
	enum ack_phase phase;
	int count;
	struct lock_holder holder;
	int64_t expiry_ms;
	bool is_orphan, is_sent;
};

struct world {
	struct prng prng;
	struct deliveries d;
	struct delivery_rules rules;
	int64_t now_ms, log_start, end;
	int64_t batch_last[OFFSETS];
	bool is_empty[OFFSETS]; /* a marker, an aborted batch or a hole */
	uint64_t session[MEMBERS + 1];
	struct entry v[OFFSETS];
	bool is_confirmed[OFFSETS];
	/* the coordinator */
	int64_t stored_start;
	struct state_range stored[OFFSETS];
	struct stored_deliveries write;
	bool is_writing;
};

static int draw(struct world *w, int n)
{
	return (int)prng_below(&w->prng, (uint64_t)n);
}

/* ---- the model ------------------------------------------------------------------------------- */

static enum record_state get_failed_state(const struct world *w)
{
	return w->rules.has_dead_letters ? RECORD_ARCHIVING : RECORD_ARCHIVED;
}

static void set_state(struct entry *e, enum record_state state)
{
	*e = (struct entry){ .state = state, .count = e->count };
}

static void settle_model(struct world *w)
{
	for (struct entry *e = w->v; e != w->v + OFFSETS; e++) {
		if (e->state == RECORD_ACQUIRED && !e->phase &&
		    (e->is_orphan || e->expiry_ms <= w->now_ms))
			set_state(e, RECORD_AVAILABLE);
		if (e->state == RECORD_AVAILABLE && e - w->v < w->log_start)
			set_state(e, RECORD_ARCHIVED);
		if (e->state == RECORD_AVAILABLE && e->count >= w->rules.deliveries_max)
			set_state(e, get_failed_state(w));
	}
}

static int count_unfinished(const struct world *w)
{
	int n = 0;

	for (int i = 0; i < OFFSETS; i++)
		n += !record_state_is_final(w->v[i].state) && w->v[i].count > 0;
	return n;
}

static bool matches(const struct world *w, int64_t offset)
{
	const struct record_run *r = &w->d.runs.v[record_runs_find(&w->d.runs, offset)];
	const struct entry *e = &w->v[offset];

	if (offset < r->first || record_state_is_final(r->state))
		return record_state_is_final(e->state);
	return r->state == e->state && r->delivery_count == e->count && r->ack_phase == e->phase &&
	       r->holder.member == e->holder.member &&
	       (e->is_orphan || r->expiry_ms == e->expiry_ms);
}

/* With nothing left to write, the coordinator has all that a new leader needs. */
static bool is_stored(const struct world *w, int64_t offset)
{
	const struct state_range *s = &w->stored[offset];
	const struct entry *e = &w->v[offset];

	if (offset < w->stored_start || record_state_is_final(s->state))
		return true;
	if (record_state_is_final(e->state) || e->state == RECORD_ARCHIVING)
		return s->state == RECORD_ARCHIVING;
	return s->delivery_count >= e->count - (e->state == RECORD_ACQUIRED);
}

static void compare(struct world *w)
{
	deliveries_expire(&w->d, w->now_ms);
	settle_model(w);
	deliveries_check(&w->d);
	for (int64_t i = 0; i < OFFSETS && !test_failed(); i++)
		if (!matches(w, i) || (!w->is_writing && !w->d.needs_write && !is_stored(w, i)))
			FAIL("offset %d differs", (int)i);
	EXPECT_EQ(w->d.n_unfinished, count_unfinished(w));
}

/* ---- fetches --------------------------------------------------------------------------------- */

static void skip_batch(struct world *w, struct acquisition *a, int64_t first)
{
	acquisition_skip(a, w->batch_last[first]);
	for (int64_t i = first; i <= w->batch_last[first]; i++)
		if (w->v[i].state == RECORD_AVAILABLE)
			set_state(&w->v[i], RECORD_ARCHIVED);
}

static void lock_range(struct world *w, const struct acquisition *a, const struct acquired_range *r)
{
	int isolation = i32_max(2, (w->rules.deliveries_max + 1) / 2);

	for (int64_t i = r->first; i <= r->last; i++) {
		struct entry *e = &w->v[i];

		EXPECT(e->state == RECORD_AVAILABLE && !w->is_empty[i] && !w->is_confirmed[i]);
		EXPECT(r->delivery_count == e->count + 1 && e->count < w->rules.deliveries_max);
		if (e->count >= isolation)
			EXPECT_EQ(a->ranges[0].delivery_count,
				  a->ranges[a->n_ranges - 1].delivery_count);
		if (e->count >= isolation && e->count == w->rules.deliveries_max - 1)
			EXPECT_EQ(a->n_taken, 1);
		*e = (struct entry){ .state = RECORD_ACQUIRED,
				     .count = e->count + 1,
				     .holder = a->holder,
				     .expiry_ms = w->now_ms + LOCK_MS };
	}
}

/* No record that could be delivered lies below the acquired ones, or anywhere if there are none. */
static void check_order(const struct world *w, const struct acquisition *a, bool had_room)
{
	int64_t end = a->n_ranges > 0 ? a->ranges[a->n_ranges - 1].last : w->end;
	bool has_room = had_room && count_unfinished(w) < w->rules.locks_max;

	for (int64_t i = 0; i < end; i++)
		EXPECT(w->v[i].state != RECORD_AVAILABLE || (w->v[i].count == 0 && !has_room));
}

static void fetch(struct world *w, uint64_t member)
{
	struct acquisition a = { .deliveries = &w->d,
				 .holder = { member, w->session[member] },
				 .now_ms = w->now_ms };
	int32_t wanted = 1 + draw(w, 12), before = count_unfinished(w);
	int64_t at;

	a.batch_size = draw(w, 8);
	a.is_record_limit = draw(w, 2);
	while (a.n_taken < wanted && (at = acquisition_find_next(&a)) < w->end)
		if (w->is_empty[at])
			skip_batch(w, &a, at);
		else
			acquisition_take(&a, w->batch_last[at], wanted - (int32_t)a.n_taken);
	acquisition_finish(&a);
	for (int32_t i = 0; i < a.n_ranges; i++)
		lock_range(w, &a, &a.ranges[i]);
	check_order(w, &a, before + a.n_taken < w->rules.locks_max);
	if (a.is_record_limit)
		EXPECT(a.n_taken <= wanted &&
		       count_unfinished(w) <= i32_max(before, w->rules.locks_max));
	mem_free(a.ranges);
}

/* ---- acknowledgements ------------------------------------------------------------------------ */

static bool is_held(const struct world *w, int64_t offset, uint64_t member)
{
	return w->v[offset].holder.member == member && !w->v[offset].phase;
}

static void note_ack(struct world *w, struct entry *e, enum ack_type type)
{
	if (type == ACK_RENEW) {
		e->expiry_ms = w->now_ms + LOCK_MS;
		return;
	}
	e->phase = ACK_PHASE_QUEUED;
	e->outcome = type == ACK_ACCEPT ? RECORD_ACKNOWLEDGED : RECORD_ARCHIVED;
	if (type == ACK_REJECT || type == ACK_RELEASE)
		e->outcome = get_failed_state(w);
	if (type == ACK_RELEASE && e->count < w->rules.deliveries_max)
		e->outcome = RECORD_AVAILABLE;
}

/* Mostly of records that the member holds; `only` is the type of all, or -1. */
static void acknowledge(struct world *w, uint64_t member, int only)
{
	static const int8_t choices[] = { ACK_ACCEPT,  ACK_ACCEPT, ACK_RELEASE, ACK_RELEASE,
					  ACK_RELEASE, ACK_REJECT, ACK_RENEW,   ACK_GAP };
	int8_t types[OFFSETS];
	struct ack_range r = { .first = draw(w, OFFSETS), .types = types };
	int64_t start = deliveries_start(&w->d);
	bool is_careless = only < 0 && draw(w, 8) == 0, is_valid = true;

	for (int i = 0; !is_careless && i < OFFSETS && !is_held(w, r.first, member); i++)
		r.first = (r.first + 1) % OFFSETS;
	for (r.last = r.first; r.last + 1 < OFFSETS && draw(w, 10) > 0; r.last++)
		if (!is_careless && !is_held(w, r.last + 1, member))
			break;
	r.n_types = draw(w, 2) ? 1 : (int32_t)(r.last - r.first + 1);
	for (int i = 0; i < r.n_types; i++)
		types[i] = (int8_t)(only >= 0 ? only : choices[draw(w, ARRAY_LEN(choices))]);
	for (int64_t i = i64_max(r.first, start); i <= r.last; i++)
		is_valid &= is_held(w, i, member);
	EXPECT_EQ(deliveries_acknowledge(&w->d, member, &r, 1, w->now_ms).error == KERR_NONE,
		  is_valid);
	for (int64_t i = r.first; is_valid && i <= r.last; i++)
		if (i < start)
			w->is_confirmed[i] = true;
		else
			note_ack(w, &w->v[i],
				 (enum ack_type)types[r.n_types > 1 ? i - r.first : 0]);
}

static void end_session(struct world *w, uint64_t member)
{
	struct lock_holder ended = { member, w->session[member]++ - (uint64_t)draw(w, 2) };

	deliveries_end_session(&w->d, ended);
	for (struct entry *e = w->v; e != w->v + OFFSETS; e++)
		e->is_orphan |= e->holder.member == member && e->holder.session <= ended.session;
}

/* ---- the coordinator ------------------------------------------------------------------------- */

static void begin_write(struct world *w)
{
	int n_complete = 0;

	w->write = deliveries_begin_write(&w->d);
	w->is_writing = true;
	for (int i = 0; i < OFFSETS; i++) {
		struct entry *e = &w->v[i];
		bool is_final = record_state_is_final(e->phase ? e->outcome : e->state);

		EXPECT(is_final ? i != w->write.start_offset : i >= w->write.start_offset);
		n_complete += is_final && i >= w->write.start_offset;
		if (e->phase)
			e->phase = ACK_PHASE_WRITING;
	}
	EXPECT_EQ(w->write.n_complete, n_complete);
}

/* Kafka's rule: the higher delivery count wins, then the higher state. */
static void store_write(struct world *w)
{
	w->stored_start = i64_max(w->stored_start, w->write.start_offset);
	for (int32_t k = 0; k < w->write.n_ranges; k++) {
		const struct state_range *r = &w->write.ranges[k];

		for (int64_t i = r->first; i <= r->last; i++)
			if (r->delivery_count * 8 + (int)r->state >
			    w->stored[i].delivery_count * 8 + (int)w->stored[i].state)
				w->stored[i] =
					(struct state_range){ i, i, r->state, r->delivery_count };
	}
}

static void end_write(struct world *w, bool succeeds)
{
	if (succeeds || draw(w, 2))
		store_write(w);
	w->is_writing = false;
	(succeeds ? deliveries_commit_write : deliveries_roll_back)(&w->d);
	for (int i = 0; i < OFFSETS; i++) {
		struct entry *e = &w->v[i];

		if (!succeeds) {
			e->phase = ACK_PHASE_NONE;
		} else if (e->phase == ACK_PHASE_WRITING) {
			w->is_confirmed[i] = e->outcome != RECORD_AVAILABLE;
			set_state(e, e->outcome);
		}
	}
}

static void run_write(struct world *w, bool succeeds)
{
	if (w->is_writing)
		end_write(w, succeeds);
	else if (w->d.needs_write)
		begin_write(w);
}

static void load(struct world *w)
{
	struct stored_deliveries stored = { w->stored_start, w->stored, OFFSETS, 0 };

	w->is_writing = false;
	deliveries_fini(&w->d);
	EXPECT(!deliveries_load(&w->d, &w->rules, &stored, OFFSETS));
	for (int i = 0; i < OFFSETS; i++) {
		struct entry *e = &w->v[i];

		*e = (struct entry){ .state = i < w->stored_start ? RECORD_ARCHIVED
								  : w->stored[i].state,
				     .count = w->stored[i].delivery_count };
		if (e->state == RECORD_AVAILABLE && e->count >= w->rules.deliveries_max)
			e->state = get_failed_state(w);
	}
	deliveries_set_log_start(&w->d, w->log_start);
}

static void run_dead_letters(struct world *w)
{
	const struct record_run *r = deliveries_take_dead_letters(&w->d);
	int at = draw(w, OFFSETS);

	for (int64_t i = r ? r->first : 0; r && i <= r->last; i++) {
		EXPECT(w->v[i].state == RECORD_ARCHIVING && !w->v[i].is_sent);
		EXPECT(i < w->stored_start || w->stored[i].state >= RECORD_ARCHIVING);
		w->v[i].is_sent = true;
	}
	for (; at < OFFSETS; at++) {
		if (!w->v[at].is_sent)
			continue;
		deliveries_finish_dead_letters(&w->d, at, at);
		set_state(&w->v[at], RECORD_ARCHIVED);
	}
}

/* ---- runs ------------------------------------------------------------------------------------ */

static void draw_rules(struct world *w)
{
	w->rules = (struct delivery_rules){ .lock_ms = LOCK_MS, .may_renew = true };
	w->rules.deliveries_max = 2 + draw(w, 5);
	w->rules.locks_max = 1 + draw(w, 40);
	w->rules.has_dead_letters = draw(w, 2);
}

static void build(struct world *w, uint64_t seed)
{
	*w = (struct world){ .session = { 1, 1, 1, 1 } };
	prng_seed(&w->prng, seed);
	for (int first = 0, last; first < OFFSETS; first = last + 1) {
		bool is_empty = draw(w, 6) == 0;

		last = i32_min(first + draw(w, 8), OFFSETS - 1);
		for (int i = first; i <= last; i++) {
			w->batch_last[i] = last;
			w->is_empty[i] = is_empty;
			w->stored[i] = (struct state_range){ .first = i, .last = i };
		}
	}
	draw_rules(w);
	load(w);
}

static void change_world(struct world *w)
{
	switch (draw(w, 4)) {
	case 0: load(w); break;
	case 1:
		w->log_start = i64_min(w->log_start + draw(w, 12), w->end);
		deliveries_set_log_start(&w->d, w->log_start);
		break;
	default:
		draw_rules(w);
		deliveries_set_rules(&w->d, &w->rules);
		break;
	}
}

static void step(struct world *w)
{
	uint64_t member = 1 + (uint64_t)draw(w, MEMBERS);
	int event = draw(w, 32);

	if (event < 7)
		fetch(w, member);
	else if (event < 15)
		acknowledge(w, member, -1);
	else if (event < 24)
		run_write(w, event > 16);
	else if (event < 26)
		w->now_ms += draw(w, LOCK_MS);
	else if (event < 28)
		w->end = w->end < OFFSETS ? w->batch_last[w->end] + 1 : OFFSETS;
	else if (event == 28)
		end_session(w, member);
	else if (event == 29)
		change_world(w);
	else
		run_dead_letters(w);
	compare(w);
}

/* One consumer that accepts everything brings the stored start to the end of the log. */
static void drain(struct world *w)
{
	w->end = OFFSETS;
	for (int i = 0; i < 4000 && deliveries_start(&w->d) < OFFSETS && !test_failed(); i++) {
		fetch(w, 1);
		acknowledge(w, 1, ACK_ACCEPT);
		run_dead_letters(w);
		run_write(w, true);
		settle_model(w);
		w->now_ms += 10;
		compare(w);
	}
	EXPECT_EQ(w->stored_start, OFFSETS);
}

TEST(runs_behave_like_one_entry_for_each_offset)
{
	static struct world w;

	for (uint64_t seed = 1; seed <= SEEDS && !test_failed(); seed++) {
		build(&w, seed);
		for (int i = 0; i < STEPS && !test_failed(); i++)
			step(&w);
		drain(&w);
		if (test_failed())
			FAIL("seed %d", (int)seed);
		deliveries_fini(&w.d);
	}
}
