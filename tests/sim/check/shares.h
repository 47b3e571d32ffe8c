/* shares.h - the ledger of a share group: what its consumers were given and acknowledged, and what
 * __share_group_state and the dead-letter topic have committed (rules 82 to 88).
 *
 *   shares.c         the reports of consumers
 *   shares_stored.c  the committed state and dead letters, and the end of a run
 *
 * The rules make these exceptions, and no others:
 *
 *   new leader        Locks are not stored, so it may deliver records that consumers hold.
 *   reset             It begins a new round, in which records may be delivered again.  A session
 *                     that is older than the round may still see the round before.
 *   log start         A record below it needs no acknowledgement.  It may be delivered again,
 *                     because the next leader's log may start earlier.
 *   compaction        A record that table.h allows to be gone needs no acknowledgement.
 *   unclean election  Once one has happened in a partition, an offset may name two records.  Only
 *                     locks, the limit of deliveries and progress are checked there.
 *
 * Restores and power losses are no exception: the nemesis loses nothing that was committed. */
#pragma once
#include "broker/core/share/record_state.h"
#include "tests/sim/world/cluster.h"

#define SIM_DEAD_LETTER_TOPIC "dlq.sim"

struct sim_share_options {
	int32_t lock_ms, deliveries_max, locks_max;
	bool is_read_committed, starts_at_latest;
	bool has_dead_letters, copies_dead_records;
};

struct sim_share_request { /* a ShareFetch or ShareAcknowledge, at the time when it was sent */
	int consumer, broker;
	const struct conn *conn;
	int64_t sent_us;
	bool opens_session;
	struct sim_share_use {
		bool is_in_session;
		int64_t since_us;     /* the session's first use of the partition; 0: none */
		int32_t leader_epoch; /* the broker serves it in this epoch or a later one */
	} use[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
};

struct sim_lock {
	const struct conn *conn; /* of the consumer; NULL: no lock */
	int consumer, broker;
	int32_t leader_epoch;
	int64_t sent_us, until_us; /* the broker's lock lasts at least until then */
};
struct sim_share_record {
	struct sim_lock lock;
	struct { /* the acknowledgement that rules out the most deliveries */
		int64_t at_us; /* 0: none */
		int16_t delivery_count;
		bool is_final;
	} confirmed;
	int n_accepts;          /* sent, and not known to be refused */
	int16_t delivery_count; /* the highest that a consumer saw, in any round */
	bool is_delivered, is_rejected, needs_dead_letter, has_dead_letter, is_finished;
};
struct sim_share_partition {
	struct sim_share_group *group;
	int topic, number;
	struct uuid topic_id;
	struct sim_share_record *records;
	int64_t base, n_records; /* records[0] has the offset `base` */
	int n_resets;            /* requested, and neither refused nor stored */
	/* The current round, as __share_group_state has committed it. */
	int n_rounds;
	bool is_initialized, has_deliveries;
	int32_t state_epoch;
	int64_t round_us;
	int64_t first, start; /* the start offset when the round began, and now; -1: unresolved */
};

/* A ShareFetch without a response may have raised delivery counts that no consumer saw. */
struct sim_lost_fetch {
	struct sim_share_request request;
	int64_t over_us; /* by then the broker had dropped it; 0: not yet */
	int64_t end[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX]; /* it acquired nothing from here on */
};
/* A record that was given up, for which the evidence may still arrive. */
struct sim_share_doubt {
	const struct sim_share_partition *partition;
	struct uuid topic_id;
	int64_t offset, at_us;
	int round;
	bool lacks_dead_letter; /* otherwise it lacks deliveries */
};

struct sim_share_group {
	char name[16];
	struct cluster *cluster;
	struct sim_share_options o;
	bool is_configured; /* all brokers know its configs, so consumers may join */
	struct sim_share_partition partition[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct sim_lost_fetch *lost;
	int n_lost;
	struct sim_share_doubt *doubts;
	int n_doubts;
	int64_t n_deliveries, n_confirmed, n_dead_letters, n_dead_copies;
};

/* ---- shares.c -------------------------------------------------------------------------------- */

/* Like the clients, it lives until the run's process ends. */
struct sim_share_group *sim_share_group_new(struct cluster *, const struct sim_share_options *);
/* NULL: no topic has this id any more. */
struct sim_share_partition *sim_share_find(struct sim_share_group *, struct uuid topic_id,
					   int32_t partition);
/* NULL: an unclean election has moved the log far from where it began. */
struct sim_share_record *sim_share_find_record(struct sim_share_partition *, int64_t offset);
bool sim_share_had_unclean_election(const struct sim_share_partition *);

/* One offset of an acquired range.  The record is NULL for a marker or a hole. */
void sim_share_note_delivery(struct sim_share_partition *, const struct sim_share_request *,
			     int64_t offset, int16_t delivery_count, const struct record *);
void sim_share_note_ack(struct sim_share_partition *, const struct sim_share_request *,
			int64_t offset, enum ack_type);
void sim_share_note_outcome(struct sim_share_partition *, const struct sim_share_request *,
			    int64_t offset, int16_t delivery_count, enum ack_type, int16_t error);
/* The consumer no longer counts on its lock. */
void sim_share_drop_lock(struct sim_share_partition *, int consumer, int64_t offset);
void sim_share_note_lost_fetch(struct sim_share_group *, const struct sim_share_request *);
void sim_share_poll_lost_fetches(struct sim_share_group *);

/* ---- shares_stored.c ------------------------------------------------------------------------- */

/* Each adds a topic to the cluster.  The dead-letter topic must come first, so that a dead letter
 * is seen before a state that is committed in the same turn. */
struct sim_topic *sim_share_add_dead_letter_topic(struct cluster *, int n_partitions, int rf,
						  int min_isr);
struct sim_topic *sim_share_add_state_topic(struct cluster *, int n_partitions, int min_isr);
/* True if more may be committed in the topic of this name than the checks have seen. */
bool sim_share_may_lag(const struct cluster *, const char *topic);
bool sim_share_is_done(struct sim_share_group *, char *why, size_t cap); /* 88 */
void sim_shares_check_end(struct cluster *);                             /* 82, 86 */
