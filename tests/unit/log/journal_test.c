/* The journal of a log directory on a disk in memory: a crash at every file call, with and without
 * the power, and disks that are full or fail. */
#include "broker/log/format/clean_marker.h"
#include "broker/log/format/run_marker.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/journal/journal_replay.h"
#include "broker/log/journal/log_journal.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#define ROOT "/data"
#define JOURNAL ROOT "/" JOURNAL_FILE
#define FIRST_SEGMENT KIT_DIR "/00000000000000000000.log"
#define CHANGES (FAKE_OPEN | FAKE_WRITE | FAKE_SYNC | FAKE_TRUNCATE | FAKE_NAME)

enum { STEPS = 60, SEEDS = 8, BUFFER_BYTES = 4096, FRAMES = JOURNAL_BYTES_MIN / JOURNAL_BLOCK };

struct rig {
	struct kit k;
	struct journal *journal;
	struct journal_write write;
	int64_t durable; /* what was acknowledged */
	bool is_cut;     /* a truncation is not synced yet, and may be undone by the power */
};

static enum err open_rig(struct rig *r)
{
	enum err e = kit_open(&r->k);

	return e ? e : journal_create(&r->k.fs.env, ROOT, JOURNAL_BYTES_MIN, &r->journal);
}

static void init_rig(struct rig *r, uint64_t seed)
{
	*r = (struct rig){ 0 };
	kit_init(&r->k, seed);
	r->k.o.config.flushes_always = true;
	r->k.o.config.segment_bytes = 1 << 20;
}

static void kill_rig(struct rig *r)
{
	if (r->k.l && plog_is_journaling(r->k.l))
		(void)plog_journal_end(r->k.l, &r->write);
	if (r->k.l)
		plog_drop(r->k.l);
	r->k.l = NULL;
	journal_free(r->journal);
	r->journal = NULL;
	r->k.o.clean = false;
}

static void free_rig(struct rig *r)
{
	kill_rig(r);
	kit_fini(&r->k);
}

static enum err flush(struct rig *r)
{
	struct plog_flush *f = plog_flush_begin(r->k.l);
	enum err e;

	if (!f)
		return ERR_OK;
	plog_enrol(r->k.l, f, r->journal);
	plog_flush_work(f);
	e = plog_flush_end(r->k.l, f);
	r->is_cut &= e != ERR_OK;
	return e;
}

static void begin_write(struct rig *r)
{
	plog_journal_begin(r->k.l, &r->write);
	journal_append(r->journal, &r->write);
}

static enum err finish_write(struct rig *r)
{
	enum err e = journal_sync(r->journal, &r->write);

	(void)plog_journal_end(r->k.l, &r->write);
	return e;
}

/* True: the journal has taken it. */
static bool append_journaled(struct rig *r)
{
	EXPECT_OK(kit_append(&r->k, 1));
	if (!plog_can_journal(r->k.l))
		return false;
	begin_write(r);
	EXPECT_OK(finish_write(r));
	return plog_durable_end(r->k.l) == r->k.end;
}

static void start_enrolled(struct rig *r)
{
	init_rig(r, 1);
	EXPECT_OK(open_rig(r));
	EXPECT(!append_journaled(r));
	EXPECT_OK(flush(r));
}

static void restart_after_power_loss(struct rig *r)
{
	kill_rig(r);
	fakefs_power_loss(&r->k.fs);
	EXPECT_OK(journal_recover(&r->k.fs.env, ROOT));
	EXPECT_OK(kit_open(&r->k));
}

/* ---- a crash at every call ------------------------------------------------------------------- */

static int n_buffered_steps;

static enum err truncate_somewhere(struct rig *r)
{
	struct kit *k = &r->k;
	int back = 1 + (int)prng_below(&k->prng, (uint64_t)i32_min(k->n, 4));
	int64_t to = i64_max(k->v[k->n - back].view.base_offset, plog_start(k->l));

	r->durable = i64_min(r->durable, to);
	r->is_cut = true;
	kit_forget_from(k, to);
	return plog_truncate(k->l, to);
}

