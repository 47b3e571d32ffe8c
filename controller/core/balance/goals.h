/* goals.h - the steps of planning, in their order.  A goal changes the layout until it finds no
 * further move.  Whether it finds one depends only on the layout, not on how that came about, so
 * the layout of a finished plan yields no second plan. */
#pragma once
#include "controller/core/balance/layout.h"

/* goal_placement.c */
void goal_restore_replication(struct layout *);
void goal_separate_racks(struct layout *);
void goal_relieve_disks(struct layout *);

/* goal_evenness.c */
void goal_even_brokers(struct layout *);
void goal_even_disks(struct layout *);
void goal_even_leaders(struct layout *);
void goal_copy_leaders(struct layout *);
/* The brokers or disks outside the tolerance of one of these three goals, and the first. */
int32_t goal_count_uneven(struct layout *, enum balance_goal, struct layout_place *first);

/* schedule.c: fills in the moves.  False: they have no safe order, the layout is spoiled,
 * and `is_blocked` is set for the partitions whose moves were left over. */
must_check bool schedule_plan_moves(struct layout *, struct balance_plan *, bool *is_blocked);

/* summary.c */
struct balance_load *summary_measure_loads(struct layout *);
void summary_list_obstacles(struct layout *, struct balance_plan *);
