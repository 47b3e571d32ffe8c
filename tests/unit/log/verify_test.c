/* A stopped broker's files are judged without a change to them: sound ones have no fault, and each
 * damage one row that names the file. */
#include "broker/log/log.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/check/verify.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

#include <stdio.h>

struct told {
	int n;
	char path[128], what[160];
	int64_t at;
};

static void take(void *arg, const char *path, int64_t at, const char *what)
{
	struct told *t = arg;

	if (t->n++ > 0)
		return;
	snprintf(t->path, sizeof(t->path), "%s", path);
	snprintf(t->what, sizeof(t->what), "%s", what);
	t->at = at;
}

static struct verify look_at(struct kit *k, const char *dir, struct told *t)
{
	struct verify v = { .env = &k->fs.env, .arg = t, .fault = take };
	int64_t writes = k->fs.writes;

	*t = (struct told){ 0 };
	EXPECT_OK(verify_dir(&v, dir));
	EXPECT_EQ(k->fs.writes, writes);
	return v;
}

static struct verify look(struct kit *k, struct told *t)
{
	return look_at(k, "/data", t);
}

static void begin(struct kit *k, uint64_t seed, bool is_clean)
{
	kit_init(k, seed);
	EXPECT_OK(kit_open(k));
	while (plog_segments(k->l) < 4)
		EXPECT_OK(kit_append(k, 3));
	kit_close(k);
	if (is_clean)
		fakefs_put(&k->fs, "/data/.kafka_cleanshutdown", "", 0);
}

/* Writes over one byte of a segment's file; returns its size. */
static int64_t spoil(struct kit *k, int segment, const char *suffix, int64_t at)
{
	const uint8_t *bytes;
	char path[128];
	int64_t n = 0, base = 0;

	for (int i = 0, found = 0; i < k->n && found < segment; i++) {
		base = k->v[i].view.base_offset;
		snprintf(path, sizeof(path), KIT_DIR "/%020lld.log", (long long)base);
		found += base > 0 && fakefs_get(&k->fs, path, &bytes, &n);
	}
	snprintf(path, sizeof(path), KIT_DIR "/%020lld%s", (long long)base, suffix);
	if (EXPECT(fakefs_get(&k->fs, path, &bytes, &n) && at < n))
		((uint8_t *)(uintptr_t)bytes)[at] ^= 0x10;
	return n;
}

TEST(sound_files_have_no_fault)
{
	struct told t;
	struct verify v;
	struct kit k;

	begin(&k, 1, true);
	v = look(&k, &t);
	EXPECT_EQ(t.n, 0);
	EXPECT_EQ(v.partitions, 1);
	EXPECT_EQ(v.segments, 4);
	kit_fini(&k);
}

TEST(one_damage_is_one_fault_and_names_the_file)
{
	static const char *const suffixes[] = { ".log", ".index", ".timeindex" };

	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
		struct told t;
		struct kit k;

		begin(&k, 2 + i, true);
		(void)spoil(&k, 1, suffixes[i], 5);
		(void)look(&k, &t);
		EXPECT_EQ(t.n, 1);
		EXPECT(strstr(t.path, suffixes[i]) != NULL);
		kit_fini(&k);
	}
}

TEST(small_files_that_cannot_be_read_are_named)
{
	static const char *const paths[] = {
		KIT_DIR "/00000000000000000000.snapshot", KIT_DIR "/00000000000000000000.txnindex",
		KIT_DIR "/leader-epoch-checkpoint",       KIT_DIR "/partition.metadata",
		"/data/replication-offset-checkpoint",    "/data/meta.properties"
	};
	struct told t;
	struct kit k;

	begin(&k, 9, true);
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		fakefs_put(&k.fs, paths[i], "?", 1);
		(void)look(&k, &t);
		EXPECT_EQ(t.n, 1);
		EXPECT(strcmp(t.path, paths[i]) == 0);
		EXPECT_OK(k.fs.env.files->unlink(&k.fs.env, paths[i]));
	}
	kit_fini(&k);
}

