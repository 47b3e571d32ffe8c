/* share_call.h - the part of a ShareFetch or ShareAcknowledge that one shard serves.
 *
 * The memory of a call is the request's.  The shard that owns the partitions has it from
 * share_call_send until call.done, and must not use the request's arena. */
#pragma once
#include "broker/core/share/record_state.h"
#include "broker/log/log.h"
#include "broker/shard/base/call.h"
#include "common/base/list.h"
#include "common/wire/kerr.h"

#include <stdatomic.h>

struct share_member {
	struct str group, id;
	uint64_t session; /* above that of every earlier share session on this broker */
};

struct share_op {
	struct share_op *next; /* of the call */
	struct uuid topic_id;
	int32_t partition;
	void *slot; /* the caller's */
	/* SHARE_ACKNOWLEDGE: well-formed, ascending and disjoint. */
	const struct ack_range *acks;
	int32_t n_acks;

	enum kerr error;              /* one that clients handle in this place of the response */
	const char *message;          /* static text, or NULL */
	int32_t leader, leader_epoch; /* with NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH */
	/* SHARE_ACQUIRE; share_op_release frees them.  The spans hold whole batches, in order. */
	struct acquired_range *acquired;
	struct plog_read *spans;
	struct broker *pinned_in; /* has counted the spans (pinned_files.h) */
	int32_t n_acquired, n_spans;
	bool has_store_error; /* it is reported after the wait, because clients retry at once */
	bool must_confirm; /* the records may be sent only after a SHARE_CONFIRM */
	int64_t log_end_at_arrival, locked_until_ms;
	int64_t disk_wait_us, cold_since_us; /* the latter: 0 unless its records are cold */
	uint64_t load; /* of the state from which they were acquired */

	/* The owner's, while the call waits. */
	struct share_call *call;
	struct share_leader *at;
	struct list waiting;
};

/* The room that is left in a response.  Shards take from it concurrently. */
struct share_budget {
	_Atomic int32_t records;
	_Atomic int64_t bytes;
	_Atomic bool has_records; /* the first batch of a response may exceed `bytes` */
};

enum share_verb {
	SHARE_ACKNOWLEDGE, /* returns when every change is stored, or has failed */
	SHARE_ACQUIRE,     /* returns with records or an error, or when it may not wait for them */
	/* For the ops of a SHARE_ACQUIRE: returns when this broker is known to have led after the
	 * request arrived, or without the records. */
	SHARE_CONFIRM,
};
struct share_call {
	struct call call; /* the caller sets from, to and done */
	enum share_verb verb;
	struct share_member member;
	int64_t arrived_us;          /* of the request, by env_mono_us */
	struct share_op *ops, *last; /* in the order in which they are served */
	int32_t n;
	void *arg; /* the caller's */
	/* SHARE_ACQUIRE */
	struct share_budget *budget;
	int32_t batch_size, min_bytes;
	bool is_record_limit; /* acquire mode 1 */
	bool may_wait;        /* for records, until share_call_cancel */
	struct mail cancel;
	void (*cancelled)(struct share_call *); /* on the caller's shard */

	/* The owner's. */
	int32_t n_pending;
	bool is_parked;
	struct list ready;
};

/* call.done may run inside it. */
void share_call_send(struct share_call *);
/* Ends the wait of a SHARE_ACQUIRE whose `done` has not run.  The call returns as usual, perhaps
 * with records, and `cancelled` runs after that; both may run inside this function. */
void share_call_cancel(struct share_call *);
void share_op_release(struct share_op *); /* on any shard */

/* Releases, on every shard, the records that the member acquired in this session or an earlier
 * one.  No call of the session may be in flight.  The texts are copied. */
void share_session_ended(struct shard *from, const struct share_member *);
