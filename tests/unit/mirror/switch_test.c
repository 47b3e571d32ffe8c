/* The state machine of switches, and the offsets that the manager copies. */
#include "broker/mirror/core/group_offsets.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

#define STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name
#define PARTITIONS 3

struct world {
	struct switch_partition partitions[PARTITIONS];
	struct switch_facts facts;
	struct switch_memory memory;
	struct switch_decision decision;
};
static struct world w;

static void make_drained(Weir__MirrorTopicState state)
{
	w = (struct world){ .facts = { .state = state,
				       .partitions = w.partitions,
				       .n_partitions = PARTITIONS,
				       .is_described = true,
				       .has_final_offsets = true } };
	for (int i = 0; i < PARTITIONS; i++)
		w.partitions[i] = (struct switch_partition){ .has_status = true,
							     .is_settled = true,
							     .has_source_end = true };
}

static Weir__MirrorTopicState step(int64_t ms)
{
	w.facts.now_ms += ms;
	switch_decide(&w.memory, &w.facts, &w.decision);
	return w.facts.state = w.decision.state;
}

static bool stays_for(const char *reason)
{
	Weir__MirrorTopicState before = w.facts.state;

	step(SWITCH_QUIET_MS);
	return step(SWITCH_QUIET_MS) == before && strstr(w.decision.why, reason);
}

TEST(a_promotion_needs_a_quiet_source)
{
	make_drained(STATE(DRAINING));
	EXPECT_EQ(step(0), STATE(DRAINING));
	EXPECT_EQ(step(SWITCH_QUIET_MS - 1), STATE(DRAINING));
	EXPECT_EQ(step(1), STATE(STOPPING));
	w.partitions[1].source_end++;
	EXPECT_EQ(step(1), STATE(DRAINING));
	EXPECT_Z(w.decision.why, "producers still write to the topic at the source");
	EXPECT(stays_for("partition 1 has a lag of 1 records"));
}

TEST(a_promotion_says_why_it_waits)
{
	make_drained(STATE(DRAINING));
	w.partitions[2].last_stable = -1;
	EXPECT(stays_for("a transaction is open at the source in partition 2"));
	w.partitions[1].log_end = 1;
	EXPECT(stays_for("partition 1 ends at 1 here, but at 0 at the source"));
	w.partitions[0].state = MIRROR_PARTITION_DIVERGED;
	w.partitions[0].reason = STR("the source lost records");
	EXPECT(stays_for("partition 0 does not follow: the source lost records"));
	make_drained(STATE(DRAINING));
	w.partitions[0].fetched_end = -1;
	EXPECT(stays_for("not been compared"));
	make_drained(STATE(STOPPING));
	w.facts.has_final_offsets = false;
	EXPECT(stays_for("not stored here yet"));
	w.facts.moving_group = STR("billing");
	EXPECT(stays_for("group billing"));
	w.facts.is_described = false;
	EXPECT(stays_for("configs"));
	w.facts.source_problem = "connection refused";
	w.facts.is_overdue = true;
	EXPECT_EQ(step(0), STATE(ACTIVE));
	EXPECT_Z(w.decision.why, "the promotion timed out: connection refused");
}

TEST(a_failover_needs_no_source_and_has_no_deadline)
{
	make_drained(STATE(FAILING_OVER));
	w.facts.source_problem = "connection refused";
	w.facts.is_overdue = true;
	w.facts.has_final_offsets = w.partitions[1].is_settled = w.partitions[2].has_status = false;
	EXPECT(stays_for("partition 2 has no leader"));
	w.partitions[2].has_status = true;
	EXPECT(stays_for("partition 1 are not committed"));
	w.partitions[1].is_settled = true;
	EXPECT(stays_for("not stored here yet"));
	w.facts.has_final_offsets = true;
	EXPECT_EQ(step(0), STATE(FAILED_OVER));
}

/* Returns whether the source was written to. */
static bool disturb(struct prng *r, bool has_faults)
{
	bool was_written = false;

	for (int i = 0; i < PARTITIONS; i++) {
		struct switch_partition *p = &w.partitions[i];
		bool writes = has_faults && prng_chance(r, 1, 20);

		was_written |= writes;
		p->source_end += writes;
		if (w.facts.state == STATE(DRAINING) && prng_chance(r, 2, 3))
			p->log_end = p->fetched_end = p->source_end;
		p->high_watermark = p->last_stable = p->log_end;
		p->has_status = !has_faults || prng_chance(r, 9, 10);
		p->has_source_end = !has_faults || prng_chance(r, 9, 10);
		p->is_settled = !has_faults || prng_chance(r, 4, 5);
	}
	w.facts.has_final_offsets = !has_faults || prng_chance(r, 1, 2);
	w.facts.offsets_problem = has_faults && prng_chance(r, 1, 5) ? "loading" : NULL;
	if (has_faults && prng_chance(r, 1, 10))
		w.memory = (struct switch_memory){ 0 }; /* another manager */
	return was_written;
}

