/* acquired_records_fuzz.c - two ranges of one-byte offsets, then any bytes as their batches. */
#include "controller/cli/client/share/acquired_records.h"

#define N_RANGES 2
#define RANGE_BYTES ((size_t)2 * N_RANGES)

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

struct progress {
	int64_t last, count;
};

static void on_gap(void *user, int64_t first, int64_t last)
{
	struct progress *p = user;

	ASSERT(p->last < first && first <= last);
	p->last = last;
	p->count += last - first + 1;
}

static void on_record(void *user, const struct record *r, int16_t delivery_count)
{
	ASSERT(delivery_count == 1);
	on_gap(user, r->offset, r->offset);
}

/* Otherwise nearly every mutation would end at the checksum. */
static void repair_first_checksum(uint8_t *at, size_t n)
{
	struct batch b;

	if (batch_view(&b, at, (int64_t)n) == BATCH_OK && b.size <= (int64_t)n)
		batch_seal(at, &b, at + BATCH_HEADER_BYTES, (size_t)b.size - BATCH_HEADER_BYTES);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct share_fetch_response_acquired ranges[N_RANGES];
	struct progress progress = { -1, 0 };
	int64_t n_acquired = 0, offset;

	if (n <= RANGE_BYTES)
		return 0;
	for (size_t i = 0; i < N_RANGES; i++) {
		ranges[i] =
			(struct share_fetch_response_acquired){ bytes[2 * i], bytes[2 * i + 1], 1 };
		n_acquired += ranges[i].last_offset - ranges[i].first_offset + 1;
	}
	n -= RANGE_BYTES;
	uint8_t *batches = memcpy(mem_alloc(n), bytes + RANGE_BYTES, n);
	struct share_fetch_response_partition p = { .records = { .at = batches, .n = (int32_t)n },
						    .acquired_records = ranges,
						    .n_acquired_records = N_RANGES };
	struct acquired_reader reader = { on_record, on_gap, &progress,
					  .codecs = codec_state_new() };

	repair_first_checksum(batches, n);
	codec_buf_init(&reader.plain, 1 << 20);
	if (!acquired_records_read(&reader, &p, &offset))
		ASSERT(progress.count == n_acquired);
	codec_buf_fini(&reader.plain);
	codec_state_free(reader.codecs);
	mem_free(batches);
	return 0;
}
