/* share_groups.h - what reports on share groups need from their group coordinator. */
#pragma once
#include "broker/coord/coord.h"

struct share_group_topic {
	struct uuid id;
	struct str name;
	int32_t *partitions; /* those for which the group has state, ascending */
	int32_t n_partitions;
};
struct share_group_summary {
	struct share_group_topic *topics; /* only those that still exist */
	int32_t n_topics;
};

struct coord_group;
void coord_summarize_share_group(const struct coord_group *, struct arena *,
				 struct share_group_summary *);
/* A `work` whose `out` is a struct share_group_summary.  It is left as it is unless the request
 * names a share group. */
void coord_list_share_partitions(struct coord *, struct coord_request *);
