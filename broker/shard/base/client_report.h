/* client_report.h - the result of the last check of the groups and transactions that this broker
 * coordinates (client_watch.h). */
#pragma once
#include <stdatomic.h>

#include "common/meta/health/findings.h"

struct client_report {
	Weir__NodeFindings *findings; /* shard 0's; NULL: none yet */
	_Atomic int64_t open_txns, oldest_txn_ms;
};
