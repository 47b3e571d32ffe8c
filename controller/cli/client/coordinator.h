/* coordinator.h - which broker coordinates a group, or a transactional id. */
#pragma once
#include "controller/cli/client/view.h"

/* as in FindCoordinator */
enum coordinator_kind { COORDINATOR_OF_GROUP, COORDINATOR_OF_TRANSACTION };

#define COORDINATOR_ASK_MS 10000
/* An exit code. */
must_check int coordinator_of(struct cli *, const struct view *, enum coordinator_kind,
			      const char *id, const struct image_broker **);