/* As a shard does, except that a write stays in flight until the next step has been taken. */
static enum err take_step(struct rig *r)
{
	struct kit *k = &r->k;
	uint64_t what = prng_below(&k->prng, 24);
	int32_t n;
	enum err e;

	if (what == 0 && k->end > plog_start(k->l))
		e = truncate_somewhere(r);
	else if (what == 1)
		e = flush(r);
	else if (what == 2)
		e = kit_retain(k->l, r->durable, k->now_ms, &n);
	else
		e = kit_append(k, 1 + (int)prng_below(&k->prng, 2));
	if (!e && plog_is_journaling(k->l))
		e = finish_write(r);
	if (!e && plog_can_journal(k->l))
		begin_write(r);
	else if (!e && plog_durable_end(k->l) < k->end)
		e = flush(r);
	/* An append is buffered only while no write is in flight. */
	if (!e && k->o.config.buffer_bytes > 0 && what != 3 && plog_is_journaling(k->l))
		e = finish_write(r);
	if (!e && plog_pins_old_lap(k->l) && k->o.config.buffer_bytes > 0)
		e = flush(r);
	n_buffered_steps += plog_is_buffering(k->l);
	if (!e)
		r->durable = plog_durable_end(k->l);
	return e;
}

/* The replay is interrupted at each of its calls, too. */
static void recover_with_crashes(struct rig *r, bool power)
{
	struct fakefs *fs = &r->k.fs;
	enum err e = ERR_IO;

	for (int64_t calls = 0; e && calls < 1000; calls += 1 + calls / 4) {
		if (power)
			fakefs_power_loss(fs);
		fs->fail_after = calls;
		e = journal_recover(&fs->env, ROOT);
	}
	fs->fail_after = -1;
	EXPECT_OK(e);
	if (power)
		fakefs_power_loss(fs);
}

/* True when the calls never ran out. */
static bool crash_after(uint64_t seed, int64_t calls, bool power)
{
	struct rig r;
	struct kit *k = &r.k;
	int64_t end;
	enum err e;

	init_rig(&r, seed);
	k->o.config.segment_bytes = seed % 2 ? 5000 : 1 << 20;
	k->o.config.retention_bytes = 6000;
	k->o.config.buffer_bytes = seed > SEEDS / 2 ? BUFFER_BYTES : 0;
	k->fs.fail_after = calls;
	k->fs.fail_kinds = CHANGES;
	e = open_rig(&r);
	for (int i = 0; i < STEPS && !e; i++)
		e = take_step(&r);
	kill_rig(&r);
	recover_with_crashes(&r, power);
	if (EXPECT_OK(kit_open(k))) {
		EXPECT(plog_end(k->l) >= r.durable);
		end = r.is_cut ? r.durable : i64_min(plog_end(k->l), k->end);
		EXPECT(e || r.is_cut || plog_end(k->l) <= k->end);
		if (!test_failed() && end >= plog_start(k->l)) {
			EXPECT_OK(plog_truncate(k->l, end));
			kit_forget_from(k, end);
			k->end = end;
			kit_check(k, 0);
		}
	}
	free_rig(&r);
	return e == ERR_OK;
}

static void crash_at_every_call(bool power)
{
	n_buffered_steps = 0;
	for (uint64_t seed = 1; seed <= SEEDS && !test_failed(); seed++) {
		bool is_done = false;

		for (int64_t calls = 0; !is_done && !test_failed(); calls++) {
			is_done = crash_after(seed, calls, power);
			if (test_failed())
				FAIL("seed %llu, call %lld", (unsigned long long)seed,
				     (long long)calls);
		}
	}
	EXPECT(n_buffered_steps > 0);
}

TEST(a_power_failure_at_any_call_loses_nothing_durable)
{
	crash_at_every_call(true);
}

TEST(a_kill_at_any_call_loses_nothing_durable)
{
	crash_at_every_call(false);
}

/* ---- single cases ---------------------------------------------------------------------------- */

