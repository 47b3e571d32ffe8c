/* scene_txn.h - the vocabulary of scenes about transactions.
 *
 * Transactional producers W0, W1, ... write to the stage's topic and work on by themselves, see
 * txn_client.h; a reader of committed data follows.  The rules of txns.h are watched all the time:
 * a scene only says what befalls whom, and when. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

enum { W0 = 60, W1 }; /* where a scene names a machine */

struct writing { /* 0: the usual */
	int generation; /* of the protocol: 1; usual: 2 */
	bool moves;     /* from a tape, whose offset is in the transactions */
	int64_t timeout_ms;
};
void open_txns(struct stage *, const struct writing *); /* W0 has committed something */
void writer_comes(struct stage *); /* the next one, for the same id */
void writer_dies(struct stage *, int who), writer_returns(struct stage *, int who);
void writer_dozes(struct stage *, int who), writer_goes_on(struct stage *, int who);
/* Its first InitProducerId is about to leave, and it will wait long for the response. */
void wait_before_init(struct stage *, int writer);
void wait_init_response(struct stage *, int writer);

/* So long after W0 has asked the first question of a new transaction. */
void wait_in_txn(struct stage *, int64_t after_us);
void wait_committing(struct stage *); /* its EndTxn has just left */
void wait_txn_committed(struct stage *); /* one that W0 begins now or later */
int txn_coordinator(struct stage *); /* a broker that has read everything back */
void wait_txns_on(struct stage *, int n_brokers); /* __transaction_state, all in sync */
void expect_all_stable(struct stage *); /* nothing that is committed waits for a decision */
/* No new work: everything is decided, and readers were given all of it or nothing. */
void close_txns(struct stage *);
