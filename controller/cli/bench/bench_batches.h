/* bench_batches.h - the record batches that a benchmark writes, and reading them back.  Pure.
 *
 * Values are random bytes, different in every record of the pool, so neither a codec nor a file
 * system can compress a batch.  The batches are built once, and requests share their memory. */
#pragma once
#include "common/base/buf.h"
#include "common/base/prng.h"
#include "common/wire/batch.h"
#include "common/wire/codec.h"

#define BENCH_STAMP_BYTES 16 /* the id of the run and a time, at the start of the first value */
/* Larger than the blocks that file systems compress, and small enough for a processor's cache. */
#define BENCH_POOL_BYTES (256 << 10)

struct bench_batch {
	struct buf *buf; /* immutable: its header is outdated */
	uint8_t header[BATCH_HEADER_BYTES];
	struct batch view;
};
struct bench_pool {
	struct bench_batch *batches; /* all of the same size and record count */
	int32_t n_batches, n_records;
	uint32_t batch_bytes;
};

void bench_fill_random(uint8_t *to, size_t n, struct prng *);
/* A batch has as many records as fit into batch_bytes, and at least one. */
void bench_pool_init(struct bench_pool *, struct bufpool *, struct prng *, int32_t record_bytes,
		     int32_t batch_bytes);
void bench_pool_fini(struct bench_pool *); /* a zeroed one is fine */
/* Returns the next batch in turn.  Its `header` has a recent timestamp. */
const struct bench_batch *bench_pool_get_batch(struct bench_pool *, int64_t turn, int64_t wall_ms);
/* Writes the stamp into a copy of a batch, whose values have BENCH_STAMP_BYTES or more. */
void bench_stamp_batch(uint8_t *batch, size_t n, uint64_t run_id, int64_t due_us);

struct bench_stamp_reader {
	uint64_t run_id;
	struct codec_state *codecs; /* a topic with compression.type has compressed the batches */
	struct codec_buf plain;
};
void bench_stamp_reader_init(struct bench_stamp_reader *, uint64_t run_id);
void bench_stamp_reader_fini(struct bench_stamp_reader *);
/* Views the batch at position `at` of n fetched bytes.  False: there is none, or it is cut off. */
must_check bool bench_view_batch(struct batch *, const uint8_t *set, int64_t n, int64_t at);
/* Finds the batch's uncompressed records, which are valid until the next call.  False: corrupt. */
must_check bool bench_unpack_records(struct bench_stamp_reader *, const struct batch *,
				     struct str *records);
/* Needs the whole batch.  False: this run has not written it. */
must_check bool bench_read_stamp(struct bench_stamp_reader *, const struct batch *,
				 int64_t *due_us);
