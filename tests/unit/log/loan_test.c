/* A lent log, and appends whose preparation is left to the borrower. */
#include "broker/log/append.h"
#include "broker/log/holes.h"
#include "broker/log/index.h"
#include "broker/log/loan.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

static int n_preparations;
static bool opens_indexes;

static int64_t get_mono_us(struct env *env)
{
	return CONTAINER_OF(env, struct kit, fs.env)->now_ms * 1000;
}

/* Any file call but a write fails the log. */
static enum err try_append(struct kit *k, const struct plog_batch *v, int n,
			   struct append_plan *plan)
{
	int64_t calls = k->fs.opens + k->fs.reserves;
	struct plog_appended done;
	enum err e;

	k->fs.fail_kinds = FAKE_ANY & ~FAKE_WRITE;
	k->fs.fail_after = 0;
	e = plog_try_append(k->l, v, n, k->now_ms, plan, &done);
	k->fs.fail_after = -1;
	EXPECT_EQ(k->fs.opens + k->fs.reserves, calls);
	return e;
}

static enum err append_or_prepare(struct kit *k, const struct plog_batch *v, int n)
{
	struct plog_appended done;
	struct append_plan plan;
	struct plog *stand_in;
	enum err e = try_append(k, v, n, &plan);

	if (e != ERR_PENDING)
		return e;
	n_preparations++;
	plan.opens_indexes = opens_indexes;
	stand_in = plog_lend(k->l);
	e = plog_prepare_append(k->l, &plan, &done);
	EXPECT(plog_take_back(stand_in) == k->l);
	return e ? e : ERR_PENDING;
}

static enum err append_in_halves(struct kit *k, const struct plog_batch *v, int n)
{
	enum err e = append_or_prepare(k, v, n);
	struct append_plan plan;

	return e == ERR_PENDING ? try_append(k, v, n, &plan) : e;
}

static void open_log(struct kit *k)
{
	static const struct env_ops ops = { .mono_us = get_mono_us };

	kit_init(k, 7);
	k->fs.env.ops = &ops;
	k->o.config.segment_bytes = 100000;
	k->append = append_in_halves;
	n_preparations = 0;
	opens_indexes = false;
	EXPECT_OK(kit_open(k));
}

TEST(both_kinds_of_append_write_the_same_files)
{
	struct kit v[2];

	for (struct kit *k = v; k < v + 2; k++) {
		open_log(k);
		k->append = k == v ? NULL : k->append;
		for (int i = 1; i <= 600; i++) {
			EXPECT_OK(kit_append(k, 1 + i % 5));
			if (i % 100 == 0) {
				kit_flush(k);
				EXPECT(plog_sleep(k->l));
			}
		}
		kit_check(k, 50);
		kit_close(k);
	}
	EXPECT(n_preparations > 10 && n_preparations < 100);
	EXPECT_EQ(v[0].fs.names.n, v[1].fs.names.n);
	for (int i = 0; i < v[0].fs.names.n; i++) {
		const struct fake_name *name = &v[0].fs.names.v[i];
		const uint8_t *a, *b;
		int64_t n, m;

		if (name->inode && fakefs_get(&v[0].fs, name->path, &a, &n))
			EXPECT(fakefs_get(&v[1].fs, name->path, &b, &m) && n == m &&
			       (n == 0 || memcmp(a, b, (size_t)n) == 0));
	}
	kit_fini(&v[0]);
	kit_fini(&v[1]);
}

TEST(no_append_waits_for_indexes_that_were_opened_with_the_segment)
{
	for (int is_open = 0; is_open <= 1; is_open++) {
		struct kit k;

		open_log(&k);
		opens_indexes = is_open;
		k.o.config.segment_bytes = 1 << 30; /* no roll and no preallocation */
		plog_set_config(k.l, &k.o.config);
		for (int i = 0; i < 400; i++)
			EXPECT_OK(kit_append(&k, 1));
		EXPECT_EQ(n_preparations, is_open ? 1 : 1 + INDEX_KINDS);
		kit_check(&k, 50);
		kit_close(&k);
		kit_fini(&k);
	}
}

TEST(a_torn_tail_is_truncated_by_the_next_preparation)
{
	struct kit k;

	open_log(&k);
	EXPECT_OK(kit_append(&k, 3));
	k.fs.bytes_max = k.fs.bytes + 1000;
	EXPECT_EQ(kit_append(&k, 16), ERR_NOSPACE);
	EXPECT_OK(kit_append_one(&k, k.end, 1, 1, k.now_ms));
	EXPECT_EQ(n_preparations, 2);
	k.fs.bytes_max = INT64_MAX;
	kit_crash(&k);
	EXPECT_OK(kit_open(&k));
	EXPECT_EQ(k.rec.bytes_cut, 0);
	kit_check(&k, 10);
	kit_fini(&k);
}

TEST(a_roll_across_a_wide_gap_is_undone_if_other_batches_come)
{
	struct kit k;

	open_log(&k);
	EXPECT_OK(kit_append(&k, 3));
	k.append = append_or_prepare;
	EXPECT_EQ(kit_append_one(&k, INT64_C(1) << 40, 1, 1, k.now_ms), ERR_PENDING);
	EXPECT(plog_was_compacted(k.l));
	EXPECT_EQ(plog_segments(k.l), 2);
	k.append = append_in_halves;
	EXPECT_OK(kit_append(&k, 3));
	EXPECT_EQ(plog_segments(k.l), 1);
	kit_check(&k, 10);
	kit_close(&k);
	kit_check_files(&k);
	kit_fini(&k);
}

TEST(a_stand_in_has_the_offsets_but_no_files)
{
	struct open_files budget;
	struct plog *stand_in;
	struct plog_read span;
	struct kit k;

	open_log(&k);
	EXPECT_OK(kit_append(&k, 8));
	open_files_init(&budget, FILES_MIN, NULL, NULL);
	plog_share_files(k.l, &budget, NULL);
	stand_in = plog_lend(k.l);
	EXPECT(plog_is_lent(stand_in) && !plog_is_lent(k.l));
	EXPECT(budget.n == 0 && budget.n_lent == 1);
	EXPECT_EQ(plog_end(stand_in), k.end);
	EXPECT_EQ(plog_bytes(stand_in), plog_bytes(k.l));
	EXPECT_EQ(plog_read(stand_in, 0, k.end, 1000, true, &span), ERR_PENDING);
	EXPECT_EQ(plog_truncate(stand_in, 0), ERR_PENDING);
	EXPECT(!plog_flush_begin(stand_in));
	EXPECT(plog_take_back(stand_in) == k.l);
	EXPECT(budget.n == 1 && budget.n_lent == 0);
	open_files_leave_all(&budget);
	kit_fini(&k);
}

TEST(a_log_takes_over_the_start_and_config_of_its_stand_in)
{
	struct plog *stand_in;
	struct kit k;

	open_log(&k);
	EXPECT_OK(kit_append(&k, 8));
	stand_in = plog_lend(k.l);
	k.o.config.segment_bytes = 100;
	plog_set_config(stand_in, &k.o.config);
	EXPECT_OK(plog_advance_start(stand_in, 3));
	EXPECT_EQ(plog_start(plog_take_back(stand_in)), 3);
	EXPECT_OK(kit_append(&k, 1));
	EXPECT_EQ(plog_segments(k.l), 2);
	kit_fini(&k);
}
