/* intent.h - health findings that compare the running cluster with the one that its files describe:
 * voters, versions, and authentication on every listener. */
#pragma once
#include "common/meta/health/findings.h"

struct node;
/* For a standby or observer, whose file the active controller does not know. */
void intent_check_self(const struct node *, struct arena *, Weir__NodeFindings *);
/* For the active controller.  `settings` has an entry or NULL for each broker of its image. */
void intent_check_cluster(const struct node *, const Weir__Settings *const *settings,
			  struct arena *, Weir__NodeFindings *);
