/* sheet.c - see sheet.h.  Reads RFC 4180 and its common variants. */
#include "controller/cli/base/sheet.h"
#include "common/base/text.h"

#define LINES_LOOKED_AT 20

/* Outside of quotes; how many columns most lines have by it decides. */
static int count(const struct sheet *s, char separator)
{
	const char *at = s->at;
	int all = 0, lines = 0;
	bool is_quoted = false;

	for (; at < s->end && lines < LINES_LOOKED_AT; at++) {
		is_quoted ^= *at == '"';
		lines += !is_quoted && *at == '\n';
		all += !is_quoted && *at == separator;
	}
	return all;
}

/* Excel's own first line: "sep=;". */
static bool take_sep_line(struct sheet *s)
{
	static const char words[] = "sep=";
	size_t n = sizeof(words) - 1;

	if ((size_t)(s->end - s->at) <= n || memcmp(s->at, words, n) != 0)
		return false;
	s->separator = s->at[n];
	while (s->at < s->end && *s->at != '\n' && *s->at != '\r')
		s->at++;
	return true;
}

void sheet_open(struct sheet *s, struct str text)
{
	static const char separators[] = { ',', ';', '\t', '|' };
	int best = 0;

	*s = (struct sheet){ text.at, text.at + text.n, 1, ',' };
	if (take_sep_line(s))
		return;
	for (size_t i = 0; i < sizeof(separators); i++) {
		int n = count(s, separators[i]);

		if (n > best) {
			best = n;
			s->separator = separators[i];
		}
	}
}

static void end_line(struct sheet *s)
{
	if (s->at == s->end)
		return;
	s->at += s->end - s->at > 1 && s->at[0] == '\r' && s->at[1] == '\n' ? 2 : 1;
	s->line++;
}

static bool is_end(const struct sheet *s)
{
	return s->at == s->end || *s->at == s->separator || *s->at == '\n' || *s->at == '\r';
}

/* Behind the first quote; a doubled one is a quote, and what follows moves up. */
static struct str quoted(struct sheet *s, struct sheet_row *r)
{
	char *to = (char *)(uintptr_t)s->at;
	struct str cell = { to, 0 };

	for (r->is_unclosed = true; s->at < s->end; s->at++) {
		if (*s->at == '"' && (s->end - s->at == 1 || *++s->at != '"')) {
			r->is_unclosed = false;
			s->at += s->at < s->end && *s->at == '"';
			break;
		}
		s->line += *s->at == '\n';
		r->is_multiline |= *s->at == '\n' || *s->at == '\r';
		*to++ = *s->at;
	}
	for (; !is_end(s); s->at++)
		r->has_stray_text |= *s->at != ' ' && *s->at != '\t';
	cell.n = (size_t)(to - cell.at);
	return cell;
}

static struct str next_cell(struct sheet *s, struct sheet_row *r)
{
	const char *begin;

	while (s->at < s->end && *s->at == ' ')
		s->at++;
	if (s->at < s->end && *s->at == '"') {
		s->at++;
		return str_trim(quoted(s, r));
	}
	r->starts_with_hash |= r->n == 0 && s->at < s->end && *s->at == '#';
	for (begin = s->at; !is_end(s);)
		s->at++;
	return str_trim((struct str){ begin, (size_t)(s->at - begin) });
}

static bool next_row(struct sheet *s, struct sheet_row *r)
{
	bool is_empty = true;

	*r = (struct sheet_row){ .line = s->line };
	for (;;) {
		struct str cell = next_cell(s, r);

		is_empty &= cell.n == 0;
		if (r->n < SHEET_COLUMNS_MAX)
			r->v[r->n++] = cell;
		if (s->at == s->end || *s->at != s->separator)
			break;
		s->at++;
	}
	end_line(s);
	return !is_empty;
}

bool sheet_next(struct sheet *s, struct sheet_row *r)
{
	while (s->at < s->end)
		if (next_row(s, r))
			return true;
	return false;
}
