/* The metadata log on a disk in memory: rounds, crashes at every byte, rot, snapshots. */
#include "controller/server/mlog/mlog.h"

#include "controller/server/mlog/mlog_disk.h"
#include "controller/server/mlog/mlog_erase.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mlogkit.h"

#include <stdio.h>

static struct file *file_at(struct mlogkit *r, int64_t base)
{
	struct file *f = NULL;
	char path[256];

	mlog_path(DIR, MLOG_LOG, base, path, sizeof(path));
	EXPECT_OK(r->fs.env.files->open(&r->fs.env, path, FILE_READ | FILE_WRITE, &f));
	return f;
}

static int64_t file_size(struct mlogkit *r, int64_t base)
{
	struct file *f = file_at(r, base);
	int64_t n = 0;

	EXPECT_OK(f->ops->size(f, &n));
	file_put(f);
	return n;
}

static void flip(struct mlogkit *r, int64_t base, int64_t at)
{
	struct file *f = file_at(r, base);
	uint8_t byte;
	size_t got;

	EXPECT_OK(f->ops->read(f, &byte, 1, at, &got));
	byte ^= 0x40;
	EXPECT_OK(f->ops->writev(f, &(struct file_iov){ &byte, 1 }, 1, at));
	file_put(f);
}

static void cut(struct mlogkit *r, int64_t base, int64_t n)
{
	struct file *f = file_at(r, base);

	EXPECT_OK(f->ops->truncate(f, n));
	file_put(f);
}

TEST(what_is_committed_is_there_after_a_restart)
{
	struct mlogkit r;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 1);
	mlogkit_append(&r, 3);
	EXPECT_EQ(r.committed, 0);
	EXPECT_EQ(mlog_end(r.log), 4);
	while (mlogkit_run()) {
	}
	EXPECT_EQ(r.committed, 4);
	mlogkit_close(&r);
	for (int i = 0; i < 2; i++) {
		EXPECT_OK(mlogkit_open(&r));
		EXPECT_EQ(r.replayed, 4 + i);
		mlogkit_append(&r, 1);
		mlogkit_close(&r);
	}
	mlogkit_fini(&r);
}

TEST(what_arrives_during_a_sync_shares_the_next_one)
{
	struct mlogkit r;
	int64_t syncs;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 1);
	EXPECT(mlogkit_run());
	syncs = r.fs.syncs;
	mlogkit_append(&r, 1);
	for (int i = 0; i < 10; i++)
		mlogkit_append(&r, 2);
	EXPECT(mlogkit_run());
	EXPECT_EQ(r.committed, 2);
	EXPECT(mlogkit_run());
	EXPECT_EQ(r.committed, 22);
	EXPECT(!mlogkit_run());
	EXPECT_EQ(r.fs.syncs - syncs, 2);
	mlogkit_fini(&r);
}

TEST(a_failed_sync_is_final)
{
	struct mlogkit r;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 1);
	EXPECT(mlogkit_run());
	r.fs.fail_kinds = FAKE_SYNC;
	r.fs.fail_after = 0;
	mlogkit_append(&r, 1);
	EXPECT(mlogkit_run());
	EXPECT_EQ(r.fails, 1);
	EXPECT_EQ(r.committed, 1);
	EXPECT(!mlogkit_run());
	mlogkit_fini(&r);
}

/* Torn anywhere: what is left is a whole number of batches, and the log goes on from there. */
TEST(a_log_cut_at_any_byte_keeps_whole_batches)
{
	struct mlogkit r;
	int64_t full;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 2);
	mlogkit_append(&r, 3);
	mlogkit_append(&r, 1);
	mlogkit_close(&r);
	full = file_size(&r, 0);
	for (int64_t n = full; n >= 0; n--) {
		cut(&r, 0, n);
		EXPECT_OK(mlogkit_open(&r));
		if (r.replayed != 0 && r.replayed != 2 && r.replayed != 5 && r.replayed != 6)
			FAIL("cut to %d bytes: %d records", (int)n, (int)r.replayed);
		mlogkit_close(&r);
	}
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 2);
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(r.replayed, 2);
	mlogkit_fini(&r);
}

