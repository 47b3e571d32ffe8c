/* download_fuzz.c - any bytes as a URL, and as what a web server answers. */
#include "common/env/address.h"
#include "common/wire/http_reply.h"

static void read_reply(struct str head, struct str rest, bool has_ended)
{
	size_t n = head.n + rest.n;
	char *at = mem_alloc(n + !n);
	struct http_reply r;
	const char *why;

	memcpy(at, head.at, head.n);
	memcpy(at + head.n, rest.at, rest.n);
	why = http_reply_read(at, n, has_ended, &r);
	ASSERT(why || r.status || !has_ended);
	if (r.status)
		ASSERT(!why && r.body.at >= at && r.body.at + r.body.n <= at + n);
	else
		ASSERT(memcmp(at + head.n, rest.at, rest.n) == 0);
	mem_free(at);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str text = { n ? (const char *)bytes : "", n };
	struct web_address u;

	for (int has_ended = 0; has_ended < 2; has_ended++) {
		read_reply(STR(""), text, has_ended);
		read_reply(STR("HTTP/1.1 200 OK\nContent-Length:"), text, has_ended);
		read_reply(STR("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n"), text, has_ended);
	}
	if (!address_parse_web(text, &u))
		ASSERT(u.at.host[0] && u.at.port > 0 && !memchr(bytes, '\n', n));
	return 0;
}
