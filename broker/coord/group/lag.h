/* lag.h - the lag of a coordinator's groups, and its causes.
 *
 *   coord_lag_names  which groups there are
 *   coord_lag        committed offsets of one, as its coordinator knows them
 *   (weir/lag.c asks the partitions' leaders where those offsets stand)
 *   lag_judge        what that means: current, lagging, stopped, stuck
 *
 * Nothing is kept, and nothing runs, for it: who commits leaves a pace behind (commit_rate.h), and
 * the rest is looked up when somebody asks. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/core/group/commit_rate.h"
#include "cluster/rpc.pb-c.h"

/* A partition of a group on its way to a Weir__PartitionLag; in the request's arena. */
struct lag_row {
	struct lag_row *next;
	struct lag_group *group;
	Weir__PartitionLag said;
	Weir__Position at; /* the question to the leader, and its answer */
	struct uuid topic_id;
	int32_t leader;
	struct commit_rate pace;
	bool is_read; /* a member is subscribed to the topic */
	bool is_left; /* all members of the group have gone */
};
struct lag_group {
	struct lag_group *next;
	Weir__GroupLag said;
	int64_t moved_ms; /* when it last committed something new, of whatever partition */
	bool is_never;    /* one of its partitions will not have caught up */
};
struct lag_name {
	struct lag_name *next;
	struct str group;
};
struct lag_list {
	struct lag_name *names; /* groups that are yet to be looked at */
	struct lag_group *groups, *last_group;
	struct lag_row *rows, *last_row; /* of all groups, one group after the other */
	int32_t n_groups, n_rows;
	size_t query_bytes; /* the query of each share partition will copy its group id */
	bool is_cut; /* they take too much memory: not all are here */
};

/* `work` of a coord_request.  in: a Weir__DescribeLag; out: a lag_list, which grows by the
 * names of all groups of the coordinator, or by the requested group. */
void coord_lag_names(struct coord *, struct coord_request *);
void coord_lag(struct coord *, struct coord_request *);

/* Turns the position into one of a share partition.  The group's text is not copied. */
void lag_position_set_share(Weir__Position *, struct arena *, struct str group);
/* Returns the unfinished records from that offset on.  The leader must have responded. */
int64_t lag_count_unfinished(const Weir__Position *, int64_t offset);

#define LAG_FRESH_MS 10000 /* clients commit every 5 s by default: what is younger is no lag */
struct lag_rules {
	int64_t now_ms, stuck_ms;
	bool has_transactions; /* they were used in this cluster, so logs may hold markers */
};
/* Completes the row, once its position is known or not to be had, and adds it to its group. */
void lag_judge(struct lag_row *, const struct lag_rules *);
