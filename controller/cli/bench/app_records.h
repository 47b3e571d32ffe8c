/* app_records.h - the records of `weir bench app`.  Pure.
 *
 * A key is a random 64-bit number whose remainder is the partition.  A value begins with a stamp
 * of BENCH_STAMP_BYTES.  The rest is random; with compression the second half is zeros. */
#pragma once
#include "controller/cli/bench/bench_batches.h"

#define APP_RECORD_OVERHEAD 20 /* the key and the usual framing */

struct app_stamp {
	uint32_t source; /* the run's id plus the producer's index */
	uint32_t number; /* see bench_delivery.h; its low 31 bits are Kafka's sequence */
	int64_t due_us;
};

struct app_batch_spec {
	int64_t producer_id; /* -1: not idempotent */
	uint32_t source, first_number;
	int32_t partition, n_partitions, n_records;
	const int64_t *due_us; /* of each record */
	int64_t wall_ms;
};

struct app_encoder {
	struct prng *prng;
	enum codec codec;
	uint8_t *values;
	size_t value_bytes, n_values, turn;
	struct codec_state *codecs;
	struct codec_buf compressed, out;
};

void app_encoder_init(struct app_encoder *, struct prng *, int32_t value_bytes, enum codec);
void app_encoder_fini(struct app_encoder *);
/* Appends a batch to `out`, which may move, and returns its size. */
int32_t app_encoder_add_batch(struct app_encoder *, const struct app_batch_spec *);
/* False: the value is too short. */
must_check bool app_read_stamp(const struct record *, struct app_stamp *);
