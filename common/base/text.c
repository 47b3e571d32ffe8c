/* text.c - building text that cannot overrun, and parsing that takes the whole text or nothing.
 *
 * The builder cuts at its capacity and remembers that it did (`cut`): log lines and error messages
 * want that, a file that must be whole checks it.  Parsers know no locale, no leading blanks and no
 * trailing rubbish, unlike strtol and friends. */
#include "common/base/text.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "common/base/utf8.h"

#define NUMBER_MAX 64   /* longest text that parse_f64 looks at */
#define DISTANCE_MAX 64 /* longest text that text_distance compares */

void text_init(struct text *t, char *at, size_t cap)
{
	ASSERT(cap > 0);
	*t = (struct text){ .at = at, .cap = cap };
	at[0] = '\0';
}

void text_printf(struct text *t, const char *fmt, ...)
{
	size_t room = t->cap - t->n;
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(t->at + t->n, room, fmt, ap);
	va_end(ap);
	ASSERT(n >= 0);
	t->cut |= (size_t)n >= room;
	t->n += size_min((size_t)n, room - 1);
}

void text_str(struct text *t, struct str s)
{
	size_t n = size_min(s.n, t->cap - 1 - t->n);

	if (n)
		memcpy(t->at + t->n, s.at, n);
	t->cut |= n < s.n;
	t->n += n;
	t->at[t->n] = '\0';
}

bool str_is_utf8(struct str s)
{
	uint32_t c;

	for (size_t i = 0, n; i < s.n; i += n)
		if ((n = utf8_decode(s.at + i, s.n - i, &c)) == 0)
			return false;
	return true;
}

/* C0, DEL, C1; line and paragraph separators; what changes the direction of writing. */
static bool is_control(uint32_t c)
{
	return c < 0x20 || (c >= 0x7f && c < 0xa0) || (c >= 0x2028 && c <= 0x202e) ||
	       (c >= 0x2066 && c <= 0x2069) || c == 0x200e || c == 0x200f;
}

/* The letter behind a backslash that C, JSON and people use; 0: none. */
static char letter_of(uint32_t c)
{
	static const char plain[] = "\b\f\n\r\t", letter[] = "bfnrt";
	const char *found = c && c < 0x20 ? strchr(plain, (int)c) : NULL;

	return found ? letter[found - plain] : '\0';
}

/* RFC 8259. */
void text_json(struct text *t, struct str s)
{
	if (str_null(s)) {
		text_str(t, STR("null"));
		return;
	}
	text_str(t, STR("\""));
	for (size_t i = 0, n; i < s.n; i += n ? n : 1) {
		uint32_t c = 0;

		n = utf8_decode(s.at + i, s.n - i, &c);
		if (n == 0)
			text_str(t, STR("\\ufffd"));
		else if (c == '"' || c == '\\')
			text_printf(t, "\\%c", (char)c);
		else if (letter_of(c))
			text_printf(t, "\\%c", letter_of(c));
		else if (is_control(c))
			text_printf(t, "\\u%04x", c);
		else
			text_str(t, (struct str){ s.at + i, n });
	}
	text_str(t, STR("\""));
}

void text_shown(struct text *t, struct str s)
{
	for (size_t i = 0, n; i < s.n; i += n ? n : 1) {
		uint32_t c = 0;

		n = utf8_decode(s.at + i, s.n - i, &c);
		if (n == 0)
			text_printf(t, "\\x%02x", (unsigned char)s.at[i]);
		else if (letter_of(c))
			text_printf(t, "\\%c", letter_of(c));
		else if (is_control(c))
			text_printf(t, c < 0x100 ? "\\x%02x" : "\\u%04x", c);
		else
			text_str(t, (struct str){ s.at + i, n });
	}
}

/* Counts up in unsigned and compares before each step, because signed overflow is undefined.
 * ERR_INVALID: not a number; ERR_LIMIT: a number, but none of 64 bits. */
enum err parse_i64(struct str s, int64_t *out)
{
	bool negative = s.n && s.at[0] == '-';
	size_t i = s.n && (s.at[0] == '-' || s.at[0] == '+');
	uint64_t max = (uint64_t)INT64_MAX + negative, v = 0;

	if (i == s.n)
		return ERR_INVALID;
	for (; i < s.n; i++) {
		uint64_t digit = (uint64_t)((unsigned char)s.at[i] - '0');

		if (digit > 9)
			return ERR_INVALID;
		if (v > (max - digit) / 10)
			return ERR_LIMIT;
		v = v * 10 + digit;
	}
	*out = negative ? (int64_t)(0 - v) : (int64_t)v;
	return ERR_OK;
}

