/* What else happens to a log while its segments are exchanged, and what Kafka's cleaner leaves
 * when it is killed: it renames the .log first. */
#include "tests/lib/test.h"
#include "tests/unit/log/compactkit.h"

#include <stdio.h>

#define FIRST_TXN_INDEX KIT_DIR "/00000000000000000000.txnindex"

/* A round up to its first exchange. */
static struct compaction *prepare(struct ck *c)
{
	struct compact_order o = {
		.delete_retention_ms = 1000,
		.map_bytes = 1 << 16,
		.map_load = 0.9,
		.buffer_bytes = 4096,
	};
	struct compaction *round;

	ck_init(c, 9);
	EXPECT_OK(kit_open(&c->kit));
	EXPECT_OK(ck_fill(c, 100));
	kit_flush(&c->kit);
	o.bounds = (struct compact_bounds){ .most = plog_end(c->kit.l), .now_ms = c->kit.now_ms };
	round = compaction_new(c->kit.l, &c->kit.fs.env, &o);
	while (round->state == COMPACTION_ON)
		compaction_work(round, 1 << 20);
	EXPECT_EQ(round->state, COMPACTION_READY);
	return round;
}

static void forget_above(struct ck *c, int64_t offset)
{
	while (c->n > 0 && c->v[c->n - 1].offset >= offset)
		c->n--;
}

static void truncate_meanwhile(bool is_behind)
{
	struct ck c;
	struct compaction *round = prepare(&c);
	struct plog_exchange *x = compaction_exchange(round);

	EXPECT_OK(plog_exchange_begin(c.kit.l, x));
	plog_exchange_work(x);
	EXPECT_OK(plog_truncate(c.kit.l, is_behind ? plog_end(c.kit.l) - 1 : x->base + 5));
	EXPECT_EQ(plog_exchange_switch(c.kit.l, x), ERR_INVALID);
	forget_above(&c, plog_end(c.kit.l));
	EXPECT_EQ(ck_count(&c), c.n);
	compaction_free(round);
	kit_crash(&c.kit);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_EQ(ck_count(&c), c.n);
	ck_fini(&c);
}

TEST(a_truncation_undoes_an_exchange_wherever_it_cuts)
{
	truncate_meanwhile(false);
	truncate_meanwhile(true);
}

/* A start may discard the new segment or finish the exchange, but must keep an index of aborted
 * transactions either way. */
TEST(a_kill_at_any_call_of_an_undo_keeps_the_aborted_transactions)
{
	enum err e = ERR_IO;

	for (int64_t calls = 0; e && calls < 100; calls++) {
		struct ck c;
		struct compaction *round = prepare(&c);
		const uint8_t *at;
		int64_t n;

		fakefs_put(&c.kit.fs, FIRST_TXN_INDEX, "rows", 4);
		fakefs_put(&c.kit.fs, FIRST_TXN_INDEX ".cleaned", "rows", 4);
		EXPECT_OK(plog_exchange_begin(c.kit.l, compaction_exchange(round)));
		c.kit.fs.fail_after = calls;
		e = plog_truncate(c.kit.l, plog_end(c.kit.l) - 1);
		compaction_free(round);
		kit_crash(&c.kit);
		c.kit.fs.fail_after = -1;
		EXPECT_OK(kit_open(&c.kit));
		if (!fakefs_get(&c.kit.fs, FIRST_TXN_INDEX, &at, &n))
			FAIL("the index is gone after a kill at call %lld", (long long)calls);
		ck_fini(&c);
	}
	EXPECT_OK(e);
}

TEST(after_its_switch_an_exchange_is_read_and_a_truncation_ends_it)
{
	struct ck c;
	struct compaction *round = prepare(&c);
	struct plog_exchange *x = compaction_exchange(round);
	int left;

	EXPECT_OK(plog_exchange_begin(c.kit.l, x));
	plog_exchange_work(x);
	EXPECT_OK(plog_exchange_switch(c.kit.l, x));
	left = ck_count(&c);
	EXPECT(left > 0 && left < c.n);
	EXPECT_OK(plog_truncate(c.kit.l, plog_end(c.kit.l) - 1));
	left -= c.n;
	forget_above(&c, plog_end(c.kit.l));
	left += c.n;
	plog_exchange_work(x);
	EXPECT_OK(plog_exchange_end(c.kit.l, x));
	compaction_free(round);
	kit_crash(&c.kit);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_EQ(ck_count(&c), left);
	ck_fini(&c);
}

TEST(a_log_that_has_changed_takes_no_new_segment)
{
	struct ck c;
	struct compaction *round = prepare(&c);

	EXPECT_OK(plog_truncate(c.kit.l, plog_end(c.kit.l) - 1));
	EXPECT_EQ(plog_exchange_begin(c.kit.l, compaction_exchange(round)), ERR_INVALID);
	compaction_free(round);
	ck_fini(&c);
}

static void rename_to(struct ck *c, const char *kind, const char *from, const char *to)
{
	char old[128], fresh[128];

	snprintf(old, sizeof(old), KIT_DIR "/00000000000000000000%s%s", kind, from);
	snprintf(fresh, sizeof(fresh), KIT_DIR "/00000000000000000000%s%s", kind, to);
	EXPECT_OK(c->kit.fs.env.files->rename(&c->kit.fs.env, old, fresh));
}

/* Killed while it renamed .cleaned to .swap: the old segments count. */
TEST(a_cleaner_of_kafka_killed_before_its_swap)
{
	struct ck c;
	struct compaction *round = prepare(&c);

	rename_to(&c, ".log", ".cleaned", ".swap");
	kit_crash(&c.kit);
	EXPECT_OK(kit_open(&c.kit));
	EXPECT_EQ(ck_count(&c), c.n);
	compaction_free(round);
	ck_fini(&c);
}

/* Killed when the .log had lost its suffix, and the indexes had not. */
TEST(a_cleaner_of_kafka_killed_in_its_last_renames)
{
	struct ck c;
	struct compaction *round = prepare(&c);
	const struct plog_exchange *x = compaction_exchange(round);
	int left;

	kit_crash(&c.kit);
	for (int32_t i = 1; i < x->n; i++) {
		char path[128];

		snprintf(path, sizeof(path), KIT_DIR "/%020lld.log", (long long)x->old[i]);
		EXPECT_OK(c.kit.fs.env.files->unlink(&c.kit.fs.env, path));
	}
	rename_to(&c, ".index", ".cleaned", ".swap");
	rename_to(&c, ".timeindex", ".cleaned", ".swap");
	rename_to(&c, ".log", ".cleaned", "");
	EXPECT_OK(kit_open(&c.kit));
	left = ck_count(&c);
	EXPECT(left > 0 && left < c.n);
	kit_close(&c.kit);
	kit_check_files(&c.kit);
	compaction_free(round);
	ck_fini(&c);
}
