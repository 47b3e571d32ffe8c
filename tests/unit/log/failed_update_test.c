/* An update of small files fails at each of its calls.  Nothing that was durable is lost, and the
 * retry does the remaining steps instead of taking the update for done. */
#include "broker/log/append.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/start_marker.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#define LOWERED_FILE KIT_DIR "/recovery-point-lowered"

enum { CALLS_MAX = 100, N_ABORTS = 4, POWER_LOSSES = 8 };

static void open_log(struct kit *k, uint64_t seed)
{
	kit_init(k, seed);
	k->o.config.segment_bytes = 1 << 20;
	EXPECT_OK(kit_open(k));
	for (int i = 0; i <= N_ABORTS; i++)
		EXPECT_OK(kit_append_one(k, k->end, 1, 10, 1));
	kit_flush(k);
}

/* Row i has its marker at offset i + 1. */
static void save_aborts(struct kit *k)
{
	struct txn_index_row rows[N_ABORTS];

	for (int i = 0; i < N_ABORTS; i++)
		rows[i] = (struct txn_index_row){
			.txn = { .producer_id = i, .first_offset = i, .last_offset = i + 1 }
		};
	EXPECT_OK(txn_index_write(&k->fs.env, KIT_DIR, rows, N_ABORTS));
}

static int32_t count_saved_aborts(struct kit *k)
{
	struct plog_names names;
	struct aborted_txn *rows;
	int32_t n;

	EXPECT_OK(plog_names_read(&k->fs.env, KIT_DIR, &names));
	EXPECT_OK(txn_index_read(&k->fs.env, KIT_DIR, &names, &rows, &n));
	plog_names_free(&names);
	mem_free(rows);
	return n;
}

static int64_t get_wall_ms(struct env *env)
{
	(void)env;
	return 1;
}

/* As after each truncation. */
static enum err rebuild_producers(struct kit *k, bool is_retry)
{
	static const struct env_ops ops = { .wall_ms = get_wall_ms };
	struct rebuild r = { .env = &k->fs.env, .next = -1, .dir = KIT_DIR, .is_retry = is_retry };
	enum err e;

	k->fs.env.ops = &ops;
	producers_init(&r.producers, 1);
	e = rebuild_work(&r, k->l);
	producers_fini(&r.producers);
	aborted_fini(&r.aborted);
	return e;
}

TEST(a_rebuild_without_descriptors_keeps_the_earlier_aborts_and_is_retried)
{
	enum err e = ERR_NOFILES;

	for (int64_t opens = 0; e && opens < CALLS_MAX; opens++) {
		struct kit k;

		open_log(&k, 1);
		save_aborts(&k);
		EXPECT_OK(plog_truncate(k.l, 3));
		k.fs.opens_left = opens;
		e = rebuild_producers(&k, false);
		k.fs.opens_left = -1;
		EXPECT(!e || e == ERR_NOFILES);
		EXPECT(count_saved_aborts(&k) >= 2);
		EXPECT_OK(rebuild_producers(&k, true));
		EXPECT_EQ(count_saved_aborts(&k), 2);
		EXPECT_EQ(k.fs.changes.n, 0); /* names that a power loss may undo */
		kit_fini(&k);
	}
	EXPECT_OK(e);
}

TEST(each_of_several_truncations_removes_its_aborts_from_the_file)
{
	struct kit k;

	open_log(&k, 1);
	save_aborts(&k);
	for (int64_t end = N_ABORTS; end > 0; end--) {
		EXPECT_OK(plog_truncate(k.l, end));
		EXPECT_OK(rebuild_producers(&k, false));
		EXPECT_EQ(count_saved_aborts(&k), end - 1);
		EXPECT_EQ(k.fs.changes.n, 0); /* names that a power loss may undo */
	}
	kit_fini(&k);
}

/* While that file exists, a start ignores the log start in the checkpoint. */
TEST(a_lowered_point_that_a_full_disk_keeps_still_counts)
{
	const uint8_t *at;
	struct kit k;
	int64_t n;

	open_log(&k, 1);
	EXPECT_OK(plog_truncate(k.l, 0));
	k.end = 0;
	kit_forget_from(&k, 0);
	k.now_ms += 3600000;
	EXPECT_OK(kit_append_one(&k, 0, 1, 10, k.now_ms));
	k.fs.full_kinds = FAKE_NAME;
	EXPECT_EQ(plog_catch_up(k.l), ERR_NOSPACE);
	EXPECT(start_marker_is_needed(k.l));
	k.fs.full_kinds = 0;
	EXPECT_OK(plog_catch_up(k.l));
	EXPECT(!start_marker_is_needed(k.l));
	EXPECT(!fakefs_get(&k.fs, LOWERED_FILE, &at, &n));
	kit_fini(&k);
}

static enum err remove_start_marker(uint64_t seed, int64_t calls)
{
	struct plog_names names;
	struct kit k;
	enum err e;

	open_log(&k, seed);
	EXPECT_OK(start_marker_put(&k.fs.env, KIT_DIR, 2));
	EXPECT_OK(k.fs.env.files->sync_dir(&k.fs.env, KIT_DIR));
	k.fs.fail_after = calls;
	e = start_marker_remove(&k.fs.env, KIT_DIR);
	k.fs.fail_after = -1;
	if (e)
		EXPECT_OK(start_marker_remove(&k.fs.env, KIT_DIR));
	kit_crash(&k);
	fakefs_power_loss(&k.fs);
	EXPECT_OK(plog_names_read(&k.fs.env, KIT_DIR, &names));
	EXPECT(!plog_names_last(&names, ".start", INT64_MAX));
	plog_names_free(&names);
	kit_fini(&k);
	return e;
}

TEST(a_retried_removal_of_a_start_marker_is_durable)
{
	for (uint64_t seed = 1; seed <= POWER_LOSSES; seed++) {
		enum err e = ERR_IO;

		for (int64_t calls = 0; e && calls < CALLS_MAX; calls++)
			e = remove_start_marker(seed, calls);
		EXPECT_OK(e);
	}
}
