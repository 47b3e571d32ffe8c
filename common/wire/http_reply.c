/* http_reply.c - see http_reply.h. */
#include "common/wire/http_reply.h"

#include "common/base/text.h"

/* A reply is read from its beginning whenever more of it comes: these keep that cheap. */
#define LINE_BYTES_MAX (16 << 10)
#define HEADERS_MAX 256
#define CHUNKS_MAX 4096

static const char SHORT[] = "the answer is cut short";
static const char WRONG[] = "the answer is not HTTP, or has too many or too long lines";

struct reply_head {
	int32_t status;
	int64_t length; /* -1: not said */
	bool is_chunked;
};

static const char *take_line(struct str *rest, struct str *line)
{
	const char *end =
		rest->n ? memchr(rest->at, '\n', size_min(rest->n, LINE_BYTES_MAX)) : NULL;
	size_t n;

	if (!end)
		return rest->n < LINE_BYTES_MAX ? SHORT : WRONG;
	n = (size_t)(end - rest->at);
	*line = (struct str){ rest->at, n - (n > 0 && end[-1] == '\r') };
	*rest = (struct str){ end + 1, rest->n - n - 1 };
	return NULL;
}

static const char *take_head(struct str *rest, struct reply_head *h)
{
	struct str line, word;
	const char *why = take_line(rest, &line);

	if (why)
		return why;
	if (!str_cut(&line, '.', &word) || !str_eq(word, STR("HTTP/1")) ||
	    !str_cut(&line, ' ', &word) || !str_cut(&line, ' ', &word) ||
	    parse_i32(word, &h->status) || h->status < 100)
		return WRONG;
	for (int n = 0; !(why = take_line(rest, &line)) && line.n > 0; n++) {
		if (n == HEADERS_MAX || !str_cut(&line, ':', &word) || str_null(line))
			return WRONG;
		if (str_same(word, STR("Transfer-Encoding")))
			h->is_chunked = str_same(str_trim(line), STR("chunked"));
		if (str_same(word, STR("Content-Length")) &&
		    (parse_i64(str_trim(line), &h->length) || h->length < 0))
			return WRONG;
	}
	return why;
}

static bool read_size(struct str line, size_t *size)
{
	static const char digits[] = "0123456789abcdef0123456789ABCDEF";
	struct str hex;

	if (!str_cut(&line, ';', &hex))
		return false;
	hex = str_trim(hex);
	*size = 0;
	for (size_t i = 0; i < hex.n; i++) {
		const char *digit = memchr(digits, hex.at[i], sizeof(digits) - 1);

		if (!digit || *size > INT32_MAX / 16)
			return false;
		*size = *size * 16 + (size_t)(digit - digits) % 16;
	}
	return hex.n > 0;
}

/* to == NULL: only looks whether all are there. */
static const char *join_chunks(struct str rest, char *to, size_t *n)
{
	struct str line;
	const char *why;
	size_t size;

	*n = 0;
	for (int i = 0; i < CHUNKS_MAX; i++) {
		if ((why = take_line(&rest, &line)) || !read_size(line, &size))
			return why ? why : WRONG;
		if (size == 0)
			return NULL;
		if (size > rest.n)
			return SHORT;
		if (to)
			memmove(to + *n, rest.at, size);
		*n += size;
		rest = (struct str){ rest.at + size, rest.n - size };
		if ((why = take_line(&rest, &line)) || line.n > 0)
			return why ? why : WRONG;
	}
	return WRONG;
}

const char *http_reply_read(char *at, size_t n, bool has_ended, struct http_reply *out)
{
	struct reply_head h = { .length = -1 };
	struct str rest = { at, n };
	const char *why = take_head(&rest, &h);
	size_t size = h.length < 0 ? rest.n : (size_t)h.length;

	if (!why && h.is_chunked) {
		why = join_chunks(rest, NULL, &size);
		why = why ? why : join_chunks(rest, at + (n - rest.n), &size);
	} else if (!why && (h.length < 0 ? !has_ended : size > rest.n)) {
		why = SHORT;
	}
	*out = why ? (struct http_reply){ 0 } : (struct http_reply){ h.status, { rest.at, size } };
	return why == SHORT && !has_ended ? NULL : why;
}