/* Any flipped bit: in what a later entry says was durable it is refused, in the last round it is
 * taken for a torn write. */
TEST(rot_below_the_durable_end_is_refused)
{
	struct mlogkit r;
	int64_t durable, full;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 2);
	while (mlogkit_run()) {
	}
	mlogkit_append(&r, 1);
	while (mlogkit_run()) {
	}
	durable = file_size(&r, 0);
	mlogkit_append(&r, 1);
	mlogkit_close(&r);
	full = file_size(&r, 0);
	for (int64_t at = 0; at < full; at++) {
		enum err e;

		flip(&r, 0, at);
		e = mlogkit_open(&r);
		if (at < durable && e != ERR_CORRUPT)
			FAIL("byte %d: %s", (int)at, err_text(e));
		if (at >= durable && (e != ERR_OK || r.replayed != 3))
			FAIL("byte %d: %s, %d records", (int)at, err_text(e), (int)r.replayed);
		if (e == ERR_OK) {
			mlogkit_append(&r, 1);
			mlogkit_close(&r);
		} else {
			flip(&r, 0, at);
		}
	}
	mlogkit_fini(&r);
}

static void dump_two(void *state, void (*each)(void *arg, const Weir__MetadataRecord *), void *arg)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__FeatureRecord f = WEIR__FEATURE_RECORD__INIT;

	(void)state;
	f.name = (char[]){ "feature" };
	m.body_case = WEIR__METADATA_RECORD__BODY_FEATURE;
	m.feature = &f;
	each(arg, &m);
	each(arg, &m);
}

static void freed(struct mlog_snapshot *s)
{
	mlogkit_now->freed += s->result == ERR_OK;
}

static void take_snapshot(struct mlogkit *r, struct mlog_snapshot *s)
{
	*s = (struct mlog_snapshot){
		.offset = r->committed, .epoch = 1, .dump = dump_two, .freed = freed
	};
	EXPECT(mlog_wants_snapshot(r->log));
	mlog_snapshot(r->log, s);
	EXPECT(!mlog_wants_snapshot(r->log));
}

/* One life until the power fails; the snapshot is of nothing in particular. */
static void live(struct mlogkit *r, struct prng *p)
{
	struct mlog_snapshot s;
	bool is_taken = false;

	for (uint64_t i = prng_below(p, 30); i > 0; i--) {
		mlogkit_append(r, 1 + (int)prng_below(p, 4));
		if (prng_chance(p, 1, 2))
			(void)mlogkit_run();
		if (!is_taken && mlog_wants_snapshot(r->log)) {
			take_snapshot(r, &s);
			is_taken = true;
		}
	}
	while (r->jobs != NULL && prng_chance(p, 1, 2))
		(void)mlogkit_run();
	r->promised = r->committed;
	fakefs_power_loss(&r->fs);
	r->fs.fail_kinds = FAKE_ANY; /* what was under way comes to nothing */
	r->fs.fail_after = 0;
	mlogkit_close(r);
	r->fs.fail_after = -1;
}

/* The power fails at any moment: nothing that was called committed is gone. */
TEST(power_loss_takes_nothing_that_was_committed)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct mlogkit r;
		struct prng p;

		mlogkit_init(&r);
		prng_seed(&p, seed);
		r.snapshot_bytes = 600;
		for (int life = 0; life < 6; life++) {
			EXPECT_OK(mlogkit_open(&r));
			if (r.log == NULL || mlog_end(r.log) < r.promised) {
				FAIL("seed %d, life %d: %s", (int)seed, life, r.why);
				break;
			}
			live(&r, &p);
		}
		mlogkit_fini(&r);
	}
}

