/* A process that dies at every single file call, with and without the power, while it appends,
 * rolls, flushes, truncates, retains and starts over. */
#include "broker/log/log.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

enum { STEPS = 40 };

/* What must be there after the crash. */
struct promise {
	int64_t synced;     /* everything below it ... */
	int64_t start;      /* ... from here on */
	int64_t checkpoint; /* the recovery point last written to its file */
};

/* A batch's base offset somewhere in the log. */
static int64_t boundary(struct kit *k)
{
	int64_t at = plog_start(k->l) +
		     (int64_t)prng_below(&k->prng, (uint64_t)(k->end - plog_start(k->l)));
	int i = k->n - 1;

	while (i > 0 && k->v[i].view.base_offset > at)
		i--;
	return i64_max(k->v[i].view.base_offset, plog_start(k->l));
}

static enum err step(struct kit *k, struct promise *p)
{
	uint64_t what = prng_below(&k->prng, 14);
	int32_t n;
	enum err e;

	if (what == 0 && k->end > plog_start(k->l)) {
		int64_t to = boundary(k);

		/* The checkpoint stays as it was: the log itself must remember. */
		p->synced = i64_min(p->synced, to);
		kit_forget_from(k, to);
		return plog_truncate(k->l, to);
	}
	if (what < 4) {
		struct plog_flush *f = plog_flush_begin(k->l);

		if (!f)
			return ERR_OK;
		plog_flush_work(f);
		if ((e = plog_flush_end(k->l, f)) != ERR_OK)
			return e;
		p->synced = p->checkpoint = plog_recovery_point(k->l);
		return ERR_OK;
	}
	if (what == 4) {
		e = kit_retain(k->l, plog_recovery_point(k->l), k->now_ms, &n);
		p->start = i64_max(p->start, plog_start(k->l));
		return e;
	}
	if (what == 5) {
		kit_purge(k->l, k->now_ms + 5000);
		return ERR_OK;
	}
	return kit_append(k, 1 + (int)prng_below(&k->prng, 5));
}

/* True when the calls never ran out. */
static bool crash_after(uint64_t seed, int64_t calls, bool power)
{
	struct promise p = { 0 };
	struct kit k;
	enum err e;
	int64_t end;

	kit_init(&k, seed);
	k.o.config.segment_bytes = 700;
	k.o.config.retention_bytes = 5000;
	k.fs.fail_after = calls;
	k.fs.fail_kinds = FAKE_OPEN | FAKE_WRITE | FAKE_SYNC | FAKE_TRUNCATE | FAKE_NAME;
	e = kit_open(&k);
	for (int i = 0; i < STEPS && e == ERR_OK; i++)
		e = step(&k, &p);
	k.fs.fail_after = -1;
	if (k.l)
		plog_drop(k.l);
	k.l = NULL;
	if (power)
		fakefs_power_loss(&k.fs);
	k.o.clean = false;
	k.o.recovery_point = p.checkpoint;
	k.o.start_offset = 0;
	EXPECT_OK(kit_open(&k));
	end = plog_end(k.l);
	EXPECT(end >= p.synced);
	EXPECT(power || k.rec.corrupt_offset < 0);
	EXPECT(k.rec.corrupt_offset < 0 || k.rec.corrupt_offset >= p.synced);
	/* What was in flight when it died may be there in part, and without power a truncation that
	 * was not synced may be undone: offsets as such are compared where they are promised. */
	if (power)
		end = i64_min(end, p.synced);
	end = i64_min(end, k.end);
	if (end >= plog_start(k.l)) {
		EXPECT_OK(plog_truncate(k.l, end));
		kit_forget_from(&k, end);
		EXPECT_EQ(plog_end(k.l), end);
		k.end = end;
		kit_check(&k, 10);
	}
	kit_fini(&k);
	return e == ERR_OK;
}

TEST(dying_at_any_call_loses_nothing_synced)
{
	for (uint64_t seed = 1; seed <= 12 && !test_failed(); seed++)
		for (int64_t calls = 0; !test_failed(); calls++) {
			bool done = crash_after(seed, calls, false);

			if (test_failed())
				FAIL("seed %llu, call %lld", (unsigned long long)seed,
				     (long long)calls);
			if (done)
				break;
		}
}

TEST(losing_the_power_at_any_call_loses_nothing_synced)
{
	for (uint64_t seed = 1; seed <= 12 && !test_failed(); seed++)
		for (int64_t calls = 0; !test_failed(); calls++) {
			bool done = crash_after(seed, calls, true);

			if (test_failed())
				FAIL("seed %llu, call %lld", (unsigned long long)seed,
				     (long long)calls);
			if (done)
				break;
		}
}

#define FIRST_SEGMENT KIT_DIR "/00000000000000000000.log"

static int64_t measure_segment(struct kit *k)
{
	const uint8_t *at;
	int64_t n = -1;

	EXPECT(fakefs_get(&k->fs, FIRST_SEGMENT, &at, &n));
	return n;
}

static void open_with_two_batches(struct kit *k)
{
	kit_init(k, 1);
	EXPECT_OK(kit_open(k));
	EXPECT_OK(kit_append_one(k, 0, 1, 10, k->now_ms));
	EXPECT_OK(kit_append_one(k, 1, 1, 10, k->now_ms));
	kit_flush(k);
}

/* Bytes that came back could mix with those of the next append. */
static void expect_durable_size(struct kit *k)
{
	int64_t bytes = plog_bytes(k->l);

	kit_crash(k);
	fakefs_power_loss(&k->fs);
	EXPECT_EQ(measure_segment(k), bytes);
	kit_fini(k);
}

TEST(a_truncation_is_durable_even_after_a_kill_at_any_call)
{
	enum err e = ERR_IO;

	for (int64_t calls = 0; e && calls < 100; calls++) {
		struct kit k;

		open_with_two_batches(&k);
		k.fs.fail_after = calls;
		k.fs.fail_kinds = FAKE_ANY;
		e = plog_truncate(k.l, 1);
		k.fs.fail_after = -1;
		if (e) {
			kit_crash(&k);
			EXPECT_OK(kit_open(&k));
		}
		expect_durable_size(&k);
	}
	EXPECT_OK(e);
}

TEST(the_cut_of_a_torn_tail_is_durable)
{
	struct kit k;
	uint8_t *bytes;
	int64_t n;

	open_with_two_batches(&k);
	bytes = kit_read_all(&k, &n);
	kit_crash(&k);
	fakefs_put(&k.fs, FIRST_SEGMENT, bytes, n - 1);
	mem_free(bytes);
	EXPECT_OK(kit_open(&k));
	EXPECT_EQ(plog_end(k.l), 1);
	expect_durable_size(&k);
}
