/* txns.h - lists and describes transactional ids at their transaction coordinators. */
#pragma once
#include "common/meta/image.h"
#include "controller/cli/client/view.h"
#include "controller/cli/client/dispatch.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

typedef struct describe_transactions_response_transaction_state txn_said;

/* Lists names and states at all brokers in service, by any filter. */
struct cluster_parts txns_list_ids(struct cli *, const struct list_transactions_request *,
				   int64_t timeout_ms);
struct txn_listing { /* in cli->mem, by coordinator */
	struct listed_txn {
		const txn_said *said;
		int32_t coordinator;
	} *v;
	int n;
	struct cluster_parts parts; /* the ids of a failed one are missing */
};
/* Describes the ids with a transaction that is open for longer than open_ms; -1: all ids. */
struct txn_listing txns_describe_all(struct cli *, int64_t open_ms, int64_t timeout_ms);
/* One id, and who coordinates it.  An exit code; not CLI_OK: a sentence was printed. */
must_check int txn_find(struct cli *, const char *name, struct coordinator **, const txn_said **);
/* As a successor of its client would: the coordinator aborts what is open, and the client that
 * began it can write no more.  An exit code, likewise. */
must_check int txn_take_over(struct cli *, struct coordinator *, const txn_said *);
int32_t txn_partitions(const txn_said *);
int64_t txn_open_ms(const txn_said *); /* -1: nothing is open */
