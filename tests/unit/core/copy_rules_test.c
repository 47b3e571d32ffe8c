/* copy_rules_test.c - the pure decisions about a mirror's copy: batches, epochs and producers. */
#include "broker/core/partition/copy_rules.h"
#include "broker/core/partition/discard_rule.h"
#include "broker/core/partition/divergence.h"
#include "broker/core/partition/producer.h"
#include "common/base/endian.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

#define SEEDS 300
#define BATCHES 30
#define RECORDS 24

/* A batch without records, as compaction leaves them. */
static struct str make_batch(uint8_t *at, int64_t first, int64_t last, int32_t epoch)
{
	struct batch b = { .magic = 2,
			   .base_offset = first,
			   .last_offset_delta = (int32_t)(last - first),
			   .leader_epoch = epoch,
			   .producer_id = -1 };

	batch_seal(at, &b, (const uint8_t *)"", 0);
	return (struct str){ (const char *)at, BATCH_HEADER_BYTES };
}

static enum copy_verdict judge(struct copy_cursor c, struct str bytes)
{
	const char *fault;
	struct batch b;
	enum copy_verdict verdict = copy_judge_batch(&c, bytes, &b, &fault);

	EXPECT_EQ(verdict == COPY_INVALID, fault != NULL);
	return verdict;
}

TEST(a_batch_must_continue_the_log_in_offsets_and_epochs)
{
	struct copy_cursor c = { .next = 10, .batch_epoch = 3, .leader_epoch = 5 };
	uint8_t at[BATCH_HEADER_BYTES];

	EXPECT_EQ(judge(c, make_batch(at, 10, 12, 3)), COPY_TAKE);
	EXPECT_EQ(judge(c, make_batch(at, INT64_C(1) << 40, INT64_C(1) << 40, 4)), COPY_TAKE);
	EXPECT_EQ(judge(c, make_batch(at, 10, 12, -1)), COPY_TAKE);
	EXPECT_EQ(judge(c, make_batch(at, 5, 9, 1)), COPY_SKIP);
	EXPECT_EQ(judge(c, make_batch(at, 10, 12, 5)), COPY_NEEDS_EPOCH);
	EXPECT_EQ(judge(c, make_batch(at, 10, 12, 2)), COPY_INVALID);
	EXPECT_EQ(judge(c, make_batch(at, 10, 12, -2)), COPY_INVALID);
	EXPECT_EQ(judge(c, make_batch(at, 10, 10 + COPY_BATCH_OFFSETS_MAX, 3)), COPY_INVALID);
	EXPECT_EQ(judge(c, make_batch(at, 8, 12, 3)), COPY_INVALID);
	c.is_empty = true;
	EXPECT_EQ(judge(c, make_batch(at, 8, 12, 3)), COPY_TAKE);
	c = (struct copy_cursor){ .batch_epoch = -1 };
	EXPECT_EQ(judge(c, make_batch(at, 0, 0, -1)), COPY_NEEDS_EPOCH);
}

TEST(a_damaged_old_or_huge_batch_is_refused_and_a_partial_one_waits)
{
	struct copy_cursor c = { .batch_epoch = -1, .leader_epoch = 5 };
	uint8_t at[BATCH_HEADER_BYTES];
	struct str whole = make_batch(at, 0, 0, 1);

	for (size_t n = 0; n < whole.n; n++)
		EXPECT_EQ(judge(c, (struct str){ whole.at, n }), COPY_INCOMPLETE);
	at[40] ^= 1;
	EXPECT_EQ(judge(c, whole), COPY_INVALID);
	store_be32(at + 8, COPY_BATCH_BYTES_MAX - BATCH_OVERHEAD);
	EXPECT_EQ(judge(c, whole), COPY_INCOMPLETE);
	store_be32(at + 8, COPY_BATCH_BYTES_MAX);
	EXPECT_EQ(judge(c, whole), COPY_INVALID);
	at[16] = 1;
	EXPECT_EQ(judge(c, (struct str){ whole.at, 34 }), COPY_INVALID);
}

