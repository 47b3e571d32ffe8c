/* record_format.c - see record_format.h. */
#include "controller/cli/records/record_format.h"

#include <stdio.h>
#include <time.h>

enum field_encoding { ENCODING_RAW, ENCODING_HEX, ENCODING_BASE64 };

struct record_format_part {
	char letter; /* 0: a literal */
	enum field_encoding encoding;
	struct str literal;
};

static const char hex_digits[] = "0123456789abcdef";

/* ---- parsing --------------------------------------------------------------------------------- */

static char take_byte(struct str *rest)
{
	if (!rest->n)
		return '\0';
	rest->n--;
	return *rest->at++;
}

/* Returns -1 if the next byte is no hexadecimal digit. */
static int take_hex_digit(struct str *rest)
{
	char c = take_byte(rest);
	const char *found = c ? strchr(hex_digits, c >= 'A' && c <= 'F' ? c - 'A' + 'a' : c) : NULL;

	return found ? (int)(found - hex_digits) : -1;
}

/* Reads the escape after a backslash. */
static bool take_escape(struct str *rest, char *out)
{
	static const char letters[] = "nrt0\\", bytes[] = "\n\r\t\0\\";
	char letter = take_byte(rest);
	const char *found = memchr(letters, letter, sizeof(letters) - 1);
	int high, low;

	if (found) {
		*out = bytes[found - letters];
		return true;
	}
	if (letter != 'x')
		return false;
	high = take_hex_digit(rest);
	low = take_hex_digit(rest);
	*out = (char)(high * 16 + low);
	return high >= 0 && low >= 0;
}

const char *record_format_unescape(struct arena *mem, struct str text, struct str *out)
{
	char *bytes = arena_must(mem, text.n + 1);
	size_t n = 0;

	for (; text.n; n++) {
		bytes[n] = take_byte(&text);
		if (bytes[n] == '\\' && !take_escape(&text, &bytes[n]))
			return "unknown escape; use \\n, \\r, \\t, \\0, \\\\ or \\xNN";
	}
	*out = (struct str){ bytes, n };
	return NULL;
}

/* Reads the field after a percent sign. */
static const char *take_field(struct str *rest, struct record_format_part *part)
{
	char letter = take_byte(rest);

	if (letter == '%') {
		part->literal = STR("%");
		return NULL;
	}
	if (!letter || !strchr("tpoTdkKsSvVh", letter))
		return "unknown field; use %t topic, %p partition, %o offset, %T timestamp, %d "
		       "date, "
		       "%k key, %s value, %K and %S their sizes, %h headers, or %%";
	part->letter = letter;
	if (!strchr("ksvh", letter))
		return NULL;
	if (str_skip_prefix(rest, STR("{hex}")))
		part->encoding = ENCODING_HEX;
	else if (str_skip_prefix(rest, STR("{base64}")))
		part->encoding = ENCODING_BASE64;
	else if (str_has_prefix(*rest, STR("{")))
		return "unknown encoding; use {hex} or {base64}, or \\x7b for a literal brace";
	return NULL;
}

const char *record_format_parse(struct arena *mem, struct str text, struct record_format *f)
{
	const char *problem = NULL;

	*f = (struct record_format){ .parts = arena_must(mem, (text.n + 1) * sizeof(*f->parts)) };
	while (text.n && !problem) {
		struct record_format_part *part = &f->parts[f->n_parts++];
		const char *percent = memchr(text.at, '%', text.n);
		struct str literal = { text.at, percent ? (size_t)(percent - text.at) : text.n };

		if (literal.n) {
			text = (struct str){ text.at + literal.n, text.n - literal.n };
			problem = record_format_unescape(mem, literal, &part->literal);
		} else {
			take_byte(&text);
			problem = take_field(&text, part);
		}
	}
	return problem;
}

