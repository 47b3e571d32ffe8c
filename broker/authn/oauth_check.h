/* oauth_check.h - verifies an OAUTHBEARER token with the keys of its identity provider.
 *
 * A check goes to shard 0, which has the keys, and from there into a job, because signatures are
 * slow.  A token that matches no key waits until the keys are read again: one may be new. */
#pragma once
#include "broker/client/client.h"
#include "broker/authn/oauth_keys.h"

struct oauth_check {
	const struct oauth_conf *conf;
	struct str token;
	void (*done)(struct oauth_check *);
	/* The answer; texts live until oauth_check_end. */
	const char *why; /* NULL: it is good */
	bool is_unsure;  /* it may be good, but the keys cannot be had */
	struct oauth_identity is;
	int64_t now_ms;
	/* private */
	struct call call;
	struct job job;
	struct oauth_wait wait;
	struct oauth_keys *shelf;
	struct jwks *keys;
	bool has_waited;
	struct jwt jwt;
};
void oauth_check_begin(struct oauth_check *, const struct req *);
void oauth_check_end(struct oauth_check *);
