/* switch_coverage.h - checks that the promotion of a whole mirror leaves no topic behind.
 *
 * Both functions print the errors and return an exit code.  They pass if the command names its
 * topics. */
#pragma once
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/mirror_state.h"

/* Goes by the manager's notes, so it needs the reports.  A topic without a copy gives `code`. */
must_check int switch_check_noted_topics(const struct mirror_state *, enum cli_exit code);
/* Goes by the source's list, which may have topics that the mirror's user does not see. */
must_check int switch_check_listed_topics(const struct mirror_state *, struct cluster_probe *);
