/* compare_test.c - replicas are the same exactly when every byte below the bound is. */
#include "controller/cli/offline/compare.h"
#include "common/wire/batch.h"
#include "tests/lib/test.h"

#include <ctype.h>
#include <stdio.h>
#include <sys/stat.h>

#define BATCH_CAP 512

struct fixture {
	struct cli cli;
	const char *dirs[2];
};

static void set_up(struct fixture *f)
{
	static int n_made;
	const char *root = test_tmpdir();

	*f = (struct fixture){ 0 };
	arena_init(&f->cli.mem, 1 << 20);
	for (int i = 0; i < 2; i++) {
		f->dirs[i] = arena_printf(&f->cli.mem, "%s/%d", root, n_made++).at;
		EXPECT_EQ(mkdir(f->dirs[i], 0700), 0);
	}
}

static void tear_down(struct fixture *f)
{
	arena_fini(&f->cli.mem);
}

static void append_bytes(struct fixture *f, int replica, int64_t segment, const uint8_t *bytes,
			 size_t n)
{
	const char *path =
		arena_printf(&f->cli.mem, "%s/%020lld.log", f->dirs[replica], (long long)segment)
			.at;
	FILE *file = fopen(path, "a");

	EXPECT(n > 0 && file);
	EXPECT_EQ(fwrite(bytes, 1, n, file), n);
	fclose(file);
}

/* One batch of one record at the end of a segment. */
static void append(struct fixture *f, int replica, int64_t segment, int64_t offset,
		   const char *value)
{
	uint8_t bytes[BATCH_CAP];
	struct batch_builder b;

	batch_builder_init(&b, bytes, sizeof(bytes));
	b.head.base_offset = offset;
	b.head.producer_id = -1;
	batch_builder_add(&b, &(struct record){ .value = str_of(value) });
	append_bytes(f, replica, segment, bytes, batch_builder_finish(&b));
}

/* One character for each offset: a to m write that key, A to M delete it, and n to z write the keys
 * a to m in a transaction, which + commits and - aborts.  A dot is a hole. */
static void append_table(struct fixture *f, int replica, const char *log)
{
	for (int64_t i = 0; log[i]; i++) {
		char key = (char)(log[i] >= 'n' ? log[i] - 'n' + 'a' : tolower(log[i]));
		bool is_marker = log[i] == '+' || log[i] == '-';
		struct record r = { .key = { &key, 1 } };
		uint8_t bytes[BATCH_CAP];
		struct batch_builder b;

		if (log[i] == '.')
			continue;
		batch_builder_init(&b, bytes, sizeof(bytes));
		b.head.base_offset = i;
		b.head.leader_epoch = 0;
		b.head.producer_id = is_marker || log[i] >= 'n' ? 7 : -1;
		if (b.head.producer_id >= 0)
			b.head.attributes |= BATCH_TRANSACTIONAL | (is_marker ? BATCH_CONTROL : 0);
		if (!isupper(log[i]))
			r.value = (struct str){ "\0\0\0\0\0", 6 };
		if (is_marker)
			r.key = (struct str){ log[i] == '+' ? "\0\0\0\1" : "\0\0\0\0", 4 };
		batch_builder_add(&b, &r);
		append_bytes(f, replica, 0, bytes, batch_builder_finish(&b));
	}
}

static void touch(struct fixture *f, int replica, const char *name)
{
	FILE *file = fopen(arena_printf(&f->cli.mem, "%s/%s", f->dirs[replica], name).at, "w");

	EXPECT(file != NULL);
	fclose(file);
}

static struct compare_result compare_order(struct fixture *f, struct compare_order order)
{
	struct compare_result r;

	EXPECT_OK(compare_replicas(&f->cli, &order, &r));
	return r;
}

static struct compare_result compare(struct fixture *f, int64_t bound)
{
	return compare_order(f, (struct compare_order){ f->dirs, 2, bound, -1 });
}

