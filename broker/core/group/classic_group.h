/* classic_group.h - a classic group (JoinGroup, SyncGroup, Heartbeat, LeaveGroup): its members,
 * generation and assignments.
 *
 *   EMPTY -> PREPARING    somebody joined: all others are asked to join again
 *   PREPARING -> COMPLETING    all are here, or time is up: a new generation, its leader assigns
 *   COMPLETING -> STABLE  the leader's assignments are stored; everybody gets his
 *
 * An automaton: events in, effects out.  What is stored is the outcome of a rebalance only;
 * whoever takes the group over begins there (classic_load), and members notice nothing.
 *
 * JoinGroup and SyncGroup wait within the group: the asker's struct belongs to it from the step
 * that takes the request to the step that puts it on an effects list, at the latest classic_close.
 * Texts of a request are copied where they are kept.  Owned by the shard of the group's
 * coordinator.  Source: Kafka's protocol guide; KIP-62, 134, 345, 394, 814. */
#pragma once
#include "common/base/base.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/wire/kerr.h"

#define CLASSIC_PROTOCOLS_MAX 64 /* of one member */

struct classic_rules { /* options of the broker; the same for all groups */
	int32_t session_min_ms, session_max_ms;
	int32_t size_max;
	int32_t initial_delay_ms; /* the first generation waits so long for further members */
};

enum classic_state { CLASSIC_EMPTY, CLASSIC_PREPARING, CLASSIC_COMPLETING, CLASSIC_STABLE };

struct classic_protocol { /* an assignor, and what the member tells it: its topics */
	struct str name, metadata;
};
struct classic_join;
struct classic_sync;
struct classic_member {
	struct list node; /* of the group, in the order of joining */
	struct str id;
	struct str instance; /* group.instance.id; null: a dynamic member */
	struct str client_id, client_host;
	int32_t session_ms, rebalance_ms;
	struct classic_protocol *protocols; /* the member's order is its preference */
	int32_t n_protocols;
	struct str assignment; /* null: none yet */
	int64_t deadline_ms;   /* of its session; not looked at while it waits here */
	bool is_new;           /* its first JoinGroup is not answered yet */
	bool has_synced;       /* in this generation */
	struct classic_join *join; /* they wait; NULL */
	struct classic_sync *sync;
};

struct classic_group {
	struct str id; /* the owner's text */
	const struct classic_rules *rules;
	enum classic_state state;
	int32_t generation;
	struct str protocol_type;     /* "consumer", "connect"; null: only offsets were committed */
	struct str protocol;          /* the assignor of this generation; null */
	struct classic_member *leader;
	int64_t since_ms;             /* in this state; wall clock, stored */
	struct list members;
	struct strmap by_id, by_instance; /* struct classic_member */
	struct list pending; /* ids that were given out, and are to come back with a JoinGroup */
	struct strmap pending_by_id;
	int64_t phase_ms;             /* when joining or syncing must be over */
	int64_t first_ms; /* of the first generation: no waiting for more members past it */
	bool is_first;                /* waiting for more members */
	int64_t wake_ms;              /* CLASSIC_EV_TICK is due then, or later; INT64_MAX: never */
	uint32_t n_stores, assigned_by; /* numbers of stores; the one that holds the assignments */
};

struct classic_join {
	struct list node;
	/* what is asked */
	struct str member_id, instance, protocol_type, client_id, client_host;
	const struct classic_protocol *protocols;
	int32_t n_protocols, session_ms, rebalance_ms;
	bool returns;     /* KIP-394: one without an id is told one, and comes again with it */
	bool knows_skip;  /* KIP-814: a leader can be told not to assign */
	struct str new_id; /* for one that has none */
	/* the answer: with an error there is no member, but an id with MEMBER_ID_REQUIRED */
	enum kerr error;
	const struct classic_member *member;
	bool skip_assignment;  /* it leads, and everything is assigned already */
	bool hides_leadership; /* the same for an older client: it must not see itself as leader */
	uint32_t stored_by;    /* the group's: waits for this store; 0: for the other members */
};

struct classic_assignment { struct str member_id, assignment; };
struct classic_sync {
	struct list node;
	struct str member_id, instance, protocol_type, protocol; /* the last two may be null */
	int32_t generation;
	const struct classic_assignment *assignments;
	int32_t n_assignments;
	enum kerr error;
	const struct classic_member *member;
};

enum classic_event_kind {
	CLASSIC_EV_JOIN, CLASSIC_EV_SYNC, CLASSIC_EV_HEARTBEAT, CLASSIC_EV_LEAVE,
	CLASSIC_EV_COMMIT, /* may this member commit offsets? */
	/* the same in a transaction, which need not wait for the assignment */
	CLASSIC_EV_TXN_COMMIT,
	CLASSIC_EV_TICK,
	CLASSIC_EV_REBALANCE, /* it was of the other protocol until now (consumer_classic.h) */
	CLASSIC_EV_STORED, /* the outcome of effects.store */
};
struct classic_event {
	enum classic_event_kind kind;
	int64_t now_ms; /* monotonic */
	int64_t wall_ms;
	union {
		struct classic_join *join;
		struct classic_sync *sync;
		struct { /* HEARTBEAT, LEAVE, COMMIT */
			struct str id, instance;
			int32_t generation;
		} member;
		struct {
			uint32_t number;
			enum kerr error;
		} stored;
	};
};
struct classic_effects {
	struct list joined, synced; /* answered requests, the asker's again */
	enum kerr error;            /* of HEARTBEAT, LEAVE, COMMIT */
	uint32_t store; /* write the group's record now, CLASSIC_EV_STORED says how it went; 0 */
	const char *cause;          /* a rebalance begins, and this is why; NULL */
	char who[128];              /* on whose account: the client's name and address */
};
void classic_effects_init(struct classic_effects *);

void classic_init(struct classic_group *, struct str id, const struct classic_rules *,
		  uint64_t seed);
void classic_step(struct classic_group *, const struct classic_event *, struct classic_effects *);
/* This broker coordinates it no longer: whoever waits is told e; the memory is the caller's. */
void classic_close(struct classic_group *, enum kerr e, struct classic_effects *);

/* To and from the stored record.  Saved texts are the group's.  Loading needs a group that was
 * just made; one that has members goes on where it was, each with a fresh session. */
struct arena;
struct group_record_value;
void classic_save(const struct classic_group *, struct arena *, struct group_record_value *out);
void classic_load(struct classic_group *, const struct group_record_value *, int64_t now_ms);

int32_t classic_size(const struct classic_group *);
/* as after classic_init: nobody would miss it */
bool classic_is_blank(const struct classic_group *);
const struct classic_member *classic_member(const struct classic_group *, struct str id);
/* What the member says to the assignor of this generation; null: it does not know that one. */
struct str classic_metadata(const struct classic_group *, const struct classic_member *);
/* "PreparingRebalance", as Kafka calls it */
const char *classic_state_name(const struct classic_group *);
