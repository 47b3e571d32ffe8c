/* verify_groups.h - checks that the source's groups have their positions in a mirror's topics. */
#pragma once
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/stop_report.h"

/* Adds the check "groups".  A position here may be ahead, because the group has moved here. */
void verify_groups(struct stop_report *, const struct mirror_state *, struct cluster_probe *source);
