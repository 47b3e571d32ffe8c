#include "broker/core/share/state_record.h"

#include "common/base/endian.h"
#include "common/base/varint.h"

#define TOPIC_DELETED "topic-deleted-ms"

void *state_batches_pack(struct arena *a, const struct state_range *v, int32_t n)
{
	struct share_snapshot_record_value_batch *out = arena_must(a, sizeof(*out) * (size_t)n + 1);

	for (int32_t i = 0; i < n; i++) {
		out[i].first_offset = v[i].first;
		out[i].last_offset = v[i].last;
		out[i].delivery_state = (int8_t)v[i].state;
		out[i].delivery_count = v[i].delivery_count;
	}
	return out;
}

struct state_range *state_batches_unpack(struct arena *a, const void *batches, int32_t n)
{
	struct state_range *out = arena_must(a, sizeof(*out) * (size_t)n + 1);
	struct share_snapshot_record_value_batch b;

	for (int32_t i = 0; i < n; i++) {
		memcpy(&b, (const char *)batches + sizeof(b) * (size_t)i, sizeof(b));
		out[i] = (struct state_range){ b.first_offset, b.last_offset,
					       (enum record_state)(uint8_t)b.delivery_state,
					       b.delivery_count };
	}
	return out;
}

void state_record_add_header(struct record *r, int64_t topic_deleted_ms,
			     uint8_t room[STATE_RECORD_HEADER_BYTES])
{
	uint8_t *at = room + varint_put(room, sizeof(TOPIC_DELETED) - 1);

	memcpy(at, TOPIC_DELETED, sizeof(TOPIC_DELETED) - 1);
	at += sizeof(TOPIC_DELETED) - 1;
	at += varint_put(at, sizeof(topic_deleted_ms));
	store_be64(at, (uint64_t)topic_deleted_ms);
	r->n_headers = 1;
	r->headers = room;
	r->headers_end = at + sizeof(topic_deleted_ms);
}

static int64_t find_topic_deleted_ms(const struct record *r)
{
	struct header_walk w;
	struct str key, value;

	header_walk_init(&w, r);
	while (header_walk_next(&w, &key, &value))
		if (str_eq(key, STR(TOPIC_DELETED)) && value.n == sizeof(int64_t))
			return i64_max((int64_t)load_be64((const uint8_t *)value.at), 0);
	return 0;
}

static enum err parse_snapshot(struct reader *in, struct arena *a, struct state_record *out,
			       const void **batches)
{
	struct share_snapshot_record_value v;

	if (schema_decode(&share_snapshot_record_value_schema, 0, in, a, &v))
		return ERR_CORRUPT;
	out->snapshot_epoch = v.snapshot_epoch;
	out->created_ms = v.create_timestamp;
	out->written_ms = v.write_timestamp;
	out->change = (struct state_change){ .state_epoch = v.state_epoch,
					     .leader_epoch = v.leader_epoch,
					     .n_complete = v.delivery_complete_count,
					     .start_offset = v.start_offset,
					     .n_ranges = v.n_state_batches };
	*batches = v.state_batches;
	return ERR_OK;
}

static enum err parse_update(struct reader *in, struct arena *a, struct state_record *out,
			     const void **batches)
{
	struct share_update_record_value v;

	if (schema_decode(&share_update_record_value_schema, 0, in, a, &v))
		return ERR_CORRUPT;
	out->snapshot_epoch = v.snapshot_epoch;
	out->change = (struct state_change){
		-1,   v.leader_epoch,   v.delivery_complete_count, v.start_offset,
		NULL, v.n_state_batches
	};
	*batches = v.state_batches;
	return ERR_OK;
}

enum err state_record_parse(const struct record *r, struct arena *a, struct state_record *out)
{
	const void *batches = NULL;
	struct reader in;
	int16_t type;

	reader_init(&in, r->key.at, r->key.n);
	type = reader_i16(&in);
	if (type != STATE_RECORD_SNAPSHOT && type != STATE_RECORD_UPDATE)
		return ERR_UNSUPPORTED;
	*out = (struct state_record){ .type = (enum state_record_type)type,
				      .is_tombstone = str_null(r->value),
				      .topic_deleted_ms = find_topic_deleted_ms(r) };
	if (schema_decode(&share_snapshot_record_key_schema, 0, &in, NULL, &out->key))
		return ERR_CORRUPT;
	if (out->is_tombstone)
		return ERR_OK;
	reader_init(&in, r->value.at, r->value.n);
	if (reader_i16(&in) != 0 ||
	    (type == STATE_RECORD_SNAPSHOT ? parse_snapshot : parse_update)(&in, a, out,
									    &batches) ||
	    out->change.n_ranges > STORED_RANGES_MAX)
		return ERR_CORRUPT;
	out->change.ranges = state_batches_unpack(a, batches, out->change.n_ranges);
	return ERR_OK;
}
