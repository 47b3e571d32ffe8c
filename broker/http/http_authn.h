/* http_authn.h - who is it that asks?  Where any listener wants to know that of its clients, so does this
 * port: by a certificate, or by a user's name and password (RFC 7617).
 *
 * A password is checked by a job, as for SASL PLAIN.  One door for each shard; zeroed is new. */
#pragma once
#include "broker/http/request.h"

#define DOOR_KNOWN_MAX 16
struct door {
	int n_checking; /* those who were wrong, and wait to hear it, too */
	/* Passwords that were right, each hashed with its user's keys: a page asks all the time,
	 * and a user who has changed or gone has other keys. */
	uint8_t known[DOOR_KNOWN_MAX][32];
	unsigned next;
};
bool door_is_open(const struct broker_conf *); /* there are neither logins nor rights */
/* then(), at once or later, or he is answered.  The visit has an image. */
void door_enter(struct door *, struct visit *, void (*then)(void *arg, struct visit *), void *arg);
