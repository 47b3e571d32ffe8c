/* sigv4.h - AWS Signature Version 4 for S3.  Pure.
 *
 * libcurl can sign too, but before 8.19 it gets some paths and continuation tokens wrong. */
#pragma once
#include "common/net/http_pool.h"
#include "common/store/access_key.h"

struct sigv4_request {
	const char *host, *region, *payload_hash;
	const char *path, *query; /* encoded; the query is sorted */
	int64_t now_s;
};
/* Adds the headers of a signature that covers the call's, whose names must be in lower case. */
void sigv4_sign_call(struct http_call *, const struct sigv4_request *, const struct access_key *);
const char *sigv4_encode_uri(struct arena *, struct str, bool keeps_slashes);
const char *sigv4_encode_hex(struct arena *, const uint8_t *bytes, size_t n);
