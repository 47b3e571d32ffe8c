/* req.h - one request of a client: between its connection and the handler that answers it.
 *
 * A handler runs on the shard of the request's connection.  Phase 1 (the call of the handler)
 * happens in the order in which requests arrived and routes work to the shards that own the
 * partitions; phase 2 fills the reply whenever the answers are in and ends with req_done.
 * Replies leave the connection in the order of the requests whatever happens (client.c).
 * Protocol errors are data in the reply.  All memory is the request's arena. */
#pragma once
#include "broker/client/caller.h"
#include "broker/shard/base/shard.h"
#include "common/base/arena.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "common/wire/schema.h"

struct client;
struct kafka_api;
struct req;

enum api_ret {
	API_DONE, /* the reply is filled */
	API_WAIT, /* req_done comes later */
};
enum api_flags {
	API_PLAIN,    /* runs alone on its connection, as every request in Kafka does */
	API_OVERLAPS, /* may start while earlier overlapping requests are unanswered */
	API_HIDDEN,   /* served but not advertised */
};
struct api {
	int16_t key, min, max;
	enum api_flags flags;
	enum api_ret (*handle)(struct req *);
};

enum req_state { REQ_QUEUED, REQ_RUNNING, REQ_DONE };
enum req_answer {
	ANSWER_WITH_REPLY,
	ANSWER_BARE,    /* it came without headers, and so leaves its reply: authn.h */
	ANSWER_NOTHING, /* acks=0 */
	ANSWER_BY_CLOSING,
};
struct req {
	struct list node;      /* client's queue, or the free list */
	struct client *client; /* NULL: the connection is gone */
	struct shard *shard;
	const struct api *api;
	const struct kafka_api *wire;
	struct request_header head;
	struct caller *caller; /* for authorization, quotas and logs */
	int64_t at_us;         /* it arrived */
	struct request_timing timing;
	int32_t port; /* of the client, which may be gone */
	enum req_state state;
	enum req_answer answer;
	_Atomic bool is_throttled; /* a batch has waited for write-back; set by any shard */
	bool is_lapped;      /* busy_us is known */
	bool has_partitions; /* makes or removes some, and a quota holds for that */
	int64_t busy_us;     /* a thread's time, of one that had to wait */
	int64_t n_fetched;   /* bytes of records in the reply */
	struct arena arena;
	struct buf *frame;   /* `in` points into it */
	struct image *image; /* as it was when the handler began; the reply may point into it */
	void *in, *out;      /* the decoded request; the reply, at its defaults */
	void *work;          /* the handler's own */
	struct withheld *withheld; /* its denied parts: authz_rules.h; NULL: none */
	struct audit_event *audit; /* request_audit.h; NULL: it is not recorded */
	int32_t n_denied_checks;   /* by ACLs; authz.c explains only the first ones */
	int32_t n_denials;         /* that the audit log has recorded */
	/* Stop waiting: another request waits behind, or nobody any more; called once, may be
	 * NULL. */
	void (*hurry)(struct req *);
	/* The reply has been handed to the connection; may be NULL. */
	void (*release)(struct req *);
};

/* n of them in the request's arena. */
#define ARENA_NEW(q, type, n)                                                                      \
	((type *)arena_must(&(q)->arena, sizeof(type) * (size_t)((n) > 0 ? (n) : 1)))

/* Ends phase 2; the request may be gone when it returns. */
void req_done(struct req *);

/* A question that the broker has itself: nobody sent it, and it may do everything.  Its maker sets
 * `out`, calls what answers it, and req_done if that answers at once; release() sees the reply. */
struct req *req_own(struct shard *, void (*release)(struct req *));

/* Makes q->image the shard's newest one: after something was created for this request. */
void req_new_image(struct req *);

/* What a broker answers; broker/api's table, handed to the connections at the start. */
struct api_table {
	const struct api *(*row)(int key); /* NULL: not served */
	/* ApiVersions in a version that nobody here speaks has an answer all the same. */
	enum err (*greet_unsupported)(struct req *);
	/* With an authorizer: before the handler (false: denied), and before the reply leaves. */
	bool (*admit)(struct req *);
	void (*complete)(struct req *);
	/* A connection moves: called on the shard that it leaves, then on the new one. */
	void (*leave)(struct client *), (*arrive)(struct client *);
	/* A connection is gone, and its running requests were told to stop waiting; may be NULL. */
	void (*close)(struct client *);
};
