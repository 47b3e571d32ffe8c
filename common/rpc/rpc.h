/* rpc.h - protobuf-c messages over the seam's peers: calls with a deadline, replies, pushes.
 *
 * Both ends are a struct rpc; either may call, reply and push at any time.  A frame is
 *     u8 kind (1 call, 2 reply, 3 push)   u64 id, big endian (0 for a push)   one packed message
 * What a side receives is always of the one message type it names when it is made, usually an
 * envelope with a oneof.  Received messages live in an arena until the event returns: copy what
 * must last.
 *
 * Frames and unpacked messages have hard maxima.  Two bytes of a frame may become a hundred in
 * memory, so a large message is tried before it is sent: what the other side could not unpack is
 * refused here with ERR_LIMIT, and the connection lives.  A call that is too large all the same is
 * answered as such (too_large).  Whatever else breaks a maximum or does not unpack, and a call with
 * a text that holds a NUL, takes the connection down with ERR_LIMIT or ERR_CORRUPT.
 *
 * The first byte of a Kafka request is 0, the upper half of its key: who takes such frames, too,
 * can answer clients that came to the wrong port.
 *
 * Without rpc_prove both ends take whoever is there.
 *
 * Ownership: rpc_dial and rpc_accept give the owner one reference, which ends with the down event
 * or with rpc_close.  Who keeps an rpc for longer, to reply later, takes a reference of its own;
 * operations on an rpc that is down do nothing.  One thread: the env's. */
#pragma once
#include "common/env/env.h"
#include "common/env/secret.h"
#include <protobuf-c/protobuf-c.h>

enum {
	RPC_FRAME_MAX = 16 << 20,
	RPC_UNPACKED_MAX = 64 << 20,
	RPC_CALLS_MAX = 4096, /* waiting for their reply on one connection */
	/* Packed; what is no larger unpacks, whatever it is. */
	RPC_SURE_BYTES = 256 << 10,
};

struct rpc;
/* Runs exactly once, never from inside rpc_call; err is ERR_OK with a reply, ERR_TIMEOUT,
 * ERR_CLOSED or ERR_LIMIT without.  rpc_close forgets the calls: their done does not run. */
typedef void rpc_done(void *arg, enum err, const ProtobufCMessage *reply);

struct rpc_events {
	void (*up)(void *arg, struct rpc *);                 /* dialled ones; may be NULL */
	void (*down)(void *arg, struct rpc *, enum err why); /* last event, after the calls' done */
	/* What the other side may do; NULL: it may not, and is cut off when it does. */
	void (*call)(void *arg, struct rpc *, uint64_t id, const ProtobufCMessage *);
	void (*push)(void *arg, struct rpc *, const ProtobufCMessage *);
	/* A call that does not unpack within the maxima, to be answered with a refusal; NULL: who
	 * sends one is cut off. */
	void (*too_large)(void *arg, struct rpc *, uint64_t id);
	void (*drained)(void *arg, struct rpc *); /* output ran empty; may be NULL */
	/* A Kafka request, the size in front taken off; false: it cannot be answered, and the
	 * connection ends.  NULL: as any nonsense. */
	bool (*kafka)(void *arg, struct rpc *, struct str frame);
	/* The sender of this request is refused for lack of the secret; may be NULL. */
	void (*denied)(void *arg, const ProtobufCMessage *);
	/* Sees each message of rpc_reply; may be NULL. */
	void (*replied)(void *arg, uint64_t id, const ProtobufCMessage *);
};

/* Never fails at once: a refusal arrives as down.  Calls made before up wait for it. */
struct rpc *rpc_dial(struct env *, const struct peer_addr *, const ProtobufCMessageDescriptor *,
		     const struct rpc_events *, void *arg);
/* From inside the accept callback of peers->listen: binds the conn. */
struct rpc *rpc_accept(struct env *, struct conn *, const ProtobufCMessageDescriptor *,
		       const struct rpc_events *, void *arg);
/* Who we are to the other end.  Right after dialling or accepting: nothing passes, and up does not
 * come, before both ends have proved that they know the cluster's secret.  Who is turned away goes
 * down with ERR_DENIED; the log says why.  Lives as long as the rpc. */
struct rpc_self {
	struct secret *secret; /* without lines: everybody will do */
	int32_t id;
	bool is_controller;
};
void rpc_prove(struct rpc *, const struct rpc_self *);
void rpc_pause(struct rpc *, bool is_paused); /* no message arrives meanwhile; NULL is fine */
void rpc_close(struct rpc *);  /* now; no event follows; NULL is fine */
void rpc_finish(struct rpc *); /* the same, but the output leaves first */
struct rpc *rpc_get(struct rpc *);
void rpc_put(struct rpc *); /* NULL is fine */

void rpc_call(struct rpc *, const ProtobufCMessage *, int64_t timeout_ms, rpc_done *, void *arg);
/* ERR_LIMIT: the message is larger than the other side takes, logged; ERR_CLOSED: it is down. */
enum err rpc_reply(struct rpc *, uint64_t id, const ProtobufCMessage *);
enum err rpc_push(struct rpc *, const ProtobufCMessage *);
/* A frame of another protocol, without its size; takes the buf, of which n bytes from `at`
 * leave. */
void rpc_send_raw(struct rpc *, struct buf *, uint32_t at, uint32_t n);

void rpc_flush(struct rpc *);            /* does not wait for the end of the turn */
int64_t rpc_pending(const struct rpc *); /* output bytes not yet handed to the kernel */
/* When bytes last arrived, even of an incomplete message; 0: never, or it is down. */
int64_t rpc_get_heard_us(const struct rpc *);
/* The same, but 0 unless those bytes belong to a message that is still incomplete. */
int64_t rpc_get_partial_us(const struct rpc *);

/* Milliseconds to wait before dialling for the nth time in a row (n from 0): doubles from base to
 * max, each time somewhere in its upper half, so that a crowd does not return at once. */
int64_t rpc_backoff_ms(struct prng *, int n, int64_t base_ms, int64_t max_ms);
/* The same for whoever was turned away (ERR_DENIED): a person has to do something first. */
static inline int64_t rpc_denied_ms(struct prng *p, int n)
{
	return rpc_backoff_ms(p, n, 1000, 10000);
}
