/* record_json.c - see record_json.h. */
#include "controller/cli/records/record_json.h"

#include "common/base/json_read.h"
#include "common/crypto/crypto.h"
#include "common/schema/codec.h"

#define JSON_VALUES_MAX 100000 /* in one line; bounds the memory of its tree */
#define NAME_SHOWN_MAX 40
#define BYTES_FORMS "a string, null or {\"base64\":\"...\"} with padded base64"

/* ---- writing --------------------------------------------------------------------------------- */

static void write_bytes(struct str s, struct byte_buffer *out)
{
	bool is_plain = true, is_binary = false;

	for (size_t i = 0; i < s.n && !is_binary; i++) {
		uint8_t c = (uint8_t)s.at[i];

		if (c >= ' ' && c < 0x7f && c != '"' && c != '\\')
			continue;
		is_plain = false;
		is_binary = c < ' ' && c != '\n' && c != '\r' && c != '\t';
	}
	if (str_null(s)) {
		byte_buffer_add(out, STR("null"));
	} else if (is_plain) {
		byte_buffer_add(out, STR("\""));
		byte_buffer_add(out, s);
		byte_buffer_add(out, STR("\""));
	} else if (!is_binary && str_is_utf8(s)) {
		byte_buffer_add_escaped(out, s, text_json);
	} else {
		byte_buffer_add(out, STR("{\"base64\":\""));
		byte_buffer_add_base64(out, s);
		byte_buffer_add(out, STR("\"}"));
	}
}

static void write_key_and_value(struct str key, struct str value, struct byte_buffer *out)
{
	byte_buffer_add(out, STR("\"key\":"));
	write_bytes(key, out);
	byte_buffer_add(out, STR(",\"value\":"));
	write_bytes(value, out);
}

static void write_schema(const struct decoded_field *d, struct byte_buffer *out)
{
	if (!d) {
		byte_buffer_add(out, STR("null"));
		return;
	}
	byte_buffer_add(out, STR("{\"id\":"));
	write_bytes(str_of(d->schema.id), out);
	byte_buffer_add(out, STR(",\"type\":"));
	write_bytes(str_of(d->schema.type), out);
	if (!d->is_json) {
		byte_buffer_add(out, STR(",\"error\":"));
		byte_buffer_add_escaped(out, str_of(d->schema.note), text_json);
		byte_buffer_add(out, STR(",\"text\":"));
		byte_buffer_add_escaped(out, d->text, text_json);
	}
	byte_buffer_add(out, STR("}"));
}

static void write_decoded(const struct topic_record *r, struct byte_buffer *out)
{
	for (int i = 0; i < RECORD_FIELDS; i++) {
		const struct decoded_field *d = record_get_decoded(r, i);
		bool is_key = i == RECORD_KEY;

		byte_buffer_add(out, is_key ? STR("\"key\":") : STR(",\"value\":"));
		if (d && d->is_json)
			byte_buffer_add(out, d->text);
		else
			write_bytes(is_key ? r->key : r->value, out);
		byte_buffer_add(out, is_key ? STR(",\"key_schema\":") : STR(",\"value_schema\":"));
		write_schema(d, out);
	}
}

void record_json_write(const struct topic_record *r, struct byte_buffer *out)
{
	byte_buffer_add(out, STR("{\"topic\":"));
	write_bytes(r->topic, out);
	byte_buffer_add(out, STR(",\"partition\":"));
	byte_buffer_add_number(out, r->partition);
	byte_buffer_add(out, STR(",\"offset\":"));
	byte_buffer_add_number(out, r->offset);
	byte_buffer_add(out, STR(",\"timestamp\":"));
	if (r->timestamp_ms < 0)
		byte_buffer_add(out, STR("null"));
	else
		byte_buffer_add_number(out, r->timestamp_ms);
	byte_buffer_add(out, STR(","));
	if (r->decoded)
		write_decoded(r, out);
	else
		write_key_and_value(r->key, r->value, out);
	byte_buffer_add(out, STR(",\"headers\":["));
	for (size_t i = 0; i < r->n_headers; i++) {
		byte_buffer_add(out, i ? STR(",{") : STR("{"));
		write_key_and_value(r->headers[i].key, r->headers[i].value, out);
		byte_buffer_add(out, STR("}"));
	}
	byte_buffer_add(out, STR("]}"));
}

/* ---- parsing --------------------------------------------------------------------------------- */

/* An absent member counts as null. */
static bool read_bytes(struct arena *mem, const struct json_value *v, struct str *out)
{
	const struct json_value *encoded = json_member(v, "base64");

	*out = (struct str){ 0 };
	if (!v || v->kind == JSON_NULL)
		return true;
	if (v->kind == JSON_TEXT) {
		*out = v->text;
		return true;
	}
	return encoded && v->n == 1 && encoded->kind == JSON_TEXT &&
	       base64_read(mem, encoded->text, out);
}

/* An absent member and null give -1. */
static bool read_number(const struct json_value *v, int64_t max, int64_t *out)
{
	*out = -1;
	if (!v || v->kind == JSON_NULL)
		return true;
	*out = v->number;
	return v->kind == JSON_INT && v->number >= 0 && v->number <= max;
}

static bool read_header(struct arena *mem, const struct json_value *v,
			struct topic_record_header *h)
{
	const struct json_value *key = json_member(v, "key"), *value = json_member(v, "value");

