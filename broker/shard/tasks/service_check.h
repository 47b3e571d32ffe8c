/* service_check.h - the health checks "writes", "commits", "serving" and "blocked partitions":
 * whether the partitions that this broker leads serve their requests.
 *
 * Each shard checks its suspects (partition/suspects.h) and publishes a summary.  Shard 0 reports
 * the summaries, and names a shard that has stopped checking.  A write to a coordinator's partition
 * counts as a commit. */
#pragma once
#include "broker/shard/base/shard.h"
#include "common/meta/health/findings.h"

void service_check_init(struct shard *);
void service_check_stop(struct shard *);
void service_check_free(struct shard *); /* after the partitions */
void service_check_run(struct shard *);  /* about once a second */
/* New metadata may have ended a problem, which health then should not show beside it. */
void service_check_note_image(struct shard *);
/* A client needed the coordinators' topic, whose name is static, and it could not be created. */
void service_check_note_missing_topic(struct shard *, struct str topic);
void service_check_report(struct broker *, struct arena *, Weir__NodeFindings *); /* on shard 0 */
