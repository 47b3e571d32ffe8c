/* ctl_internal.h - refuses the changes of the coordinators' topics that would lose committed
 * offsets, transactions or the state of share groups.  Other topics always pass. */
#pragma once
#include "controller/core/decide.h"

struct required_config {
	const char *name, *value;
};
/* Returns the configs that the topic must have; a NULL name ends them. */
const struct required_config *get_required_configs(struct str topic);
struct kerr_why check_internal_growth(struct ctl_result *, struct str topic);
struct kerr_why check_internal_deletion(struct ctl_result *, struct str topic);
/* `value` is the topic's own after a change; null if it would have none. */
struct kerr_why check_internal_config(struct ctl_result *, struct str topic, struct str name,
				      struct str value);
