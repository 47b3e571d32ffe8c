/* The share coordinator's state: its rules, and random writes against a model of single offsets. */
#include "broker/core/share/stored_state.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define OFFSETS 48
#define RANGES_MAX 9

static struct stored_state initialize(int32_t state_epoch, int64_t start_offset)
{
	struct stored_state s;

	EXPECT_EQ(stored_state_initialize(NULL, state_epoch, start_offset, &s).error, KERR_NONE);
	return s;
}

static enum kerr write_change(struct stored_state *s, struct state_change c, int32_t updates_max)
{
	struct stored_state next;
	enum kerr e = stored_state_write(s, &c, updates_max, &next).error;

	if (e == KERR_NONE) {
		stored_state_fini(s);
		*s = next;
	}
	return e;
}

static enum kerr write_range(struct stored_state *s, struct state_range r)
{
	return write_change(s, (struct state_change){ -1, -1, -1, -1, &r, 1 }, 500);
}

TEST(stale_epochs_are_fenced)
{
	struct stored_state s = initialize(3, 10), next;
	struct state_change read = { -1, 7, -1, -1, NULL, 0 };

	EXPECT_EQ(stored_state_write(NULL, &read, 500, &next).error, KERR_INVALID_REQUEST);
	EXPECT_EQ(write_change(&s, read, 500), KERR_NONE);
	EXPECT_EQ(write_change(&s, (struct state_change){ 3, 6, 0, 20, NULL, 0 }, 500),
		  KERR_FENCED_LEADER_EPOCH);
	for (int32_t epoch = 2; epoch <= 4; epoch += 2)
		EXPECT_EQ(write_change(&s, (struct state_change){ epoch, 7, 0, 20, NULL, 0 }, 500),
			  KERR_FENCED_STATE_EPOCH);
	EXPECT_EQ(stored_state_initialize(&s, 2, 0, &next).error, KERR_FENCED_STATE_EPOCH);
	EXPECT(s.start_offset == 10 && s.leader_epoch == 7);
	stored_state_fini(&s);
}

TEST(only_a_higher_state_epoch_resets)
{
	struct stored_state s = initialize(3, -1), next;
	struct state_range done = { 12, 14, RECORD_ACKNOWLEDGED, 1 };

	EXPECT_EQ(s.n_complete, -1);
	EXPECT_EQ(write_change(&s, (struct state_change){ 3, 1, 3, 10, &done, 1 }, 500), KERR_NONE);
	EXPECT_EQ(stored_state_initialize(&s, 3, -1, &next).error, KERR_NONE);
	EXPECT(next.start_offset == 10 && next.n_ranges == 1 && next.n_complete == 3);
	stored_state_fini(&next);
	EXPECT_EQ(stored_state_initialize(&s, 4, 2, &next).error, KERR_NONE);
	EXPECT(next.start_offset == 2 && next.n_ranges == 0 && next.n_complete == 0);
	EXPECT(next.leader_epoch == -1 && next.n_updates == 0);
	stored_state_fini(&s);
}

TEST(a_late_write_moves_nothing_back)
{
	struct stored_state s = initialize(1, 0);

	EXPECT_EQ(write_change(&s, (struct state_change){ 1, 1, 4, 10, NULL, 0 }, 500), KERR_NONE);
	EXPECT_EQ(write_change(&s, (struct state_change){ 1, 1, 9, 5, NULL, 0 }, 500), KERR_NONE);
	EXPECT(s.start_offset == 10 && s.n_complete == 4);
	EXPECT_EQ(write_range(&s, (struct state_range){ 11, 11, RECORD_ACKNOWLEDGED, 1 }), 0);
	EXPECT_EQ(write_range(&s, (struct state_range){ 11, 11, RECORD_AVAILABLE, 3 }), 0);
	EXPECT(s.n_ranges == 1 && s.ranges->state == RECORD_ACKNOWLEDGED);
	stored_state_fini(&s);
}

TEST(malformed_ranges_are_refused)
{
	static const struct state_range bad[] = {
		{ 5, 4, RECORD_AVAILABLE, 1 },         { -1, 4, RECORD_AVAILABLE, 1 },
		{ 0, INT64_MAX, RECORD_AVAILABLE, 1 }, { 0, 4, RECORD_ACQUIRED, 1 },
		{ 0, 4, RECORD_AVAILABLE, -1 },
	};
	struct stored_state s = initialize(1, 0);

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		EXPECT_EQ(write_range(&s, bad[i]), KERR_INVALID_REQUEST);
	EXPECT_EQ(write_range(&s, (struct state_range){ 0, INT64_MAX - 1, RECORD_ARCHIVED, 1 }), 0);
	EXPECT(s.n_ranges == 1 && s.ranges->last == INT64_MAX - 1);
	stored_state_fini(&s);
}

TEST(the_state_behind_a_held_record_stays_small)
{
	struct stored_state s = initialize(1, 0);
	int n_snapshots = 0;

	for (int64_t at = 1; at <= 1002; at++) {
		enum record_state state = at % 2 ? RECORD_ACKNOWLEDGED : RECORD_ARCHIVED;

		EXPECT_EQ(write_range(&s, (struct state_range){ at, at, state, (int16_t)(at % 5) }),
			  0);
		n_snapshots += s.n_updates == 0;
	}
	EXPECT(s.n_ranges == 1 && s.ranges->first == 1 && s.ranges->last == 1002);
	EXPECT(n_snapshots == 2 && s.snapshot_epoch == 2);
	stored_state_fini(&s);
}

