/* secret.h - the cluster's secret: a file that every broker and controller has, and nobody else.
 *
 * One line is the secret.  A second one is accepted as well, so that a secret can be exchanged
 * while the cluster runs: first every file gets the new line, then every file loses the old one.
 * A server reads the file again every second (secret_watch.h).  If it is unreadable or invalid
 * then, the server logs a warning and keeps the last good secret.
 *
 * One actor's. */
#pragma once
#include "common/base/base.h"

#define SECRET_LINES_MAX 2
#define SECRET_BYTES_MIN 16
#define SECRET_BYTES_MAX 256
#define SECRET_KEY_BYTES 32
#define SECRET_USERS_MAX 32

struct env;
struct secret {
	struct str path;  /* null: there is none */
	bool is_required; /* of whoever connects; those who connect to us may lack it otherwise */
	int32_t n;        /* lines */
	struct {
		char at[SECRET_BYTES_MAX];
		size_t n;
	} line[SECRET_LINES_MAX];
	int64_t read_us;
	/* With SASL there is no file, and the one line is a key: common/rpc/node_authn.h. */
	bool is_sasl;
	int32_t n_users; /* if there are any, they are accepted instead of the line */
	uint8_t user_key[SECRET_USERS_MAX][SECRET_KEY_BYTES];
	uint8_t nonce_key[SECRET_KEY_BYTES]; /* random: no nonce may help to guess a password */
};

/* The lines of a text; false: `why` is the end of a sentence. */
must_check bool secret_parse(struct str text, struct secret *, char *why, size_t cap);
/* At the start: without a path there is none.  On failure `why` is one sentence. */
must_check enum err secret_open(struct env *, struct str path, bool is_required, struct secret *,
				char *why, size_t cap);
static inline struct str secret_line(const struct secret *s, int i)
{
	return (struct str){ s->line[i].at, s->line[i].n };
}
/* Reads the file again, at most once a second.  Blocks. */
void secret_renew(struct env *, struct secret *);
