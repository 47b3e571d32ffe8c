/* bootstrap.h - the first contact of commands that use Kafka's protocol alone, without a view. */
#pragma once
#include "controller/cli/client/cluster.h"

/* Sets up cluster.h, and fails at once, with the cause, if no broker responds or accepts the
 * credentials.  `addresses` NULL: those of the flags, the environment or the profile.  Returns an
 * exit code, and leaves no connection open. */
must_check int bootstrap_check_cluster(struct cli *, const char *addresses);
/* Requests Metadata of no topics until a broker responds; the next request to any broker goes
 * there.  Silent brokers get little time at first, and more in each round. */
struct cluster_part bootstrap_find_broker(struct cli *, int64_t deadline_ms);
