/* configs_route.h - sends a config change to the node that can validate it. */
#pragma once
#include "controller/cli/client/link.h"

/* As link_call, for AlterConfigs with one resource.  A change of a broker's key stores goes to that
 * broker, and its secrets in the request are replaced by a placeholder afterwards. */
must_check int configs_send_change(struct cli *, const Weir__Request *, Weir__Response **);
