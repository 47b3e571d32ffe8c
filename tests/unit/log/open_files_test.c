/* Many logs, few descriptors: who closes, who is flushed first, and that nothing is lost by it. */
#include "broker/log/append.h"
#include "broker/log/log.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#include <stdio.h>

#define LOGS 60

struct many {
	struct fakefs fs; /* shared by all */
	struct open_files files;
	struct plog *l[LOGS];
	int64_t end[LOGS]; /* batches appended, one record each */
	struct plog *asked[LOGS];
	int n_asked, n_flushes;
};

static struct many *now; /* whose flush callback it is */

static bool close_files(struct files_user *u)
{
	return plog_sleep(plog_owner(u));
}

static void flush_later(struct files_user *u)
{
	struct plog *l = plog_owner(u);

	ASSERT(now->n_asked < LOGS);
	now->asked[now->n_asked++] = l;
}

/* What the io pool does between two turns of the shard. */
static void run_flushes(struct many *m)
{
	while (m->n_asked > 0) {
		struct plog *l = m->asked[--m->n_asked];
		struct plog_flush *f = plog_flush_begin(l);

		ASSERT(f);
		plog_flush_work(f);
		EXPECT_OK(plog_flush_end(l, f));
		m->n_flushes++;
	}
}

static void open_all(struct many *m, int32_t n_max)
{
	struct plog_recovery rec;
	char dir[32];

	now = m;
	open_files_init(&m->files, n_max, close_files, flush_later);
	for (int i = 0; i < LOGS; i++) {
		struct plog_options o = { .dir = dir, .config = kit_config(), .clean = true };

		snprintf(dir, sizeof(dir), "/data/t-%d", i);
		EXPECT_OK(plog_open(&m->fs.env, &o, &m->l[i], &rec));
		plog_share_files(m->l[i], &m->files, m->l[i]);
		EXPECT_EQ(plog_end(m->l[i]), m->end[i]);
	}
}

static void begin(struct many *m, int32_t n_max)
{
	fakefs_init(&m->fs, 1);
	open_all(m, n_max);
}

static void finish(struct many *m)
{
	run_flushes(m);
	open_files_leave_all(&m->files);
	for (int i = 0; i < LOGS; i++)
		EXPECT_OK(plog_close(m->l[i]));
}

static enum err append(struct many *m, int i)
{
	uint8_t bytes[200];
	struct record r = { .timestamp_ms = 1, .value = STR("a record of some length") };
	struct plog_batch b = { .header = bytes, .body = bytes + BATCH_HEADER_BYTES };
	struct batch_builder builder;
	struct plog_appended out;
	enum err e;

	batch_builder_init(&builder, bytes, sizeof(bytes));
	builder.head.base_offset = m->end[i];
	ASSERT(batch_builder_add(&builder, &r));
	ASSERT(batch_view(&b.view, bytes, (int64_t)batch_builder_finish(&builder)) == BATCH_OK);
	e = plog_append(m->l[i], &b, 1, 1000, &out);
	m->end[i] += e == ERR_OK;
	return e;
}

static void read_back(struct many *m, int i)
{
	struct plog_read r;
	int64_t at = 0;

	while (at < m->end[i] && !test_failed()) {
		EXPECT_OK(plog_read(m->l[i], at, m->end[i], 1000, true, &r));
		EXPECT(r.n > 0 && r.first_offset == at);
		file_put(r.file);
		at = r.next_offset;
	}
}

TEST(many_logs_share_few_descriptors)
{
	struct many m = { 0 };
	struct prng prng;

	prng_seed(&prng, 5);
	begin(&m, 20);
	EXPECT_EQ(m.fs.n_open, 0);
	for (int step = 0; step < 20000 && !test_failed(); step++) {
		int i = (int)prng_below(&prng, LOGS);

		if (prng_below(&prng, 4) == 0)
			read_back(&m, i);
		else
			EXPECT_OK(append(&m, i));
		run_flushes(&m);
		EXPECT(m.fs.n_open <= 20 + 5 * 3); /* who works now may have a few more */
		if (step % 50 == 0)
			open_files_tick(&m.files, m.files.n_limit, false);
	}
	EXPECT(m.n_flushes > 100);
	finish(&m);
	EXPECT_EQ(m.fs.n_open, 0);
	open_all(&m, 20);
	for (int i = 0; i < LOGS; i++)
		read_back(&m, i);
	finish(&m);
	fakefs_fini(&m.fs);
}

TEST(idle_logs_close_early_when_descriptors_are_scarce)
{
	struct many m = { 0 };

	begin(&m, 1000);
	for (int i = 0; i < LOGS; i++)
		EXPECT_OK(append(&m, i));
	for (int i = 0; i < FILES_SCARCE_TICKS; i++) {
		EXPECT_EQ(m.fs.n_open, LOGS);
		EXPECT_OK(append(&m, 0));
		open_files_tick(&m.files, m.files.n_limit, true);
		run_flushes(&m);
	}
	EXPECT_EQ(m.n_flushes, LOGS - 1);
	EXPECT_EQ(m.fs.n_open, 1);
	finish(&m);
	fakefs_fini(&m.fs);
}

