/* security.h - the task that copies ACLs and quotas, and lists what no mirror can copy. */
#pragma once
#include "broker/mirror/manager/task.h"

extern mirror_step *const mirror_security_steps[];