enum err parse_i32(struct str s, int32_t *out)
{
	int64_t v;
	enum err e = parse_i64(s, &v);

	if (e)
		return e;
	if (v < INT32_MIN || v > INT32_MAX)
		return ERR_LIMIT;
	*out = (int32_t)v;
	return ERR_OK;
}

enum err parse_bool(struct str s, bool *out)
{
	bool yes = s.n == 4 && strncasecmp(s.at, "true", 4) == 0;
	bool no = s.n == 5 && strncasecmp(s.at, "false", 5) == 0;

	if (!yes && !no)
		return ERR_INVALID;
	*out = yes;
	return ERR_OK;
}

/* strtod needs a NUL and would skip blanks; NaN is refused, since no option means it. */
enum err parse_f64(struct str s, double *out)
{
	char z[NUMBER_MAX], *end;
	double v;

	if (s.n == 0 || s.n >= sizeof(z) || strchr(" \t\n\v\f\r", s.at[0]))
		return ERR_INVALID;
	memcpy(z, s.at, s.n);
	z[s.n] = '\0';
	errno = 0;
	v = strtod(z, &end);
	if (end != z + s.n || v != v)
		return ERR_INVALID;
	if (errno == ERANGE)
		return ERR_LIMIT;
	*out = v;
	return ERR_OK;
}

void text_label(struct text *t, struct str s)
{
	uint32_t c;

	text_str(t, STR("\""));
	for (size_t i = 0, n; i < s.n; i += n ? n : 1) {
		n = utf8_decode(s.at + i, s.n - i, &c);
		if (n == 0)
			text_str(t, STR("\xef\xbf\xbd"));
		else if (c == '\n')
			text_str(t, STR("\\n"));
		else if (c == '"' || c == '\\')
			text_printf(t, "\\%c", (char)c);
		else
			text_str(t, (struct str){ s.at + i, n });
	}
	text_str(t, STR("\""));
}

static bool is_blank(char c)
{
	return c == ' ' || (c >= '\t' && c <= '\r');
}

bool str_has_prefix(struct str s, struct str prefix)
{
	return s.n >= prefix.n && (prefix.n == 0 || memcmp(s.at, prefix.at, prefix.n) == 0);
}

bool str_resembles(struct str a, struct str b)
{
	size_t n_wrong = 0;

	for (size_t i = 0; a.n == b.n && i < a.n; i++)
		n_wrong += a.at[i] != b.at[i];
	return a.n == b.n && n_wrong <= 1;
}

bool str_has_suffix(struct str s, struct str suffix)
{
	return s.n >= suffix.n &&
	       (suffix.n == 0 || memcmp(s.at + s.n - suffix.n, suffix.at, suffix.n) == 0);
}

bool str_contains(struct str s, struct str part)
{
	return part.n == 0 || (s.n >= part.n && memmem(s.at, s.n, part.at, part.n));
}

bool str_skip_prefix(struct str *s, struct str prefix)
{
	if (!str_has_prefix(*s, prefix))
		return false;
	*s = (struct str){ s->at + prefix.n, s->n - prefix.n };
	return true;
}

struct str str_trim(struct str s)
{
	while (s.n && is_blank(s.at[0]))
		s = (struct str){ s.at + 1, s.n - 1 };
	while (s.n && is_blank(s.at[s.n - 1]))
		s.n--;
	return s;
}

bool str_same(struct str a, struct str b)
{
	return a.n == b.n && (!a.n || strncasecmp(a.at, b.at, a.n) == 0);
}

bool str_cut(struct str *rest, char sep, struct str *head)
{
	const char *end;

	if (str_null(*rest))
		return false;
	end = rest->n ? memchr(rest->at, sep, rest->n) : NULL;
	*head = *rest;
	if (!end) {
		*rest = (struct str){ 0 };
		return true;
	}
	head->n = (size_t)(end - rest->at);
	*rest = (struct str){ end + 1, rest->n - head->n - 1 };
	return true;
}

/* Levenshtein's distance, one row at a time. */
int text_distance(struct str a, struct str b)
{
	int row[DISTANCE_MAX + 1];

	a.n = size_min(a.n, DISTANCE_MAX);
	b.n = size_min(b.n, DISTANCE_MAX);
	for (size_t j = 0; j <= b.n; j++)
		row[j] = (int)j;
	for (size_t i = 1; i <= a.n; i++) {
		int diagonal = row[0];

		row[0] = (int)i;
		for (size_t j = 1; j <= b.n; j++) {
			int change = diagonal + (a.at[i - 1] != b.at[j - 1]);

			diagonal = row[j];
			row[j] = i32_min(change, i32_min(row[j], row[j - 1]) + 1);
		}
	}
	return row[b.n];
}
