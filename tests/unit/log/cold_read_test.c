/* Reads on a shard whose page cache never has anything: only jobs may touch the disk. */
#include "broker/shard/serve/cold_read.h"

#include "broker/log/loan.h"
#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/query.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"
#include "tests/unit/shard/fake_env.h"

#include "broker/log/state.h" /* last: its macro TIME_UNKNOWN is an enumerator of the shard */

enum { N_BATCHES = 200, FIRST_MS = 5000, READ_BYTES = 1000 };

static struct {
	struct kit kit;
	struct fake_env fake;
	struct env_ops ops, clock;
	struct files_ops files;
	struct dirs dirs;
	struct broker broker;
	struct shard shard;
	struct partition p;
	struct job *job; /* the smallest budget of files allows one */
	int n_done;
	bool is_loaded;
} r;

static bool deny_cached(struct file *f, int64_t at, int64_t n)
{
	(void)f, (void)at, (void)n;
	return false;
}

static enum err miss_cache(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	(void)f, (void)to, (void)n, (void)at;
	*got = 0;
	return ERR_PENDING;
}

static enum err open_cold(struct env *env, const char *path, unsigned flags, struct file **out)
{
	enum err e = fakefs_ops.open(env, path, flags, out);

	if (!e)
		(*out)->ops = &r.files;
	return e;
}

static int64_t get_time(struct env *env)
{
	(void)env;
	return r.fake.now_us;
}

static void keep_job(struct env *env, struct job *job)
{
	EXPECT(env == &r.fake.env && !r.job);
	EXPECT(job->priority == JOB_READ && job->disk == dirs_get_disk(0));
	r.job = job;
}

static void run_job(void)
{
	struct job *job = r.job;

	ASSERT(job);
	r.job = NULL;
	job->work(job);
	job->done(job);
}

static void append_batches(int n, int value_bytes)
{
	for (int i = 0; i < n; i++) {
		int64_t end = plog_end(r.kit.l);

		EXPECT_OK(kit_append_one(&r.kit, end, 1, value_bytes, FIRST_MS + end));
	}
}

static void open_rig(void)
{
	memset(&r, 0, sizeof(r));
	fake_env_init(&r.fake);
	r.ops = *r.fake.env.ops;
	r.ops.submit = keep_job;
	r.fake.env.ops = &r.ops;
	kit_init(&r.kit, 1);
	r.files = fakefs_ops;
	r.files.open = open_cold;
	r.files.is_warm = deny_cached;
	r.files.read_cached = miss_cache;
	r.clock.mono_us = get_time;
	r.kit.fs.env.files = &r.files;
	r.kit.fs.env.ops = &r.clock;
	EXPECT_OK(kit_open(&r.kit));
	append_batches(N_BATCHES, 100);
	kit_close(&r.kit);
	EXPECT_OK(kit_open(&r.kit));
	r.dirs.n = 1;
	r.broker.dirs = &r.dirs;
	r.shard.broker = &r.broker;
	r.shard.env = &r.fake.env;
	r.p = (struct partition){ .shard = &r.shard, .state = PARTITION_OPEN, .log = r.kit.l };
	r.p.replica.role = REPLICA_LEADER;
	r.p.replica.log_end = N_BATCHES;
	list_init(&r.p.watches);
	list_init(&r.p.cold_loads);
	list_init(&r.p.disk_waiters);
	list_init(&r.p.in_refused_reads);
	map_init(&r.shard.partitions, 1);
	map_put(&r.shard.partitions, partition_key(r.p.topic_id, 0), &r.p);
	open_files_init(&r.shard.files, FILES_MIN, NULL, NULL);
	cold_read_init(&r.shard);
	plog_share_files(r.p.log, &r.shard.files, &r.p);
}

static void close_rig(void)
{
	EXPECT(!r.job && r.p.n_jobs == 0);
	cold_read_forget(&r.p);
	cold_read_free(&r.shard);
	map_fini(&r.shard.partitions);
	kit_fini(&r.kit);
	fake_env_fini(&r.fake);
}