TEST(an_exceeded_budget_is_restored_without_further_use)
{
	struct many m = { 0 };

	begin(&m, 20);
	for (int i = 0; i < LOGS; i++)
		EXPECT_OK(append(&m, i));
	while (m.n_asked > 0) /* as if no flush had found a descriptor */
		plog_cancel_closing(m.asked[--m.n_asked]);
	EXPECT_EQ(m.fs.n_open, LOGS);
	for (int i = 0; i < FILES_IDLE_TICKS - 1; i++) {
		open_files_tick(&m.files, m.files.n_limit, false);
		run_flushes(&m);
	}
	EXPECT_EQ(m.fs.n_open, 20);
	finish(&m);
	fakefs_fini(&m.fs);
}

TEST(idle_logs_are_flushed_and_closed)
{
	struct many m = { 0 };

	begin(&m, 1000);
	for (int i = 0; i < LOGS; i++)
		EXPECT_OK(append(&m, i));
	EXPECT_EQ(m.fs.n_open, LOGS);
	for (int i = 0; i < FILES_DIRTY_TICKS - 1; i++)
		open_files_tick(&m.files, m.files.n_limit, false);
	EXPECT_EQ(m.n_asked, 0);
	EXPECT_OK(append(&m, 7));
	open_files_tick(&m.files, m.files.n_limit, false);
	EXPECT_EQ(m.n_asked, LOGS - 1);
	run_flushes(&m);
	EXPECT_EQ(m.fs.n_open, 1);
	EXPECT_EQ(m.files.n, 1);
	EXPECT_EQ(plog_recovery_point(m.l[3]), 1);
	finish(&m);
	fakefs_fini(&m.fs);
}

/* On the descriptor that the bytes were written through, and not one of later. */
TEST(a_write_that_fails_late_is_told_before_its_descriptor_closes)
{
	struct many m = { 0 };
	struct plog_flush *f;

	begin(&m, FILES_MIN);
	for (int i = 0; i <= FILES_MIN; i++)
		EXPECT_OK(append(&m, i));
	EXPECT_EQ(m.n_asked, 1);
	EXPECT(m.asked[0] == m.l[0]);
	EXPECT_EQ(m.fs.n_open, FILES_MIN + 1);
	m.fs.fail_kinds = FAKE_SYNC;
	m.fs.fail_after = 0;
	f = plog_flush_begin(m.l[0]);
	plog_flush_work(f);
	m.fs.fail_after = -1;
	EXPECT_EQ(plog_flush_end(m.l[0], f), ERR_IO);
	EXPECT(plog_failed(m.l[0]));
	EXPECT_EQ(m.fs.n_open, FILES_MIN);
	m.n_asked = 0;
	open_files_leave_all(&m.files);
	for (int i = 0; i < LOGS; i++)
		plog_drop(m.l[i]);
	fakefs_fini(&m.fs);
}

TEST(logs_make_room_when_others_take_the_descriptors)
{
	struct many m = { 0 };

	begin(&m, 50);
	for (int i = 0; i < LOGS; i++) {
		EXPECT_OK(append(&m, i));
		m.asked[m.n_asked++] = m.l[i];
		run_flushes(&m);
	}
	EXPECT(m.fs.n_open > 40);
	m.fs.n_open_max = m.fs.n_open; /* callers took the rest */
	for (int i = 0; i < LOGS; i++) {
		EXPECT_OK(append(&m, i));
		run_flushes(&m);
	}
	EXPECT(m.files.n_max < 50);
	m.fs.n_open_max = 1000;
	for (int i = 0; i < 20; i++)
		open_files_tick(&m.files, m.files.n_limit, false);
	EXPECT_EQ(m.files.n_max, 50);
	finish(&m);
	fakefs_fini(&m.fs);
}

TEST(logs_make_room_when_less_than_the_smallest_budget_is_left)
{
	struct many m = { 0 };

	begin(&m, FILES_MIN);
	m.fs.n_open_max = FILES_MIN / 2;
	for (int i = 0; i < LOGS; i++) {
		EXPECT_OK(append(&m, i));
		if (m.fs.n_open == m.fs.n_open_max - 1) /* the last one is for flushes */
			EXPECT(open_files_reclaim(&m.files));
		run_flushes(&m);
	}
	m.fs.n_open_max = 1000;
	for (int i = 0; i < FILES_MIN; i++)
		open_files_tick(&m.files, m.files.n_limit, false);
	EXPECT_EQ(m.files.n_max, FILES_MIN);
	finish(&m);
	fakefs_fini(&m.fs);
}
