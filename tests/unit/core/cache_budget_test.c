/* The remote cache's decisions: its limits, eviction without thrashing, and read-ahead. */
#include "broker/core/tier/cache_budget.h"

#include "broker/core/tier/read_ahead.h"
#include "tests/lib/test.h"

#define SLOTS 300
#define SLOT_BYTES INT64_C(100)

static struct cache_budget budget;
static struct cache_slot slots[SLOTS];
static const struct cache_slot *pinned;

static bool is_pinned(const struct cache_slot *s)
{
	return s == pinned;
}

static void start_budget(int64_t bytes_max, int32_t slots_max)
{
	budget = (struct cache_budget){
		.pools[POOL_DISK] = { .bytes_max = bytes_max, .slots_max = slots_max },
		.loads_max = 2,
		.is_pinned = is_pinned,
	};
	cache_budget_init(&budget);
	for (int i = 0; i < SLOTS; i++)
		slots[i] = (struct cache_slot){ .pool = POOL_DISK, .bytes = SLOT_BYTES };
	pinned = NULL;
}

static void request_slots(int from, int to, bool is_ahead, int64_t now_us)
{
	for (int i = from; i < to; i++)
		EXPECT(cache_budget_request(&budget, &slots[i], is_ahead, now_us));
}

/* Returns their number. */
static int run_downloads(int64_t now_us)
{
	struct cache_slot *s;
	int n = 0;

	while ((s = cache_budget_decide(&budget)))
		if (s->state == SLOT_LOADING) {
			cache_budget_hold(&budget, s, s->bytes, now_us);
			n++;
		}
	return n;
}

TEST(many_readers_of_a_small_cache_download_each_chunk_once)
{
	int n_reads[SLOTS] = { 0 }, n_downloads = 0;

	start_budget(3 * SLOT_BYTES, SLOTS);
	for (int64_t round = 0; round < INT64_C(2) * SLOTS; round++) {
		int64_t now_us = round * 2 * CACHE_ABSENT_US; /* a slow consumer */

		for (int i = 0; i < SLOTS; i++)
			if (n_reads[i] < 4) {
				request_slots(i, i + 1, false, now_us);
				n_reads[i] += slots[i].state == SLOT_HELD;
				slots[i].is_finished = n_reads[i] == 4;
			}
		n_downloads += run_downloads(now_us);
		EXPECT(budget.pools[POOL_DISK].bytes <= 3 * SLOT_BYTES);
	}
	EXPECT_EQ(n_reads[SLOTS - 1], 4);
	EXPECT_EQ(n_downloads, SLOTS);
}

TEST(a_replay_keeps_only_its_newest_finished_chunks)
{
	start_budget(SLOTS * SLOT_BYTES, SLOTS);
	budget.pools[POOL_DISK].finished_bytes_max = 2 * SLOT_BYTES;
	pinned = &slots[1];
	for (int i = 0; i < 10; i++) {
		request_slots(i, i + 1, false, 0);
		EXPECT_EQ(run_downloads(0), 1);
		slots[i].is_finished = i > 0;
	}
	for (int i = 0; i < 10; i++)
		EXPECT_EQ(slots[i].state, i < 2 || i >= 7 ? SLOT_HELD : SLOT_IDLE);
}

TEST(an_absent_reader_yields_unless_its_chunk_is_being_sent)
{
	start_budget(1, SLOTS);
	request_slots(0, 2, false, 0);
	EXPECT_EQ(run_downloads(0), 1);
	pinned = &slots[0];
	request_slots(1, 2, false, CACHE_ABSENT_US + 1);
	EXPECT_EQ(run_downloads(CACHE_ABSENT_US + 1), 0);
	pinned = NULL;
	EXPECT_EQ(run_downloads(CACHE_ABSENT_US + 1), 1);
	EXPECT_EQ(slots[0].state, SLOT_IDLE);
}

TEST(a_reader_that_never_finishes_yields_after_its_turn)
{
	start_budget(SLOT_BYTES, SLOTS);
	request_slots(0, 2, false, 0);
	EXPECT_EQ(run_downloads(0), 1);
	request_slots(0, 2, false, CACHE_TURN_US + 1);
	EXPECT_EQ(run_downloads(CACHE_TURN_US + 1), 1);
}

TEST(a_reader_does_not_wait_for_finished_chunks_that_follow_its_own)
{
	start_budget(2 * SLOT_BYTES, SLOTS);
	request_slots(1, 3, false, 0);
	EXPECT_EQ(run_downloads(0), 2);
	slots[1].is_finished = slots[2].is_finished = true;
	request_slots(0, 1, false, 0);
	request_slots(1, 3, true, 0);
	EXPECT_EQ(run_downloads(0), 1);
}

TEST(a_large_chunk_displaces_read_ahead)
{
	start_budget(2 * SLOT_BYTES, SLOTS);
	request_slots(1, 2, true, 0);
	EXPECT_EQ(run_downloads(0), 1);
	slots[0].bytes = SLOT_BYTES + 1;
	request_slots(0, 1, false, 0);
	EXPECT_EQ(run_downloads(0), 1);
}

TEST(read_ahead_gets_half_of_the_descriptors)
{
	start_budget(INT64_MAX, 8);
	request_slots(0, 20, true, 0);
	EXPECT_EQ(run_downloads(0), 4);
	request_slots(20, 40, false, 0);
	EXPECT_EQ(run_downloads(0), 4);
}

TEST(waiting_readers_go_first_within_the_limit_of_downloads)
{
	start_budget(SLOTS * SLOT_BYTES, SLOTS);
	request_slots(0, 5, true, 0);
	request_slots(4, 5, false, 0);
	EXPECT(cache_budget_decide(&budget) == &slots[4]);
	EXPECT(cache_budget_decide(&budget) == &slots[0]);
	EXPECT(!cache_budget_decide(&budget));
	cache_budget_release(&budget, &slots[4]);
	EXPECT(cache_budget_decide(&budget) == &slots[1]);
}

TEST(read_ahead_grows_only_for_a_sequential_reader)
{
	static const int32_t depths[] = { 1, 8, 30, 30, 30 };
	static struct read_ahead r;

	EXPECT_EQ(read_ahead_note_visit(&r, (struct chunk_visit){ 7, 0, 1, false }, 30, 0), 0);
	for (int i = 0; i < 5; i++)
		EXPECT_EQ(
			read_ahead_note_visit(&r, (struct chunk_visit){ 7, i, i + 1, true }, 30, 0),
			depths[i]);
	EXPECT_EQ(read_ahead_note_visit(&r, (struct chunk_visit){ 8, 5, 6, false }, 30, 0), 0);
}
