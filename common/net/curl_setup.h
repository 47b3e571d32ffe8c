/* curl_setup.h - the libcurl options, TLS setup and messages that the HTTP clients share. */
#pragma once
#include <curl/curl.h>

#include "common/base/text.h"

#define CURL_SETUP_FAILURE "libcurl cannot be set up: 7.87 or newer with OpenSSL is needed"

struct tls_context;
struct curl_transfer {
	struct tls_context *trust; /* NULL: the system's CAs */
	bool presents_certificate; /* that of `trust`, if it has one */
	size_t bytes_max;          /* of headers and body */
	/* The owner frees the body, and zeroes the counts before a request. */
	char *body;
	size_t body_bytes, received_bytes;
	char detail[CURL_ERROR_SIZE];
};

/* The handle follows no redirects.  The transfer must outlive it. */
must_check bool curl_setup_apply(CURL *, struct curl_transfer *);
/* The write callback that curl_setup_apply sets; `arg` is the transfer. */
size_t curl_setup_append_body(const char *at, size_t size, size_t n, void *arg);
long curl_setup_get_number(CURL *, CURLINFO);
void curl_setup_explain_failure(CURL *, const struct curl_transfer *, CURLcode, struct text *why);
