/* ctl.h - the active controller, as shards know it: a few functions.
 *
 * A broker's are those of broker/link; a test may bring its own.  They are called on shard 0 alone;
 * what a shard asks is carried there. */
#pragma once
#include "broker/shard/base/call.h"
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/base/buf.h"

#define CTL_WHY_BYTES 768

struct ctl_call;
struct isr_item;

struct ctl_line {
	void (*ask)(struct ctl_line *, struct ctl_call *); /* ends with call_return(&c->call) */
	void (*alter)(struct ctl_line *, struct isr_item *); /* ends with isr_answer */
	void (*applied)(struct ctl_line *); /* some shard's `applied` moved */
	void (*push)(struct ctl_line *, const Weir__Request *); /* dropped without a connection */
	/* Tries to reach a broker, and reports the result to the controller.  May be NULL. */
	void (*check_broker)(struct ctl_line *, const Weir__LookAt *);
	/* Set by the broker, called by the link; NULL: envelopes are not handled. */
	void (*on_envelope)(struct shard *, const Weir__Envelope *);
};

/* A question to the controller from any shard.  The asker sets request, timeout and arena; its
 * memory is the link's until `done` runs on the asker's shard.  While the link is down the question
 * waits, within its timeout, for the next active controller; one that was on its way when the link
 * broke is asked again there, with the number it had: what was carried out is not done twice, and
 * the answer is the one of the first time. */
struct ctl_call {
	struct call call;
	Weir__Request *request;
	int64_t timeout_ms;
	bool is_look;             /* may be done twice: without a link it is soon refused */
	struct arena *arena;      /* where the response is unpacked */
	int32_t code;             /* enum kerr, of the response's status or of the link */
	struct str message;       /* in the arena; null: none */
	Weir__Response *response; /* NULL: none came */
	struct buf *reply;        /* the packed response, until done returns */
	void (*done)(struct ctl_call *);
	void *arg;
	struct list node; /* the link's */
	struct timer deadline;
	int64_t until_us;
	char why[CTL_WHY_BYTES];  /* no controller was active, in a standby's words; empty */
	int32_t undecided_by;     /* it knows of no active one; -1: nobody says so */
	int32_t n_broken;         /* connections that ended while it was under way */
	struct ctllink *link;
};
void ctl_ask(struct shard *from, struct ctl_call *);
/* A protobuf-c message out of packed bytes, all of it in the arena; NULL: malformed. */
void *ctl_unpack(const ProtobufCMessageDescriptor *, struct arena *, const uint8_t *, size_t n);
