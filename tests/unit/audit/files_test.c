/* files_test.c - the numbers of audit events through rotation, restarts, torn lines and gaps. */
#include "common/audit/files.h"

#include <errno.h>
#include <unistd.h>

#include "common/audit/line.h"
#include "common/base/text.h"
#include "tests/lib/test.h"

struct totals {
	int64_t newest, oldest, n_gaps, count;
};

static void open_files(struct audit_files *f)
{
	struct audit_conf conf = { str_of(test_tmpdir()), .file_bytes = 4096, .n_files = 3 };

	audit_files_init(f, &conf, "broker-1");
}

static void write_events(struct audit_files *f, struct str json, int n, bool may_merge)
{
	struct audit_queue q;

	audit_queue_init(&q, 1);
	for (int i = 0; i < n; i++)
		audit_queue_add(&q, json, i, may_merge);
	audit_queue_flush_repeats(&q);
	audit_files_write(f, &q.batch, n);
	arena_fini(&q.batch.mem);
	arena_fini(&q.repeats_mem);
	strmap_fini(&q.repeats);
}

static bool add_line(void *arg, struct str line)
{
	const struct json_value *event;
	struct totals *t = arg;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	event = audit_line_parse(&mem, line);
	if (EXPECT(event))
		t->count += audit_line_get_number(event, "count");
	t->oldest = audit_line_get_seq(line);
	t->newest = i64_max(t->newest, t->oldest);
	t->n_gaps += str_contains(line, STR("\"gap\""));
	arena_fini(&mem);
	return true;
}

static struct totals close_and_read(struct audit_files *f)
{
	struct totals t = { 0 };

	audit_files_close(f);
	EXPECT_OK(audit_files_visit(f->dir, f->node, INT64_MAX, 0, add_line, &t));
	return t;
}

TEST(rotation_keeps_the_newest_events_and_a_restart_continues)
{
	struct audit_files f;
	struct totals t;

	for (int run = 0; run < 2; run++) {
		open_files(&f);
		write_events(&f, STR(AUDIT_STOP), 100, false);
		t = close_and_read(&f);
	}
	EXPECT_EQ(t.newest, 200);
	EXPECT(t.oldest > 70 && t.oldest < 130);
	EXPECT_EQ(t.count, t.newest - t.oldest + 1);
}

TEST(a_torn_line_is_removed_and_becomes_a_gap)
{
	struct audit_files f;
	struct totals t;

	open_files(&f);
	write_events(&f, STR(AUDIT_START), 3, false);
	EXPECT_OK(ftruncate(f.fd, f.size - 10));
	EXPECT_EQ(close_and_read(&f).newest, 2);
	open_files(&f);
	write_events(&f, STR(AUDIT_START), 1, false);
	t = close_and_read(&f);
	EXPECT_EQ(t.n_gaps, 1);
	EXPECT_EQ(t.newest, 4);
}

TEST(repeats_become_one_more_event)
{
	struct audit_files f;
	struct totals t;

	open_files(&f);
	write_events(&f, STR(AUDIT_START), 1000, true);
	t = close_and_read(&f);
	EXPECT_EQ(t.newest, 2);
	EXPECT_EQ(t.count, 1000);
}

TEST(events_that_are_lost_before_the_first_write_use_up_numbers)
{
	struct audit_files first, second;
	struct totals t;

	open_files(&first);
	open_files(&second);
	write_events(&first, STR(AUDIT_STOP), 1, false);
	write_events(&second, STR(AUDIT_START), 5, false);
	EXPECT_EQ(second.error, EBUSY);
	audit_files_close(&first);
	write_events(&second, STR(AUDIT_START), 0, false);
	t = close_and_read(&second);
	EXPECT_EQ(t.n_gaps, 1);
	EXPECT_EQ(t.newest, 7);
}