static enum err try_read(int64_t offset, struct plog_read *span)
{
	int64_t calls = r.kit.fs.opens + r.kit.fs.reads;
	enum err e = plog_read(r.p.log, offset, INT64_MAX, READ_BYTES, true, span);

	EXPECT_EQ(r.kit.fs.opens + r.kit.fs.reads, calls);
	file_put(span->file);
	return e;
}

static void expect_read(int64_t offset, enum err e)
{
	struct plog_read span;

	EXPECT_EQ(try_read(offset, &span), e);
	EXPECT(e ? span.n == 0 : span.n > 0 && span.first_offset == offset);
}

TEST(a_read_takes_one_job_and_equals_a_blocking_read)
{
	open_rig();
	for (int64_t offset = 0; offset < N_BATCHES; offset++) {
		struct plog_read got, want;

		expect_read(offset, ERR_PENDING);
		expect_read(offset, ERR_PENDING);
		run_job();
		EXPECT_OK(try_read(offset, &got));
		EXPECT(r.kit.fs.n_open == r.shard.files.n && r.shard.files.n <= FILES_MIN);
		plog_set_blocking(r.p.log, true);
		EXPECT_OK(plog_read(r.p.log, offset, INT64_MAX, READ_BYTES, true, &want));
		plog_set_blocking(r.p.log, false);
		EXPECT(got.file == want.file && got.at == want.at && got.n == want.n);
		file_put(want.file);
	}
	close_rig();
}

TEST(a_header_takes_one_job)
{
	struct batch b = { 0 };

	open_rig();
	EXPECT_EQ(plog_read_header(r.p.log, 77, &b), ERR_PENDING);
	run_job();
	EXPECT_OK(plog_read_header(r.p.log, 77, &b));
	EXPECT_EQ(b.base_offset, 77);
	EXPECT_EQ(plog_read_header(r.p.log, N_BATCHES, &b), ERR_NOT_FOUND);
	close_rig();
}

TEST(the_tail_counts_as_cached_for_a_second)
{
	open_rig();
	append_batches(1, 100);
	expect_read(N_BATCHES, ERR_OK);
	fake_env_pass(&r.fake, 1001);
	append_batches(1, 100);
	expect_read(N_BATCHES + 1, ERR_OK);
	expect_read(N_BATCHES, ERR_PENDING);
	run_job();
	close_rig();
}

TEST(appends_rolls_and_loans_leave_a_load_valid)
{
	open_rig();
	expect_read(N_BATCHES - 1, ERR_PENDING);
	append_batches(30, 100);
	cold_read_note_changing(&r.p);
	r.p.log = plog_lend(r.p.log);
	expect_read(0, ERR_PENDING);
	run_job();
	r.p.log = plog_take_back(r.p.log);
	ASSERT(r.p.deferred);
	r.p.deferred->fn(r.p.deferred);
	expect_read(N_BATCHES - 1, ERR_OK);
	close_rig();
}

TEST(a_truncation_voids_a_load)
{
	open_rig();
	expect_read(100, ERR_PENDING);
	run_job();
	EXPECT_OK(plog_truncate(r.p.log, 99));
	kit_forget_from(&r.kit, 99);
	append_batches(3, 50);
	fake_env_pass(&r.fake, 1001);
	expect_read(100, ERR_PENDING);
	run_job();
	expect_read(100, ERR_OK);
	close_rig();
}

TEST(a_replaced_segment_takes_neither_the_file_nor_the_result_of_a_load)
{
	open_rig();
	expect_read(3, ERR_PENDING);
	segment_init(&r.p.log->v[0], 0, r.p.log->v[0].bytes);
	run_job();
	EXPECT_EQ(r.kit.fs.n_open, 0);
	expect_read(3, ERR_PENDING);
	run_job();
	expect_read(3, ERR_OK);
	close_rig();
}

