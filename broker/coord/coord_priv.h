/* coord_priv.h - a coordinator from within.
 *
 *   coord.c  who is asked, and when it may answer     group.c  what is known of each group
 *   load.c   the partition read back                  write.c, commits.c  on the way into it
 *   classic_requests.c, offsets.c, describe.c, lag.c   what is asked
 *   offset_expiry.c, rekey.c, log_rewrite.c, replication_factor.c, stalled_rebalance.c     now and then */
#pragma once
#include "broker/coord/coord.h"
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/classic_group.h"
#include "broker/core/group/offsets.h"
#include "broker/shard/serve/replay.h"
#include "broker/shard/partition/listener.h"
#include "common/env/nudge.h"
#include "common/wire/batch.h"
#include "common/wire/schema.h"

struct partition;

/* What lives on the partitions of one topic. */
struct coord_kind {
	void (*take)(struct coord *, const struct record *); /* read back, in order */
	/* All that was read back is committed: only now may it be acted upon.  NULL: it is asked
	 * as soon as it is read. */
	void (*settled)(struct coord *);
	void (*stop)(struct coord *); /* nobody waits when it returns */
};
extern const struct coord_kind coord_txns;

struct coords {
	struct coord_hooks hooks;
	struct shard *shard;
	struct connections *lines; /* to other brokers */
	struct marker_channels *bags;
	struct verifier *verifier;
	struct classic_rules rules;
	int32_t n_beating; /* members of the new protocol: they share the shard's time */
	struct {           /* see coord_topics_hash */
		int64_t offset;
		uint64_t hash, n_deleted;
	} topics;
	struct meta_rows *acls; /* a reference to the last ones seen, to notice a change */
	uint64_t n_acl_changes;
	struct list there, gone; /* struct coord; gone: until their last mail has arrived */
};

enum coord_state {
	COORD_LOADING,
	COORD_READY,
	COORD_FAILED, /* its log cannot be read: another leader may do better */
	COORD_GONE,   /* evicted; freed with its last mail */
};
struct coord {
	struct coords *home;
	struct list node;
	struct partition *p;
	struct env *env;
	enum coord_state state;
	const struct coord_kind *kind; /* NULL: groups */
	struct strmap groups, txns; /* struct coord_group; struct coord_txn */
	struct coord_group *last; /* that was asked for; NULL */
	struct list open_txns;
	int64_t next_expiry_ms;
	struct list held; /* struct coord_change: offsets whose transaction is open */
	struct list waiting;  /* struct coord_request, while it loads */
	struct replay *replay;
	struct restoring *restoring; /* load.c; NULL */
	int64_t load_from_us, n_loaded;
	bool is_strange; /* its log has records that this version does not know */
	int64_t load_txn; /* producer whose transaction the record belongs to; -1 */
	int64_t load_end, load_hw; /* what is read back; below load_hw it was committed */
	/* Records of this turn, and what waits for them; then those that were appended. */
	uint8_t *batch;
	size_t batch_cap;
	struct batch_builder builder;
	struct list gathered, leaving, writes; /* struct coord_write, in the log's order */
	struct nudge flush;
	struct timer overdue;
	struct timer expiry, widen; /* offset_expiry.c, replication_factor.c */
	struct {
		struct timer timer;
		enum { TIDY_IDLE, TIDY_REWRITE, TIDY_CUT } stage;
		uint32_t round;
		int64_t limit, from, end; /* bytes; offsets */
	} tidy;
	struct {
		struct timer timer;
		bool has_waiters, has_progress; /* requests wait; a write has ended since */
	} rekey;
};

void coord_free(struct coord *);
/* The question waits, PATIENCE_MS at most, until coord_release has it worked on again. */
void coord_wait(struct coord *, struct coord_request *);
/* The same for a short while; when that is over, it is worked on again, too. */
void coord_wait_briefly(struct coord *, struct coord_request *, int64_t ms);
void coord_release(struct coord *, enum kerr); /* KERR_NONE; else they are told why not */

