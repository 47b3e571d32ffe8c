/* The tail cache against a model that keeps every batch. */
#include "broker/core/partition/tail_cache.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

enum { PARTITIONS = 3, STEPS = 400, SEEDS = 100, OVERHEAD_BYTES_MAX = 64, NOISE_BYTES = 32768 };
enum outcome { HIT, EITHER, UNCACHED, GAP, EXPIRED, OVERWRITTEN, TOO_LONG, OUTCOMES };

struct model_batch {
	const uint8_t *header, *body;
	int64_t base_offset, next_offset, size;
	int64_t bytes_before, n_before, n_expiries_before;
};
struct model_log {
	struct model_batch batches[STEPS];
	int n, first_cached;
	int64_t end;
	uint64_t newest;
};
struct model {
	struct tail_cache cache;
	struct prng prng;
	struct model_log logs[PARTITIONS];
	int64_t bytes, n, n_expiries;
	uint8_t noise[2 * NOISE_BYTES];
};

static int draw_below(struct model *m, int n)
{
	return (int)prng_below(&m->prng, (uint64_t)n);
}

static int64_t draw_size(struct model *m)
{
	if (draw_below(m, 20) == 0) {
		int64_t limit = draw_below(m, 2) ? BATCH_HEADER_BYTES : TAIL_BATCH_BYTES_MAX;

		return limit + draw_below(m, 2);
	}
	return BATCH_HEADER_BYTES + 1 + draw_below(m, draw_below(m, 2) ? 200 : 16000);
}

static void add_batch(struct model *m, struct model_log *log)
{
	struct model_batch *b = &log->batches[log->n++];
	struct batch view = { .size = draw_size(m) };

	view.base_offset = log->end + (draw_below(m, 30) == 0);
	view.last_offset_delta = 1 + draw_below(m, 5);
	log->end = batch_last_offset(&view) + 1;
	*b = (struct model_batch){ .base_offset = view.base_offset,
				   .next_offset = log->end,
				   .size = view.size,
				   .bytes_before = m->bytes,
				   .n_before = m->n,
				   .n_expiries_before = m->n_expiries };
	b->header = m->noise + draw_below(m, NOISE_BYTES);
	b->body = m->noise + draw_below(m, NOISE_BYTES);
	log->newest = tail_cache_add(&m->cache, log->newest, &view, b->header, b->body);
	if (b->size == BATCH_HEADER_BYTES || b->size > TAIL_BATCH_BYTES_MAX) {
		log->first_cached = log->n;
		return;
	}
	m->bytes += b->size;
	m->n++;
}

/* The ring may waste some bytes for each batch, and one batch at the end of a lap. */
static enum outcome predict_outcome(const struct model *m, const struct model_log *log, int first,
				    int last)
{
	const struct model_batch *b = log->batches;
	int64_t bytes = b[first].size;
	int64_t room = (int64_t)m->cache.capacity - (m->bytes - b[first].bytes_before);
	int64_t waste = (m->n - b[first].n_before + 1) * OVERHEAD_BYTES_MAX + TAIL_BATCH_BYTES_MAX;

	if (first < log->first_cached)
		return UNCACHED;
	for (int i = first + 1; i <= last; i++) {
		if (b[i].base_offset != b[i - 1].next_offset)
			return GAP;
		bytes += b[i].size;
	}
	if (room < 0)
		return OVERWRITTEN;
	if (m->n_expiries - b[first].n_expiries_before >= 2)
		return EXPIRED;
	if (bytes > TAIL_SPAN_BYTES_MAX)
		return TOO_LONG;
	return room >= waste ? HIT : EITHER;
}

static void check_copy(const struct model *m, const struct tail_span *span,
		       const struct model_batch *first, const struct model_batch *last)
{
	static uint8_t copy[TAIL_SPAN_BYTES_MAX];
	const uint8_t *at = copy;

	tail_cache_copy(&m->cache, span, copy);
	for (const struct model_batch *b = first; b <= last; at += b->size, b++) {
		EXPECT_MEM(at, b->header, BATCH_HEADER_BYTES);
		EXPECT_MEM(at + BATCH_HEADER_BYTES, b->body, (size_t)b->size - BATCH_HEADER_BYTES);
	}
	EXPECT_EQ(span->bytes, at - copy);
	EXPECT_EQ(span->next_offset, last->next_offset);
}

static enum outcome check_some_span(struct model *m, const struct model_log *log)
{
	int first = log->n - 1 - draw_below(m, i32_min(log->n, 16));
	int last = first + draw_below(m, log->n - first);
	int64_t from = log->batches[first].base_offset, to = log->batches[last].next_offset;
	enum outcome outcome = predict_outcome(m, log, first, last);
	struct tail_span span;

	EXPECT(!tail_cache_find(&m->cache, log->newest, from + 1, to, &span));
	EXPECT(!tail_cache_find(&m->cache, log->newest, from, to - 1, &span));
	EXPECT(!tail_cache_find(&m->cache, log->newest, from, log->end + 1, &span));
	EXPECT(!tail_cache_find(&m->cache, TAIL_NONE, from, to, &span));
	EXPECT(tail_cache_find(&m->cache, log->newest, to, to, &span) && span.bytes == 0);
	if (!tail_cache_find(&m->cache, log->newest, from, to, &span))
		EXPECT(outcome != HIT);
	else if (EXPECT(outcome == HIT || outcome == EITHER))
		check_copy(m, &span, &log->batches[first], &log->batches[last]);
	return outcome;
}

static void run_seed(int seed, int counts[OUTCOMES])
{
	struct model *m = mem_alloc(sizeof(*m));

	prng_seed(&m->prng, (uint64_t)seed);
	for (size_t i = 0; i < sizeof(m->noise); i++)
		m->noise[i] = (uint8_t)prng_u64(&m->prng);
	tail_cache_init(&m->cache, UINT64_C(65536) << seed % 3);
	for (int i = 0; i < STEPS && !test_failed(); i++) {
		add_batch(m, &m->logs[draw_below(m, PARTITIONS)]);
		if (draw_below(m, 30) == 0) {
			tail_cache_expire(&m->cache);
			m->n_expiries++;
		}
		for (int k = 0; k < PARTITIONS; k++)
			if (m->logs[k].n > 0)
				counts[check_some_span(m, &m->logs[k])]++;
	}
	if (test_failed())
		FAIL("seed %d", seed);
	tail_cache_fini(&m->cache);
	mem_free(m);
}

TEST(the_cache_returns_exactly_the_recent_small_batches)
{
	int counts[OUTCOMES] = { 0 };

	for (int seed = 1; seed <= SEEDS && !test_failed(); seed++)
		run_seed(seed, counts);
	for (int i = 0; i < OUTCOMES; i++)
		EXPECT(counts[i] > 0);
}

TEST(a_search_gives_up_behind_many_newer_batches)
{
	static const uint8_t zeros[BATCH_HEADER_BYTES];
	struct batch b = { .size = BATCH_HEADER_BYTES + 1 };
	uint64_t newest = TAIL_NONE;
	struct tail_cache c;
	struct tail_span span;

	tail_cache_init(&c, 1 << 20);
	EXPECT(!tail_cache_find(&c, newest, 0, 1, &span));
	for (; b.base_offset < 2000; b.base_offset++)
		newest = tail_cache_add(&c, newest, &b, zeros, zeros);
	EXPECT(tail_cache_find(&c, newest, 1900, 1901, &span));
	EXPECT(!tail_cache_find(&c, newest, 0, 1, &span));
	tail_cache_fini(&c);
}
