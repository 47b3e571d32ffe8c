#include "broker/http/text/field_text.h"

#include <stdio.h>

#include "common/base/endian.h"

#define INTEGER_BYTES 24

static bool is_text(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if ((uint8_t)s.at[i] < ' ' && (s.at[i] < '\t' || s.at[i] > '\r'))
			return false;
	return str_is_utf8(s);
}

/* As Kafka's IntegerSerializer and LongSerializer write them. */
static bool format_integer_key(const struct schema_field *f, char out[INTEGER_BYTES])
{
	struct str s = f->bytes;

	if (!f->is_key || (s.n != 4 && s.n != 8) || !str_null(f->id_header) || is_text(s))
		return false;
	snprintf(out, INTEGER_BYTES, "%lld",
		 s.n == 4 ? (int32_t)load_be32(s.at) : (long long)load_be64(s.at));
	return true;
}

bool field_text_matches(struct schema_registry *registry, const struct schema_field *f,
			struct text_search *search, bool *is_undecoded)
{
	char integer[INTEGER_BYTES];
	bool is_integer = format_integer_key(f, integer);
	struct schema_decoded d;

	schema_registry_decode(registry, f, &d);
	*is_undecoded |= d.id[0] && str_null(d.json) && !is_integer;
	return text_search_matches(search, d.json) ||
	       (is_integer && text_search_matches(search, str_of(integer)));
}

static struct str truncate_text(struct str s, size_t max)
{
	size_t n = size_min(s.n, max);

	while (n < s.n && n + 3 > max && (s.at[n] & 0xc0) == 0x80)
		n--;
	return (struct str){ s.at, n };
}

static void put_text(struct json *j, const char *format, struct str s, size_t max)
{
	json_str(j, "format", str_of(format));
	json_str(j, "text", truncate_text(s, max));
	json_bool(j, "truncated", s.n > max);
}

static void put_hex(struct json *j, struct str s, size_t max)
{
	static const char digits[] = "0123456789abcdef";
	size_t n = size_min(s.n, max);
	char *hex = mem_alloc(3 * n + 1);

	for (size_t i = 0; i < n; i++) {
		hex[3 * i] = ' ';
		hex[3 * i + 1] = digits[(uint8_t)s.at[i] >> 4];
		hex[3 * i + 2] = digits[s.at[i] & 15];
	}
	json_str(j, "hex", str_trim(str_of(hex)));
	mem_free(hex);
}

static void put_readable_parts(struct json *j, struct str payload, size_t max)
{
	size_t cap = size_min(payload.n, 2 * max) + 1;
	struct text t;

	text_init(&t, mem_alloc(cap), cap);
	schema_add_readable_text(&t, payload);
	put_text(j, "undecoded", (struct str){ t.at, t.n }, max);
	mem_free(t.at);
}

void field_text_put_plain(struct json *j, struct str bytes, size_t max)
{
	if (is_text(truncate_text(bytes, max))) {
		put_text(j, "text", bytes, max);
		return;
	}
	json_str(j, "format", STR("binary"));
	json_bool(j, "truncated", bytes.n > max);
	put_hex(j, bytes, max);
}

void field_text_put(struct json *j, struct schema_registry *registry, const struct schema_field *f,
		    size_t max)
{
	char integer[INTEGER_BYTES];
	struct schema_decoded d;

	schema_registry_decode(registry, f, &d);
	if (d.id[0])
		json_str(j, "schema_id", str_of(d.id));
	if (d.note[0])
		json_str(j, "note", str_of(d.note));
	if (!str_null(d.json)) {
		put_text(j, d.type, d.json, max);
	} else if (format_integer_key(f, integer)) {
		put_text(j, f->bytes.n == 4 ? "int32" : "int64", str_of(integer), max);
		put_hex(j, f->bytes, max);
	} else if (d.id[0]) {
		put_readable_parts(j, d.payload, max);
		put_hex(j, f->bytes, max);
	} else {
		field_text_put_plain(j, f->bytes, max);
	}
}