static void tear(struct kit *k)
{
	const uint8_t *bytes;
	char path[128];
	int64_t n = 0;

	for (int i = k->n; i-- > 0 && n == 0;) {
		snprintf(path, sizeof(path), KIT_DIR "/%020lld.log",
			 (long long)k->v[i].view.base_offset);
		if (fakefs_get(&k->fs, path, &bytes, &n) && n > 0)
			fakefs_put(&k->fs, path, bytes, n - 7);
	}
}

/* After a crash the next start cuts it off; a broker that stopped in order wrote all of it. */
TEST(an_interrupted_write_is_a_fault_unless_it_was_retired)
{
	for (int is_clean = 0; is_clean < 2; is_clean++) {
		struct told t;
		struct kit k;

		begin(&k, 10, is_clean);
		tear(&k);
		EXPECT_EQ(look(&k, &t).torn, 1 - is_clean);
		EXPECT_EQ(t.n, is_clean);
		kit_fini(&k);
	}
}

/* Also if the next header straddles two of the search's chunks of 16 KiB. */
TEST(damage_before_a_valid_batch_is_no_interrupted_write)
{
	for (int i = 0; i < 200; i++) {
		bool is_zeroed = i % 2;
		const uint8_t *bytes;
		struct told t;
		struct kit k;
		int64_t n;

		kit_init(&k, 12);
		k.o.config.segment_bytes = 1 << 20;
		EXPECT_OK(kit_open(&k));
		EXPECT_OK(kit_append_one(&k, 0, 1, 16230 + i / 2, 1));
		EXPECT_OK(kit_append_one(&k, 1, 1, 10, 1));
		kit_close(&k);
		if (EXPECT(fakefs_get(&k.fs, KIT_DIR "/00000000000000000000.log", &bytes, &n))) {
			if (is_zeroed)
				memset((uint8_t *)(uintptr_t)bytes, 0, 512);
			else
				(void)spoil(&k, 0, ".log", 9); /* the length */
		}
		EXPECT_EQ(look(&k, &t).torn, 0);
		EXPECT_EQ(t.n, 1);
		EXPECT_EQ(t.at, 0);
		kit_fini(&k);
	}
}

TEST(a_log_that_ends_before_its_recovery_point_lacks_records)
{
	struct checkpoint_row row = { STR("t"), 0, 0 };
	struct told t;
	struct kit k;

	begin(&k, 11, true);
	row.offset = k.end;
	EXPECT_OK(checkpoint_write(&k.fs.env, "/data", CHECKPOINT_RECOVERY_POINT, &row, 1));
	(void)look(&k, &t);
	EXPECT_EQ(t.n, 0);
	row.offset++;
	EXPECT_OK(checkpoint_write(&k.fs.env, "/data", CHECKPOINT_RECOVERY_POINT, &row, 1));
	(void)look(&k, &t);
	EXPECT_EQ(t.n, 1);
	EXPECT(strstr(t.what, "records are missing") != NULL);
	kit_fini(&k);
}

/* After a crash it may have been deleted since the checkpoint was written. */
TEST(a_directory_that_is_gone_is_a_fault_only_after_a_clean_stop)
{
	for (int is_clean = 0; is_clean < 2; is_clean++) {
		const struct checkpoint_row rows[] = { { STR("gone"), 0, 5 },
						       { STR("empty"), 0, 0 },
						       { STR("unflushed"), 0, 7 } };
		struct told t;
		struct kit k;

		begin(&k, 12, is_clean);
		EXPECT_OK(checkpoint_write(&k.fs.env, "/data", CHECKPOINT_RECOVERY_POINT, rows, 2));
		EXPECT_OK(checkpoint_write(&k.fs.env, "/data", CHECKPOINT_HIGH_WATERMARK, rows, 3));
		(void)look(&k, &t);
		EXPECT_EQ(t.n, 2);
		EXPECT_OK(k.fs.env.files->mkdir(&k.fs.env, "/data/unflushed-0.00ff-delete"));
		(void)look(&k, &t);
		EXPECT_EQ(t.n, 1 + is_clean);
		EXPECT(is_clean || strcmp(t.path, "/data/gone-0") == 0);
		(void)look_at(&k, KIT_DIR, &t);
		EXPECT_EQ(t.n, 0);
		kit_fini(&k);
	}
}

/* ---- one partition alone, and what is none --------------------------------------------------- */

