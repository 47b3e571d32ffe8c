/* verifier.h - who asks the coordinators of transactions for the gates of a shard (txn_verify.h), and
 * for the coordinators of groups whose offsets belong to one. */
#pragma once
#include "broker/coord/txn/connections.h"
#include "broker/shard/serve/txn_verify.h"

struct verifier;
struct verifier *verifier_new(struct shard *, struct connections *);
struct txn_verifier *verifier_ops(struct verifier *);
/* After the lines: open questions are answered NOT_COORDINATOR. */
void verifier_free(struct verifier *);
