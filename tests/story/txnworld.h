/* txnworld.h - a controller, two real brokers and one transactional producer, on simulated
 * machines: the topic t0 has a partition on each broker, and whatever travels because of a
 * transaction goes into the tale, with what is new in the logs after each step. */
#pragma once
#include "common/base/text.h"
#include "tests/sim/workload/client.h"

#define TXN_ASKED_MAX 64
#define TXN_LOGS 3 /* t-0, t-1, __transaction_state-0 */

struct txn_asked { /* a question whose answer is on its way */
	int from, to;   /* machines */
	int32_t correlation;
	int16_t key, version;
};
struct txn_world {
	struct cluster *cluster;
	struct client client;
	struct text *tale;
	int generation; /* of the protocol: 1 or 2 */
	struct txn_asked asked[TXN_ASKED_MAX];
	int n_asked;
	int64_t told[TXN_LOGS]; /* log ends */
	/* the client */
	int coordinator; /* broker's index */
	int64_t producer_id;
	int16_t epoch;
	int32_t next_sequence[2];
	bool is_answered;
};

void txn_world_init(struct txn_world *, struct text *tale);
void txn_world_fini(struct txn_world *);
/* Each waits for its answer, and for what follows from it. */
void txn_find_coordinator(struct txn_world *), txn_init_id(struct txn_world *);
void txn_add_partitions(struct txn_world *);
void txn_write(struct txn_world *, int partition, struct str value);
void txn_end_it(struct txn_world *, bool commits);
void txn_pass(struct txn_world *, int64_t ms);
