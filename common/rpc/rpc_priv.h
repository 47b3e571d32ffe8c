/* rpc_priv.h - an rpc's inside, shared by rpc.c and prove.c. */
#pragma once
#include "common/base/arena.h"
#include "common/base/map.h"
#include "common/rpc/frame.h"
#include "common/rpc/rpc.h"

struct prove;
struct rpc {
	struct env *env;
	struct conn *conn; /* NULL: down */
	bool owned;        /* the owner has neither heard down nor said close */
	const ProtobufCMessageDescriptor *receives;
	const struct rpc_events *on;
	void *arg;
	uint32_t refs;
	uint64_t last_id;
	int64_t frame_us; /* the conn's heard_us at the last complete frame */
	struct map by_id;
	struct list calls; /* oldest first */
	uint32_t n_calls;
	struct list spare; /* calls for reuse: a steady state allocates nothing */
	struct arena arena;
	struct prove *prove; /* NULL: there is nothing to prove, or it is done */
};

void rpc_tell_up(struct rpc *);
void rpc_limit_frames(struct rpc *, uint32_t bytes_max);
void rpc_send_buf(struct rpc *, struct buf *);
void rpc_end(struct rpc *, enum err why, bool is_answered); /* the owner hears of it */

/* prove.c */
bool prove_begin(struct rpc *);                  /* up; false: there is nothing to prove */
bool prove_hold(struct rpc *, struct buf *);     /* true: it is taken, and leaves later */
/* True: it was about the secret, or came without one, and is dealt with. */
bool prove_take(struct rpc *, enum rpc_kind, uint64_t id, const ProtobufCMessage *);
bool prove_refuse_kafka(struct rpc *);
void prove_free(struct rpc *);
