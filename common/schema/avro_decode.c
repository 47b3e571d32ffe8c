/* avro_decode.c - converts Avro's binary encoding to JSON.
 *
 * Every value writes at least one byte, and a full output ends the walk.  That bounds the time,
 * even for an array that claims 2^62 nulls. */
#include "common/schema/avro.h"

#include <inttypes.h>

#include "common/base/varint.h"

struct decoder {
	struct value_walk walk;
	struct str rest;
	struct text *out;
	int depth;
};

static bool decode_value(struct decoder *, const struct avro_type *, const struct value_path *);

static bool read_fixed(struct decoder *d, uint64_t n, struct str *bytes,
		       const struct value_path *at)
{
	*bytes = (struct str){ d->rest.at, n };
	if (n > d->rest.n)
		return walk_reject(&d->walk, at, "the record is truncated");
	d->rest = (struct str){ d->rest.at + n, d->rest.n - n };
	return true;
}

static bool read_long(struct decoder *d, int64_t *v, const struct value_path *at)
{
	size_t n = varlong_get((const uint8_t *)d->rest.at, d->rest.n, v);

	d->rest = (struct str){ d->rest.at + n, d->rest.n - n };
	return n || walk_reject(&d->walk, at,
				d->rest.n < VARLONG_MAX ? "the record is truncated"
							: "a number has over 64 bits");
}

static bool read_bytes(struct decoder *d, struct str *bytes, const struct value_path *at)
{
	int64_t n;

	return read_long(d, &n, at) &&
	       (n >= 0 || walk_reject(&d->walk, at, "the length is negative")) &&
	       read_fixed(d, (uint64_t)n, bytes, at);
}

static const struct avro_member *read_member(struct decoder *d, const struct avro_type *t,
					     const struct value_path *at)
{
	int64_t i;

	if (!read_long(d, &i, at))
		return NULL;
	if ((uint64_t)i < t->n_members)
		return &t->members[i];
	walk_reject(&d->walk, at, "%s has no index %" PRId64, t->name.at, i);
	return NULL;
}

static bool open_nested(struct decoder *d, char bracket, const struct value_path *at)
{
	json_put_char(d->out, bracket);
	return ++d->depth <= SCHEMA_DEPTH_MAX ||
	       walk_reject(&d->walk, at, "nested deeper than %d levels", SCHEMA_DEPTH_MAX);
}

static bool close_nested(struct decoder *d, char bracket)
{
	json_put_char(d->out, bracket);
	d->depth--;
	return true;
}

/* ---- scalars ------------------------------------------------------------------------------- */

static bool put_time(struct text *out, const struct avro_time *time, int64_t v)
{
	int64_t per_second = NANOS_PER_SECOND / time->unit_nanos;
	struct json_time parts = { 0 };

	if (per_second == 0) {
		parts.seconds = v * (time->unit_nanos / NANOS_PER_SECOND);
	} else {
		int64_t rest = v % per_second;

		parts.seconds = v / per_second - (rest < 0);
		parts.nanos = (int32_t)((rest < 0 ? rest + per_second : rest) * time->unit_nanos);
	}
	return json_put_time(out, time->form, parts);
}

static bool decode_integer(struct decoder *d, const struct avro_type *t,
			   const struct value_path *at)
{
	int64_t v;

	if (!read_long(d, &v, at))
		return false;
	if (t->kind == AVRO_INT && v != (int32_t)v)
		return walk_reject(&d->walk, at, "%" PRId64 " does not fit an int", v);
	if (!t->time || !put_time(d->out, t->time, v))
		json_put_i64(d->out, v);
	return true;
}

static bool decode_real(struct decoder *d, bool is_float, const struct value_path *at)
{
	union {
		float narrow;
		double wide;
	} v;
	struct str bytes;

	if (!read_fixed(d, is_float ? sizeof(v.narrow) : sizeof(v.wide), &bytes, at))
		return false;
	memcpy(&v, bytes.at, bytes.n);
	if (is_float)
		json_put_float(d->out, v.narrow);
	else
		json_put_double(d->out, v.wide);
	return true;
}

static bool decode_boolean(struct decoder *d, const struct value_path *at)
{
	struct str byte;

	if (!read_fixed(d, 1, &byte, at))
		return false;
	text_str(d->out, byte.at[0] ? STR("true") : STR("false"));
	return (uint8_t)byte.at[0] <= 1 || walk_reject(&d->walk, at, "a boolean is not 0 or 1");
}

static bool decode_string(struct decoder *d, struct str *s, const struct value_path *at)
{
	if (!read_bytes(d, s, at))
		return false;
	json_put_string(d->out, *s);
	return str_is_utf8(*s) || walk_reject(&d->walk, at, "the string is not UTF-8");
}

static void put_uuid(struct text *out, struct str bytes)
{
	static const char digits[] = "0123456789abcdef";

	json_put_char(out, '"');
	for (size_t i = 0; i < bytes.n; i++) {
		if (avro_uuid_has_dash(i))
			json_put_char(out, '-');
		json_put_char(out, digits[(uint8_t)bytes.at[i] >> 4]);
		json_put_char(out, digits[bytes.at[i] & 15]);
	}
	json_put_char(out, '"');
}