TEST(a_snapshot_replaces_the_log_before_it)
{
	struct mlog_snapshot s, again;
	struct mlogkit r;
	char path[256];

	mlogkit_init(&r);
	r.snapshot_bytes = 300;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	while (mlogkit_run()) {
	}
	take_snapshot(&r, &s);
	mlogkit_append(&r, 3); /* while it is being written */
	while (mlogkit_run()) {
	}
	EXPECT_EQ(r.freed, 1);
	EXPECT_EQ(mlog_start(r.log), 10);
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(r.snapshot_records, 2);
	EXPECT_EQ(r.replayed, 3);
	EXPECT_EQ(mlog_end(r.log), 13);
	mlogkit_append(&r, 10);
	while (mlogkit_run()) {
	}
	take_snapshot(&r, &again);
	mlogkit_append(&r, 1);
	mlogkit_close(&r);
	mlog_path(DIR, MLOG_SNAPSHOT, 10, path, sizeof(path));
	EXPECT_EQ(r.fs.env.files->unlink(&r.fs.env, path), ERR_NOT_FOUND);
	mlog_path(DIR, MLOG_LOG, 0, path, sizeof(path));
	EXPECT_EQ(r.fs.env.files->unlink(&r.fs.env, path), ERR_NOT_FOUND);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 24);
	EXPECT_EQ(r.snapshot_records, 2);
	EXPECT_EQ(r.replayed, 1);
	EXPECT_EQ(r.first_level, 23);
	mlogkit_fini(&r);
}

static void expect_no_older_file(void *snapshot, const struct file_name *f)
{
	enum mlog_file_kind kind;
	int64_t base;

	if (!mlog_name(f->name, &kind, &base) || base < *(int64_t *)snapshot)
		FAIL("%s is left", f->name);
}

static void expect_erased(struct mlogkit *r)
{
	int64_t epoch, snapshot = mlog_newest_snapshot(r->log, &epoch);

	if (snapshot > 0)
		EXPECT_OK(r->fs.env.files->list(&r->fs.env, DIR, expect_no_older_file, &snapshot));
}

/* Two erasures in a row, with `n_later` records after each snapshot. */
static void erase_twice(struct mlogkit *r, struct mlog_snapshot *s, int n_later)
{
	for (int i = 0; i < 2 && r->freed == i && !r->fails; i++) {
		s[i] = (struct mlog_snapshot){
			.offset = 5 + 5 * i, .epoch = 1, .dump = dump_two, .freed = freed
		};
		if (n_later > 0)
			mlogkit_append(r, n_later);
		mlog_erase_before(r->log, s[i].offset);
		EXPECT(mlog_wants_snapshot(r->log));
		mlog_snapshot(r->log, &s[i]);
		while (r->freed == i && mlogkit_run()) {
		}
	}
	while (mlogkit_run()) {
	}
}

TEST(an_erasure_that_fails_at_any_step_keeps_later_records_and_ends_at_the_next_start)
{
	int n_whole = 0;

	for (int run = 0; run < 400 && !test_failed(); run++) {
		struct mlog_snapshot s[2];
		struct mlogkit r;

		mlogkit_init(&r);
		EXPECT_OK(mlogkit_open(&r));
		mlogkit_append(&r, 5);
		mlogkit_append(&r, 5);
		while (mlogkit_run()) {
		}
		r.fs.fail_kinds = FAKE_ANY;
		r.fs.fail_after = run / 4;
		erase_twice(&r, s, run % 2);
		if (r.fs.fail_after > 0) {
			r.fs.fail_after = -1;
			n_whole++;
			expect_erased(&r);
			mlogkit_append(&r, 1);
		}
		mlogkit_close(&r);
		r.promised = r.committed;
		r.fs.fail_after = -1;
		if (run % 4 >= 2)
			fakefs_power_loss(&r.fs);
		EXPECT_OK(mlogkit_open(&r));
		EXPECT(mlog_end(r.log) >= r.promised);
		expect_erased(&r);
		mlogkit_fini(&r);
	}
	EXPECT(n_whole >= 4);
}

