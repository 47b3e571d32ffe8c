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
	struct str id;
	const char *state; /* as Kafka names it */
	int32_t n_members;
	struct share_group_topic *topics; /* only those that still exist */
	int32_t n_topics;
};
struct share_group_list {
	struct share_group_summary *groups;
	int32_t n_groups;
};
/* A `work` whose `out` is a struct share_group_list.  It appends the share group that the request
 * names, if there is one, in the request's arena.  A null name selects all of the coordinator. */
void coord_list_share_groups(struct coord *, struct coord_request *);