static void last_segment(struct kit *k, char path[128])
{
	const uint8_t *bytes;
	int64_t n;
	int i = k->n;

	do
		snprintf(path, 128, KIT_DIR "/%020lld.log", (long long)k->v[--i].view.base_offset);
	while (i > 0 && !fakefs_get(&k->fs, path, &bytes, &n));
}

static void cut_to_half(struct kit *k, const char *path)
{
	const uint8_t *bytes;
	int64_t n;

	if (EXPECT(fakefs_get(&k->fs, path, &bytes, &n)))
		fakefs_put(&k->fs, path, bytes, n / 2);
}

static void empty(struct kit *k, const char *path)
{
	fakefs_put(&k->fs, path, "", 0);
}

static void rot(struct kit *k, const char *path)
{
	fakefs_spoil(&k->fs, path, 70);
}

static void remove_all(struct kit *k, const char *path)
{
	(void)path;
	EXPECT_OK(k->fs.env.files->rmdir(&k->fs.env, KIT_DIR));
	EXPECT_OK(k->fs.env.files->mkdir(&k->fs.env, KIT_DIR));
}

/* Its checkpoints and the mark of a clean stop lie beside it. */
TEST(a_partition_alone_has_the_faults_that_its_log_directory_finds)
{
	static void (*const harms[])(struct kit *, const char *path) = { cut_to_half, empty, rot,
									 remove_all };

	for (size_t i = 0; i < 2 * ARRAY_LEN(harms); i++) {
		struct checkpoint_row row = { STR("t"), 0, 0 };
		struct told whole, alone;
		char path[128];
		struct kit k;

		begin(&k, 20 + i, i % 2);
		row.offset = k.end;
		EXPECT_OK(checkpoint_write(&k.fs.env, "/data", CHECKPOINT_RECOVERY_POINT, &row, 1));
		last_segment(&k, path);
		harms[i / 2](&k, path);
		(void)look(&k, &whole);
		(void)look_at(&k, KIT_DIR, &alone);
		EXPECT(whole.n > 0);
		EXPECT_EQ(alone.n, whole.n);
		EXPECT(strcmp(alone.path, whole.path) == 0 && strcmp(alone.what, whole.what) == 0);
		kit_fini(&k);
	}
}

TEST(a_file_that_cannot_be_read_is_no_interrupted_write)
{
	struct told t;
	struct kit k;

	begin(&k, 30, false);
	k.fs.fail_kinds = FAKE_OPEN;
	k.fs.fail_after = 0;
	EXPECT_EQ(look(&k, &t).torn, 0);
	EXPECT(t.n > 0);
	EXPECT(strstr(t.what, "cannot be read") != NULL);
	k.fs.fail_after = -1;
	kit_fini(&k);
}

/* The folder of a broker is called like a partition: broker-1. */
TEST(what_holds_no_log_is_refused_whatever_its_name)
{
	static const char *const files[] = {
		"/cluster/broker-1/data/meta.properties",
		"/cluster/broker-1/broker.properties",
		"/cluster/controller-101/00000000000000000000.log",
		"/cluster/controller-101/meta.properties",
		"/cluster/controller-101/quorum-state",
	};
	static const char *const dirs[] = { "/cluster", "/cluster/broker-1",
					    "/cluster/controller-101", "/nowhere" };
	struct told t = { 0 };
	struct kit k;
	struct verify v = { .env = &k.fs.env, .arg = &t, .fault = take };

	begin(&k, 31, true);
	EXPECT_OK(k.fs.env.files->mkdir(&k.fs.env, "/cluster/broker-1"));
	EXPECT_OK(k.fs.env.files->mkdir(&k.fs.env, "/cluster/controller-101"));
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		fakefs_put(&k.fs, files[i], "?", 1);
	for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
		EXPECT_EQ(verify_dir(&v, dirs[i]), ERR_NOT_FOUND);
	EXPECT_EQ(t.n + v.partitions, 0);
	kit_fini(&k);
}

TEST(a_file_that_is_called_like_a_partition_is_none)
{
	struct told t;
	struct kit k;

	begin(&k, 32, true);
	fakefs_put(&k.fs, "/data/notes-2024", "?", 1);
	EXPECT_EQ(look(&k, &t).partitions, 1);
	EXPECT_EQ(t.n, 0);
	kit_fini(&k);
}