TEST(responses_that_overlap_and_end_anywhere_give_each_batch_once)
{
	for (uint64_t seed = 1; seed <= SEEDS && !test_failed(); seed++) {
		struct copy_cursor c = { .batch_epoch = -1, .leader_epoch = 1, .is_empty = true };
		uint8_t log[BATCHES][BATCH_HEADER_BYTES];
		int64_t next = 0;
		int32_t epoch = 0;
		uint64_t taken = 0;
		struct prng r;

		prng_seed(&r, seed);
		for (int i = 0; i < BATCHES; i++) {
			int64_t first = next + (int64_t)prng_below(&r, 3);

			next = first + 1 + (int64_t)prng_below(&r, 3);
			epoch += prng_below(&r, 4) == 0;
			make_batch(log[i], first, next - 1, epoch);
		}
		for (int round = 0; round < 1000 && taken < BATCHES; round++) {
			uint64_t from = prng_below(&r, taken + 1);
			struct str rest = { (const char *)log + from * sizeof(log[0]),
					    prng_below(&r,
						       (BATCHES - from) * sizeof(log[0]) + 30) };
			enum copy_verdict v;
			const char *fault;
			struct batch b;

			rest.n = (size_t)i64_min((int64_t)rest.n,
						 (int64_t)((BATCHES - from) * sizeof(log[0])));
			while ((v = copy_judge_batch(&c, rest, &b, &fault)) <= COPY_SKIP) {
				if (v == COPY_TAKE)
					EXPECT(b.at == log[taken++] &&
					       b.leader_epoch < c.leader_epoch);
				rest = (struct str){ rest.at + b.size, rest.n - (size_t)b.size };
			}
			EXPECT(v != COPY_INVALID);
			c.leader_epoch += v == COPY_NEEDS_EPOCH;
		}
		EXPECT_EQ(taken, BATCHES);
		EXPECT_EQ(c.next, next);
	}
}

/* Each offset stands for one MiB. */
TEST(the_window_bounds_what_is_uncommitted_and_opens_when_that_is_committed)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct copy_window w = { 0 };
		int64_t committed = 0, end = 0;
		struct prng r;

		prng_seed(&r, seed);
		for (int step = 0; step < 400; step++) {
			if (prng_below(&r, 40) == 0)
				committed +=
					(int64_t)prng_below(&r, (uint64_t)(end - committed + 1));
			if (!copy_window_is_full(&w, committed))
				copy_window_add(&w, committed, end++, 1 << 20);
			EXPECT((end - committed) << 20 <= 2 * COPY_WINDOW_BYTES);
			EXPECT(!copy_window_is_full(&w, end));
		}
	}
}

struct model_log {
	int32_t epoch_of[RECORDS];
	int64_t end;
	struct epoch_cache epochs;
};

static void copy_prefix(struct model_log *log, const int32_t *source, int64_t end)
{
	epoch_cache_init(&log->epochs);
	for (log->end = 0; log->end < end; log->end++)
		epoch_cache_assign(&log->epochs, log->epoch_of[log->end] = source[log->end],
				   log->end);
}

/* As read.c and follow_apply.c do.  False: the leader has no answer, or the rounds do not end. */
static bool truncate_follower(struct model_log *follower, const struct model_log *leader)
{
	for (int round = 0; round <= RECORDS; round++) {
		int32_t last = epoch_cache_latest(&follower->epochs);
		struct epoch_entry end =
			epoch_cache_end_in_copy(&leader->epochs, last, leader->end);

		if (last < 0 || (end.epoch == last && end.start_offset >= follower->end))
			return true;
		if (end.epoch == EPOCH_NONE)
			return false;
		follower->end =
			epoch_cache_truncation_point(&follower->epochs, end, 0, follower->end);
		epoch_cache_truncate_end(&follower->epochs, follower->end);
	}
	return false;
}

/* The source's history forks at an unclean election, and each replica has copied some of either
 * branch: the follower may know epochs that its leader does not. */
TEST(a_follower_of_a_copy_keeps_exactly_what_its_leader_has)
{
	for (uint64_t seed = 1; seed <= 10 * SEEDS && !test_failed(); seed++) {
		int32_t branch[2][RECORDS];
		struct model_log leader, follower;
		int64_t fork, shared = 0;
		struct prng r;

		prng_seed(&r, seed);
		fork = (int64_t)prng_below(&r, RECORDS);
		for (int i = 0; i < RECORDS; i++) {
			int32_t step = prng_below(&r, 4) == 0;

			branch[0][i] = (i > 0 ? branch[0][i - 1] : 0) + step;
			branch[1][i] = branch[0][i] + (i < fork ? 0 : 100);
		}
		copy_prefix(&leader, branch[seed % 2], (int64_t)prng_below(&r, RECORDS + 1));
		copy_prefix(&follower, branch[seed / 2 % 2], (int64_t)prng_below(&r, RECORDS + 1));
		while (shared < i64_min(leader.end, follower.end) &&
		       leader.epoch_of[shared] == follower.epoch_of[shared])
			shared++;
		EXPECT(truncate_follower(&follower, &leader));
		EXPECT_EQ(follower.end, shared);
		epoch_cache_fini(&leader.epochs);
		epoch_cache_fini(&follower.epochs);
	}
}