TEST(equal_replicas_with_different_segments)
{
	struct fixture f;
	struct compare_result r;

	set_up(&f);
	append(&f, 0, 0, 0, "a");
	append(&f, 0, 0, 1, "b");
	append(&f, 1, 0, 0, "a");
	append(&f, 1, 1, 1, "b");
	r = compare(&f, 2);
	EXPECT(r.same);
	EXPECT_EQ(r.batches, 2);
	EXPECT_EQ(r.to, 2);
	tear_down(&f);
}

TEST(a_byte_below_the_bound_differs)
{
	struct fixture f;
	struct compare_result r;

	set_up(&f);
	append(&f, 0, 0, 0, "a");
	append(&f, 1, 0, 0, "b");
	r = compare(&f, 1);
	EXPECT(!r.same);
	EXPECT(strstr(r.why, "differs"));
	tear_down(&f);
}

TEST(what_lies_above_the_bound_may_differ)
{
	struct fixture f;

	set_up(&f);
	append(&f, 0, 0, 0, "a");
	append(&f, 1, 0, 0, "a");
	append(&f, 0, 0, 1, "never committed");
	append(&f, 1, 0, 1, "something else");
	EXPECT(compare(&f, 1).same);
	EXPECT(!compare(&f, 2).same);
	tear_down(&f);
}

TEST(a_replica_that_lacks_a_committed_batch)
{
	struct fixture f;

	set_up(&f);
	append(&f, 0, 0, 0, "a");
	append(&f, 0, 0, 1, "b");
	append(&f, 1, 0, 0, "a");
	EXPECT(!compare(&f, 2).same);
	EXPECT(compare(&f, 1).same);
	tear_down(&f);
}

TEST(replicas_that_begin_at_different_offsets)
{
	struct fixture f;
	struct compare_result r;

	set_up(&f);
	append(&f, 0, 0, 0, "gone elsewhere");
	append(&f, 0, 1, 1, "b");
	append(&f, 1, 1, 1, "b");
	r = compare(&f, 2);
	EXPECT(r.same);
	EXPECT_EQ(r.from, 1);
	tear_down(&f);
}

TEST(an_empty_replica_lacks_everything)
{
	struct fixture f;

	set_up(&f);
	append(&f, 1, 0, 0, "a");
	EXPECT(!compare(&f, 1).same);
	EXPECT(compare(&f, 0).same);
	tear_down(&f);
}

/* Each was compacted by itself; what both still have is the same, or it is not. */
TEST(compacted_replicas_may_lack_what_the_other_has)
{
	struct fixture f;

	set_up(&f);
	for (int64_t i = 0; i < 6; i++) {
		if (i != 1 && i != 2)
			append(&f, 0, 0, i, "same");
		if (i != 0 && i != 2)
			append(&f, 1, 0, i, i == 4 ? "other" : "same");
	}
	EXPECT(!compare(&f, 4).same);
	touch(&f, 1, "has-holes");
	EXPECT(compare(&f, 4).same);
	EXPECT(!compare(&f, 6).same);
	tear_down(&f);
}

TEST(a_compacted_replica_may_lack_only_what_compaction_removes)
{
	static const struct {
		const char *logs[2];
		int64_t bound, lone_records; /* -1: the replicas differ */
	} cases[] = {
		{ { "abac", ".bac" }, 4, 1 },
		{ { "abac", "ab.c" }, 4, -1 }, /* an older value */
		{ { "abc", ".bc" }, 3, -1 },   /* the first batch */
		{ { "aAb", "..b" }, 3, 2 },    /* an expired tombstone */
		{ { "aAb", "a.b" }, 3, -1 },   /* a lost tombstone */
		{ { "an-b", "a..b" }, 4, 2 },  /* an aborted value */
		{ { "an-b", ".n-b" }, 4, -1 }, /* which replaces nothing */
		{ { "an+b", "a..b" }, 4, -1 }, /* a committed value */
		{ { "an+b", ".n+b" }, 4, 1 },
		{ { "anb", "a.b-" }, 3, 1 },    /* a marker that one replica has yet to fetch */
		{ { "abca", ".bca" }, 3, 1 },   /* a newer value above the bound */
		{ { "abc", "ab...c" }, 3, -1 }, /* a raised base offset */
	};

	for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
		struct compare_result r;
		struct fixture f;

		set_up(&f);
		for (int replica = 0; replica < 2; replica++)
			append_table(&f, replica, cases[i / 2].logs[(i + (size_t)replica) % 2]);
		touch(&f, 0, "has-holes");
		r = compare(&f, cases[i / 2].bound);
		EXPECT_EQ(r.same ? r.lone_records : -1, cases[i / 2].lone_records);
		tear_down(&f);
	}
}

