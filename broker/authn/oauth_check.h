/* oauth_check.h - OAUTHBEARER: a token is checked by the keys of its identity provider.
 *
 * A check goes to shard 0, which has the keys, and from there into a job: signatures take a while.
 * A token that no key fits waits until they are read again, for the provider may have a new one. */
#pragma once
#include "broker/client/client.h"
#include "broker/authn/oauth_keys.h"

struct token_check {
	const struct bearer_conf *conf;
	struct str token;
	void (*done)(struct token_check *);
	/* The answer; texts live until token_check_end. */
	const char *why; /* NULL: it is good */
	bool is_unsure;  /* it may be good, but the keys cannot be had */
	struct bearer is;
	int64_t now_ms;
	/* private */
	struct call call;
	struct job job;
	struct token_wait wait;
	struct token_keys *shelf;
	struct jwks *keys;
	bool has_waited;
	struct jwt jwt;
};
void token_check_begin(struct token_check *, const struct req *);
void token_check_end(struct token_check *);