bool record_format_has_text(const struct record_format *f, const char *letters)
{
	for (const struct record_format_part *p = f->parts; p < f->parts + f->n_parts; p++)
		if (p->letter && strchr(letters, p->letter) && p->encoding == ENCODING_RAW)
			return true;
	return false;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void write_hex(struct str s, struct byte_buffer *out)
{
	char *to = byte_buffer_reserve(out, 2 * s.n);

	for (size_t i = 0; i < s.n; i++) {
		*to++ = hex_digits[(uint8_t)s.at[i] >> 4];
		*to++ = hex_digits[(uint8_t)s.at[i] & 15];
	}
	out->n += 2 * s.n;
}

static void write_bytes(const struct record_format *f, enum field_encoding encoding, struct str s,
			struct byte_buffer *out)
{
	if (str_null(s))
		byte_buffer_add(out, f->null_text);
	else if (encoding == ENCODING_HEX)
		write_hex(s, out);
	else if (encoding == ENCODING_BASE64)
		byte_buffer_add_base64(out, s);
	else if (f->escapes_controls)
		byte_buffer_add_escaped(out, s, text_shown);
	else
		byte_buffer_add(out, s);
}

static void write_field(const struct record_format *f, enum field_encoding encoding,
			const struct topic_record *r, int which, struct byte_buffer *out)
{
	const struct decoded_field *d = record_get_decoded(r, which);

	if (!d || encoding != ENCODING_RAW) {
		write_bytes(f, encoding, which == RECORD_KEY ? r->key : r->value, out);
		return;
	}
	if (!d->is_json) {
		byte_buffer_add(out, STR("[schema "));
		byte_buffer_add(out, str_of(d->schema.id));
		byte_buffer_add(out, STR(": "));
		byte_buffer_add_escaped(out, str_of(d->schema.note), text_shown);
		byte_buffer_add(out, d->text.n ? STR("] ") : STR("]"));
	}
	write_bytes(f, encoding, d->text, out);
}

static void write_headers(const struct record_format *f, enum field_encoding encoding,
			  const struct topic_record *r, struct byte_buffer *out)
{
	for (size_t i = 0; i < r->n_headers; i++) {
		if (i)
			byte_buffer_add(out, STR(","));
		write_bytes(f, ENCODING_RAW, r->headers[i].key, out);
		byte_buffer_add(out, STR("="));
		write_bytes(f, encoding, r->headers[i].value, out);
	}
}

static void write_date(int64_t ms, struct byte_buffer *out)
{
	time_t seconds = (time_t)(ms / 1000);
	char date[64];
	struct tm tm;
	size_t n;

	if (ms < 0 || !gmtime_r(&seconds, &tm)) {
		byte_buffer_add(out, STR("-"));
		return;
	}
	n = strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(date + n, sizeof(date) - n, ".%03dZ", (int)(ms % 1000));
	byte_buffer_add(out, str_of(date));
}

static void write_size(struct str s, struct byte_buffer *out)
{
	byte_buffer_add_number(out, str_null(s) ? -1 : (int64_t)s.n);
}

void record_format_write(const struct record_format *f, const struct topic_record *r,
			 struct byte_buffer *out)
{
	for (size_t i = 0; i < f->n_parts; i++) {
		const struct record_format_part *part = &f->parts[i];

		switch (part->letter) {
		case 't': write_bytes(f, ENCODING_RAW, r->topic, out); break;
		case 'p': byte_buffer_add_number(out, r->partition); break;
		case 'o': byte_buffer_add_number(out, r->offset); break;
		case 'T': byte_buffer_add_number(out, r->timestamp_ms); break;
		case 'd': write_date(r->timestamp_ms, out); break;
		case 'k': write_field(f, part->encoding, r, RECORD_KEY, out); break;
		case 'K': write_size(r->key, out); break;
		case 's':
		case 'v': write_field(f, part->encoding, r, RECORD_VALUE, out); break;
		case 'S':
		case 'V': write_size(r->value, out); break;
		case 'h': write_headers(f, part->encoding, r, out); break;
		default: byte_buffer_add(out, part->literal);
		}
	}
}
