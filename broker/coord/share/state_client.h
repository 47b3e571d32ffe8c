/* state_client.h - sends operations on share partitions to their share coordinators, on this broker
 * or on another.
 *
 * Operations of one turn of the event loop travel together.  The client retries while a coordinator
 * is missing, loading or moving, until share.coordinator.write.timeout.ms is over.  It does not
 * order operations, so a caller keeps at most one in flight for each share partition. */
#pragma once
#include "broker/core/share/record_state.h"
#include "common/wire/kerr.h"

struct shard;

enum share_state_verb {
	SHARE_STATE_INITIALIZE, /* creates or resets; creates __share_group_state if necessary */
	SHARE_STATE_READ,       /* also fences leaders with a lower epoch */
	SHARE_STATE_WRITE,
	SHARE_STATE_DELETE,
	SHARE_STATE_SUMMARIZE, /* READ without ranges and without fencing */
};
/* The caller owns it and all that it points to, and leaves them unchanged until `done`. */
struct share_state_op {
	enum share_state_verb verb;
	struct str group;
	struct uuid topic_id;
	int32_t partition;
	/* Arguments of the verbs that have them in Kafka's protocol; results of READ and SUMMARIZE.
	 * Ranges that READ returns are sorted, disjoint, and valid only during `done`. */
	int32_t state_epoch, leader_epoch, n_complete;
	int64_t start_offset; /* -1: share.auto.offset.reset decides; in a WRITE, unchanged */
	const struct state_range *ranges;
	int32_t n_ranges;
	/* KERR_COORDINATOR_NOT_AVAILABLE after the timeout: the operation may still take effect. */
	enum kerr error;
	const char *message; /* static text that explains the error, or NULL */
	void (*done)(struct share_state_op *); /* once, never from inside share_state_send */
	struct share_state_pending *pending;   /* the client's; NULL: not in flight */
};

/* Both on the thread of the shard, which owns shard->share_state_client. */
void share_state_send(struct shard *, struct share_state_op *);
/* No `done` follows, and the caller may free the operation.  It may still take effect. */
void share_state_cancel(struct share_state_op *);
/* For a request of another broker: one attempt at a coordinator of this broker, which times out
 * before the other broker gives up its connection. */
void share_state_send_local(struct shard *, struct share_state_op *);

void share_state_client_start(struct shard *);
void share_state_client_stop(struct shard *); /* after shard_stop: all operations time out now */
void share_state_client_free(struct shard *); /* after every shard has stopped */
