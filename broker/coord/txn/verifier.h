/* verifier.h - sends verification requests (KIP-890) to transaction coordinators, for this
 * shard's partitions (txn_verify.h) and for offsets that are committed in a transaction. */
#pragma once
#include "broker/coord/connections.h"
#include "broker/shard/serve/txn_verify.h"

struct verifier;
struct verifier *verifier_new(struct shard *, struct connections *);
struct txn_verifier *verifier_ops(struct verifier *);
/* After the lines: open questions are answered NOT_COORDINATOR. */
void verifier_free(struct verifier *);
