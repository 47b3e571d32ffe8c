/* request.h - the head of an HTTP request, taken apart (RFC 9112).  Pure; all texts are views.
 *
 * Only a POST with a Content-Length has a body, and no connection has a second request. */
#pragma once
#include "common/base/arena.h"

#define HTTP_HEAD_BYTES_MAX 8192
#define HTTP_CONTENT_BYTES_MAX (256 << 10)

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST };
struct http_request {
	enum http_method method;
	struct str path, query; /* as they came, "/v1/events" and "count=10" */
	/* Null where the header is missing.  host has neither port nor brackets; intent is
	 * X-Weir-Action, which no page of another site can make a browser send. */
	struct str host, authorization, intent, content_length, transfer_encoding;
	size_t content_bytes; /* of the body */
	struct str rest;      /* what follows the head */
};

/* Does it hold an empty line?  `known` bytes at its beginning held none. */
bool http_is_whole(struct str head, size_t known);
/* 0, or the status that refuses it, and `why` is a sentence. */
must_check int http_parse(struct str head, struct http_request *, const char **why);

/* Out of "a=1&b=x%20y".  Null, or `otherwise`: it is not there, or malformed.  A text ends in a NUL
 * and holds none. */
struct str http_text(struct arena *, struct str query, const char *name);
int64_t http_number(struct str query, const char *name, int64_t otherwise);
bool http_is_no_number(struct str query, const char *name); /* it has a value, and that is none */
/* "Basic ..." as the token of SASL PLAIN with that name and password; null: it is none. */
struct str http_plain_token(struct arena *, struct str authorization);

/* An address, a name without a dot, or none.  Any other may be a stranger's, which he has pointed
 * at this machine so that his page in a browser here can read the answers (DNS rebinding). */
bool http_host_is_plain(struct str host);
