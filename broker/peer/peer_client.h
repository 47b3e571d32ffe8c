/* peer_client.h - sends Kafka requests to another broker: one connection, any number of requests in
 * flight, responses in order.
 *
 * Every request ends once: with its answer, with its own timeout, or with the connection that it
 * was sent on or waits for.  Whoever wants it all the same asks again; the next connection is made
 * after a pause that doubles from PEER_REST_MIN_MS to PEER_REST_MAX_MS, until something is
 * answered.  A connection on which nothing at all is heard for `patience_ms`, while an answer is
 * due, is given up: it may have lost its way, and a new one finds it.  Bytes count, not answers: a
 * large one takes its time on a narrow way.  That limit doubles after each such timeout, up to
 * eight times, until a response comes within `patience_ms` again.
 *
 * Callbacks run on the env's thread, never from inside peer_send, and may do anything,
 * peer_client_free included. */
#pragma once
#include "common/base/list.h"
#include "common/env/env.h"
#include "common/wire/header.h"
#include "common/wire/schema.h"

#define PEER_REST_MIN_MS 10
#define PEER_REST_MAX_MS 1000

struct peer_client;
/* One request, in the asker's memory until `done`.  It is the asker's again when done is called. */
struct peer_call {
	/* The reader stands behind the header; what it gives is gone when done returns.  Without an
	 * answer it is NULL, and the request may have been carried out or not. */
	void (*done)(struct peer_call *, enum err, struct reader *);
	int64_t timeout_ms; /* from peer_send on; 0: the connection's end is the only one */
	struct who who;     /* whose request it is, until it is asked; null: our own */
	struct buf *answer; /* during done: the reader's frame, which buf_get keeps */
	/* the remote's */
	struct peer_client *remote; /* NULL: not under way */
	struct list node;
	struct timer timeout;
	enum err failure;  /* what the timeout tells */
	struct buf *frame; /* until it is sent */
	int16_t key, version;
	int32_t correlation_id;
	bool is_due; /* sent */
};

struct peer_conf {
	int32_t broker;  /* for the log, with its area */
	const char *area;
	struct str name; /* client id; lives as long as the remote */
	int64_t patience_ms;
	/* A broker of another cluster: this cluster's TLS context and SASL user are not used.
	 * `tls` is (NULL: plaintext), and the owner authenticates with its first calls. */
	bool is_foreign;
	struct tls_context *tls;
	bool is_quiet; /* a SASL failure is not logged: the owner reports it */
	/* Where it is to be found now; false: nobody knows, and what waits fails. */
	bool (*find)(void *arg, struct peer_addr *);
	/* There is a connection.  NULL: one is made when something is asked; else at once, and anew
	 * whenever it ends. */
	void (*up)(void *arg);
	/* After the calls' done.  is_lost: it was up, and the other side ended it.  May be NULL. */
	void (*down)(void *arg, enum err why, bool is_lost);
};

struct peer_client *peer_client_new(struct env *, const struct peer_conf *, void *arg);
/* calls under way are forgotten: no done.  NULL is fine */
void peer_client_free(struct peer_client *);
bool peer_is_up(const struct peer_client *);
/* `in` is that version's request.  One too large for a frame ends with ERR_LIMIT.  Whose it is can
 * only be said in a flexible version. */
void peer_send(struct peer_client *, struct peer_call *, int key, int version, const void *in);
void peer_cancel(struct peer_call *); /* no done follows; fine if it is not in flight */
int64_t peer_get_heard_us(const struct peer_client *); /* when bytes last arrived; 0: never */
/* How long it has waited for a connection, or for any byte of a response that is due. */
int64_t peer_get_silence_ms(const struct peer_client *);
/* During `done` and `down`: why TLS or SASL failed; else NULL. */
const char *peer_get_tls_refusal(const struct peer_client *);
const char *peer_get_sasl_refusal(const struct peer_client *);
/* The other side talks nonsense, or cannot go on with this connection: as if it had ended. */
void peer_restart(struct peer_client *, enum err why);
/* The address may be another one now: a pause ends at once. */
void peer_retry_now(struct peer_client *);
