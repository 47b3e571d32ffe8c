/* http_reply.h - what a web server has answered to a GET (RFC 9112).  Pure.
 *
 * OpenSSL has a client, but it speaks HTTP/1.0 alone, which some gateways in front of identity
 * providers refuse, and it wants a thread that waits. */
#pragma once
#include "common/base/base.h"

struct http_reply {
	int32_t status; /* 0: more has to come */
	struct str body;
};
/* Of all n bytes that have come so far; has_ended: the server has hung up.  Once the reply is whole
 * its chunks are joined where they lie.  NULL, or what is wrong with it. */
const char *http_reply_read(char *at, size_t n, bool has_ended, struct http_reply *out);
