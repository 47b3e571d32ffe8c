/* txn_client.h - a transactional producer: a process that writes to any partitions in transactions,
 * of the first generation of the protocol or of the second.  It dies, stands still and comes back,
 * and now and then takes its transactional id from another process, or has lost it to one.
 *
 *   txn_client.c       the process, its steps, what it does when it is refused
 *   txn_client_ask.c   the questions of its steps, but for
 *   txn_client_send.c  the records */
#pragma once
#include "common/wire/kerr.h"
#include "tests/sim/workload/client.h"
#include "tests/sim/check/txns.h"

#define PARCELS_MAX 6
#define PARCEL_RECORDS_MAX 2
#define PARCEL_BYTES 512

enum txn_step {
	STEP_RESTS,   /* has no epoch, or needs none any more */
	STEP_INIT,    /* asks for an epoch */
	STEP_PLACE,   /* where on the tape? */
	STEP_BEGIN,   /* a transaction, if there is still work */
	STEP_ADD,     /* its partitions; the first generation */
	STEP_SEND,    /* records */
	STEP_ADD_GROUP, /* the first generation */
	STEP_OFFSETS, /* how far the tape is moved */
	STEP_END,
};
struct parcel { /* a batch */
	int topic, partition, n_records, first; /* first: of its transaction's records */
	int32_t sequence;
	size_t n;
	uint8_t at[PARCEL_BYTES];
	int broker; /* asked last */
	bool is_in_flight, is_acked, was_sent;
};
struct txn_client {
	struct client client;
	struct sim_id *id;
	int generation; /* of the protocol: 1 or 2 */
	enum txn_step step;
	int coordinator, group; /* brokers' indexes; -1: not known */
	bool is_asking;         /* one question at a time, records aside */
	int32_t group_epoch;    /* in which it was asked; -1: it was no coordinator */
	struct timer pulse;
	int64_t producer_id;
	int16_t epoch;
	/* Of the first generation, and something was asked that may yet arrive: the next
	 * transaction needs an epoch of its own, or that would be taken for a part of it. */
	bool is_doubtful;
	bool is_fresh;            /* no transaction since it was given its epoch */
	bool is_settled;          /* it has looked at the outcome, and has nothing more to do */
	int64_t asked_n;          /* of the id, when it was given its epoch */
	int64_t failed_n;         /* of the id, when it requested its epoch */
	int32_t next_sequence[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	/* the transaction */
	int txn;
	int64_t place, begun_us;
	int32_t loss_epoch;     /* of the coordinator's log, when it began */
	bool commits, is_hasty; /* the latter: ends it while records are on their way */
	bool had_successor;     /* when it first asked to commit */
	uint32_t round;         /* answers to what was sent in an earlier one are void */
	int n_parcels;
	struct parcel parcel[PARCELS_MAX];
};

struct client *txn_client_new(struct cluster *, struct sim_id *, int generation);
/* NULL: no such writer */
struct txn_client *txn_client_find(const struct cluster *, const char *name);
void txn_client_kill(struct txn_client *);
void txn_client_start(struct txn_client *); /* unless it runs */

/* Between its files. */
void txn_client_later(struct txn_client *, int64_t ms);
void txn_client_go(struct txn_client *, enum txn_step);
void txn_client_tell(const struct txn_client *, const char *what);
/* Any refusal that says how to go on: true, and it does. */
bool txn_client_is_refused(struct txn_client *, enum err, int16_t code, const char *what);
bool txn_client_has_successor(const struct txn_client *);
/* Nobody has asked for an epoch since it was given its own. */
bool txn_client_is_last(const struct txn_client *);
void txn_client_ask_step(struct txn_client *);
void txn_client_fill(struct txn_client *); /* the transaction's records */
void txn_client_send(struct txn_client *); /* those that may be sent now */
