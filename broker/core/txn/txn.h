/* txn.h - one transactional id: who may write with it, which partitions its transaction has, and
 * how it ends.
 *
 *   EMPTY -> ONGOING              the first partition was added
 *   ONGOING -> PREPARE_COMMIT or PREPARE_ABORT    decided: from here on nothing changes the outcome
 *   PREPARE_x -> COMPLETE_x       every partition has its marker
 *   COMPLETE_x -> ONGOING         the next transaction
 *
 * A replicated machine: the questions look at the state of now and say what is to be written; the
 * shell writes it, and txn_take makes it the state of now when it is committed.  One at a time: who
 * asks while something is being written waits.
 *
 * Two generations of the protocol meet here.  In the first the client adds partitions, and its
 * epoch stays; in the second (KIP-890, version 2) leaders add them with the first write, and the
 * epoch grows with every transaction, so that no late batch slips into the next one.
 * Pure.  Owned by the shard of its coordinator.  Source: KIP-98, 360, 447, 890. */
#pragma once
#include "common/base/base.h"
#include "common/wire/kerr.h"

#define TXN_EPOCH_LAST 32766 /* of a client; the one above is for fencing it */

enum txn_state { /* as stored */
	TXN_EMPTY,
	TXN_ONGOING,
	TXN_PREPARE_COMMIT,
	TXN_PREPARE_ABORT,
	TXN_COMPLETE_COMMIT,
	TXN_COMPLETE_ABORT,
};
struct txn_status {
	int64_t producer_id; /* -1: none was given out yet */
	int64_t previous_id; /* before an epoch ran out; -1 */
	int64_t next_id;     /* from the end of this transaction on; -1: the same */
	int16_t epoch;       /* -1: none */
	int16_t version;     /* the client's generation of the protocol */
	enum txn_state state;
	int32_t timeout_ms;
	int64_t updated_ms, started_ms; /* wall clock; started_ms -1: no transaction */
};
struct txn_partition {
	struct str topic; /* owned */
	int32_t number;
};
struct txn {
	struct txn_status now;
	int16_t last_epoch; /* before the last InitProducerId, if that named it; -1 */
	bool was_early;     /* TXN_EARLY was answered since the last record; the shell notes it */
	struct txn_partition *v; /* ascending by topic and number, heap */
	int32_t n, cap;
};

enum txn_verdict {
	TXN_DONE,     /* answer; nothing is to be written */
	TXN_WRITE,    /* write `next`, then answer */
	TXN_FENCE,    /* write `next`: the open transaction is aborted; ask again when it is over */
	TXN_LATER,    /* the last transaction is being finished: ask again when it is over */
	TXN_EARLY,    /* answer `error`, with which the client comes again */
	TXN_NEEDS_ID, /* ask again with a fresh producer id */
	TXN_REFUSED,  /* answer `error` */
};
struct txn_answer {
	enum txn_verdict verdict;
	enum kerr error;
	struct txn_status next;
	/* What the client goes on with. */
	int64_t producer_id;
	int16_t epoch;
	int16_t last_epoch; /* to be remembered with `next` */
};

void txn_begin(struct txn *); /* an id that nobody has used */
void txn_fini(struct txn *);

struct txn_init {
	int64_t producer_id, fresh_id; /* -1: not given */
	int16_t epoch;
	int32_t timeout_ms;
};
struct txn_answer txn_init_producer(const struct txn *, const struct txn_init *, int64_t now_ms);
struct txn_who {
	int64_t producer_id;
	int16_t epoch;
	int16_t version;
};
/* Partitions are to be added; has_all: they are there already. */
struct txn_answer txn_add(const struct txn *, const struct txn_who *, bool has_all, int64_t now_ms);
/* Does its transaction go on, so that a leader may take its records? */
struct txn_answer txn_verify(const struct txn *, const struct txn_who *, bool has_all);
struct txn_answer txn_end(const struct txn *, const struct txn_who *, bool commits,
			  int64_t fresh_id,
			  int64_t now_ms);
/* All markers are written. */
struct txn_answer txn_complete(const struct txn *, int64_t now_ms);
/* TXN_FENCE when the transaction is open for longer than its timeout. */
struct txn_answer txn_time_out(const struct txn *, int64_t now_ms);
/* Aborts the open transaction as its timeout would. */
struct txn_answer txn_force_abort(const struct txn *, int64_t now_ms);

/* What was written is committed. */
void txn_take(struct txn *, const struct txn_status *next, int16_t last_epoch);
/* NULL: it was there. */
const struct txn_partition *txn_put(struct txn *, struct str topic, int32_t number);
void txn_drop(struct txn *, struct str topic, int32_t number);
bool txn_has(const struct txn *, struct str topic, int32_t number);

static inline bool txn_is_ending(enum txn_state s)
{
	return s == TXN_PREPARE_COMMIT || s == TXN_PREPARE_ABORT;
}
const char *txn_state_name(enum txn_state); /* "PrepareCommit", as Kafka calls it */
