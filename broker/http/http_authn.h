/* http_authn.h - authenticates HTTP requests, by certificate or by user name and password (RFC
 * 7617), if any listener authenticates its clients.
 *
 * A job checks the password, as for SASL PLAIN.  Each shard has one struct; zeroed is new. */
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
bool http_authn_is_open(const struct broker_conf *); /* no authentication and no ACLs */
/* Calls then(), at once or later, or responds with an error.  The request has an image. */
void http_authn_check(struct http_authn *, struct web_request *,
		      void (*then)(void *arg, struct web_request *), void *arg);
