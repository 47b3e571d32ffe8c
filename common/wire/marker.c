/* marker.c - 78 bytes that decide about any number of records. */
#include "common/wire/marker.h"

#include "common/base/endian.h"

bool marker_read(const struct batch *b, struct marker *m)
{
	const uint8_t *records = b->at + BATCH_HEADER_BYTES;
	struct record_walk w;
	struct record r;
	uint16_t type;

	if (!(b->attributes & BATCH_CONTROL) || b->size < BATCH_HEADER_BYTES)
		return false;
	record_walk_init(&w, b, records, (size_t)(b->size - BATCH_HEADER_BYTES));
	if (!record_walk_next(&w, &r) || r.key.n < 4 || r.value.n < 6)
		return false;
	type = load_be16((const uint8_t *)r.key.at + 2);
	m->is_commit = type == MARKER_COMMIT;
	m->coordinator_epoch = (int32_t)load_be32((const uint8_t *)r.value.at + 2);
	return type <= MARKER_COMMIT;
}

size_t marker_write(uint8_t out[MARKER_BYTES_MAX], const struct marker *m, int64_t producer_id,
		    int16_t producer_epoch, int64_t now_ms)
{
	struct batch_builder b;
	uint8_t key[4] = { 0 }, value[6] = { 0 };
	struct record r = { .timestamp_ms = now_ms,
			    .key = { (const char *)key, sizeof(key) },
			    .value = { (const char *)value, sizeof(value) } };

	store_be16(key + 2, m->is_commit ? MARKER_COMMIT : MARKER_ABORT);
	store_be32(value + 2, (uint32_t)m->coordinator_epoch);
	batch_builder_init(&b, out, MARKER_BYTES_MAX);
	b.head.attributes = BATCH_TRANSACTIONAL | BATCH_CONTROL;
	b.head.producer_id = producer_id;
	b.head.producer_epoch = producer_epoch;
	b.head.base_sequence = -1;
	if (!batch_builder_add(&b, &r))
		UNREACHABLE();
	return batch_builder_finish(&b);
}

int32_t aborted_txn_from(const struct aborted_txn *v, int32_t n, int64_t offset)
{
	int32_t low = 0, high = n;

	while (low < high) {
		int32_t mid = low + (high - low) / 2;

		if (v[mid].last_offset < offset)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}
