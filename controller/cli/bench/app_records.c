/* app_records.c - see app_records.h. */
#include "controller/cli/bench/app_records.h"

#include "common/base/endian.h"

void app_encoder_init(struct app_encoder *e, struct prng *prng, int32_t value_bytes,
		      enum codec codec)
{
	size_t bytes = (size_t)value_bytes;

	*e = (struct app_encoder){ .prng = prng,
				   .codec = codec,
				   .value_bytes = bytes,
				   .n_values = 1 + BENCH_POOL_BYTES / bytes,
				   .codecs = codec_state_new() };
	e->values = mem_alloc(e->n_values * bytes);
	for (size_t i = 0; i < e->n_values; i++)
		bench_fill_random(e->values + i * bytes, codec ? bytes / 2 : bytes, prng);
	codec_buf_init(&e->compressed, INT32_MAX);
	codec_buf_init(&e->out, INT32_MAX);
}

void app_encoder_fini(struct app_encoder *e)
{
	mem_free(e->values);
	codec_state_free(e->codecs);
	codec_buf_fini(&e->compressed);
	codec_buf_fini(&e->out);
}

static void write_records(struct app_encoder *e, const struct app_batch_spec *spec,
			  struct batch_builder *builder)
{
	uint8_t key[sizeof(uint64_t)];
	struct record record = { .timestamp_ms = spec->wall_ms,
				 .key = { (const char *)key, sizeof(key) },
				 .value.n = e->value_bytes };
	size_t cap = BATCH_HEADER_BYTES + record_size_max(&record) * (size_t)spec->n_records;

	ASSERT(codec_buf_room(&e->out, cap));
	batch_builder_init(builder, e->out.at + e->out.n, cap);
	for (int32_t i = 0; i < spec->n_records; i++) {
		uint8_t *value = e->values + e->turn++ % e->n_values * e->value_bytes;

		store_be64(key, (prng_u64(e->prng) >> 32) * (uint64_t)spec->n_partitions +
					(uint64_t)spec->partition);
		store_be32(value, spec->source);
		store_be32(value + 4, spec->first_number + (uint32_t)i);
		store_be64(value + 8, (uint64_t)spec->due_us[i]);
		record.value.at = (const char *)value;
		ASSERT(batch_builder_add(builder, &record));
	}
}

int32_t app_encoder_add_batch(struct app_encoder *e, const struct app_batch_spec *spec)
{
	size_t body_at = e->out.n + BATCH_HEADER_BYTES, body_bytes;
	struct batch_builder builder;

	write_records(e, spec, &builder);
	body_bytes = builder.n - BATCH_HEADER_BYTES;
	if (spec->producer_id >= 0) {
		builder.head.producer_id = spec->producer_id;
		builder.head.producer_epoch = 0;
		builder.head.base_sequence = (int32_t)(spec->first_number & INT32_MAX);
	}
	if (e->codec) {
		struct str plain = { (const char *)e->out.at + body_at, body_bytes };

		ASSERT(!codec_compress(e->codecs, (int)e->codec, CODEC_LEVEL_DEFAULT, plain,
				       &e->compressed));
		body_bytes = e->compressed.n;
		ASSERT(codec_buf_room(&e->out, BATCH_HEADER_BYTES + body_bytes));
		memcpy(e->out.at + body_at, e->compressed.at, body_bytes);
		builder.head.attributes = (uint16_t)e->codec;
	}
	batch_seal(e->out.at + e->out.n, &builder.head, e->out.at + body_at, body_bytes);
	e->out.n = body_at + body_bytes;
	return (int32_t)(BATCH_HEADER_BYTES + body_bytes);
}

bool app_read_stamp(const struct record *record, struct app_stamp *out)
{
	const uint8_t *at = (const uint8_t *)record->value.at;

	if (record->value.n < BENCH_STAMP_BYTES)
		return false;
	*out = (struct app_stamp){ load_be32(at), load_be32(at + 4),
				   (int64_t)(load_be64(at + 8) & INT64_MAX) };
	return true;
}
