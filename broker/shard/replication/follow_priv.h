/* follow_priv.h - a fetcher, as its three files know it: follow.c has its connection and the
 * answers, follow_request.c its requests, follow_session.c its members. */
#pragma once
#include "broker/core/partition/fetch_linger.h"
#include "broker/peer/peer_client.h"
#include "broker/shard/partition/partition.h"
#include "common/base/arena.h"
#include "kafka/fetch.h"

/* The versions that followers of this release speak among themselves: topic ids, diverging epochs,
 * replica epochs (KIP-903). */
#define FETCH_VERSION 17
#define OFFSETS_VERSION 7

enum asked_kind { ASKED_FETCH, ASKED_SECOND_FETCH, ASKED_END, ASKED_START, ASKED_KINDS };
struct follow_ask { /* one request of its kind at a time */
	struct peer_call call;
	struct follow *follow;
	uint64_t number;
};
struct forgotten {
	struct uuid topic_id;
	int32_t partition;
};
struct held_response { /* of a member that is out of the session while it waits for its log */
	struct append_waiter queued;
	struct partition *p;
	uint64_t number; /* of the request; 0: there is no response */
	struct fetch_response_partition response; /* its pointers are not valid */
};
struct follow {
	struct shard *shard;
	int32_t broker;
	bool is_synced; /* of partitions with flush.ack=fsync */
	bool is_bulk;   /* of replicas that catch up */
	bool has_streamed; /* the leader, since the last tick of contact.c */
	struct fetch_linger linger;
	struct peer_client *remote;
	struct timer timer; /* partitions whose backoff is over */
	int32_t session_id, session_epoch;
	uint64_t n_asked; /* numbers requests */
	struct follow_ask asked[ASKED_KINDS];
	struct list members, changes;
	int32_t n_members, n_held;
	/* Members may need their range, or rest: looked at only then, as there may be thousands. */
	bool has_ranging, has_resting;
	uint32_t space_changes; /* dirs->n_space_changes when the members were last checked */
	struct forgotten *forgotten;
	int32_t n_forgotten, cap_forgotten;
	struct arena arena;
	struct forgotten ranged; /* the partition whose range is being asked */
	bool is_ranging;
	int64_t range_end;
	/* An answer is being worked, and its last partition left meanwhile. */
	bool is_working, is_over;
};

/* In shard->follows. */
static inline uint64_t follow_key(int32_t broker, bool is_synced, bool is_bulk)
{
	return (uint64_t)is_bulk << 63 | ((uint64_t)broker + 1) << 1 | is_synced;
}
void follow_ask_more(struct follow *); /* whatever there is to ask, unless enough is on its way */
void follow_free(struct follow *);
/* The next request tells of it. */
void follow_note_change(struct partition *);
void follow_move_last(struct partition *);
void follow_leave_session(struct follow *, struct partition *);
void follow_end_session(struct follow *);
