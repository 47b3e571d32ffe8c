/* orphan_resolver.h - gets the outcomes of a shard's orphaned transactions (txn_orphans.h).
 *
 * A log has no transactional ids, so each round sends ListTransactions to every broker that leads a
 * partition of __transaction_state.  A producer is unknown only if all of them respond. */
#pragma once
#include "broker/shard/serve/txn_orphans.h"

struct shard;

struct txn_orphans *orphan_resolver_new(struct shard *);
void orphan_resolver_free(struct txn_orphans *);
