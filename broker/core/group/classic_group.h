/* classic_group.h - one classic group (JoinGroup, SyncGroup, Heartbeat, LeaveGroup): who is in it, in
 * which generation, and who was assigned what.
 *
 *   EMPTY -> PREPARING    somebody joined: all others are asked to join again
 *   PREPARING -> COMPLETING    all are here, or time is up: a new generation, its leader assigns
 *   COMPLETING -> STABLE  the leader's assignments are stored; everybody gets his
 *
 * An automaton: events in, effects out.  What is stored is the outcome of a rebalance only;
 * whoever takes the group over begins there (group_load), and members notice nothing.
 *
 * JoinGroup and SyncGroup wait within the group: the asker's struct belongs to it from the step
 * that takes the request to the step that puts it on an effects list, at the latest group_close.
 * Texts of a request are copied where they are kept.  Owned by the shard of the group's
 * coordinator.  Source: Kafka's protocol guide; KIP-62, 134, 345, 394, 814. */
#pragma once
#include "common/base/base.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/wire/kerr.h"

#define GROUP_PROTOCOLS_MAX 64 /* of one member */

struct group_rules { /* options of the broker; the same for all groups */
	int32_t session_min_ms, session_max_ms;
	int32_t size_max;
	int32_t initial_delay_ms; /* the first generation waits so long for further members */
};

enum group_state { GROUP_EMPTY, GROUP_PREPARING, GROUP_COMPLETING, GROUP_STABLE };

struct group_protocol { /* an assignor, and what the member tells it: its topics */
	struct str name, metadata;
};
struct group_join;
struct group_sync;
struct group_member {
	struct list node; /* of the group, in the order of joining */
	struct str id;
	struct str instance; /* group.instance.id; null: a dynamic member */
	struct str client_id, client_host;
	int32_t session_ms, rebalance_ms;
	struct group_protocol *protocols; /* the member's order is its preference */
	int32_t n_protocols;
	struct str assignment; /* null: none yet */
	int64_t deadline_ms;   /* of its session; not looked at while it waits here */
	bool is_new;           /* its first JoinGroup is not answered yet */
	bool has_synced;       /* in this generation */
	struct group_join *join; /* they wait; NULL */
	struct group_sync *sync;
};

struct group {
	struct str id; /* the owner's text */
	const struct group_rules *rules;
	enum group_state state;
	int32_t generation;
	struct str protocol_type;     /* "consumer", "connect"; null: only offsets were committed */
	struct str protocol;          /* the assignor of this generation; null */
	struct group_member *leader;
	int64_t since_ms;             /* in this state; wall clock, stored */
	struct list members;
	struct strmap by_id, by_instance; /* struct group_member */
	struct list pending; /* ids that were given out, and are to come back with a JoinGroup */
	struct strmap pending_by_id;
	int64_t phase_ms;             /* when joining or syncing must be over */
	int64_t first_ms; /* of the first generation: no waiting for more members past it */
	bool is_first;                /* waiting for more members */
	int64_t wake_ms;              /* GROUP_EV_TICK is due then, or later; INT64_MAX: never */
	uint32_t n_stores, assigned_by; /* numbers of stores; the one that holds the assignments */
};

struct group_join {
	struct list node;
	/* what is asked */
	struct str member_id, instance, protocol_type, client_id, client_host;
	const struct group_protocol *protocols;
	int32_t n_protocols, session_ms, rebalance_ms;
	bool returns;     /* KIP-394: one without an id is told one, and comes again with it */
	bool knows_skip;  /* KIP-814: a leader can be told not to assign */
	struct str new_id; /* for one that has none */
	/* the answer: with an error there is no member, but an id with MEMBER_ID_REQUIRED */
	enum kerr error;
	const struct group_member *member;
	bool skip_assignment;  /* it leads, and everything is assigned already */
	bool hides_leadership; /* the same for an older client: it must not see itself as leader */
	uint32_t stored_by;    /* the group's: waits for this store; 0: for the other members */
};

struct group_assignment { struct str member_id, assignment; };
struct group_sync {
	struct list node;
	struct str member_id, instance, protocol_type, protocol; /* the last two may be null */
	int32_t generation;
	const struct group_assignment *assignments;
	int32_t n_assignments;
	enum kerr error;
	const struct group_member *member;
};

enum group_event_kind {
	GROUP_EV_JOIN, GROUP_EV_SYNC, GROUP_EV_HEARTBEAT, GROUP_EV_LEAVE,
	GROUP_EV_COMMIT, /* may this member commit offsets? */
	GROUP_EV_TXN_COMMIT, /* the same in a transaction, which need not wait for the assignment */
	GROUP_EV_TICK,
	GROUP_EV_REBALANCE, /* it was of the other protocol until now (consumer_classic.h) */
	GROUP_EV_STORED, /* the outcome of effects.store */
};
struct group_event {
	enum group_event_kind kind;
	int64_t now_ms; /* monotonic */
	int64_t wall_ms;
	union {
		struct group_join *join;
		struct group_sync *sync;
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
struct group_effects {
	struct list joined, synced; /* answered requests, the asker's again */
	enum kerr error;            /* of HEARTBEAT, LEAVE, COMMIT */
	uint32_t store; /* write the group's record now, GROUP_EV_STORED says how it went; 0 */
	const char *cause;          /* a rebalance begins, and this is why; NULL */
	char who[128];              /* on whose account: the client's name and address */
};
void group_effects_init(struct group_effects *);

void group_init(struct group *, struct str id, const struct group_rules *, uint64_t seed);
void group_step(struct group *, const struct group_event *, struct group_effects *);
/* This broker coordinates it no longer: whoever waits is told e; the memory is the caller's. */
void group_close(struct group *, enum kerr e, struct group_effects *);

/* To and from the stored record.  Saved texts are the group's.  Loading needs a group that was
 * just made; one that has members goes on where it was, each with a fresh session. */
struct arena;
struct group_record_value;
void group_save(const struct group *, struct arena *, struct group_record_value *out);
void group_load(struct group *, const struct group_record_value *, int64_t now_ms);

int32_t group_size(const struct group *);
bool group_is_blank(const struct group *); /* as after group_init: nobody would miss it */
const struct group_member *group_member(const struct group *, struct str id);
/* What the member says to the assignor of this generation; null: it does not know that one. */
struct str group_metadata(const struct group *, const struct group_member *);
const char *group_state_name(const struct group *); /* "PreparingRebalance", as Kafka calls it */
