/* workload_queue.h - the share group of the queue workload, as the workload's parent sets it up. */
#pragma once
#include "controller/cli/chaos/workload/workload_tasks.h"

#define WORKLOAD_DELIVERIES_MAX 3
#define WORKLOAD_DEAD_LETTER_PREFIX "dlq." /* the one that brokers require by default */

/* Call it before the queue's topic is created, so that no broker knows the topic without the
 * configs.  Returns an exit code. */
must_check int workload_queue_configure(struct cli *, const struct workload_run *);
void workload_queue_delete_configs(struct cli *, const struct workload_run *);
