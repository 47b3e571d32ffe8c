/* bench_batches.c - see bench_batches.h. */
#include "controller/cli/bench/bench_batches.h"

#include "common/base/endian.h"

#define RECORD_FRAMING_BYTES 32 /* at most */
#define TIMESTAMP_AGE_MS 100    /* a new timestamp costs a checksum of the whole batch */

void bench_fill_random(uint8_t *to, size_t n, struct prng *prng)
{
	for (size_t at = 0; at < n; at += sizeof(uint64_t)) {
		uint64_t bits = prng_u64(prng);

		memcpy(to + at, &bits, size_min(sizeof(bits), n - at));
	}
}

static struct bench_batch build_batch(struct bufpool *bufs, struct prng *prng, size_t record_bytes,
				      size_t batch_bytes)
{
	size_t cap =
		size_max(batch_bytes, BATCH_HEADER_BYTES + record_bytes + RECORD_FRAMING_BYTES);
	uint8_t *value = mem_alloc(record_bytes);
	struct record record = { .value = { (const char *)value, record_bytes } };
	struct bench_batch out = { .buf = buf_new(bufs, cap) };
	struct batch_builder builder;

	batch_builder_init(&builder, out.buf->at, cap);
	do {
		bench_fill_random(value, record_bytes, prng);
		ASSERT(batch_builder_add(&builder, &record));
	} while (builder.n + record_bytes + RECORD_FRAMING_BYTES <= batch_bytes);
	out.buf->len = (uint32_t)batch_builder_finish(&builder);
	out.view = builder.head;
	mem_free(value);
	return out;
}

void bench_pool_init(struct bench_pool *pool, struct bufpool *bufs, struct prng *prng,
		     int32_t record_bytes, int32_t batch_bytes)
{
	struct bench_batch first =
		build_batch(bufs, prng, (size_t)record_bytes, (size_t)batch_bytes);

	pool->batch_bytes = first.buf->len;
	pool->n_records = first.view.n_records;
	pool->n_batches = 1 + BENCH_POOL_BYTES / (int32_t)pool->batch_bytes;
	pool->batches = mem_alloc(sizeof(first) * (size_t)pool->n_batches);
	pool->batches[0] = first;
	for (int32_t i = 1; i < pool->n_batches; i++)
		pool->batches[i] =
			build_batch(bufs, prng, (size_t)record_bytes, (size_t)batch_bytes);
}

void bench_pool_fini(struct bench_pool *pool)
{
	for (int32_t i = 0; i < pool->n_batches; i++)
		buf_put(pool->batches[i].buf);
	mem_free(pool->batches);
}

const struct bench_batch *bench_pool_get_batch(struct bench_pool *pool, int64_t turn,
					       int64_t wall_ms)
{
	struct bench_batch *b = &pool->batches[turn % pool->n_batches];
	int64_t age_ms = wall_ms - b->view.max_timestamp_ms;

	if (age_ms < 0 || age_ms >= TIMESTAMP_AGE_MS || b->view.max_timestamp_ms == 0) {
		b->view.base_timestamp_ms = b->view.max_timestamp_ms = wall_ms;
		batch_seal(b->header, &b->view, b->buf->at + BATCH_HEADER_BYTES,
			   b->buf->len - BATCH_HEADER_BYTES);
	}
	return b;
}

/* Returns the first record's value, or NULL if it has no space for a stamp. */
static const uint8_t *find_stamp(const struct batch *b, const uint8_t *records, size_t n)
{
	struct record_walk walk;
	struct record first;

	record_walk_init(&walk, b, records, n);
	if (!record_walk_next(&walk, &first) || first.value.n < BENCH_STAMP_BYTES)
		return NULL;
	return (const uint8_t *)first.value.at;
}

void bench_stamp_batch(uint8_t *batch, size_t n, uint64_t run_id, int64_t due_us)
{
	uint8_t *records = batch + BATCH_HEADER_BYTES;
	const uint8_t *stamp;
	struct batch view;

	ASSERT(batch_view(&view, batch, (int64_t)n) == BATCH_OK);
	stamp = find_stamp(&view, records, n - BATCH_HEADER_BYTES);
	ASSERT(stamp);
	store_be64(batch + (stamp - batch), run_id);
	store_be64(batch + (stamp - batch) + 8, (uint64_t)due_us);
	batch_seal(batch, &view, records, n - BATCH_HEADER_BYTES);
}

void bench_stamp_reader_init(struct bench_stamp_reader *r, uint64_t run_id)
{
	r->run_id = run_id;
	r->codecs = codec_state_new();
	codec_buf_init(&r->plain, BUF_BYTES_MAX);
}

void bench_stamp_reader_fini(struct bench_stamp_reader *r)
{
	codec_buf_fini(&r->plain);
	codec_state_free(r->codecs);
}

bool bench_view_batch(struct batch *b, const uint8_t *set, int64_t n, int64_t at)
{
	return at < n && batch_view(b, set + at, n - at) == BATCH_OK && b->size <= n - at &&
	       batch_last_offset(b) < INT64_MAX;
}

bool bench_unpack_records(struct bench_stamp_reader *r, const struct batch *b, struct str *records)
{
	int codec = b->attributes & BATCH_CODEC_MASK;

	*records = (struct str){ (const char *)b->at + BATCH_HEADER_BYTES,
				 (size_t)b->size - BATCH_HEADER_BYTES };
	if (codec == CODEC_NONE)
		return true;
	if (codec_decompress(r->codecs, codec, *records, &r->plain) || r->plain.n == 0)
		return false;
	*records = (struct str){ (const char *)r->plain.at, r->plain.n };
	return true;
}

bool bench_read_stamp(struct bench_stamp_reader *r, const struct batch *b, int64_t *due_us)
{
	const uint8_t *stamp;
	struct str records;

	if (!bench_unpack_records(r, b, &records))
		return false;
	stamp = find_stamp(b, (const uint8_t *)records.at, records.n);
	if (!stamp || load_be64(stamp) != r->run_id)
		return false;
	*due_us = (int64_t)load_be64(stamp + 8);
	return *due_us >= 0;
}
