/* verifier.h - who asks the coordinators of transactions for the gates of a shard (txn_verify.h), and
 * for the coordinators of groups whose offsets belong to one. */
#pragma once
#include "broker/coord/txn/connections.h"
#include "broker/shard/serve/txn_verify.h"

struct keeper;
struct keeper *keeper_new(struct shard *, struct lines *);
struct gatekeeper *keeper_gate(struct keeper *);
/* After the lines: open questions are answered NOT_COORDINATOR. */
void keeper_free(struct keeper *);
