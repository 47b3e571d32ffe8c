/* group.h - the state of a group coordinator and of each group, and the operations that differ
 * between the types of group. */
#pragma once
#include "broker/coord/write.h"
#include "broker/core/group/classic_group.h"
#include "broker/core/group/offsets.h"

/* The i16 that a record's key begins with.  See also consumer_record.h and share_record.h. */
enum coord_record { RECORD_OFFSET_OLD = 0, RECORD_OFFSET = 1, RECORD_GROUP = 2 };

struct group_shard { /* coord.shared */
	const struct group_type *const *types; /* ends with NULL; a new group is of the first */
	struct list coords;                    /* struct group_coord */
	struct classic_rules rules;
	int32_t n_beating; /* members of consumer and share groups; see heartbeat_pace.h */
	struct meta_rows *topics, *acls; /* references to the last ones seen, to notice a change */
	uint64_t n_topic_changes, n_acl_changes;
};
struct group_coord { /* coord.data */
	struct coord *coord;
	struct list node;
	struct strmap by_id;         /* struct coord_group */
	struct coord_group *last;    /* the last one that was looked up, or NULL */
	struct list pending;         /* struct coord_change of open transactions */
	struct pending_index *index; /* their keys, sorted at the first lookup; or NULL */
	struct restoring *restoring; /* load.c */
	bool has_unknown_records;    /* in its log, which therefore must not be rewritten */
	struct timer expiry;
	struct {
		struct timer timer;
		enum { REWRITE_IDLE, REWRITE_COPY, REWRITE_TRUNCATE } stage;
		uint32_t round;
		int64_t limit, from, end; /* bytes; offsets */
	} rewrite;
	struct {
		struct timer timer;
		bool has_waiters, has_progress; /* requests wait; a write has ended since */
	} rekey;
};
static inline struct group_coord *groups_of(const struct coord *c)
{
	return c->data;
}
static inline struct group_shard *group_shard_of(const struct coord *c)
{
	return c->shared;
}

/* Every group begins as a classic group, also one that only has offsets, and is one again when
 * another type gives it up.  While it is of another type, `classic` is blank. */
struct coord_group {
	struct coord *at;
	const struct group_type *type;
	struct classic_group classic;
	void *state;        /* of any other type */
	struct list parked; /* struct coord_request: heartbeats that wait for a change */
	bool is_waking;     /* `parked` is being walked */
	int32_t n_saves, n_beating; /* writes of `state` in flight; see group_shard */
	struct offsets offsets;
	struct timer wake, stall; /* for type->on_timer; stalled_rebalance.c */
	struct str loaded;        /* the last classic record that was replayed, until restore */
	bool is_stored;           /* a classic record of it may be in the log */
	bool is_unsaved;          /* the write of its last classic record has failed */
	struct list failed_downgrades; /* downgrade.c */
	bool has_paused_commits;  /* by log_rewrite.c */
	bool is_gone;             /* deleted; stays for the writes that name it */
	int32_t n_writes;
	/* Of these, changes of offsets outside transactions; of those, the ones of no request. */
	int32_t n_changes, n_own_changes;
	uint64_t keyed_for; /* the hash of topics for which its keys are right (rekey.c); 0: none */
	bool is_rekeying, has_returning; /* keys are wrong; some, of a topic that exists */
	int64_t rebalance_ms;            /* when this one began; 0: none */
	uint32_t rewrite_round;          /* the last round of log_rewrite.c that wrote it */
	struct str id;
	char text[];
};

struct group_status {
	const char *state;     /* as Kafka names it */
	const char *waits_for; /* the log message for a stalled rebalance */
	struct str protocol_type;
	int32_t n_members;
	bool has_pending_members; /* they were given an id and are about to join */
	bool has_records, has_unsaved_changes;
	bool can_rewrite; /* write_records would write a state that a coordinator can resume */
};
struct group_awaited { /* the group's texts; instance is null for a dynamic member */
	struct str id, instance, client_id, client_host;
};
struct consumer_place;
struct group_commit { /* an OffsetCommit or TxnOffsetCommit */
	const struct coord_request *request;
	struct str member_id, instance;
	int32_t generation; /* or member epoch */
	bool is_transactional;
	/* Returns the partitions of the request, in its arena. */
	struct consumer_place *(*list_partitions)(const struct coord_request *, int32_t *n);
};
typedef void group_assigned_fn(void *arg, struct str topic, const int32_t *partitions, int32_t n);

/* The operations of one type of group.  Those marked optional may be NULL. */
struct group_type {
	const char *name; /* in ListGroups */
	bool lacks_offsets; /* its groups take no committed offsets, and do not expire with them */