TEST(a_segment_that_retention_deletes_under_a_load_fails_nothing)
{
	int32_t n;

	open_rig();
	expect_read(3, ERR_PENDING);
	EXPECT_OK(plog_advance_start(r.p.log, 100));
	EXPECT_OK(kit_retain(r.p.log, N_BATCHES, r.kit.now_ms, &n));
	run_job();
	expect_read(3, ERR_NOT_FOUND);
	EXPECT(!plog_failed(r.p.log) && plog_is_there(r.p.log));
	close_rig();
}

TEST(errors_of_a_job_reach_the_reader)
{
	open_rig();
	r.kit.fs.opens_left = 0;
	expect_read(3, ERR_PENDING);
	run_job();
	expect_read(3, ERR_NOFILES);
	r.kit.fs.opens_left = -1;
	r.kit.fs.fail_kinds = FAKE_READ;
	r.kit.fs.fail_after = 0;
	expect_read(3, ERR_PENDING);
	run_job();
	expect_read(3, ERR_IO);
	EXPECT(plog_failed(r.p.log));
	close_rig();
}

static enum err read_much(struct plog *l, struct log_lookup *q)
{
	q->bytes = 16 << 20;
	return l->home.no_wait ? ERR_PENDING : ERR_OK;
}

TEST(the_queue_is_bounded_in_bytes)
{
	open_rig();
	for (int i = 0; i < 5; i++) {
		struct log_lookup q = { .run = read_much, .key = { i } };

		EXPECT_EQ(plog_look_up(r.p.log, &q), ERR_PENDING);
	}
	EXPECT(!list_empty(&r.p.in_refused_reads));
	run_job();
	run_job();
	EXPECT(list_empty(&r.p.in_refused_reads));
	close_rig();
}

static void count_call(struct call *call)
{
	(void)call;
	r.n_done++;
}

static void list_offset(struct query_call *c, struct query_op *op, int64_t timestamp_ms)
{
	*op = (struct query_op){ .leader_epoch = -1, .in[QUERY_TIMESTAMP] = timestamp_ms };
	*c = (struct query_call){ .call = { .from = &r.shard, .to = &r.shard, .done = count_call },
				  .answer = query_offset,
				  .ops = op };
	query_call_work(&c->call);
}

TEST(list_offsets_waits_for_the_disk_unless_it_stalls)
{
	struct query_call c;
	struct query_op op;

	open_rig();
	list_offset(&c, &op, FIRST_MS + 150);
	fake_env_pass(&r.fake, 7);
	EXPECT_EQ(r.n_done, 0);
	run_job();
	EXPECT(r.n_done == 1 && !op.error && op.out[QUERY_OFFSET] == 150);
	EXPECT_EQ(c.waiter.disk_wait_us, 7000);
	list_offset(&c, &op, FIRST_MS + 50);
	r.dirs.v[0].is_stalled = true;
	cold_read_wake(&r.p);
	EXPECT(r.n_done == 2 && op.error == KERR_KAFKA_STORAGE_ERROR);
	run_job();
	close_rig();
}

static void note_reload(void *request, void *op, bool is_loaded)
{
	(void)request, (void)op;
	r.is_loaded = is_loaded;
	r.n_done++;
}

TEST(a_span_that_has_waited_is_loaded_again_unless_its_disk_stalls)
{
	struct plog_read span;

	open_rig();
	append_batches(1, 100);
	EXPECT_OK(try_read(N_BATCHES, &span));
	cold_read_note_disk(&r.p, &span);
	EXPECT(!cold_read_reload(&r.shard, &span, note_reload, NULL, NULL));
	fake_env_pass(&r.fake, 1000);
	EXPECT(cold_read_reload(&r.shard, &span, note_reload, NULL, NULL));
	run_job();
	EXPECT(r.n_done == 1 && r.is_loaded);
	EXPECT(cold_read_reload(&r.shard, &span, note_reload, NULL, NULL));
	r.dirs.v[0].is_stalled = true;
	fake_env_pass(&r.fake, 1000);
	run_job();
	EXPECT(r.n_done == 2 && !r.is_loaded);
	close_rig();
}
