/* census.h - counts partitions by state, for the command, the metrics and the console. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/image.h"

struct census {
	int32_t partitions, offline; /* offline: without a leader; the others are among the led */
	int32_t under_min, at_min, under_replicated, not_preferred, recovering, conflicts;
	int32_t copying; /* under-replicated only because a move has added replicas */
};
/* min_isr: the topic's.  One with fewer replicas than that needs all of them, as for its leader. */
void census_add(struct census *, const struct image_partition *, int32_t min_isr);
struct census census_count_topic(const struct image *, struct str name); /* zeros if it is absent */
/* min.insync.replicas in force for the topic, as the cluster's records say it. */
int32_t census_min_isr(const struct image *, const struct image_topic *);
bool census_is_preferred(const struct image_partition *); /* led by the first of its replicas */

/* "up", "fenced", "held", "stopping"; "drained": up, and gets no new replicas. */
const char *census_broker_text(const struct image_broker *);
const char *census_config_kind(int type); /* "topics", "brokers", "groups" */
const char *census_ids_text(struct arena *, const int32_t *ids, int n); /* "1,2,3" */
