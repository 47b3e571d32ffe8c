/* plankit.h - builds models for the balancer's planner, and carries out its plans under checks. */
#pragma once
#include "controller/core/balance/planner.h"

struct plankit {
	struct arena arena;
	struct balance_model model;
	struct balance_plan plan; /* the last one */
	int32_t max_applied;      /* moves of a plan; 0: all */
	uint64_t seed;            /* for messages */
};

/* The limits start at 85 % of a disk, a tolerance of 10 %, and no minimum. */
void plankit_init(struct plankit *, int32_t max_brokers, int32_t max_partitions);
void plankit_fini(struct plankit *);
/* Ids count from 0.  `rack` may be NULL. */
struct balance_broker *plankit_add_broker(struct plankit *, const char *rack, int32_t n_disks,
					  int64_t disk_bytes);
/* One digit for each replica's broker; all are in sync, on disk 0.  There is room for 4. */
struct balance_partition *plankit_add_partition(struct plankit *, const char *brokers,
						int64_t bytes, int64_t rate);
void plankit_plan(struct plankit *);
/* Plans, and applies the moves to the model.  Each is checked against the rules of planner.h. */
void plankit_plan_and_apply(struct plankit *);
int32_t plankit_count_moves(const struct plankit *, enum balance_goal);
/* The count of the last plan's obstacle for this goal, or 0. */
int32_t plankit_count_obstacles(const struct plankit *, enum balance_goal);
