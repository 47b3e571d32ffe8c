/* tier_survey.h - periodically visits the tiered partitions that this broker leads, for health and
 * metrics.  It judges by the logs alone, so it notices a task that does nothing.  Shard 0's. */
#pragma once
#include "broker/shard/tier/store_monitor.h"

struct tier_survey *tier_survey_start(struct broker *, int64_t period_ms);
void tier_survey_stop(struct tier_survey *); /* mem_free it when the shards have stopped */
struct tier_totals tier_survey_get_totals(const struct tier_survey *);
/* Bytes per second that tiered replicas have lately written to a log directory. */
int64_t tier_survey_get_write_rate(const struct tier_survey *, int dir);
/* `disks` says how long the disks will last. */
void tier_survey_report(const struct tier_survey *, const char *disks, struct arena *,
			Weir__NodeFindings *);
