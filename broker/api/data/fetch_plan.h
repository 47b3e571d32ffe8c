/* fetch_plan.h - selects the partitions that a fetch reads, in order: those that the request names,
 * or those of its fetch session (KIP-227).
 *
 * A follower fetches thousands of times a second, and its session may have thousands of partitions.
 * So its plan is sparse: it has the named partitions and those that changed (changed_partitions.h),
 * also during the wait.  Skipping a partition proves nothing and sends nothing, which is always
 * safe.  All are read after a metadata change, and every unseen_ms; a replica does not count that
 * time as lag. */
#pragma once
#include "broker/api/api.h"
#include "broker/core/partition/fetch_session.h"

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
	uint64_t round, seen; /* see struct fetch_session */
	int64_t wait_ms;      /* at most */
};

enum kerr fetch_plan_open(struct fetch_plan *, struct req *);
void fetch_plan_close(struct fetch_plan *);
/* Of a sparse one: more slots, for what stirred meanwhile.  False: that is not known. */
bool fetch_plan_gather(struct fetch_plan *, struct req *);
/* Something is left to read of which no stir will tell: the next plan has all. */
void fetch_plan_owes(struct fetch_plan *);
/* Reads nothing this time: an incremental fetch has no news, a full one is asked again
 * (KIP-219). */
void fetch_plan_skip(struct fetch_plan *);