TEST(an_append_costs_one_sync_and_comes_back)
{
	const uint8_t *at;
	struct rig r;
	int64_t syncs, n;

	start_enrolled(&r);
	syncs = r.k.fs.syncs;
	for (int i = 0; i < 5; i++)
		EXPECT(append_journaled(&r));
	EXPECT_EQ(r.k.fs.syncs - syncs, 5);
	EXPECT(plog_recovery_point(r.k.l) < r.k.end);
	restart_after_power_loss(&r);
	kit_check(&r.k, 10);
	EXPECT(!fakefs_get(&r.k.fs, JOURNAL, &at, &n));
	EXPECT(!fakefs_get(&r.k.fs, KIT_DIR "/" JOURNAL_ID_FILE, &at, &n));
	free_rig(&r);
}

TEST(a_large_batch_is_not_journaled)
{
	struct rig r;

	start_enrolled(&r);
	EXPECT_OK(kit_append_one(&r.k, r.k.end, 1, JOURNAL_ENTRY_MAX, r.k.now_ms));
	EXPECT(!plog_can_journal(r.k.l));
	EXPECT_OK(flush(&r));
	EXPECT(append_journaled(&r));
	restart_after_power_loss(&r);
	kit_check(&r.k, 0);
	free_rig(&r);
}

TEST(space_is_reused_only_after_the_segment_is_synced)
{
	struct rig r;

	start_enrolled(&r);
	for (int i = 0; i < FRAMES; i++) {
		EXPECT(append_journaled(&r));
		EXPECT_EQ(plog_pins_old_lap(r.k.l), i >= FRAMES / 2);
	}
	EXPECT(!append_journaled(&r));
	EXPECT_OK(flush(&r));
	EXPECT(!plog_pins_journal(r.k.l));
	EXPECT(append_journaled(&r)); /* in front of frames of the first lap */
	restart_after_power_loss(&r);
	kit_check(&r.k, 0);
	free_rig(&r);
}

TEST(truncated_records_do_not_come_back)
{
	struct rig r;
	int64_t to;

	start_enrolled(&r);
	EXPECT(append_journaled(&r));
	to = r.k.end;
	for (int i = 0; i < 3; i++)
		EXPECT(append_journaled(&r));
	EXPECT_OK(plog_truncate(r.k.l, to));
	kit_forget_from(&r.k, to);
	EXPECT_EQ(plog_durable_end(r.k.l), to);
	restart_after_power_loss(&r);
	kit_check(&r.k, 0);
	free_rig(&r);
}

TEST(a_later_log_of_the_same_name_gets_no_old_entries)
{
	struct rig r;

	start_enrolled(&r);
	EXPECT(append_journaled(&r));
	plog_drop(r.k.l);
	fakefs_take_away(&r.k.fs, KIT_DIR, ROOT "/t-0.0-delete");
	kit_forget_from(&r.k, 0);
	EXPECT_OK(kit_open(&r.k));
	EXPECT_OK(kit_append(&r.k, 12));
	EXPECT_OK(flush(&r));
	restart_after_power_loss(&r);
	kit_check(&r.k, 0);
	free_rig(&r);
}

/* Leaves the segment as its last sync has, and returns the end of that. */
static int64_t lose_journaled_bytes(struct rig *r)
{
	int64_t end = r->k.end, bytes = plog_bytes(r->k.l);
	struct file *segment;

	EXPECT(append_journaled(r));
	kill_rig(r);
	if (EXPECT_OK(fakefs_ops.open(&r->k.fs.env, FIRST_SEGMENT, FILE_WRITE, &segment))) {
		EXPECT_OK(fakefs_ops.truncate(segment, bytes));
		file_put(segment);
	}
	return end;
}

TEST(a_journal_that_an_earlier_release_left_is_not_replayed)
{
	struct rig r;
	int64_t end;

	start_enrolled(&r);
	end = lose_journaled_bytes(&r);
	EXPECT_OK(clean_marker_write(&r.k.fs.env, ROOT, 1));
	restart_after_power_loss(&r);
	EXPECT_EQ(plog_end(r.k.l), end);
	free_rig(&r);
}