TEST(the_current_leaders_records_in_the_last_segment_are_not_compacted)
{
	struct fixture f;

	set_up(&f);
	append_table(&f, 0, "aaa");
	append_table(&f, 1, "a.a");
	touch(&f, 1, "has-holes");
	EXPECT(!compare_order(&f, (struct compare_order){ f.dirs, 2, 3, 0 }).same);
	EXPECT(compare_order(&f, (struct compare_order){ f.dirs, 2, 3, 1 }).same);
	touch(&f, 0, "00000000000000000003.log");
	EXPECT(compare_order(&f, (struct compare_order){ f.dirs, 2, 3, 0 }).same);
	tear_down(&f);
}

TEST(offsets_go_back_in_no_segment_of_a_compacted_log)
{
	struct fixture f;

	set_up(&f);
	for (int64_t i = 0; i < 4; i++) {
		append(&f, 0, 0, i, "a");
		append(&f, 1, 0, i == 1 ? 2 : i, "a");
	}
	touch(&f, 1, "has-holes");
	EXPECT(!compare(&f, 4).same);
	tear_down(&f);
}

/* Retention or a trim has taken all of one replica, or of both. */
TEST(what_was_deleted_is_not_missed)
{
	for (int emptied = 1; emptied < 4; emptied++) {
		struct compare_result r;
		struct fixture f;

		set_up(&f);
		for (int i = 0; i < 2; i++)
			if (emptied & (1 << i))
				touch(&f, i, "00000000000000000001.log");
			else
				append(&f, i, 0, 0, "a");
		r = compare(&f, 1);
		EXPECT(r.same);
		EXPECT_EQ(r.from, 1);
		EXPECT_EQ(r.to, 1);
		EXPECT_EQ(compare(&f, 2).to, 1);
		tear_down(&f);
	}
}

/* The empty segment behind it does not vouch for what is cut off. */
TEST(a_compacted_replica_that_is_cut_short_differs)
{
	for (int shorter = 0; shorter < 2; shorter++) {
		struct fixture f;

		set_up(&f);
		append(&f, shorter, 0, 0, "a");
		for (int64_t i = 0; i < 4; i++)
			append(&f, !shorter, 0, i, "a");
		touch(&f, shorter, "has-holes");
		touch(&f, shorter, "00000000000000000004.log");
		EXPECT(!compare(&f, 4).same);
		EXPECT_EQ(compare(&f, 4).to, 1);
		append(&f, shorter, 0, 3, "a");
		for (int64_t bound = 1; bound <= 4; bound++) {
			EXPECT(compare(&f, bound).same);
			EXPECT_EQ(compare(&f, bound).to, bound);
		}
		tear_down(&f);
	}
}

TEST(a_repeated_batch_differs)
{
	struct fixture f;

	set_up(&f);
	append(&f, 1, 0, 0, "a");
	for (int i = 0; i < 4; i++)
		append(&f, i % 2, 0, i / 2, "a");
	EXPECT(!compare(&f, 2).same);
	tear_down(&f);
}

TEST(one_replica_has_a_range_and_a_third_is_compared)
{
	struct compare_result r;
	struct fixture f;

	set_up(&f);
	append(&f, 0, 3, 3, "a");
	append(&f, 1, 3, 3, "b");
	r = compare_order(&f, (struct compare_order){ f.dirs, 1, 9, -1 });
	EXPECT(r.same && r.from == 3 && r.to == 4 && r.batches == 1);
	r = compare_order(
		&f, (struct compare_order){ (const char *[]){ f.dirs[0], f.dirs[0], f.dirs[1] }, 3,
					    4, -1 });
	EXPECT(!r.same && r.to == 3 && strstr(r.why, f.dirs[1]));
	tear_down(&f);
}
