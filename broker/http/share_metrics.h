/* share_metrics.h - the metrics of share groups, from the lag that groups.h collects. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/map.h"
#include "common/wire/writer.h"

/* A leader's counts restart when the leader changes.  In a sum over partitions Prometheus would
 * take that for a restart of the whole sum, so the counts are carried on here. */
struct share_totals {
	struct strmap by_topic; /* of a group */
};
void share_totals_init(struct share_totals *, uint64_t seed);
void share_totals_clear(struct share_totals *);
/* Replaces the leaders' counts in `lags` with the totals, and forgets groups that are not in it. */
void share_totals_advance(struct share_totals *, const Weir__GroupLags *lags);

/* By group and topic, or with is_detailed by partition.  `lags` may be NULL. */
void share_metrics_write(struct writer *, const Weir__GroupLags *lags, bool is_detailed);