/* As after a backup was copied over the directory. */
TEST(a_gap_between_files_is_refused)
{
	uint8_t header[MLOG_HEADER];
	struct mlogkit r;
	struct file *f;
	char path[256];

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	mlogkit_close(&r);
	mlog_path(DIR, MLOG_LOG, 13, path, sizeof(path));
	mlog_put_header(header, MLOG_LOG, 13);
	EXPECT_OK(r.fs.env.files->open(&r.fs.env, path, FILE_WRITE | FILE_CREATE, &f));
	EXPECT_OK(f->ops->writev(f, &(struct file_iov){ header, sizeof(header) }, 1, 0));
	file_put(f);
	EXPECT_EQ(mlogkit_open(&r), ERR_CORRUPT);
	EXPECT(strstr(r.why, "records 10 to 12 are missing") != NULL);
	mlogkit_fini(&r);
}

TEST(an_unfinished_snapshot_keeps_no_space)
{
	static const char path[] = DIR "/00000000000000000005.snapshot.tmp";
	struct mlog_snapshot s;
	struct mlogkit r;
	const uint8_t *at;
	int64_t bytes;

	mlogkit_init(&r);
	r.snapshot_bytes = 1;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 5);
	while (mlogkit_run()) {
	}
	r.fs.fail_kinds = FAKE_SYNC;
	r.fs.fail_after = 0;
	take_snapshot(&r, &s);
	EXPECT(mlogkit_run() && s.result != ERR_OK);
	EXPECT(!fakefs_get(&r.fs, path, &at, &bytes));
	r.fs.fail_after = -1;
	mlogkit_close(&r);

	fakefs_put(&r.fs, path, "left by a crash", 15);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT(!fakefs_get(&r.fs, path, &at, &bytes));
	EXPECT_EQ(r.replayed, 5);
	mlogkit_fini(&r);
}

/* A crash left a file that has a header and no record: the next one would have the same name. */
TEST(a_snapshot_is_taken_where_an_empty_file_begins)
{
	struct mlog_snapshot s, again;
	struct mlogkit r;

	mlogkit_init(&r);
	r.snapshot_bytes = 300;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	while (mlogkit_run()) {
	}
	take_snapshot(&r, &s);
	mlogkit_append(&r, 1);
	mlogkit_close(&r);
	cut(&r, 10, MLOG_HEADER);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 10);
	again = (struct mlog_snapshot){
		.offset = 10, .epoch = 1, .dump = dump_two, .freed = freed
	};
	mlog_snapshot(r.log, &again);
	mlogkit_append(&r, 2);
	while (mlogkit_run()) {
	}
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 12);
	mlogkit_fini(&r);
}

/* For those who lag a little; a restart begins with the snapshot. */
TEST(the_last_batches_before_a_snapshot_stay_in_memory)
{
	struct mlog_snapshot s;
	struct mlogkit r;

	mlogkit_init(&r);
	r.snapshot_bytes = 1600;
	EXPECT_OK(mlogkit_open(&r));
	for (int i = 0; i < 20; i++)
		mlogkit_append_in(&r, i < 17 ? 1 : 2, 2);
	while (mlogkit_run()) {
	}
	take_snapshot(&r, &s);
	while (mlogkit_run()) {
	}
	EXPECT(mlog_start(r.log) > 30 && mlog_start(r.log) < 40);
	EXPECT_EQ(mlog_start(r.log) % 2, 0);
	EXPECT_EQ(mlog_start_epoch(r.log), mlog_start(r.log) <= 34 ? 1 : 2);
	EXPECT_EQ(mlog_entry(r.log, mlog_start(r.log))->left, 1);
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_start(r.log), 40);
	EXPECT_EQ(mlog_end(r.log), 40);
	mlogkit_fini(&r);
}

