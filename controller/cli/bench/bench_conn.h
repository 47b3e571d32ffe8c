/* bench_conn.h - a Kafka connection on the event loop: TLS, ApiVersions and SASL, then requests. */
#pragma once
#include "common/client/setup.h"
#include "common/env/env.h"
#include "common/wire/header.h"
#include "controller/cli/base/cli.h"

#define BENCH_APIS (API_METADATA + 1) /* Produce, Fetch, ListOffsets and Metadata */

struct bench_conn;
struct bench_conn_events {
	void (*ready)(struct bench_conn *); /* also after each renewal of the SASL session */
	/* The frame belongs to the oldest request, and is gone when this returns. */
	void (*response)(struct bench_conn *, const struct buf *frame);
	/* The connection is closed.  `refusal` is NULL if another one may succeed. */
	void (*lost)(struct bench_conn *, bool was_ready, const char *refusal);
	void (*flushed)(struct bench_conn *); /* the kernel has all requests; may be NULL */
};

struct bench_conn {
	struct cli *cli;
	struct env *env;
	const struct bench_conn_events *on;
	bool has_topic_id; /* the caller's requests have it, so the latest versions may be used */
	struct conn *conn; /* NULL: closed */
	struct peer_addr to;
	bool is_ready; /* stays set during a renewal */
	uint32_t n_sent, n_received;
	int64_t setup_began_us;
	struct setup setup;
	struct setup_session session;
	int16_t versions[BENCH_APIS]; /* by API key */
	struct timer renewal;
};

/* The caller has set cli, env and on. */
void bench_conn_open(struct bench_conn *, const struct peer_addr *);
void bench_conn_close(struct bench_conn *); /* no event follows; a closed one is fine */
/* Renews a session that is about to expire.  False: wait for `ready` before the next request. */
must_check bool bench_conn_prepare_send(struct bench_conn *);
void bench_conn_send(struct bench_conn *, int key, const void *request);
/* The same with an estimate of the size, which saves copies. */
void bench_conn_send_large(struct bench_conn *, int key, const void *request, size_t bytes);
/* Returns the header of the next request, for a caller that encodes and sends it itself. */
struct request_header bench_conn_take_header(struct bench_conn *, int key);
/* False: the frame is not the expected response.  `out` refers to the frame and to the arena. */
must_check bool bench_conn_decode(struct bench_conn *, int key, const struct buf *frame,
				  struct arena *, void *out);
