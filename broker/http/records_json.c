/* records_json.c - see records_json.h. */
#include "broker/http/records_json.h"

#include "broker/http/text/field_text.h"
#include "common/crypto/crypto.h"
#include "common/wire/batch.h"
#include "common/wire/codec.h"

#define PAGE_BYTES (1u << 20)
#define VALUE_BYTES ((size_t)16 << 10)
#define KEY_BYTES ((size_t)1 << 10) /* and of a header's parts */
#define HEADERS_MAX 32
#define PLAIN_BYTES_MAX ((size_t)32 << 20) /* of a batch, decompressed; and enough for one page */

struct reading {
	struct json *j;
	struct arena *mem;
	struct records_json *x;
	struct codec_state *codecs;
	struct codec_buf plain;
	struct text_search search;
};

static bool has_room(const struct reading *r)
{
	const struct records_decoding *d = &r->x->decoding;

	if (d->is_due && r->x->n_scanned > 0 && d->is_due(d->arg))
		return false;
	return r->x->count > 0 && r->x->from < r->x->to && writer_at(r->j->w) < PAGE_BYTES;
}

static struct schema_field get_field(const struct reading *r, const struct record *one, bool is_key)
{
	struct schema_field f = { .topic = r->x->decoding.topic,
				  .is_key = is_key,
				  .bytes = is_key ? one->key : one->value };
	struct header_walk headers;
	struct str key, value;

	header_walk_init(&headers, one);
	while (header_walk_next(&headers, &key, &value))
		if (str_eq(key, is_key ? STR("__key_schema_id") : STR("__value_schema_id")))
			f.id_header = value;
	return f;
}

/* `field` is NULL for the parts of a header. */
static void put_bytes(struct reading *r, const char *key, struct str s, size_t max,
		      const struct schema_field *field)
{
	if (str_null(s)) {
		json_str(r->j, key, s);
		return;
	}
	json_object(r->j, key);
	json_i64(r->j, "bytes", (int64_t)s.n);
	json_str(r->j, "base64", base64_of(r->mem, (struct str){ s.at, size_min(s.n, max) }));
	if (r->x->decoding.is_on && field)
		field_text_put(r->j, r->x->decoding.registry, field, max);
	else if (r->x->decoding.is_on)
		field_text_put_plain(r->j, s, max);
	json_close(r->j);
}

static void put_record(struct reading *r, const struct record *one, bool is_aborted)
{
	struct schema_field key_field = get_field(r, one, true),
			    value_field = get_field(r, one, false);
	struct header_walk headers;
	struct str key, value;

	json_object(r->j, NULL);
	json_i64(r->j, "offset", one->offset);
	json_i64(r->j, "time_ms", one->timestamp_ms);
	json_bool(r->j, "aborted", is_aborted);
	put_bytes(r, "key", one->key, KEY_BYTES, &key_field);
	put_bytes(r, "value", one->value, VALUE_BYTES, &value_field);
	json_array(r->j, "headers");
	header_walk_init(&headers, one);
	for (int i = 0; i < HEADERS_MAX && header_walk_next(&headers, &key, &value); i++) {
		json_object(r->j, NULL);
		put_bytes(r, "key", key, KEY_BYTES, NULL);
		put_bytes(r, "value", value, KEY_BYTES, NULL);
		json_close(r->j);
	}
	json_close(r->j);
	json_close(r->j);
	r->x->count--;
}

static bool search_decoded(struct reading *r, const struct record *one)
{
	struct schema_field key = get_field(r, one, true), value = get_field(r, one, false);
	struct schema_registry *registry = r->x->decoding.registry;
	bool is_undecoded = false;
	bool is_in_key = field_text_matches(registry, &key, &r->search, &is_undecoded);
	bool is_in_value = field_text_matches(registry, &value, &r->search, &is_undecoded);

	r->x->n_undecoded += is_undecoded;
	return is_in_key || is_in_value;
}

