/* json_read.c - see json_read.h.  RFC 8259, by recursive descent.  A depth limit bounds the stack,
 * whatever somebody hands us. */
#include "common/base/json_read.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

#include <stdlib.h>

#define WHOLE_MAX 9007199254740992.0 /* 2^53: up to here a double is exact */

struct read {
	struct arena *mem;
	const char *text;
	size_t n, at;
	int depth_left;
	size_t values_left;
	bool allows_nul, is_strict;
};

static enum err read_value(struct read *, struct json_value *);

static void skip_blanks(struct read *r)
{
	/* strchr finds the NUL that ends its list, too. */
	while (r->at < r->n && strchr(" \t\r\n", r->text[r->at]) && r->text[r->at])
		r->at++;
}

static bool take(struct read *r, char c)
{
	skip_blanks(r);
	if (r->at == r->n || r->text[r->at] != c)
		return false;
	r->at++;
	return true;
}

static bool take_word(struct read *r, const char *word)
{
	size_t n = strlen(word);

	if (r->n - r->at < n || memcmp(r->text + r->at, word, n) != 0)
		return false;
	r->at += n;
	return true;
}

static enum err read_document(struct read r, struct json_value **out, size_t *at)
{
	enum err e;

	*out = arena_alloc(r.mem, sizeof(**out));
	e = *out ? read_value(&r, *out) : ERR_LIMIT;
	skip_blanks(&r);
	if (!e && r.at < r.n)
		e = ERR_CORRUPT;
	*at = r.at;
	return e;
}

enum err json_read(struct arena *mem, struct str text, struct json_value **out, size_t *at)
{
	struct read r = { mem, text.at, text.n, 0, JSON_NEST_MAX, SIZE_MAX, false, false };

	return read_document(r, out, at);
}

enum err json_read_data(struct arena *mem, struct str text, size_t values_max,
			struct json_value **out, size_t *at)
{
	return json_read_nested(mem, text, values_max, JSON_NEST_MAX, out, at);
}

enum err json_read_nested(struct arena *mem, struct str text, size_t values_max, int depth_max,
			  struct json_value **out, size_t *at)
{
	struct read r = { mem, text.at, text.n, 0, depth_max, values_max, true, false };

	return read_document(r, out, at);
}

enum err json_read_strict(struct arena *mem, struct str text, int depth_max,
			  struct json_value **out, size_t *at)
{
	struct read r = { mem, text.at, text.n, 0, depth_max, SIZE_MAX, true, true };

	return read_document(r, out, at);
}

const struct json_value *json_member(const struct json_value *v, const char *key)
{
	const struct json_value *m = v && v->kind == JSON_OBJECT ? v->first : NULL;

	while (m && !str_eq(m->key, str_of(key)))
		m = m->next;
	return m;
}

/* ---- texts --------------------------------------------------------------------------------- */

static enum err read_hex(struct read *r, uint32_t *out)
{
	*out = 0;
	for (int i = 0; i < 4; i++) {
		static const char digits[] = "0123456789abcdef0123456789ABCDEF";
		const char *d =
			r->at < r->n && r->text[r->at] ? strchr(digits, r->text[r->at]) : NULL;

		if (!d)
			return ERR_CORRUPT;
		*out = *out * 16 + (uint32_t)(d - digits) % 16;
		r->at++;
	}
	return ERR_OK;
}

/* A character beyond the first 65,536 is two escapes.  Half of such a pair is no character. */
static enum err read_character(struct read *r, uint32_t *code)
{
	uint32_t low;

	if (read_hex(r, code))
		return ERR_CORRUPT;
	if (*code < 0xd800 || *code > 0xdfff)
		return ERR_OK;
	if (!take_word(r, "\\u") || read_hex(r, &low) || !utf16_is_pair(*code, low))
		return ERR_CORRUPT;
	*code = utf16_pair(*code, low);
	return ERR_OK;
}

static enum err read_escape(struct read *r, char **to)
{
	static const char from[] = "\"\\/bfnrt", into[] = "\"\\/\b\f\n\r\t";
	char c = r->at < r->n ? r->text[r->at++] : '\0';
	const char *found = c ? strchr(from, c) : NULL;
	uint32_t code;
	enum err e;

	if (found) {
		*(*to)++ = into[found - from];
		return ERR_OK;
	}
	if (c != 'u')
		return ERR_CORRUPT;
	if ((e = read_character(r, &code)))
		return e;
	/* A NUL would end the text early: "orders\u0000x" is not orders. */
	if (code == 0 && !r->allows_nul)
		return ERR_CORRUPT;
	*to = utf8_put(*to, code);
	return ERR_OK;
}

