/* http_authn.h - who is it that asks?  Where any listener wants to know that of its clients, so does this
 * port: by a certificate, or by a user's name and password (RFC 7617).
 *
 * A password is checked by a job, as for SASL PLAIN.  One door for each shard; zeroed is new. */
#pragma once
#include "broker/http/request.h"

#define HTTP_AUTHN_KNOWN_MAX 16
struct http_authn {
	int n_checking; /* those who were wrong, and wait to hear it, too */
	/* Passwords that were right, each hashed with its user's keys: a page asks all the time,
	 * and a user who has changed or gone has other keys. */
	uint8_t known[HTTP_AUTHN_KNOWN_MAX][32];
	unsigned next;
};
bool http_authn_is_open(const struct broker_conf *); /* there are neither logins nor rights */
/* then(), at once or later, or he is answered.  The visit has an image. */
void http_authn_check(struct http_authn *, struct web_request *,
		      void (*then)(void *arg, struct web_request *), void *arg);
