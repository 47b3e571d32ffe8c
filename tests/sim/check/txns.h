/* txns.h - what is true of transactional ids, whoever coordinates them: what was written in each
 * transaction, and what became of it.  Writers and readers of committed data report here, and so
 * does every log; a report that contradicts an earlier one breaks a rule.
 *
 * An id that moves records takes them from a tape, whose positions are 0, 1, 2...: one record for
 * each, and the position after them is committed as the group's offset in the same transaction. */
#pragma once
#include "tests/sim/world/cluster.h"

#define SIM_TXN_RECORDS_MAX 16

enum sim_fate {
	FATE_OPEN,  /* nobody asked to commit it */
	FATE_ASKED, /* and nobody knows what came of that */
	FATE_COMMITTED,
	FATE_ABORTED,
};
enum sim_marking { MARKED_NOWHERE, MARKED_COMMIT, MARKED_ABORT };
struct sim_txn {
	enum sim_fate fate;
	enum sim_marking marking; /* in the logs */
	int n;
	struct {
		int topic, partition;
		int64_t offset; /* -1: not known */
	} at[SIM_TXN_RECORDS_MAX];
	uint32_t seen, seen_last; /* records that any, and the last, reader of all was given */
	uint32_t compacted;       /* those that compaction took */
	int64_t from, to;         /* of the tape */
};
struct sim_id {
	char name[16]; /* the group's, too */
	struct cluster *cluster;
	int number;
	bool moves; /* takes records from a tape */
	int32_t timeout_ms;
	struct sim_txn *v;
	int n, cap;
	int64_t done; /* of the tape, for certain */
	/* Questions for an epoch: all, those that wait for their answer, and those that will never
	 * have one.  The latter may yet arrive, and keep out whoever was given one since. */
	int64_t n_asked, n_open, n_lost;
	int64_t n_failed; /* got an error, but may have raised the epoch before it */
	int64_t producer_id, producer_id_before; /* -1: none */
	int16_t epoch;                           /* the newest that somebody was given */
};

struct sim_id *sim_id_new(struct cluster *, bool moves, int32_t timeout_ms);
void sim_id_free(struct sim_id *);
void sim_id_is_given(struct sim_id *, int64_t producer_id, int16_t epoch); /* 28 */
bool sim_id_has_newer(const struct sim_id *, int64_t producer_id, int16_t epoch);

int sim_txn_begin(struct sim_id *, int64_t from); /* its number */
/* The value of another record of it, for that partition. */
uint64_t sim_txn_add(struct sim_id *, int txn, int topic, int partition);
void sim_txn_committed(struct sim_id *, int txn); /* 49 */
void sim_txn_aborted(struct sim_id *, int txn);   /* 46 */
/* 49: the group is there, says a coordinator, to the only one that writes with the id. */
void sim_id_fetched(struct sim_id *, int64_t offset);

/* A reader of committed data was given this record; others than those of transactions do not count.
 * 46 */
void sim_txn_read(struct cluster *, uint64_t value, bool is_last_reader);
/* A reader found it compacted away, and may have: nobody will be given it any more. */
void sim_txn_compacted(struct cluster *, uint64_t value);
/* A marker in a log ended the transaction of that record.  45 */
void sim_txn_marked(struct cluster *, uint64_t value, bool is_commit);
bool sim_txn_is_decided(const struct sim_id *, int txn);
void sim_txns_check_end(struct cluster *); /* 46 */
