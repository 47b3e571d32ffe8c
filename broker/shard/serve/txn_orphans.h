/* txn_orphans.h - open transactions whose marker may never come, because they began before their
 * log was restored or lost its end.  The producer's next marker would end them with the outcome of
 * another transaction.  So may any open transaction after the coordinators' log has lost records,
 * and one that outlasts transaction.max.timeout.ms, since not every such loss leaves a trace.
 *
 * Each new leader finds them in its log, and refuses their producers' batches and markers with a
 * retriable error until it knows the outcome (broker/coord/txn/orphan_resolver.h).  The remote
 * log's metadata adds those that span its end, with their outcomes. */
#pragma once
#include "broker/core/txn/txn_history.h"
#include "common/base/list.h"
#include "common/env/env.h"
#include "common/wire/kerr.h"

struct partition;
struct shard;

struct txn_orphan {
	struct list node;
	struct partition *p;
	int64_t number;         /* unique on the shard, ascending */
	struct txn_position at; /* producer id -1: all, until the producer state can be read */
	enum txn_outcome outcome;
	int64_t awaited_ms; /* see txn_history_find_outcome */
	bool is_known;      /* a coordinator has its producer id, in this round of requests */
};
struct txn_orphans { /* of a shard */
	struct list all;
	int64_t next_number;
	int64_t coordinator_losses; /* the sum of the transaction log's loss epochs, and: */
	struct uuid log_id;         /* of that topic, when it last existed */
	int32_t n_replacements;     /* of that id since the start; each counts as a loss */
	struct timer due; /* set when orphans were added */
};

void txn_orphans_find(struct partition *);
void txn_orphans_find_overdue(struct partition *); /* called periodically */
/* For how long at least a transaction has been open under this leader, if that deserves a warning;
 * otherwise -1. */
int64_t txn_orphans_measure_blocked_ms(const struct partition *);
void txn_orphans_note_image(struct shard *);
void txn_orphans_resume(struct partition *); /* a marker may have waited for the log */
void txn_orphans_forget(struct partition *, enum kerr);
bool txn_orphans_block(const struct partition *, int64_t producer_id);
/* Carries out the outcomes that are known.  An orphan stays while its marker cannot be written. */
void txn_orphans_settle(struct txn_orphans *);
