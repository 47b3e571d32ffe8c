/* backup_txns.h - detects whether a transaction may have committed between two moments.
 *
 * A commit writes its markers to one partition after the other, so high watermarks that are read
 * meanwhile can have the transaction committed in some partitions and open in others.  If two
 * samples of all coordinators are equal and show no commit in progress, that did not happen between
 * them. */
#pragma once
#include "controller/cli/backup/backup_cluster.h"

struct txn_sample {
	uint64_t digest;   /* of every transactional id's state, epoch and start time */
	bool is_unsettled; /* a commit is in progress, or a coordinator did not respond */
};

struct txn_sample backup_txns_sample(struct backup_cluster *);

static inline bool backup_txns_were_quiet(struct txn_sample before, struct txn_sample after)
{
	return !before.is_unsettled && !after.is_unsettled && before.digest == after.digest;
}