TEST(promotions_are_safe_under_faults_and_end_without_them)
{
	for (uint64_t seed = 1; seed <= 2000; seed++) {
		Weir__MirrorTopicState before = STATE(DRAINING);
		int64_t written_ms = 0;
		struct prng r;

		prng_seed(&r, seed);
		make_drained(before);
		for (int i = 0; i < 200 && w.facts.state != STATE(PROMOTED); i++) {
			w.facts.now_ms += 100 + (int64_t)prng_below(&r, 1500);
			if (disturb(&r, i < 100))
				written_ms = w.facts.now_ms;
			before = w.facts.state;
			if (step(0) == before)
				EXPECT(w.decision.why[0]);
		}
		EXPECT(w.facts.state == STATE(PROMOTED) && before == STATE(STOPPING));
		EXPECT(w.facts.now_ms - written_ms >= SWITCH_QUIET_MS);
		EXPECT(w.facts.has_final_offsets && !w.facts.offsets_problem);
		for (const struct switch_partition *p = w.partitions; p < w.partitions + PARTITIONS;
		     p++)
			EXPECT(p->has_status && p->is_settled && p->has_source_end &&
			       p->log_end == p->source_end);
		if (test_failed()) {
			FAIL("seed %llu", (unsigned long long)seed);
			return;
		}
	}
}

/* ---- offsets --------------------------------------------------------------------------------- */

static bool clamps_to(int64_t offset, int32_t epoch, const struct switch_partition *p,
		      struct mirror_commit want)
{
	struct mirror_offset o = { .offset = offset, .leader_epoch = epoch };
	struct mirror_commit got = mirror_offset_clamp(&o, p);

	return got.offset == want.offset && got.leader_epoch == want.leader_epoch;
}

TEST(offsets_are_clamped_and_lose_epochs_that_the_copy_lacks)
{
	struct switch_partition p = {
		.high_watermark = 50, .log_end = 60, .source_epoch = 7, .leader_epoch = 100
	};

	EXPECT(clamps_to(50, 7, &p, (struct mirror_commit){ 50, 7 }));
	EXPECT(clamps_to(51, 7, &p, (struct mirror_commit){ 50, -1 }));
	EXPECT(clamps_to(10, 8, &p, (struct mirror_commit){ 10, -1 }));
	p.source_epoch = 200;
	EXPECT(clamps_to(10, 150, &p, (struct mirror_commit){ 10, -1 }));
	p.state = MIRROR_PARTITION_DIVERGED;
	p.truncate_offset = 20;
	EXPECT(clamps_to(30, 7, &p, (struct mirror_commit){ 20, -1 }));
}

TEST(exactly_the_changed_offsets_are_due)
{
	enum { N = 6, VERSION = 3 };
	struct mirror_offsets all = { 0 };
	int64_t known[N] = { -1, -1, -1, -1, -1, -1 };
	struct prng r;

	prng_seed(&r, 1);
	for (int64_t now_ms = 0; now_ms < 2000 * MIRROR_STILL_MS; now_ms += MIRROR_STILL_MS) {
		struct mirror_offset fetched[N + 1];
		int64_t drawn[N];

		for (int i = 0; i < N; i++) {
			drawn[i] = (int64_t)prng_below(&r, 4) - 1; /* -1: an open transaction */
			fetched[N - 1 - i] =
				(struct mirror_offset){ .topic_id = { { (uint8_t)(i % 2) } },
							.partition = i,
							.offset = drawn[i] };
		}
		fetched[N] = fetched[0];
		mirror_offsets_update(&all, fetched, N + 1, now_ms);
		EXPECT_EQ(all.n, N);
		for (int i = 0; i < N; i++) {
			struct mirror_offset *o =
				mirror_offsets_find(&all, (struct uuid){ { (uint8_t)(i % 2) } }, i);
			bool has_changed = drawn[i] >= 0 && drawn[i] != known[i];

			EXPECT_EQ(mirror_offset_is_due(o, VERSION), has_changed);
			EXPECT_EQ(o->has_moved, has_changed && known[i] >= 0);
			EXPECT_EQ(mirror_offset_is_moving(o, false, now_ms),
				  has_changed || drawn[i] < 0);
			known[i] = has_changed ? drawn[i] : known[i];
			EXPECT_EQ(o->offset, known[i]);
			o->stored = o->offset;
			o->stored_for = VERSION;
			o->has_moved = false;
			EXPECT_EQ(mirror_offset_is_due(o, VERSION + 1), known[i] >= 0);
		}
	}
	mirror_offsets_fini(&all);
}