TEST(batches_without_an_epoch_end_where_the_first_epoch_begins)
{
	struct epoch_cache c;

	epoch_cache_init(&c);
	EXPECT_EQ(epoch_cache_end_in_copy(&c, 7, 500).start_offset, 500);
	EXPECT_EQ(epoch_cache_end_in_copy(&c, -1, 500).epoch, EPOCH_NONE);
	epoch_cache_assign(&c, -1, 0);
	epoch_cache_assign(&c, 1100, 80);
	EXPECT(!epoch_cache_assign(&c, -1, 90));
	EXPECT_EQ(epoch_cache_end_of(&c, 0, 120).start_offset, 80);
	epoch_cache_fini(&c);
}

TEST(the_partitions_own_epochs_say_nothing_about_copied_records)
{
	struct image_partition m = { .leader_epoch = 105, .mirroring = { .is_copy = true } };
	struct epoch_cache epochs;
	struct replica replica;
	struct divergence_facts f = { &replica, &epochs, &m, 0 };

	replica_init(&replica, 2, 1000);
	replica_load(&replica, 0, 8, 10);
	epoch_cache_init(&epochs);
	epoch_cache_assign(&epochs, 3, 0);
	m.unverified_epoch = 102;
	EXPECT(!divergence_favours_follower(&f, 12, 3));
	m.unverified_epoch = 105;
	EXPECT(divergence_favours_follower(&f, 12, 3));
	EXPECT_EQ(divergence_evidence(&f, 4), 0);
	m.mirroring.order_epoch = 104;
	EXPECT_EQ(divergence_evidence(&f, 4), EVIDENCE_UNCLEAN_ELECTION);
	m.isr = (struct image_ids){ .v = { 2 }, .n = 1 };
	EXPECT_EQ(divergence_evidence(&f, 4), 0);
	m.mirroring = (struct image_mirroring){ .copied_end = 10 };
	m.leader_epoch = 1106;
	EXPECT(!divergence_favours_follower(&f, 12, 3));
	epoch_cache_fini(&epochs);
}

static struct producer_append make_append(int64_t id, int16_t epoch, int32_t seq, int64_t offset)
{
	return (struct producer_append){ .id = id,
					 .epoch = epoch,
					 .first_seq = seq,
					 .last_seq = seq,
					 .first_offset = offset,
					 .last_offset = offset };
}

static void note(struct producers *p, struct producer_append a)
{
	producers_reach(p, a.first_offset);
	producers_note(p, &a);
}

static enum producer_verdict check(const struct producers *p, struct producer_append a)
{
	struct producer_batch was;

	return producers_check(p, &a, &was);
}

TEST(the_sources_producers_are_forgotten_once_where_the_copy_ended)
{
	struct producer_append open = make_append(9, 0, 0, 2);
	struct producers p;

	producers_init(&p, 1);
	p.copied_end = 3;
	producers_clear(&p);
	open.is_transactional = true;
	note(&p, make_append(7, 0, 0, 0));
	note(&p, make_append(8, 5, 0, 1));
	note(&p, open);
	EXPECT_EQ(check(&p, make_append(7, 0, 0, 3)), PRODUCER_DUPLICATE);
	producers_reach(&p, 3);
	EXPECT_EQ(check(&p, make_append(7, 0, 0, 3)), PRODUCER_OK);
	EXPECT_EQ(check(&p, make_append(8, 0, 0, 3)), PRODUCER_OK);
	EXPECT_EQ(producers_first_open(&p), 2);
	note(&p, make_append(7, 0, 0, 3));
	note(&p, make_append(8, 0, 0, 4));
	EXPECT_EQ(check(&p, make_append(7, 0, 0, 5)), PRODUCER_DUPLICATE);
	producers_fini(&p);
}

TEST(a_merge_keeps_the_later_of_two_producers_with_one_id)
{
	struct producer_append open = make_append(7, 0, 0, 20);
	struct producers own, leaders;

	producers_init(&own, 1);
	producers_init(&leaders, 2);
	open.is_transactional = true;
	note(&leaders, make_append(7, 5, 0, 10));
	note(&own, open);
	producers_merge(&own, &leaders);
	EXPECT_EQ(producers_find(&own, 7)->epoch, 0);
	EXPECT_EQ(producers_first_open(&own), 20);
	producers_fini(&own);
	producers_fini(&leaders);
}
