/* restart.h - finds the partitions that are affected while a broker is out of service. */
#pragma once
#include "common/meta/health/stop_harm.h"
#include "controller/cli/client/view.h"

/* The effect on the walk's partition if these brokers stop together. */
enum partition_harm restart_judge_partition(const struct view_walk *, const int32_t *brokers,
					    int n);
/* Why the other brokers may be unable to take over although they are in sync; or NULL. */
const char *restart_find_doubt(struct cli *, const struct view *, int32_t broker);