static bool is_match(struct reading *r, const struct record *one)
{
	struct header_walk headers;
	struct str key, value;

	if (text_search_matches(&r->search, one->key) ||
	    text_search_matches(&r->search, one->value))
		return true;
	header_walk_init(&headers, one);
	while (header_walk_next(&headers, &key, &value))
		if (text_search_matches(&r->search, key) || text_search_matches(&r->search, value))
			return true;
	return false;
}

static void put_unread(struct reading *r, const struct batch *b, enum err e)
{
	json_object(r->j, NULL);
	json_i64(r->j, "offset", i64_max(b->base_offset, r->x->from));
	json_i64(r->j, "time_ms", b->max_timestamp_ms);
	json_str(r->j, "error",
		 e == ERR_LIMIT ? STR("this batch is too large to be shown: use a consumer")
				: STR("this batch cannot be read"));
	json_close(r->j);
	r->x->count--;
}

/* As a consumer does it: from a transaction's first offset to its producer's next marker. */
static bool is_aborted(struct records_json *x, const struct batch *b)
{
	for (int32_t i = 0; (b->attributes & BATCH_TRANSACTIONAL) && i < x->n_aborted; i++) {
		if (x->aborted[i].producer_id != b->producer_id ||
		    x->aborted[i].first_offset > batch_last_offset(b))
			continue;
		if (b->attributes & BATCH_CONTROL)
			x->aborted[i] = x->aborted[--x->n_aborted];
		return true;
	}
	return false;
}

/* False: the page is full before the batch's end. */
static bool put_batch(struct reading *r, const struct batch *b, bool aborted)
{
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)b->size - BATCH_HEADER_BYTES };
	int codec = b->attributes & BATCH_CODEC_MASK;
	struct record_walk walk;
	struct record one;

	if (codec != CODEC_NONE) {
		enum err e = codec_decompress(r->codecs, codec, body, &r->plain);

		r->x->plain_bytes += e ? PLAIN_BYTES_MAX : r->plain.n;
		if (e || r->plain.n == 0) {
			put_unread(r, b, e);
			return true;
		}
		body = (struct str){ (const char *)r->plain.at, r->plain.n };
	}
	record_walk_init(&walk, b, (const uint8_t *)body.at, body.n);
	while (record_walk_next(&walk, &one)) {
		if (one.offset < r->x->from)
			continue;
		r->x->from = one.offset;
		if (!has_room(r))
			return false;
		if (b->attributes & BATCH_LOG_APPEND_TIME)
			one.timestamp_ms = b->max_timestamp_ms;
		r->x->n_scanned++;
		if ((r->x->decoding.is_on && search_decoded(r, &one)) || is_match(r, &one))
			put_record(r, &one, aborted);
	}
	if (walk.bad)
		put_unread(r, b, ERR_CORRUPT);
	return true;
}

void records_json_put(struct json *j, struct arena *mem, struct records_json *x)
{
	struct reading r = {
		.j = j, .mem = mem, .x = x, .codecs = codec_state_new(), .search.text = x->text
	};
	const uint8_t *at = (const uint8_t *)x->batches.at;
	int64_t left = (int64_t)x->batches.n;
	struct batch b;

	codec_buf_init(&r.plain, PLAIN_BYTES_MAX);
	while (has_room(&r) && x->plain_bytes < PLAIN_BYTES_MAX &&
	       batch_view(&b, at, left) == BATCH_OK && b.size <= left) {
		bool aborted = is_aborted(x, &b);

		if (!(b.attributes & BATCH_CONTROL) && b.n_records > 0 &&
		    !put_batch(&r, &b, aborted))
			break;
		x->from = i64_max(x->from, batch_last_offset(&b) + 1);
		at += b.size;
		left -= b.size;
	}
	text_search_fini(&r.search);
	codec_buf_fini(&r.plain);
	codec_state_free(r.codecs);
}
