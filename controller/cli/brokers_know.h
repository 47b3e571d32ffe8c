/* brokers_know.h - the whole metadata as Weir's brokers last heard it from a controller; of users
 * only the names.  What any broker tells in Kafka's protocol is less: brokers_say.h. */
#pragma once
#include "controller/cli/cli.h"
#include "controller/server/recover.h"

/* Image and cluster id, from the broker that knows most.  An exit code. */
must_check int brokers_know(struct cli *, struct recover *);