	bool (*owns_record)(int16_t record_type);
	/* `key` stands behind the record's type.  Returns false if the key cannot be read. */
	bool (*replay)(struct coord *, int16_t record_type, struct reader *key,
		       const struct record *);
	void (*restore)(struct coord_group *); /* after the last record */
	/* These two only add records; a coord_write follows. */
	void (*write_records)(struct coord_group *);
	void (*write_tombstones)(struct coord_group *); /* NULL if it lacks offsets */
	void (*write_failed)(struct coord_group *); /* optional; after write_records */
	/* If it lacks offsets: deletes an empty group, and responds to the DeleteGroups. */
	void (*remove)(struct coord_group *, struct coord_request *, int16_t *error_code);
	/* Frees what the type keeps in the group, and moves its waiting requests to the list,
	 * failed.  It is called for every type, because requests can outlast a change of type. */
	void (*close)(struct coord_group *, struct list *failed);

	int64_t (*get_wake_ms)(const struct coord_group *); /* when on_timer is due; INT64_MAX */
	void (*on_timer)(struct coord_group *);

	struct group_status (*describe)(const struct coord_group *);
	bool (*is_empty)(const struct coord_group *); /* it has no members */
	bool (*is_blank)(const struct coord_group *); /* it has no history either */
	bool (*reads)(const struct coord_group *, struct str topic);
	void (*list_assigned)(const struct coord_group *, group_assigned_fn *, void *arg);
	/* Returns how many members a rebalance waits for, and fills in at most `cap` of them. */
	int32_t (*list_awaited)(const struct coord_group *, struct group_awaited *, int32_t cap);

	enum kerr (*may_commit)(struct coord_group *, const struct group_commit *);
	/* Optional: checks the member that an OffsetFetch names. */
	enum kerr (*may_fetch)(const struct coord_group *, struct str member, int32_t epoch);
	/* The earliest start of the retention of an offset that no member reads, by the wall
	 * clock.  INT64_MAX: its offsets are kept. */
	int64_t (*get_retention_start_ms)(const struct coord_group *);

	/* The requests of the classic protocol.  The group may be gone afterwards. */
	void (*join)(struct coord_group *, struct coord_request *, struct classic_join *);
	void (*sync)(struct coord_group *, struct coord_request *, struct classic_sync *);
	void (*heartbeat)(struct coord_group *, struct coord_request *);
	void (*leave)(struct coord_group *, struct coord_request *);
};

struct coord_group *coord_group(struct coord *, struct str id); /* NULL: no such group */
/* Only offsets of deleted topics are left of it: to clients it does not exist. */
bool coord_group_is_hidden(const struct coord_group *);
struct coord_group *coord_group_visible(struct coord *, struct str id); /* NULL if hidden, too */
bool coord_group_is_uncommitted(const struct coord_group *);            /* a failover may undo it */
struct coord_group *coord_group_make(struct coord *, struct str id);
void coord_group_clear(struct coord_group *); /* forgets all but its offsets; it has no members */
void coord_group_drop(struct coord_group *);  /* forgets it, and fails its waiting requests */
void coord_group_unpin(struct coord_group *); /* a write that counted in n_writes is over */
void coord_group_set_clock(struct coord_group *);
void coord_group_drop_if_unused(struct coord_group *);

/* ---- load.c */
void coord_replay_group_record(struct coord *, const struct batch *, const struct record *);
void coord_restore_groups(struct coord *);
void coord_restore_stop(struct coord *);

/* ---- offset_expiry.c */
void coord_expire_start(struct coord *);
/* When an offset that no member reads expires, by the wall clock; INT64_MAX: never. */
int64_t coord_expires_ms(const struct coord_group *, const struct offset_entry *,
			 int64_t retention_ms);

/* ---- rekey.c */
void coord_rekey_start(struct coord *);
void coord_rekey_soon(struct coord *); /* checks all groups in the next turn */
/* A change of the group's offsets, made for that hash of topics, has ended. */
void coord_rekey_after_change(struct coord_group *, uint64_t topics, enum kerr);
/* Returns whether all offsets of the group are under the right keys; otherwise starts on it. */
bool coord_rekey_group(struct coord_group *);

enum coord_access {
	ACCESS_READ,  /* waits only for offsets that return: wrong ids are filtered out */
	ACCESS_WRITE, /* must not overwrite an offset that has no hidden copy yet */
	/* A transaction's batch overtakes gathered records, so it also waits for the coordinator's
	 * own writes: an old offset that is rewritten would otherwise be later in the log. */
	ACCESS_TRANSACTION,
};
/* True: the request waits, and its `work` is called again. */
bool coord_rekey_delays(struct coord *, struct coord_request *, enum coord_access);

/* ---- log_rewrite.c */
void coord_rewrite_start(struct coord *);
void coord_rewrite_abort(struct coord *); /* an append failed, perhaps one of the rewrite */