/* The bytes up to the closing quote.  What is escaped grows shorter: that is room enough. */
static size_t length_of(const struct read *r)
{
	size_t n = 0;

	while (r->at + n < r->n && r->text[r->at + n] != '"')
		n += r->text[r->at + n] == '\\' ? 2 : 1;
	return n;
}

static enum err read_text(struct read *r, struct str *out)
{
	char *memory, *to;
	enum err e = ERR_OK;

	if (!take(r, '"'))
		return ERR_CORRUPT;
	memory = to = arena_alloc(r->mem, length_of(r) + 1);
	if (!memory)
		return ERR_LIMIT;
	while (!e && r->at < r->n && r->text[r->at] != '"') {
		char c = r->text[r->at++];

		if ((unsigned char)c < 0x20)
			e = ERR_CORRUPT;
		else if (c == '\\')
			e = read_escape(r, &to);
		else
			*to++ = c;
	}
	if (e || r->at == r->n)
		return ERR_CORRUPT;
	r->at++;
	*out = (struct str){ memory, (size_t)(to - memory) };
	return r->is_strict && !str_is_utf8(*out) ? ERR_CORRUPT : ERR_OK;
}

/* ---- values -------------------------------------------------------------------------------- */

/* Tables and scripts write 1.0 where they mean 1. */
static enum err read_real(struct json_value *v)
{
	char *end;
	double d = strtod(v->text.at, &end);

	if (v->text.n == 0 || end != v->text.at + v->text.n || end[-1] < '0' || end[-1] > '9')
		return ERR_CORRUPT;
	v->kind = JSON_REAL;
	if (d > -WHOLE_MAX && d < WHOLE_MAX && (double)(int64_t)d == d) {
		v->kind = JSON_INT;
		v->number = (int64_t)d;
	}
	return ERR_OK;
}

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* strtod also accepts 01, -.5 and 1.e3. */
static bool has_strict_digits(const char *number)
{
	const char *first = number + (number[0] == '-'), *point = strchr(number, '.');

	return is_digit(first[0]) && !(first[0] == '0' && is_digit(first[1])) &&
	       (!point || is_digit(point[1]));
}

static enum err read_number(struct read *r, struct json_value *v)
{
	size_t from = r->at;
	char *copy;

	v->kind = JSON_INT;
	while (r->at < r->n && r->text[r->at] && strchr("+-.eE0123456789", r->text[r->at]))
		r->at++;
	if (!(copy = arena_alloc(r->mem, r->at - from + 1)))
		return ERR_LIMIT;
	v->text = (struct str){ memcpy(copy, r->text + from, r->at - from), r->at - from };
	if (v->text.n > 0 && strchr("-0123456789", v->text.at[0]) &&
	    (!r->is_strict || has_strict_digits(copy)) &&
	    (parse_i64(v->text, &v->number) == ERR_OK || read_real(v) == ERR_OK))
		return ERR_OK;
	/* The sentence about the file is to name where the number begins. */
	r->at = from;
	return ERR_CORRUPT;
}

static enum err read_many(struct read *r, struct json_value *v, char closing)
{
	struct json_value **end = &v->first;
	enum err e = ERR_OK;

	r->at++;
	if (take(r, closing))
		return ERR_OK;
	do {
		struct json_value *one = *end = arena_alloc(r->mem, sizeof(*one));

		if (!one)
			return ERR_LIMIT;
		skip_blanks(r);
		if (closing == '}' && ((e = read_text(r, &one->key)) || !take(r, ':')))
			return e ? e : ERR_CORRUPT;
		one->source.at = r->text + r->at;
		if ((e = read_value(r, one)))
			return e;
		one->source.n = (size_t)(r->text + r->at - one->source.at);
		end = &one->next;
		v->n++;
	} while (take(r, ','));
	return take(r, closing) ? ERR_OK : ERR_CORRUPT;
}

static enum err read_value(struct read *r, struct json_value *v)
{
	enum err e;
	char c;

	skip_blanks(r);
	if (r->at == r->n)
		return ERR_CORRUPT;
	if (r->depth_left == 0)
		return r->is_strict ? ERR_UNSUPPORTED : ERR_CORRUPT;
	if (r->values_left == 0)
		return ERR_LIMIT;
	r->values_left--;
	c = r->text[r->at];
	if (c == '{' || c == '[') {
		v->kind = c == '{' ? JSON_OBJECT : JSON_LIST;
		r->depth_left--;
		e = read_many(r, v, c == '{' ? '}' : ']');
		r->depth_left++;
		return e;
	}
	if (c == '"') {
		v->kind = JSON_TEXT;
		return read_text(r, &v->text);
	}
	if (take_word(r, "null"))
		return ERR_OK;
	v->kind = JSON_BOOL;
	if (take_word(r, "true")) {
		v->number = 1;
		return ERR_OK;
	}
	return take_word(r, "false") ? ERR_OK : read_number(r, v);
}