/* Five appends, of which the first two are also synced in the segment. */
static void check_damaged_frame(int frame)
{
	bool has_gap = frame == 2 || frame == 3;
	int64_t ends[5], n;
	const uint8_t *at;
	struct file *journal;
	struct rig r;

	start_enrolled(&r);
	for (int i = 0; i < 5; i++) {
		ends[i] = r.k.end;
		EXPECT(append_journaled(&r));
		if (i == 1)
			EXPECT_OK(flush(&r));
	}
	if (EXPECT_OK(fakefs_ops.open(&r.k.fs.env, JOURNAL, FILE_WRITE, &journal))) {
		int64_t block = (FRAMES / 2 + frame) % FRAMES;

		EXPECT_OK(fakefs_ops.writev(journal, &(struct file_iov){ "damage", 6 }, 1,
					    block * JOURNAL_BLOCK + JOURNAL_FRAME_HEAD));
		EXPECT_OK(fakefs_ops.sync(journal));
		file_put(journal);
	}
	kill_rig(&r);
	fakefs_power_loss(&r.k.fs);
	EXPECT_EQ(journal_recover(&r.k.fs.env, ROOT), has_gap ? ERR_CORRUPT : ERR_OK);
	EXPECT_OK(kit_open(&r.k));
	EXPECT_EQ(plog_end(r.k.l), frame < 2 ? r.k.end : ends[frame]);
	EXPECT_EQ(fakefs_get(&r.k.fs, JOURNAL ".corrupt", &at, &n), has_gap);
	free_rig(&r);
}

TEST(a_damaged_frame_hides_no_other_and_a_gap_keeps_the_file)
{
	for (int frame = 0; frame < 5; frame++)
		check_damaged_frame(frame);
}

static void get_boot_id(struct env *env, struct uuid *id)
{
	(void)env;
	*id = (struct uuid){ { 1 } };
}

/* Only the process ends, so the run marker says that the directory is complete. */
static void crash_after_frames(struct rig *r, int n_frames)
{
	static struct files_ops ops;

	start_enrolled(r);
	ops = fakefs_ops;
	ops.boot_id = get_boot_id;
	r->k.fs.env.files = &ops;
	EXPECT_OK(run_marker_write(&r->k.fs.env, ROOT, 7));
	for (int i = 0; i < n_frames; i++) {
		EXPECT(append_journaled(r));
		if (plog_pins_old_lap(r->k.l))
			EXPECT_OK(flush(r));
	}
	kill_rig(r);
}

static void zero_frame(struct rig *r, int frame)
{
	static const uint8_t zeros[JOURNAL_BLOCK];
	int64_t block = (FRAMES / 2 + frame) % FRAMES;
	struct file *journal;

	if (!EXPECT_OK(fakefs_ops.open(&r->k.fs.env, JOURNAL, FILE_WRITE, &journal)))
		return;
	EXPECT_OK(fakefs_ops.writev(journal, &(struct file_iov){ zeros, sizeof(zeros) }, 1,
				    block * JOURNAL_BLOCK));
	file_put(journal);
}

static int64_t read_marker_epoch(struct rig *r)
{
	struct run_marker run;

	EXPECT_OK(run_marker_read(&r->k.fs.env, ROOT, &run));
	return run.broker_epoch;
}

TEST(a_lost_last_frame_is_noticed_in_every_lap)
{
	struct rig r;

	for (int n = 1; n <= 2 * FRAMES + 1; n++)
		for (int back = 0; back <= i32_min(n, 2); back++) {
			crash_after_frames(&r, n);
			if (back > 0)
				zero_frame(&r, n - back);
			EXPECT_EQ(journal_recover(&r.k.fs.env, ROOT), back ? ERR_CORRUPT : ERR_OK);
			EXPECT_EQ(read_marker_epoch(&r), back ? -1 : 7);
			free_rig(&r);
		}
}

TEST(a_second_crash_at_any_call_does_not_forget_the_damage)
{
	enum err first = ERR_IO, second;
	struct rig r;

	for (int64_t calls = 0; first != ERR_CORRUPT && calls < 1000; calls++) {
		crash_after_frames(&r, 2);
		zero_frame(&r, 1);
		r.k.fs.fail_after = calls;
		first = journal_recover(&r.k.fs.env, ROOT);
		r.k.fs.fail_after = -1;
		second = journal_recover(&r.k.fs.env, ROOT);
		EXPECT(second == ERR_OK || second == ERR_CORRUPT);
		EXPECT_EQ(read_marker_epoch(&r), -1);
		free_rig(&r);
	}
	EXPECT_EQ(first, ERR_CORRUPT);
}

