/* properties.c - see properties.h.
 *
 * The file becomes UTF-8 once, in a copy; lines are then joined and unescaped in place, since
 * neither makes a text longer. */
#include "common/base/conf/properties.h"

#include "common/base/text.h"
#include "common/base/utf8.h"

struct properties {
	char *text, *at, *end;
	int32_t next_line;
};

static struct str logical_line(struct properties *, bool *is_guessed);
static void split(struct str line, struct str *key, struct str *value);
static const char *unescape(struct str *);
static struct str trim_left(struct str);
static struct str trim(struct str);

struct properties *properties_new(struct str file)
{
	struct properties *p = mem_alloc(sizeof(*p));

	p->next_line = 1;
	p->text = p->at = mem_alloc(UTF8_BYTES_MAX(file.n));
	p->end = p->text + utf8_of_file(file, p->text);
	return p;
}

void properties_free(struct properties *p)
{
	if (p)
		mem_free(p->text);
	mem_free(p);
}

/* ---- lines ----------------------------------------------------------------------------------- */

enum err properties_next(struct properties *p, struct property *out, const char **why)
{
	while (p->at < p->end) {
		struct str line;

		*out = (struct property){ .line = p->next_line };
		line = logical_line(p, &out->is_guessed);
		if (!line.n || line.at[0] == '#' || line.at[0] == '!')
			continue;
		*why = "a zero byte: this is not a text file; save it as UTF-8";
		if (memchr(line.at, 0, line.n))
			return ERR_INVALID;
		split(line, &out->key, &out->value);
		if ((*why = unescape(&out->key)) || (*why = unescape(&out->value)))
			return ERR_INVALID;
		return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

/* One line of the file, without what ends it and the blanks that begin it. */
static struct str next_line(struct properties *p, bool *is_guessed)
{
	struct str line = { p->at, 0 };

	if (*p->at == UTF8_GUESSED) {
		*is_guessed = true;
		line.at++;
	}
	for (p->at = (char *)(uintptr_t)line.at; p->at < p->end; p->at++)
		if (*p->at == '\n' || *p->at == '\r')
			break;
	line.n = (size_t)(p->at - line.at);
	if (p->at < p->end)
		p->at += p->end - p->at > 1 && p->at[0] == '\r' && p->at[1] == '\n' ? 2 : 1;
	p->next_line++;
	return trim_left(line);
}

/* An even number of backslashes is so many literal ones; an odd number continues the line. */
static bool ends_in_escape(const char *line, size_t n)
{
	size_t slashes = 0;

	while (slashes < n && line[n - 1 - slashes] == '\\')
		slashes++;
	return slashes % 2 == 1;
}

/* Joins the lines that a backslash continues, where the first one lies; comments are never
 * continued. */
static struct str logical_line(struct properties *p, bool *is_guessed)
{
	struct str line = next_line(p, is_guessed);
	char *begin = (char *)(uintptr_t)line.at;

	while ((!line.n || (*begin != '#' && *begin != '!')) && ends_in_escape(begin, line.n)) {
		struct str more = { 0 };

		line.n--;
		if (p->at == p->end)
			break;
		more = next_line(p, is_guessed);
		memmove(begin + line.n, more.at, more.n);
		line.n += more.n;
	}
	return line;
}

/* The key ends at the first '=', ':' or blank that is not escaped; one '=' or ':' with blanks
 * around it is the separator, everything behind it the value. */
static void split(struct str line, struct str *key, struct str *value)
{
	size_t n = 0;

	while (n < line.n && !strchr("=: \t\f", line.at[n]))
		n += line.at[n] == '\\' ? 2 : 1;
	n = size_min(n, line.n);
	*key = (struct str){ line.at, n };
	*value = trim_left((struct str){ line.at + n, line.n - n });
	if (value->n && (value->at[0] == '=' || value->at[0] == ':'))
		*value = (struct str){ value->at + 1, value->n - 1 };
}

/* ---- characters ------------------------------------------------------------------------------ */

static int hex_digit(char c)
{
	static const char digits[] = "0123456789abcdef";
	const char *found = c ? strchr(digits, c | 0x20) : NULL;

	return found ? (int)(found - digits) : -1;
}

/* The four digits of a \uXXXX; negative: they are none. */
static int32_t hex_unit(const char *at, const char *end)
{
	int32_t u = 0;

	for (int i = 0; i < 4; i++) {
		if (at + i >= end || hex_digit(at[i]) < 0)
			return -1;
		u = u << 4 | hex_digit(at[i]);
	}
	return u;
}

/* A \uXXXX, or two that are one character; `in` is behind the u.  NULL: it is none. */
static const char *unescape_unit(const char *in, const char *end, char **out)
{
	int32_t u = hex_unit(in, end), low = -1;

	if (u < 0)
		return NULL;
	if (end - in >= 10 && in[4] == '\\' && in[5] == 'u')
		low = hex_unit(in + 6, end);
	if (low >= 0 && utf16_is_pair((uint32_t)u, (uint32_t)low)) {
		*out = utf8_put(*out, utf16_pair((uint32_t)u, (uint32_t)low));
		return in + 10;
	}
	*out = utf8_put(*out, (uint32_t)u);
	return in + 4;
}

/* In place, then without the blanks around it.  A constant says what is wrong. */
static const char *unescape(struct str *s)
{
	static const char letters[] = "ntrf", meant[] = "\n\t\r\f";
	const char *in = s->at, *end = s->at + s->n;
	char *begin = (char *)(uintptr_t)s->at, *out = begin;

	while (in < end) {
		const char *found;

		if (*in != '\\' || in + 1 == end) {
			*out++ = *in++;
			continue;
		}
		in += 2;
		if (in[-1] != 'u') {
			found = strchr(letters, in[-1]);
			*out++ = found ? meant[found - letters] : in[-1];
		} else if (!(in = unescape_unit(in, end, &out))) {
			return "\\u must be followed by four hexadecimal digits";
		} else if (!out[-1]) {
			return "\\u0000 is not allowed";
		}
	}
	*s = trim((struct str){ begin, (size_t)(out - begin) });
	return NULL;
}

/* What looks like a blank, or like nothing: those of ASCII, the no-break space of web pages, the
 * zero-width space, and the byte order mark, which a joined file has in its middle, too. */
static size_t blank_at(struct str s)
{
	static const struct str blanks[] = { { "\xc2\xa0", 2 },
					     { "\xe2\x80\x8b", 3 },
					     { "\xef\xbb\xbf", 3 } };

	if (s.n && s.at[0] && strchr(" \t\f\v\r\n", s.at[0]))
		return 1;
	for (size_t i = 0; i < ARRAY_LEN(blanks); i++)
		if (s.n >= blanks[i].n && memcmp(s.at, blanks[i].at, blanks[i].n) == 0)
			return blanks[i].n;
	return 0;
}

static struct str trim_left(struct str s)
{
	for (size_t n; (n = blank_at(s));)
		s = (struct str){ s.at + n, s.n - n };
	return s;
}

static struct str trim(struct str s)
{
	s = trim_left(s);
	for (size_t n = 1; n <= 3 && n <= s.n; n++)
		if (blank_at((struct str){ s.at + s.n - n, n }) == n) {
			s.n -= n;
			n = 0;
		}
	return s;
}
