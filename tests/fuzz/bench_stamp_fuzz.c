/* bench_stamp_fuzz.c - any bytes as a batch that weir bench latency has fetched. */
#include "controller/cli/bench/bench_batches.h"

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct bench_stamp_reader reader;
	struct batch b;
	int64_t due_us;

	if (batch_view(&b, at, (int64_t)n) != BATCH_OK || b.size > (int64_t)n)
		return 0;
	bench_stamp_reader_init(&reader, 7);
	reader.plain.max = 1 << 20;
	if (bench_read_stamp(&reader, &b, &due_us))
		ASSERT(due_us >= 0);
	bench_stamp_reader_fini(&reader);
	return 0;
}
