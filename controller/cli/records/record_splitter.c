/* record_splitter.c - see record_splitter.h. */
#include "controller/cli/records/record_splitter.h"

/* By its byte order mark, or by the zeros in two ASCII characters. */
static bool is_utf16(struct str s)
{
	return str_has_prefix(s, STR("\xff\xfe")) || str_has_prefix(s, STR("\xfe\xff")) ||
	       (s.n >= 3 && s.at[0] && !s.at[1] && s.at[2] && (s.n == 3 || !s.at[3])) ||
	       (s.n >= 3 && !s.at[0] && s.at[1] && !s.at[2]);
}

/* `line` includes its line feed, if it has one. */
static enum record_split trim_line(bool is_first, struct str *line)
{
	bool is_ended = str_has_suffix(*line, STR("\n"));

	if (is_first && is_utf16(*line))
		return SPLIT_UTF16;
	if (is_first && !is_ended && memchr(line->at, '\r', line->n))
		return SPLIT_CR_LINES;
	if (is_first)
		str_skip_prefix(line, STR("\xef\xbb\xbf"));
	if (is_ended)
		line->n -= str_has_suffix(*line, STR("\r\n")) ? 2 : 1;
	return is_ended || line->n ? SPLIT_RECORD : SPLIT_END;
}

enum record_split record_splitter_next(struct record_splitter *s, struct str *record)
{
	bool is_lines = str_null(s->delimiter);
	struct str delimiter = is_lines ? STR("\n") : s->delimiter;
	const char *bytes = s->input.at ? s->input.at : "", *found = NULL;
	size_t end = s->input.n;

	if (delimiter.n)
		found = memmem(bytes + s->searched, end - s->searched, delimiter.at, delimiter.n);
	*record = (struct str){ bytes + s->start,
				(found ? (size_t)(found - bytes) : end) - s->start };
	if (!found && !s->is_at_end && record->n <= s->record_bytes_max + delimiter.n) {
		/* The delimiter may have begun in the last bytes. */
		s->searched = end - size_min(record->n, delimiter.n);
		return SPLIT_NEEDS_INPUT;
	}
	if (!found && !record->n)
		return SPLIT_END;
	s->number++;
	if (record->n > s->record_bytes_max)
		return SPLIT_TOO_LONG;
	s->start += record->n + (found ? delimiter.n : 0);
	s->searched = s->start;
	if (!is_lines)
		return SPLIT_RECORD;
	record->n += found != NULL;
	return trim_line(s->number == 1, record);
}

void record_splitter_compact(struct record_splitter *s)
{
	if (!s->start)
		return;
	s->input.n -= s->start;
	memmove(s->input.at, s->input.at + s->start, s->input.n);
	s->searched -= s->start;
	s->start = 0;
}
