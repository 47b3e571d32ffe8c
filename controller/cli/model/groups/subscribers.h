/* subscribers.h - the running consumer groups that will read a topic once its name exists. */
#pragma once
#include "controller/cli/client/view.h"

/* Returns some of their names for a message, or NULL if there are none.  A member whose
 * subscription is unknown counts.  Share groups do not: their positions are on the brokers. */
const char *subscribers_list(struct cli *, const struct view *, struct str topic);
