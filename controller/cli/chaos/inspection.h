/* inspection.h - checks of the nodes themselves, which the clients' history cannot show. */
#pragma once
#include "controller/cli/chaos/run_state.h"

/* Records a problem for each node that is down, and starts it.  No fault may be active. */
void inspection_restart_crashed_nodes(struct chaos_run *);
/* Records a problem for each node that has logged a failed assertion or a sanitizer's report. */
void inspection_scan_logs(struct chaos_run *);
/* Records for each partition whether its replicas are equal.  The producers have stopped. */
void inspection_compare_replicas(struct chaos_run *);
