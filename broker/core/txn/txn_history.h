/* txn_history.h - the outcomes of one transactional id's transactions, for a partition that lacks a
 * marker because its topic was deleted or its log has lost its end.
 *
 * Before KIP-890's second version, many transactions share a producer epoch.  Two facts tell their
 * outcomes apart:
 *
 *   abort_free_epoch   no transaction of this or a later epoch was aborted
 *   starts             the log end at which a leader had a transaction verified, for the current
 *                      transaction, the last committed one, and commits that missed a deleted topic
 *
 * Starts are stored only for epochs with an abort, and for those missed commits.  Pure. */
#pragma once
#include "common/base/base.h"

struct image;
struct txn;
struct txn_status;

enum txn_outcome { /* as sent between brokers */
	TXN_OUTCOME_PENDING,   /* retry */
	TXN_OUTCOME_OPEN,      /* the coordinator will send the marker */
	TXN_OUTCOME_COMMITTED,
	TXN_OUTCOME_NO_COMMIT, /* aborted, or unknown */
	/* Not sent.  It is the open transaction or an aborted one, so both have to be aborted. */
	TXN_OUTCOME_AMBIGUOUS,
};

struct txn_position { /* of a transaction in a partition */
	struct uuid topic_id;
	int64_t producer_id, offset;
	int32_t partition;
	int16_t epoch;
};
struct txn_start {
	struct txn_position at; /* its first record is at or after this offset */
	int64_t missed_ms;      /* when its commit found the topic deleted; 0: it did not */
	bool is_committed;      /* false: it is the current transaction */
};
struct txn_history {
	struct txn_start *starts; /* at most one for each partition */
	int64_t producer_id;      /* of abort_free_epoch */
	int32_t n_starts, abort_free_epoch;
	bool is_partial; /* the current transaction may have records without a start */
	bool is_unsaved; /* a start must be stored before its verification succeeds */
};

/* Forgets everything: any transaction up to `now` may have been aborted. */
void txn_history_reset(struct txn_history *, const struct txn_status *now);
/* Records were lost, so later epochs of this producer id may have been used, and aborted. */
void txn_history_doubt_later_epochs(struct txn_history *);
void txn_history_fini(struct txn_history *);
void txn_history_add(struct txn_history *, const struct txn_start *);
bool txn_history_is_abort_free(const struct txn_history *, int64_t producer_id, int16_t epoch);

/* A leader is about to accept the current transaction.  Offset -1: it is too old to say where. */
void txn_history_note_start(struct txn_history *, const struct txn_position *);
/* Before the record of `next` is written. */
void txn_history_note_next(struct txn_history *, const struct txn *, const struct txn_status *next);
/* All markers are written or skipped.  Commits that missed a topic are kept for keep_ms. */
void txn_history_note_end(struct txn_history *, const struct txn *, const struct image *,
			  int64_t keep_ms);

/* The outcome of the transaction whose first record is at that position.  `awaited_ms` is the start
 * time of the transaction that made an earlier call return PENDING, or -1. */
enum txn_outcome txn_history_find_outcome(const struct txn_history *, const struct txn *,
					  const struct image *, const struct txn_position *,
					  int64_t awaited_ms);