TEST(a_damaged_snapshot_is_refused)
{
	struct mlog_snapshot s;
	struct mlogkit r;
	struct file *f;
	char path[256];
	int64_t n = 0;

	mlogkit_init(&r);
	r.snapshot_bytes = 100;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	while (mlogkit_run()) {
	}
	take_snapshot(&r, &s);
	mlogkit_close(&r);
	mlog_path(DIR, MLOG_SNAPSHOT, 10, path, sizeof(path));
	EXPECT_OK(r.fs.env.files->open(&r.fs.env, path, FILE_READ | FILE_WRITE, &f));
	EXPECT_OK(f->ops->size(f, &n));
	for (int64_t at = 0; at < n; at++) {
		uint8_t byte, was;
		size_t got;

		EXPECT_OK(f->ops->read(f, &was, 1, at, &got));
		byte = was ^ 1;
		EXPECT_OK(f->ops->writev(f, &(struct file_iov){ &byte, 1 }, 1, at));
		if (mlogkit_open(&r) != ERR_CORRUPT)
			FAIL("byte %d", (int)at);
		EXPECT_OK(f->ops->writev(f, &(struct file_iov){ &was, 1 }, 1, at));
	}
	file_put(f);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_fini(&r);
}

/* ---- a follower's log ------------------------------------------------------------------------ */

/* What a leader takes back is gone for good, and what it says instead is there. */
TEST(a_cut_is_durable_before_it_is_told)
{
	for (int64_t to = 0; to <= 9; to += 3)
		for (int gathered = 0; gathered < 2; gathered++) {
			struct mlogkit r;

			mlogkit_init(&r);
			EXPECT_OK(mlogkit_open(&r));
			mlogkit_append(&r, 3);
			mlogkit_append(&r, 3);
			while (!gathered && mlogkit_run()) {
			}
			mlogkit_append(&r, 3);
			mlog_truncate(r.log, to);
			mlogkit_written(&r);
			while (mlogkit_run()) {
			}
			EXPECT_EQ(r.committed, to);
			mlogkit_append_in(&r, 2, 2);
			while (mlogkit_run()) {
			}
			EXPECT_EQ(r.committed, to + 2);
			fakefs_power_loss(&r.fs);
			mlogkit_close(&r);
			EXPECT_OK(mlogkit_open(&r));
			EXPECT_EQ(mlog_end(r.log), to + 2);
			EXPECT_EQ(mlog_entry(r.log, to)->epoch, 2);
			mlogkit_fini(&r);
		}
}

/* A file begins after each snapshot; the cut may reach back into the one before. */
TEST(a_cut_reaches_into_an_older_file)
{
	struct mlog_snapshot s;
	struct mlogkit r;

	mlogkit_init(&r);
	r.snapshot_bytes = 300;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	while (mlogkit_run()) {
	}
	mlogkit_append(&r, 2);
	mlogkit_append(&r, 2);
	while (mlogkit_run()) {
	}
	r.committed = 10; /* no majority has the rest */
	take_snapshot(&r, &s);
	mlogkit_append(&r, 1);
	while (mlogkit_run()) {
	}
	mlog_truncate(r.log, 12);
	mlogkit_written(&r);
	mlogkit_append_in(&r, 2, 1);
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 13);
	EXPECT_EQ(mlog_entry(r.log, 11)->epoch, 1);
	EXPECT_EQ(mlog_entry(r.log, 12)->epoch, 2);
	mlogkit_fini(&r);
}

/* Exactly where a file begins: the file goes, the one before it ends there already. */
TEST(a_cut_between_two_files)
{
	struct mlog_snapshot s;
	struct mlogkit r;

	mlogkit_init(&r);
	r.snapshot_bytes = 300;
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 10);
	mlogkit_append(&r, 2);
	while (mlogkit_run()) {
	}
	r.committed = 10;
	take_snapshot(&r, &s);
	mlogkit_append(&r, 3);
	while (mlogkit_run()) {
	}
	EXPECT(file_size(&r, 12) > MLOG_HEADER);
	mlog_truncate(r.log, 12);
	mlogkit_written(&r);
	mlogkit_append_in(&r, 2, 1);
	while (mlogkit_run()) {
	}
	EXPECT_EQ(r.fails, 0);
	mlogkit_close(&r);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 13);
	EXPECT_EQ(mlog_entry(r.log, 12)->epoch, 2);
	mlogkit_fini(&r);
}