struct coord_group {
	struct coord *at;
	struct classic_group core;    /* of the classic protocol; blank where there is `next` */
	/* NULL, or the group is one of the new protocol: consumer_requests.c */
	struct consumer_group *next;
	struct list beats;    /* struct coord_request: heartbeats that wait for news */
	bool is_waking;
	int32_t n_saves, n_beating; /* writes of it that are under way; see coords */
	struct offsets offsets;
	struct timer wake, held; /* stalled_rebalance.c */
	struct str loaded;      /* the last record read back, until all are there */
	bool is_stored;         /* its record is in the log */
	bool is_held;           /* its next commits wait: log_rewrite.c */
	bool is_gone;           /* deleted; stays for the writes that name it */
	int32_t n_writes;
	/* Of these, changes of offsets outside transactions; of those, the ones of no request. */
	int32_t n_changes, n_own_changes;
	uint64_t keyed_for; /* the hash of topics for which its keys are right (rekey.c); 0: none */
	bool is_rekeying, has_returning; /* keys are wrong; some, of a topic that exists */
	int64_t rebalance_ms;   /* when this one began; 0: none */
	uint32_t tidied;        /* the last round of log_rewrite.c that wrote it */
	struct str id;
	char text[];
};
struct coord_group *coord_group(struct coord *, struct str id); /* NULL: no such group */
/* Only offsets of deleted topics are left of it: to clients it does not exist. */
bool coord_group_is_hidden(const struct coord_group *);
struct coord_group *coord_group_visible(struct coord *, struct str id); /* NULL if hidden, too */
void coord_group_clear(struct coord_group *); /* forgets all but its offsets; it has no members */
struct coord_group *coord_group_make(struct coord *, struct str id);
void coord_group_drop(struct coord_group *); /* forgets it; who waits is told */
void coord_group_unpin(struct coord_group *); /* a write that counted in n_writes is over */
bool coord_group_is_empty(const struct coord_group *); /* it has no members */
/* After a step: its next timer; then freed when nothing is known of it any more. */
void coord_group_set_clock(struct coord_group *);
void coord_group_look(struct coord_group *);
void coord_group_restore(struct coord_group *); /* from `loaded`; it may be gone afterwards */
void coord_group_record(struct coord_group *);  /* adds its record; for a coord_write to come */

/* ---- load.c */
void coord_load(struct coord *);
void coord_load_stop(struct coord *);
void coord_loaded(struct coord *, enum err); /* in coord.c */

/* The header of an offset's record that holds the 16 bytes of the topic id.  Version 4 of the value
 * has a field for it, but lag monitors that read the topic, such as Burrow before late 2025, stop
 * at version 3, and only version 1 has a time of expiry. */
#define TOPIC_ID_HEADER "topic-id"

enum coord_record { /* the i16 that a record's key begins with */
	RECORD_OFFSET_OLD = 0,
	RECORD_OFFSET = 1,
	RECORD_GROUP = 2, /* those of the new protocol: consumer_record.h */
};

/* ---- classic_requests.c */
/* Who waits in `core` is to be told e, by coord_answer_all; it is closed. */
void coord_group_dismiss(struct coord_group *, enum kerr e, struct list *asks);
/* Feeds one event to the group and carries out what follows.  The group may be gone afterwards. */
enum kerr coord_group_step(struct coord_group *, struct classic_event *);

/* ---- offset_expiry.c */
void coord_expire_start(struct coord *);
/* When an offset goes that no member reads on from, by the wall clock; INT64_MAX: never. */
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
void coord_tidy_start(struct coord *);
void coord_tidy_stop(struct coord *);
/* A write failed, perhaps one of the rewriting: nothing may be cut. */
void coord_tidy_spoilt(struct coord *);
/* ---- replication_factor.c */
void coord_widen_start(struct coord *);
void coord_widen_stop(struct coord *);