static bool put_bytes(struct decoder *d, const struct avro_type *t, struct str bytes,
		      const struct value_path *at)
{
	/* Some serializers exceed the schema's precision, and their records must be readable. */
	if (t->logical == AVRO_DECIMAL)
		return json_put_decimal(d->out, bytes, t->scale) ||
		       walk_reject(&d->walk, at, "the decimal has over %d digits",
				   DECIMAL_DIGITS_MAX);
	if (t->logical == AVRO_DURATION) {
		uint32_t parts[3];

		if (!open_nested(d, '{', at))
			return false;
		memcpy(parts, bytes.at, sizeof(parts));
		text_printf(d->out, "\"months\":%u,\"days\":%u,\"milliseconds\":%u", parts[0],
			    parts[1], parts[2]);
		return close_nested(d, '}');
	}
	if (t->logical == AVRO_UUID)
		put_uuid(d->out, bytes);
	else
		json_put_base64(d->out, bytes);
	return true;
}

/* ---- nested values ------------------------------------------------------------------------- */

static bool decode_member(struct decoder *d, const struct avro_member *m,
			  const struct value_path *at)
{
	json_put_string(d->out, m->name);
	json_put_char(d->out, ':');
	return decode_value(d, m->type, at);
}

static bool decode_fields(struct decoder *d, const struct avro_type *t, const struct value_path *at)
{
	for (size_t i = 0; i < t->n_members; i++) {
		struct value_path field = { at, t->members[i].name, 0 };

		if (i)
			json_put_char(d->out, ',');
		if (!decode_member(d, &t->members[i], &field))
			return false;
	}
	return true;
}

/* A negative count is followed by the block's size. */
static bool read_block_count(struct decoder *d, uint64_t *count, const struct value_path *at)
{
	int64_t n, size;

	if (!read_long(d, &n, at))
		return false;
	*count = n < 0 ? 0 - (uint64_t)n : (uint64_t)n;
	return n >= 0 || read_long(d, &size, at);
}

static bool decode_items(struct decoder *d, const struct avro_type *t, const struct value_path *at)
{
	struct value_path item = { .parent = at };

	for (uint64_t left = 0; left || read_block_count(d, &left, at); left--, item.index++) {
		if (left == 0)
			return true;
		if (item.index)
			json_put_char(d->out, ',');
		if (t->kind == AVRO_MAP) {
			if (!decode_string(d, &item.key, at))
				return false;
			json_put_char(d->out, ':');
		}
		if (!decode_value(d, t->items, &item))
			return false;
	}
	return false;
}

static bool decode_union(struct decoder *d, const struct avro_type *t, const struct value_path *at)
{
	const struct avro_member *m = read_member(d, t, at), **plain = t->plain_branch;
	struct str rest = d->rest;
	size_t start = d->out->n;

	if (!m)
		return false;
	if (m == plain[JSON_NULL] || m == plain[JSON_BOOL] || m == plain[JSON_LIST] ||
	    m == plain[JSON_OBJECT])
		return decode_value(d, m->type, at);
	/* A double or a time is a number or a string, depending on its value. */
	if (m == plain[JSON_INT] || m == plain[JSON_TEXT]) {
		if (!decode_value(d, m->type, at) || d->out->cut)
			return false;
		if (m == plain[d->out->at[start] == '"' ? JSON_TEXT : JSON_INT])
			return true;
		d->rest = rest;
		d->out->n = start;
	}
	return open_nested(d, '{', at) && decode_member(d, m, at) && close_nested(d, '}');
}

static bool decode_value(struct decoder *d, const struct avro_type *t, const struct value_path *at)
{
	const struct avro_member *symbol;
	struct str bytes;

	if (d->out->cut)
		return false;
	switch (t->kind) {
	case AVRO_NULL: text_str(d->out, STR("null")); return true;
	case AVRO_BOOLEAN: return decode_boolean(d, at);
	case AVRO_INT:
	case AVRO_LONG: return decode_integer(d, t, at);
	case AVRO_FLOAT:
	case AVRO_DOUBLE: return decode_real(d, t->kind == AVRO_FLOAT, at);
	case AVRO_BYTES: return read_bytes(d, &bytes, at) && put_bytes(d, t, bytes, at);
	case AVRO_STRING: return decode_string(d, &bytes, at);
	case AVRO_FIXED: return read_fixed(d, t->size, &bytes, at) && put_bytes(d, t, bytes, at);
	case AVRO_ENUM:
		if ((symbol = read_member(d, t, at)))
			json_put_string(d->out, symbol->name);
		return symbol != NULL;
	case AVRO_RECORD:
		return open_nested(d, '{', at) && decode_fields(d, t, at) && close_nested(d, '}');
	case AVRO_ARRAY:
		return open_nested(d, '[', at) && decode_items(d, t, at) && close_nested(d, ']');
	case AVRO_MAP:
		return open_nested(d, '{', at) && decode_items(d, t, at) && close_nested(d, '}');
	case AVRO_UNION: return decode_union(d, t, at);
	}
	UNREACHABLE();
}

enum err avro_decode(const struct schema_call *call, struct str payload)
{
	struct decoder d = { .walk.why = call->why, .rest = payload, .out = call->out };
	const struct avro_type *root = call->schema;
	bool ok;

	if (root->kind == AVRO_BYTES) /* Confluent's serializers omit the length here */
		ok = put_bytes(&d, root, payload, NULL);
	else if ((ok = decode_value(&d, root, NULL)) && d.rest.n)
		ok = walk_reject(&d.walk, NULL, "the value ends at byte %zu of %zu",
				 payload.n - d.rest.n, payload.n);
	return walk_finish(call, ok ? ERR_OK : ERR_CORRUPT);
}
