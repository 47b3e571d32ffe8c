/* planner.c - runs the goals in their order until none finds a move. */
#include "controller/core/balance/planner.h"

#include "controller/core/balance/goals.h"

#define ROUNDS_MAX 32
#define ATTEMPTS_MAX 4

static void pursue_goal(struct layout *l, void (*goal)(struct layout *))
{
	struct arena_mark mark = arena_mark(l->arena);
	goal(l);
	arena_release(l->arena, mark);
}

/* A later goal can make room for an earlier one, so the goals that copy run in rounds.  Leaders
 * are chosen when those have settled, and copied only if choosing them is not enough. */
static void pursue_goals(struct layout *l)
{
	int64_t n_steps = -1;
	for (int32_t round = 0; round < ROUNDS_MAX && n_steps != l->n_steps; round++) {
		n_steps = l->n_steps;
		layout_update_mean_fill(l, true);
		pursue_goal(l, goal_restore_replication);
		layout_update_mean_fill(l, false);
		if (l->model->is_partial)
			return;
		pursue_goal(l, goal_separate_racks);
		pursue_goal(l, goal_relieve_disks);
		pursue_goal(l, goal_even_brokers);
		pursue_goal(l, goal_even_disks);
		if (n_steps != l->n_steps)
			continue;
		pursue_goal(l, goal_even_leaders);
		pursue_goal(l, goal_copy_leaders);
	}
}

static bool try_planning(const struct balance_model *model, struct arena *arena, bool *is_final,
			 struct balance_plan *plan)
{
	struct layout l;
	layout_init(&l, model, arena);
	for (int32_t i = 0; i < l.n_partitions; i++)
		l.partitions[i].is_final = is_final[i];
	*plan = (struct balance_plan){ .before = summary_measure_loads(&l) };
	pursue_goals(&l);
	if (!schedule_plan_moves(&l, plan, is_final))
		return false;
	plan->after = summary_measure_loads(&l);
	summary_list_obstacles(&l, plan);
	return true;
}

/* A replica that the goals moved twice is copied straight to its last place.  Between nearly full
 * disks that can be impossible: the detour made the room.  Its partition then gets no second moves
 * in the next attempt.  Without any, the order of the steps is itself a safe order. */
void balance_plan_moves(const struct balance_model *model, struct arena *arena,
			struct balance_plan *plan)
{
	bool *is_final = arena_must(arena, (size_t)model->n_partitions + 1);
	struct arena_mark mark = arena_mark(arena);
	for (int32_t attempt = 1; !try_planning(model, arena, is_final, plan); attempt++) {
		ASSERT(attempt < ATTEMPTS_MAX);
		arena_release(arena, mark);
		if (attempt == ATTEMPTS_MAX - 1)
			memset(is_final, true, (size_t)model->n_partitions);
	}
}
