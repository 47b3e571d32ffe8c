/* txn_verify.h - transaction verification (KIP-890): the first batch of a transaction waits until
 * the coordinator confirms that the transaction is open and includes this partition.
 *
 * Without the question a batch that comes after its transaction was ended would open one that
 * nobody ends, and readers of committed data would stand still.  What the producer sends behind it
 * waits in the same line, so the order of its batches stays.  When a marker for the producer is
 * written while the question is on its way, the question is asked again.
 *
 * Belongs to the partition's shard; who asks the coordinator is the owner of struct gatekeeper. */
#pragma once
#include "broker/core/partition/producer.h"
#include "common/base/list.h"
#include "common/wire/kerr.h"

struct partition;
struct shard;

struct txn_verify_request { /* the gate's until `answered` */
	struct str transactional_id, topic; /* good until then */
	struct uuid topic_id;
	int32_t partition;
	int64_t log_end;
	int64_t producer_id;
	int16_t producer_epoch;
	bool adds; /* the partition is added if it is not there: clients of the second generation */
	void (*answered)(struct txn_verify_request *, enum kerr); /* perhaps from inside ask */
};
struct txn_verifier {
	void (*ask)(struct txn_verifier *, struct txn_verify_request *);
	struct txn_orphans *orphans;
};

struct txn_verify_waiter { /* a batch, or offsets of a group; the gate's until `pass` */
	struct list node;
	struct str transactional_id;
	int16_t epoch;
	bool adds; /* see txn_verify_request */
	/* perhaps from inside txn_verify_wait */
	void (*pass)(struct txn_verify_waiter *, enum kerr);
};
bool txn_verify_holds(const struct partition *, const struct producer_append *); /* must it wait? */
void txn_verify_wait(struct partition *, int64_t producer_id, struct txn_verify_waiter *);
void txn_verify_recheck(struct partition *, int64_t producer_id);
void txn_verify_close(struct partition *, enum kerr); /* whoever waits is told e */
