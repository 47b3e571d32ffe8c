/* monitor.h - sums up each mirror for the health check `mirrors` and for the metrics.
 *
 * While there are mirrors, shard 0 asks every shard every two seconds.  All of it runs on shard 0.
 */
#pragma once
#include "common/meta/mirror_status.h"
#include "common/meta/mirrors.h"

struct shard;

/* Of the partitions that this broker leads and that are still copies. */
struct mirror_summary {
	char name[MIRROR_NAME_MAX + 1];
	int32_t n_partitions[MIRROR_PARTITION_STATES];
	int64_t lag_records, lag_bytes; /* sums */
	int64_t lag_ms, source_age_ms;  /* maxima */
	int64_t copied_bytes;
	int64_t n_problems; /* that this broker knows of as the mirror's manager */
};
struct mirror_summaries {
	struct mirror_summary v[MIRRORS_MAX];
	int32_t n;
};

void mirror_monitor_adopt_image(struct shard *);
void mirror_monitor_stop(struct shard *);
void mirror_monitor_free(struct shard *);
const struct mirror_summaries *mirror_monitor_get(const struct shard *); /* NULL: there are none */