TEST(records_go_from_log_to_log_as_they_are)
{
	struct mlogkit r;
	uint8_t *bytes;
	size_t n;

	mlogkit_init(&r);
	EXPECT_OK(mlogkit_open(&r));
	mlogkit_append(&r, 2);
	mlogkit_append(&r, 3);
	mlogkit_append(&r, 1);
	EXPECT_EQ(mlog_fit(r.log, 0, 6, 1 << 20), 6);
	EXPECT_EQ(mlog_fit(r.log, 0, 6, 1), 2);
	EXPECT_EQ(mlog_fit(r.log, 2, 6, 1), 5);
	EXPECT_EQ(mlog_fit(r.log, 0, 5, (int64_t)mlog_raw_size(r.log, 0, 5)), 5);
	EXPECT_EQ(mlog_fit(r.log, 0, 6, (int64_t)mlog_raw_size(r.log, 0, 6) - 1), 5);
	n = mlog_raw_size(r.log, 0, 6);
	bytes = mem_alloc(n);
	mlog_raw(r.log, 0, 6, bytes);
	EXPECT_OK(mlog_check_raw(bytes, n, 0, 6));
	EXPECT_EQ(mlog_check_raw(bytes, n, 1, 7), ERR_CORRUPT);
	EXPECT_EQ(mlog_check_raw(bytes, n - 1, 0, 6), ERR_CORRUPT);
	for (size_t at = 0; at < n; at++) {
		bytes[at] ^= 4;
		EXPECT_EQ(mlog_check_raw(bytes, n, 0, 6), ERR_CORRUPT);
		bytes[at] ^= 4;
	}
	mlog_truncate(r.log, 0);
	mlog_append_raw(r.log, bytes, n);
	mlogkit_written(&r);
	mlogkit_close(&r);
	mem_free(bytes);
	EXPECT_OK(mlogkit_open(&r));
	EXPECT_EQ(mlog_end(r.log), 6);
	EXPECT_EQ(mlog_entry(r.log, 0)->left, 1);
	mlogkit_fini(&r);
}

static void count_record(void *state, const Weir__MetadataRecord *m)
{
	(void)m;
	++*(int *)state;
}

/* Carries a's snapshot over to b in pieces. */
static void carry(struct mlogkit *a, struct mlogkit *b)
{
	bool is_last = false;
	uint8_t piece[50];

	for (int64_t at = 0; !is_last;) {
		size_t n = sizeof(piece);

		mlogkit_now = a;
		EXPECT_OK(mlog_load(a->log, at, piece, &n, &is_last));
		mlogkit_now = b;
		EXPECT_OK(mlog_store(b->log, at, piece, n));
		at += (int64_t)n;
	}
}

