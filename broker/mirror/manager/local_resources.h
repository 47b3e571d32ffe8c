/* local_resources.h - lists this cluster's topics, groups and transactional ids for acl_rules.h. */
#pragma once
#include "broker/mirror/core/acl_rules.h"
#include "broker/mirror/manager/task.h"

/* A step: asks the coordinators, and keeps their lists in task->round. */
void local_resources_request(struct mirror_task *);
/* In a later step.  The rules borrow from the manager, so they must be used at once. */
struct mirror_acl_rules local_resources_build_rules(struct mirror_task *);