TEST(a_full_disk_puts_the_replay_off)
{
	bool has_gap = false;
	struct rig r;

	start_enrolled(&r);
	(void)lose_journaled_bytes(&r);
	r.k.fs.full_kinds = FAKE_WRITE;
	EXPECT_EQ(journal_recover(&r.k.fs.env, ROOT), ERR_NOSPACE);
	EXPECT_EQ(journal_replay_log(&r.k.fs.env, ROOT, "t-0", &has_gap), ERR_NOSPACE);
	r.k.fs.full_kinds = 0;
	EXPECT_OK(journal_replay_log(&r.k.fs.env, ROOT, "t-0", &has_gap));
	EXPECT(!has_gap);
	EXPECT_OK(kit_open(&r.k));
	kit_check(&r.k, 0);
	free_rig(&r);
}

TEST(a_replay_that_was_put_off_reports_its_gap)
{
	bool has_gap = false;
	struct rig r;

	start_enrolled(&r);
	for (int i = 0; i < 3; i++)
		EXPECT(append_journaled(&r));
	kill_rig(&r);
	fakefs_put(&r.k.fs, FIRST_SEGMENT, "", 0);
	zero_frame(&r, 1);
	EXPECT_OK(journal_replay_log(&r.k.fs.env, ROOT, "t-0", &has_gap));
	EXPECT(has_gap);
	free_rig(&r);
}

TEST(a_journal_that_does_not_fit_leaves_no_file)
{
	const uint8_t *at;
	struct rig r;
	int64_t n;

	init_rig(&r, 1);
	r.k.fs.bytes_max = JOURNAL_BYTES_MIN / 2;
	EXPECT_EQ(open_rig(&r), ERR_NOSPACE);
	EXPECT(!fakefs_get(&r.k.fs, JOURNAL, &at, &n));
	free_rig(&r);
}

TEST(a_refused_write_is_retried_but_a_failed_sync_never)
{
	struct rig r;

	start_enrolled(&r);
	EXPECT_OK(kit_append(&r.k, 1));
	r.k.fs.full_kinds = FAKE_WRITE;
	begin_write(&r);
	EXPECT_OK(finish_write(&r));
	EXPECT(plog_durable_end(r.k.l) < r.k.end);
	r.k.fs.full_kinds = 0;
	EXPECT(append_journaled(&r));
	EXPECT_OK(kit_append(&r.k, 1));
	r.k.fs.fail_kinds = FAKE_SYNC;
	for (int64_t fail_after = 0; fail_after >= -1; fail_after--) {
		r.k.fs.fail_after = fail_after;
		begin_write(&r);
		EXPECT_EQ(finish_write(&r), ERR_IO);
		EXPECT(plog_durable_end(r.k.l) < r.k.end);
	}
	free_rig(&r);
}

/* ---- buffered appends ------------------------------------------------------------------------ */

static void append_small(struct rig *r, int n)
{
	for (int i = 0; i < n; i++)
		EXPECT_OK(kit_append_one(&r->k, r->k.end, 1, 50, r->k.now_ms));
}

static void allow_buffer(struct rig *r)
{
	start_enrolled(r);
	r->k.o.config.buffer_bytes = BUFFER_BYTES;
	plog_set_config(r->k.l, &r->k.o.config);
}

/* The journal entry begins in the file and ends in the buffer. */
static void start_buffering(struct rig *r)
{
	allow_buffer(r);
	append_small(r, BUFFER_AFTER_APPENDS + 3);
	EXPECT(plog_is_buffering(r->k.l));
	begin_write(r);
	EXPECT_OK(finish_write(r));
}

TEST(buffered_appends_share_writes_and_are_readable)
{
	struct rig r;
	int64_t writes;

	start_buffering(&r);
	writes = r.k.fs.writes;
	for (int i = 0; i < 100; i++) {
		append_small(&r, 1);
		kit_check(&r.k, 3);
	}
	EXPECT(r.k.fs.writes - writes < 20);
	free_rig(&r);
}

