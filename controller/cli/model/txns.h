/* txns.h - lists and describes transactional ids at their transaction coordinators. */
#pragma once
#include "common/meta/image.h"
#include "controller/cli/client/view.h"
#include "kafka/describe_transactions.h"
#include "kafka/list_transactions.h"

typedef struct describe_transactions_response_transaction_state txn_said;

/* Of the ids that this broker coordinates: all, or those with a transaction that is open for longer
 * than open_ms.  *v is in cli->mem.  False: it does not answer. */
must_check bool txns_list_on(struct cli *, const struct image_broker *, int64_t open_ms,
			     int64_t patience_ms, const txn_said **v, int32_t *n);
/* Names and states alone, by any filter. */
must_check bool txns_listed(struct cli *, const struct image_broker *,
			    const struct list_transactions_request *, int64_t patience_ms,
			    struct list_transactions_response *);
/* One id, and who coordinates it.  An exit code; not CLI_OK: a sentence was printed. */
must_check int txn_find(struct cli *, const struct view *, const char *name,
			const struct image_broker **, const txn_said **);
/* As a successor of its client would: the coordinator aborts what is open, and the client that
 * began it can write no more.  An exit code, likewise. */
must_check int txn_take_over(struct cli *, const struct image_broker *, const char *name,
			     const txn_said *);
int32_t txn_partitions(const txn_said *);
int64_t txn_open_ms(const txn_said *); /* -1: nothing is open */