/* A crash at any call on the way leaves the old log or the new one. */
TEST(a_snapshot_from_the_leader_replaces_the_log)
{
	for (int fail = -1; fail < 40; fail++) {
		struct mlog_snapshot s;
		struct mlogkit a, b;
		int records = 0;
		struct mlog_install in = { 10, 1, &records, count_record };

		mlogkit_init(&a);
		a.snapshot_bytes = 100;
		EXPECT_OK(mlogkit_open(&a));
		mlogkit_append(&a, 10);
		while (mlogkit_run()) {
		}
		take_snapshot(&a, &s);
		while (mlogkit_run()) {
		}
		mlogkit_init(&b);
		EXPECT_OK(mlogkit_open(&b));
		mlogkit_append_in(&b, 7, 4); /* of another history */
		mlogkit_append_in(&b, 7, 9);
		while (mlogkit_run()) {
		}
		carry(&a, &b);
		b.fs.fail_kinds = FAKE_ANY;
		b.fs.fail_after = fail;
		mlog_install(b.log, &in);
		while (mlogkit_run()) {
		}
		EXPECT(b.fails == 1 || (b.installs == 1 && records == 2));
		if (fail >= 0)
			fakefs_power_loss(&b.fs);
		b.fs.fail_after = -1;
		mlogkit_close(&b);
		EXPECT_OK(mlogkit_open(&b));
		if (b.installs == 1 || mlog_end(b.log) != 13) {
			EXPECT_EQ(mlog_end(b.log), 10);
			EXPECT_EQ(mlog_start(b.log), 10);
			EXPECT_EQ(mlog_start_epoch(b.log), 1);
			EXPECT_EQ(b.snapshot_records, 2);
		}
		mlogkit_append(&b, 1);
		mlogkit_close(&b);
		EXPECT_OK(mlogkit_open(&b));
		EXPECT(mlog_end(b.log) == 11 || mlog_end(b.log) == 14);
		mlogkit_fini(&b);
		mlogkit_now = &a;
		mlogkit_fini(&a);
	}
}

/* ---- quorum-state ---------------------------------------------------------------------------- */

/* Torn at any byte: the state before, or the new one; never none, never a mixture. */
TEST(a_vote_that_was_told_is_never_forgotten)
{
	for (uint64_t seed = 1; seed <= 1000; seed++) {
		struct mlogkit r;
		struct prng p;
		int64_t told = 0;

		mlogkit_init(&r);
		prng_seed(&p, seed);
		EXPECT_OK(r.fs.env.files->sync_dir(&r.fs.env, "/"));
		prng_seed(&r.fs.env.prng, seed); /* of where a write is torn */
		for (int life = 0; life < 5; life++) {
			int64_t term;

			EXPECT_OK(mlogkit_open(&r));
			EXPECT(told == 0 || mlog_state(r.log) != NULL);
			term = mlog_state(r.log) != NULL ? mlog_state(r.log)->term : 0;
			if (mlog_state(r.log) != NULL)
				EXPECT_EQ(mlog_state(r.log)->vote, term);
			EXPECT(term >= told);
			for (uint64_t i = prng_below(&p, 5); i > 0; i--) {
				mlogkit_put_term(&r, ++term);
				if (prng_chance(&p, 1, 2) && mlogkit_run() && r.jobs == NULL)
					told = term;
			}
			/* Dead within a last round: written, maybe, and not synced. */
			mlogkit_put_term(&r, ++term);
			r.fs.fail_kinds = FAKE_ANY;
			r.fs.fail_after = (int)prng_below(&p, 3);
			(void)mlogkit_run();
			fakefs_power_loss(&r.fs);
			r.fs.fail_after = 0;
			mlogkit_close(&r);
			r.fs.fail_after = -1;
		}
		mlogkit_fini(&r);
	}
}

/* Also at the end of a batch, and at a second start. */
TEST(a_log_that_lost_synced_records_is_refused_and_left_as_it_is)
{
	for (int64_t lost = 1, all = 1; lost <= all; lost++) {
		struct mlogkit r;
		struct file *f;

		mlogkit_init(&r);
		EXPECT_OK(mlogkit_open(&r));
		mlogkit_put_term(&r, 1);
		EXPECT(mlogkit_run());
		for (int i = 0; i < 3; i++) {
			mlogkit_append(&r, 1);
			EXPECT(mlogkit_run());
		}
		mlogkit_close(&r);
		all = file_size(&r, 0);
		f = file_at(&r, 0);
		EXPECT_OK(f->ops->truncate(f, all - lost));
		file_put(f);
		EXPECT_EQ(mlogkit_open(&r), ERR_CORRUPT);
		EXPECT_EQ(mlogkit_open(&r), ERR_CORRUPT);
		EXPECT_EQ(file_size(&r, 0), all - lost);
		mlogkit_fini(&r);
	}
}
