/* fetch_plan.h - selects the partitions that a fetch reads, in order: those that the request names,
 * or those of its fetch session (KIP-227).
 *
 * A session may have thousands of partitions, of which few change between two fetches.  So its
 * plan is sparse: it has only the partitions that are due (fetch_changes.h), and grows during the
 * wait.  Skipping a partition proves nothing and sends nothing, which is always safe.  All are read
 * after a metadata change, and every unseen_ms; a replica does not count that time as lag. */
#pragma once
#include "broker/api/api.h"
#include "broker/core/partition/fetch_changes.h"

struct read_op;
struct fetch_slot {
	struct fetch_ask ask;
	struct uuid topic_id;           /* resolved, also when asked by name */
	enum kerr error;                /* known before any shard was asked */
	struct read_op *op;             /* with KERR_NONE */
	struct fetch_partition *member; /* of the session; NULL: none */
};
struct fetch_plan {
	struct fetch_slot *slots;
	int32_t n, cap;
	int32_t replica; /* -1: a consumer */
	int64_t replica_epoch;
	struct fetch_session *session; /* pinned until fetch_plan_close; NULL: none */
	int32_t session_id;            /* for the answer */
	bool is_incremental;           /* the answer leaves out what did not change */
	struct str judged;             /* the last topic whose rights were asked for */
	bool may_read;
	bool is_sparse;
	int32_t unseen_ms;    /* until all are read again, at most; 0: always */
	uint64_t round;       /* see struct fetch_session */
	int64_t wait_ms;      /* at most */
};

enum kerr fetch_plan_open(struct fetch_plan *, struct req *);
void fetch_plan_close(struct fetch_plan *);
/* Returns the slot of the next partition that is due, which may be a new one; NULL: none. */
struct fetch_slot *fetch_plan_take_due(struct fetch_plan *, struct req *);
/* The next plan has all partitions, in the session's order. */
void fetch_plan_owes(struct fetch_plan *);
/* Reads nothing this time: an incremental fetch has no news, a full one is asked again
 * (KIP-219). */
void fetch_plan_skip(struct fetch_plan *);