	return key && value && v->n == 2 && read_bytes(mem, key, &h->key) && !str_null(h->key) &&
	       read_bytes(mem, value, &h->value);
}

/* Takes a list of {"key":...,"value":...}, or an object of values by name. */
static bool read_headers(struct arena *mem, const struct json_value *v, struct topic_record *r)
{
	struct topic_record_header *headers;

	if (!v || v->kind == JSON_NULL)
		return true;
	if (v->kind != JSON_LIST && v->kind != JSON_OBJECT)
		return false;
	r->headers = headers = arena_must(mem, ((size_t)v->n + 1) * sizeof(*headers));
	for (const struct json_value *one = v->first; one; one = one->next) {
		struct topic_record_header *h = &headers[r->n_headers++];

		h->key = one->key;
		if (v->kind == JSON_LIST ? !read_header(mem, one, h)
					 : !read_bytes(mem, one, &h->value))
			return false;
	}
	return true;
}

/* Strict, because a misspelled or missing "value" would otherwise write a tombstone. */
static const char *check_members(struct arena *mem, const struct json_value *object)
{
	static const char *const names[] = { "key",       "value",      "headers",
					     "partition", "timestamp",  "topic",
					     "offset",    "key_schema", "value_schema" };
	bool is_seen[ARRAY_LEN(names)] = { false };

	for (const struct json_value *m = object->first; m; m = m->next) {
		size_t i = 0;

		while (i < ARRAY_LEN(names) && !str_eq(m->key, str_of(names[i])))
			i++;
		if (i == ARRAY_LEN(names))
			return arena_printf(
				       mem,
				       "unknown field \"%.*s\"; a record has key, value, headers, "
				       "partition and timestamp. To send each line as a value, "
				       "omit --input",
				       (int)size_min(m->key.n, NAME_SHOWN_MAX), m->key.at)
				.at;
		if (is_seen[i])
			return arena_printf(mem, "\"%s\" appears twice", names[i]).at;
		is_seen[i] = true;
	}
	return json_member(object, "value")
		       ? NULL
		       : "\"value\" is missing; a tombstone has \"value\":null";
}

/* In a copy, decoded JSON must not be taken for bytes, nor bytes for JSON. */
static const char *read_field(struct arena *mem, const struct json_value *object, int which,
			      unsigned json_fields, struct str *out)
{
	const char *name = which == RECORD_KEY ? "key" : "value";
	const struct json_value *v = json_member(object, name);
	const struct json_value *schema =
		json_member(object, which == RECORD_KEY ? "key_schema" : "value_schema");
	bool was_decoded = schema && schema->kind != JSON_NULL && !json_member(schema, "error");
	bool is_json = json_fields >> which & 1;

	if (!v || (v->kind == JSON_NULL && !was_decoded))
		return NULL;
	if (was_decoded && !is_json)
		return arena_printf(mem,
				    "the %s was decoded; encode it with --%s-schema, or copy "
				    "without --decode",
				    name, name)
			.at;
	if (schema && !was_decoded && is_json)
		return arena_printf(mem, "the %s was not decoded, so --%s-schema cannot encode it",
				    name, name)
			.at;
	if (is_json)
		*out = v->source;
	else if (!read_bytes(mem, v, out))
		return arena_printf(mem, "\"%s\" must be " BYTES_FORMS, name).at;
	return NULL;
}

static const char *read_members(struct arena *mem, const struct json_value *v, unsigned json_fields,
				struct topic_record *r)
{
	int64_t partition;
	const char *problem;

	if ((problem = read_field(mem, v, RECORD_KEY, json_fields, &r->key)) ||
	    (problem = read_field(mem, v, RECORD_VALUE, json_fields, &r->value)))
		return problem;
	if (!read_headers(mem, json_member(v, "headers"), r))
		return "\"headers\" must be like [{\"key\":\"name\",\"value\":\"text\"}] or "
		       "{\"name\":\"text\"}";
	if (!read_number(json_member(v, "timestamp"), INT64_MAX, &r->timestamp_ms))
		return "\"timestamp\" must be a whole number of milliseconds since 1970";
	if (!read_number(json_member(v, "partition"), INT32_MAX, &partition))
		return "\"partition\" must be a whole number, 0 or more";
	r->partition = (int32_t)partition;
	return NULL;
}

const char *record_json_parse(struct arena *mem, struct str line, unsigned json_fields,
			      struct topic_record *r)
{
	struct json_value *v;
	const char *problem;
	enum err e;
	size_t at;

	*r = (struct topic_record){ .partition = -1, .offset = -1, .timestamp_ms = -1 };
	if (!str_is_utf8(line))
		return "not UTF-8; convert the input with iconv, or write binary data as "
		       "{\"base64\":\"...\"}";
	e = json_read_nested(mem, line, JSON_VALUES_MAX,
			     json_fields ? SCHEMA_DEPTH_MAX + 2 : JSON_NEST_MAX, &v, &at);
	if (e == ERR_LIMIT)
		return arena_printf(mem, "more than %d JSON values", JSON_VALUES_MAX).at;
	if (e)
		return arena_printf(mem, "invalid JSON at byte %zu; write one object per line",
				    at + 1)
			.at;
	if (v->kind != JSON_OBJECT)
		return "not a JSON object; write one like {\"key\":\"k\",\"value\":\"v\"} per line";
	problem = check_members(mem, v);
	return problem ? problem : read_members(mem, v, json_fields, r);
}
