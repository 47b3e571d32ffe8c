/* coordinator.h - which broker coordinates a group, or a transactional id. */
#pragma once
#include "controller/cli/client/view.h"
#include "controller/cli/client/cluster.h"

#define COORDINATOR_ASK_MS 10000
/* An exit code. */
must_check int coordinator_of(struct cli *, const struct view *, enum coordinator_kind,
			      const char *id, const struct image_broker **);
