/* request.c - see request.h. */
#include "common/web/request.h"

#include "common/base/ip.h"
#include "common/base/text.h"
#include "common/crypto/crypto.h"

bool http_is_whole(struct str head, size_t known)
{
	size_t from = known < 2 ? 0 : known - 2;

	return memmem(head.at + from, head.n - from, "\n\r\n", 3) ||
	       memmem(head.at + from, head.n - from, "\n\n", 2);
}

static struct str without_port(struct str host)
{
	struct str name = host;

	if (host.n > 0 && host.at[0] == '[')
		(void)str_cut(&(struct str){ host.at + 1, host.n - 1 }, ']', &name);
	else
		(void)str_cut(&host, ':', &name);
	return name;
}

/* Of two that differ a proxy might have judged the other one. */
static bool take_header(struct str line, struct http_request *r)
{
	struct str name = line, *to;

	(void)str_cut(&line, ':', &name);
	if (str_null(line) || name.n == 0 || str_trim(name).n != name.n)
		return false;
	to = str_same(name, STR("Host"))                ? &r->host
	     : str_same(name, STR("Authorization"))     ? &r->authorization
	     : str_same(name, STR("X-Weir-Action"))     ? &r->intent
	     : str_same(name, STR("Content-Length"))    ? &r->content_length
	     : str_same(name, STR("Transfer-Encoding")) ? &r->transfer_encoding
							: NULL;
	if (to && !str_null(*to))
		return false;
	if (to)
		*to = str_trim(line);
	return true;
}

static int parse_content_length(struct http_request *r, const char **why)
{
	int64_t n;

	if (r->method != HTTP_POST || str_null(r->content_length))
		return 0;
	*why = "Content-Length is not a number of bytes";
	if (parse_i64(r->content_length, &n) || n < 0)
		return 400;
	*why = "the body is longer than 256 KiB";
	if (n > HTTP_CONTENT_BYTES_MAX)
		return 413;
	r->content_bytes = (size_t)n;
	return 0;
}

int http_parse(struct str head, struct http_request *r, const char **why)
{
	struct str line = head, method = head;

	*r = (struct http_request){ 0 };
	(void)str_cut(&head, '\n', &line);
	line = str_trim(line);
	(void)str_cut(&line, ' ', &method);
	(void)str_cut(&line, ' ', &r->query);
	(void)str_cut(&r->query, '?', &r->path);
	r->method = str_eq(method, STR("HEAD"))   ? HTTP_HEAD
		    : str_eq(method, STR("POST")) ? HTTP_POST
						  : HTTP_GET;
	*why = "only GET, HEAD and POST are supported";
	if (r->method == HTTP_GET && !str_eq(method, STR("GET")))
		return 405;
	*why = "the path must begin with /";
	if (r->path.n == 0 || r->path.at[0] != '/')
		return 400;
	*why = "a header is malformed or repeated";
	while (str_cut(&head, '\n', &line) && line.n > 0 && !str_eq(line, STR("\r")))
		if (!take_header(line, r))
			return 400;
	r->host = without_port(r->host);
	r->rest = head;
	return parse_content_length(r, why);
}

bool http_host_is_plain(struct str host)
{
	struct ip ip;

	return host.n == 0 || !memchr(host.at, '.', host.n) || ip_parse(host, &ip);
}

struct str http_plain_token(struct arena *mem, struct str authorization)
{
	struct str scheme, both;
	char *token, *colon;

	if (!str_cut(&authorization, ' ', &scheme) || !str_same(scheme, STR("Basic")) ||
	    str_null(authorization) || !base64_read(mem, str_trim(authorization), &both) ||
	    both.n == 0 || memchr(both.at, '\0', both.n))
		return (struct str){ 0 };
	token = arena_must(mem, both.n + 1);
	memcpy(token + 1, both.at, both.n);
	if (!(colon = memchr(token, ':', both.n + 1)))
		return (struct str){ 0 };
	*colon = '\0';
	return (struct str){ token, both.n + 1 };
}

/* ---- the query ------------------------------------------------------------------------------- */

static struct str find(struct str query, const char *name)
{
	struct str one, key;

	while (str_cut(&query, '&', &one))
		if (str_cut(&one, '=', &key) && str_eq(key, str_of(name)))
			return one;
	return (struct str){ 0 };
}

static int digit(struct str s, size_t i)
{
	int c = i < s.n ? s.at[i] : 0, lower = c | 0x20;

	return c >= '0' && c <= '9'           ? c - '0'
	       : lower >= 'a' && lower <= 'f' ? lower - 'a' + 10
					      : -1;
}

struct str http_text(struct arena *mem, struct str query, const char *name)
{
	struct str raw = find(query, name);
	char *to = str_null(raw) ? NULL : arena_must(mem, raw.n + 1);
	size_t n = 0;

	for (size_t i = 0; to && i < raw.n; i++) {
		int c = raw.at[i] == '+' ? ' ' : raw.at[i];

		if (c == '%') {
			int high = digit(raw, i + 1), low = digit(raw, i + 2);

			c = high < 0 || low < 0 ? 0 : high * 16 + low;
			i += 2;
		}
		if (c == 0)
			return (struct str){ 0 };
		to[n++] = (char)c;
	}
	return (struct str){ to, n };
}

bool http_is_no_number(struct str query, const char *name)
{
	struct str text = find(query, name);
	int64_t n;

	return text.n > 0 && parse_i64(text, &n);
}

int64_t http_number(struct str query, const char *name, int64_t otherwise)
{
	struct str text = find(query, name);
	int64_t n;

	return str_null(text) || parse_i64(text, &n) ? otherwise : n;
}
