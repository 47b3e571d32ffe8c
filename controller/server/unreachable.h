/* unreachable.h - finds brokers that only the controller reaches (controller/core/reach.h). */
#pragma once
#include "controller/server/link.h"

/* At each tick of suspects.c.  True: other brokers are to check this one now. */
bool unreachable_judge_broker(struct link *, bool is_tick_late);
void unreachable_add_findings(struct node *, struct arena *, Weir__NodeFindings *);
