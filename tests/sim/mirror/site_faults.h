/* site_faults.h - faults at both sites and on the link between them.  Each ends by itself. */
#pragma once
#include "tests/sim/mirror/sites.h"

/* Random faults of the run's kinds, from now on for so long. */
void site_faults_begin(struct sites *, int64_t for_us);

void site_cut_link(struct sites *, int64_t for_us);
void site_kill(struct sim_node *, int64_t for_us);
void site_pause(struct sim_node *, int64_t for_us);
/* From the other nodes of its site: clients and the other site still reach it. */
void site_isolate(struct site *, struct sim_node *, int64_t for_us);
void site_cut_from_controllers(struct site *, struct sim_node *, int64_t for_us);
void site_cut_from_peers(struct site *, struct sim_node *, int64_t for_us);
void site_cut_from_link(struct site *, struct sim_node *, int64_t for_us);
/* The leader of this partition of the unclean topic writes alone, and is then killed. */
void site_lose_records(struct site_log *);
#define SITE_LOSS_US (7 * SECOND) /* until that is over */