/* ---- against a model ------------------------------------------------------------------------- */

struct cell {
	bool is_set;
	enum record_state state;
	int16_t count;
};

static bool is_final(struct cell c)
{
	return c.is_set && record_state_is_final(c.state);
}

static bool wins(struct cell a, struct cell b)
{
	if (!b.is_set || (a.state == RECORD_AVAILABLE) != (b.state == RECORD_AVAILABLE))
		return !b.is_set || b.state == RECORD_AVAILABLE;
	return a.count != b.count ? a.count > b.count : a.state > b.state;
}

static void spread_maximum(struct cell *to, struct cell from)
{
	if (!is_final(*to) || !is_final(from))
		return;
	to->state = from.state > to->state ? from.state : to->state;
	to->count = (int16_t)i32_max(to->count, from.count);
}

static void apply_to_model(struct cell *model, int64_t start, const struct state_change *c)
{
	for (const struct state_range *r = c->ranges; r != c->ranges + c->n_ranges; r++) {
		struct cell cell = { true, r->state, r->delivery_count };

		for (int64_t at = r->first; at <= r->last; at++)
			if (wins(cell, model[at]))
				model[at] = cell;
	}
	for (int64_t at = 0; at < start; at++)
		model[at].is_set = false;
	for (int at = 1; at < OFFSETS; at++)
		spread_maximum(&model[at], model[at - 1]);
	for (int at = OFFSETS - 1; at > 0; at--)
		spread_maximum(&model[at - 1], model[at]);
}

static bool equals_model(const struct stored_state *s, const struct cell *model)
{
	int32_t n = 0;

	for (int at = 0, end; at < OFFSETS; at = end) {
		for (end = at + 1; end < OFFSETS && model[at].is_set && model[end].is_set &&
				   model[end].state == model[at].state &&
				   model[end].count == model[at].count;)
			end++;
		if (!model[at].is_set)
			continue;
		if (n == s->n_ranges || s->ranges[n].first != at || s->ranges[n].last != end - 1 ||
		    s->ranges[n].state != model[at].state ||
		    s->ranges[n].delivery_count != model[at].count)
			return false;
		n++;
	}
	return n == s->n_ranges;
}

static struct state_change draw_change(struct prng *p, int step, struct state_range *v)
{
	static const enum record_state states[] = { RECORD_AVAILABLE, RECORD_AVAILABLE,
						    RECORD_ACKNOWLEDGED, RECORD_ARCHIVING,
						    RECORD_ARCHIVED };
	struct state_change c = { .state_epoch = 1, .leader_epoch = step / 8, .ranges = v };

	c.start_offset = (int64_t)prng_below(p, (uint64_t)step + 2) - 1;
	c.n_complete = (int32_t)prng_below(p, 9);
	c.n_ranges = (int32_t)prng_below(p, RANGES_MAX + 1);
	for (int32_t i = 0; i < c.n_ranges; i++) {
		v[i].first = (int64_t)prng_below(p, OFFSETS);
		v[i].last = i64_min(v[i].first + (int64_t)prng_below(p, 4), OFFSETS - 1);
		v[i].state = states[prng_below(p, ARRAY_LEN(states))];
		v[i].delivery_count = (int16_t)prng_below(p, 4);
	}
	return c;
}

/* Replays the record that the coordinator writes for this change. */
static bool replay_change(struct stored_state *replayed, const struct stored_state *s,
			  const struct state_change *c)
{
	struct state_change record = { s->state_epoch,  s->leader_epoch, s->n_complete,
				       s->start_offset, s->ranges,       s->n_ranges };

	if (s->n_updates == 0)
		return stored_state_replay_snapshot(replayed, s->snapshot_epoch, &record);
	record.ranges = c->ranges;
	record.n_ranges = c->n_ranges;
	return stored_state_replay_update(replayed, &record);
}

TEST(random_writes_and_their_replay_match_the_model)
{
	for (uint64_t seed = 1; seed <= 1000; seed++) {
		struct stored_state s = initialize(1, -1), replayed = initialize(1, -1);
		struct cell model[OFFSETS] = { { 0 } };
		struct state_range ranges[RANGES_MAX];
		int64_t start = -1;
		struct prng p;

		prng_seed(&p, seed);
		for (int step = 0; step < 20; step++) {
			struct state_change c = draw_change(&p, step, ranges);

			start = i64_max(start, c.start_offset);
			apply_to_model(model, start, &c);
			if (write_change(&s, c, (int32_t)(seed % 7)) != KERR_NONE ||
			    !replay_change(&replayed, &s, &c) || s.start_offset != start ||
			    !equals_model(&s, model) || !equals_model(&replayed, model) ||
			    memcmp(&s, &replayed, offsetof(struct stored_state, ranges)) != 0)
				FAIL("seed %d, step %d", (int)seed, step);
		}
		stored_state_fini(&s);
		stored_state_fini(&replayed);
	}
}
