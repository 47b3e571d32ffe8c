/* group_configs.h - the checks that a broker makes before it forwards a change of group configs. */
#pragma once
#include "broker/api/api.h"
#include "broker/client/authz.h"

/* Returns whether the caller may set this config of a resource of this type. */
bool group_configs_admit(struct req *, int32_t type, struct str name, struct str value,
			 struct refusal *why);