enum change { FLUSH, CLOSE, TRUNCATE, LARGE_APPEND, ROLL, CHANGE_KINDS };

static enum err change_log(struct rig *r, enum change change)
{
	struct kit *k = &r->k;
	enum err e;

	if (change == FLUSH)
		return plog_flush_now(k->l);
	if (change == CLOSE)
		return plog_prepare_close(k->l);
	if (change == TRUNCATE) {
		if (!(e = plog_truncate(k->l, k->end - 1)))
			kit_forget_from(k, k->end - 1);
		return e;
	}
	if (change == ROLL)
		k->o.config.segment_bytes = 100;
	plog_set_config(k->l, &k->o.config);
	return kit_append_one(k, k->end, 1, change == ROLL ? 50 : BUFFER_BYTES / 2, k->now_ms);
}

TEST(every_change_writes_the_buffer_first_and_waits_for_space)
{
	for (enum change change = 0; change < CHANGE_KINDS; change++) {
		struct rig r;

		start_buffering(&r);
		r.k.fs.full_kinds = FAKE_WRITE;
		EXPECT_EQ(change_log(&r, change), ERR_NOSPACE);
		EXPECT(plog_flush_begin(r.k.l) == NULL);
		EXPECT(plog_pins_journal(r.k.l));
		kit_check(&r.k, 10);
		r.k.fs.full_kinds = 0;
		EXPECT_OK(change_log(&r, change));
		kill_rig(&r);
		EXPECT_OK(kit_open(&r.k)); /* without a replay */
		kit_check(&r.k, 10);
		free_rig(&r);
	}
}

TEST(the_journal_restores_a_buffer_whose_write_failed)
{
	struct rig r;

	start_buffering(&r);
	r.k.fs.fail_kinds = FAKE_WRITE;
	r.k.fs.fail_after = 0;
	EXPECT_EQ(plog_write_buffer(r.k.l), ERR_IO);
	EXPECT(plog_failed(r.k.l) && plog_pins_journal(r.k.l));
	r.k.fs.fail_after = -1;
	restart_after_power_loss(&r);
	kit_check(&r.k, 10);
	free_rig(&r);
}

TEST(nothing_is_buffered_without_space_to_spare)
{
	struct rig r;

	allow_buffer(&r);
	r.k.fs.bytes_max = r.k.fs.bytes + 4 * BUFFER_BYTES;
	for (int i = 0; i < 3 * BUFFER_AFTER_APPENDS; i++) {
		append_small(&r, 1);
		EXPECT(!plog_is_buffering(r.k.l));
	}
	free_rig(&r);
}

TEST(nothing_is_buffered_on_a_copy_on_write_disk)
{
	struct rig r;

	init_rig(&r, 1);
	r.k.fs.is_copy_on_write = true;
	r.k.o.config.buffer_bytes = BUFFER_BYTES;
	EXPECT_OK(open_rig(&r));
	append_small(&r, 1);
	EXPECT_OK(flush(&r));
	append_small(&r, 2 * BUFFER_AFTER_APPENDS);
	EXPECT(plog_can_journal(r.k.l) && !plog_is_buffering(r.k.l));
	free_rig(&r);
}

TEST(a_reader_keeps_its_bytes_when_the_buffer_is_written)
{
	struct plog_read span;
	uint8_t bytes[BUFFER_BYTES];
	const uint8_t *sent;
	struct rig r;
	size_t got;

	start_buffering(&r);
	sent = r.k.v[r.k.n - 1].bytes;
	EXPECT_OK(plog_read(r.k.l, r.k.end - 1, r.k.end, sizeof(bytes), true, &span));
	append_small(&r, 100);
	kill_rig(&r);
	EXPECT_OK(span.file->ops->read(span.file, bytes, (size_t)span.n, span.at, &got));
	EXPECT(got == (size_t)span.n && memcmp(bytes, sent, got) == 0);
	file_put(span.file);
	free_rig(&r);
}
