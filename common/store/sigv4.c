/* sigv4.c - see sigv4.h. */
#include "common/store/sigv4.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/crypto/crypto.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define SHA256_BYTES 32

const char *sigv4_encode_uri(struct arena *mem, struct str s, bool keeps_slashes)
{
	char *out = arena_must(mem, 3 * s.n + 1), *to = out;

	for (size_t i = 0; i < s.n; i++) {
		char c = s.at[i];

		if (c > 0 && (isalnum(c) || strchr(keeps_slashes ? "-._~/" : "-._~", c)))
			*to++ = c;
		else
			to += snprintf(to, 4, "%%%02X", (uint8_t)c);
	}
	return out;
}

const char *sigv4_encode_hex(struct arena *mem, const uint8_t *bytes, size_t n)
{
	char *out = arena_must(mem, 2 * n + 1);

	for (size_t i = 0; i < n; i++)
		(void)snprintf(out + 2 * i, 3, "%02x", bytes[i]);
	return out;
}

static int compare_headers(const void *a, const void *b)
{
	const struct http_call_header *x = a, *y = b;

	return strcmp(x->name, y->name);
}

static const char *compute_signature(struct arena *mem, const char *secret, const char *date,
				     struct str scope, struct str request)
{
	struct str key = arena_printf(mem, "AWS4%s", secret), part, text;
	uint8_t digest[SHA256_BYTES];

	hash_of(HASH_SHA256, request, digest);
	text = arena_printf(mem, ALGORITHM "\n%s\n%s\n%s", date, scope.at,
			    sigv4_encode_hex(mem, digest, sizeof(digest)));
	while (str_cut(&scope, '/', &part)) {
		hmac_of(HASH_SHA256, key, part, digest);
		key = arena_str(mem, (struct str){ (char *)digest, sizeof(digest) });
	}
	hmac_of(HASH_SHA256, key, text, digest);
	return sigv4_encode_hex(mem, digest, sizeof(digest));
}

void sigv4_sign_call(struct http_call *call, const struct sigv4_request *r,
		     const struct access_key *key)
{
	struct arena *mem = call->mem;
	char *date = arena_must(mem, 32);
	const char *names = "", *lines = "";
	struct str scope, request, value;
	struct tm tm;

	(void)strftime(date, 32, "%Y%m%dT%H%M%SZ", gmtime_r(&r->now_s, &tm));
	http_call_add_header(call, "host", r->host);
	http_call_add_header(call, "x-amz-content-sha256", r->payload_hash);
	http_call_add_header(call, "x-amz-date", date);
	http_call_add_header(call, "x-amz-security-token", key->token[0] ? key->token : NULL);
	qsort(call->headers, (size_t)call->n_headers, sizeof(*call->headers), compare_headers);
	for (int i = 0; i < call->n_headers; i++) {
		const struct http_call_header *h = &call->headers[i];

		names = arena_printf(mem, "%s%s%s", names, i ? ";" : "", h->name).at;
		lines = arena_printf(mem, "%s%s:%s\n", lines, h->name, h->value).at;
	}
	scope = arena_printf(mem, "%.8s/%s/s3/aws4_request", date, r->region);
	request = arena_printf(mem, "%s\n%s\n%s\n%s\n%s\n%s", call->method, r->path, r->query,
			       lines, names, r->payload_hash);
	value = arena_printf(mem, ALGORITHM " Credential=%s/%s,SignedHeaders=%s,Signature=%s",
			     key->id, scope.at, names,
			     compute_signature(mem, key->secret, date, scope, request));
	http_call_add_header(call, "authorization", value.at);
}
