/* planner.c - runs the goals in their order until none finds a move. */
#include "controller/core/balance/planner.h"

#include "controller/core/balance/goals.h"

#define ROUNDS_MAX 32

static void pursue_goal(struct layout *l, void (*goal)(struct layout *))
{
	struct arena_mark mark = arena_mark(l->arena);
	goal(l);
	arena_release(l->arena, mark);
}

/* A later goal can make room for an earlier one, so the goals that copy run in rounds.  Leaders
 * affect none of them. */
static void pursue_goals(struct layout *l)
{
	int64_t n_steps = -1;
	for (int32_t round = 0; round < ROUNDS_MAX && n_steps != l->n_steps; round++) {
		n_steps = l->n_steps;
		pursue_goal(l, goal_restore_replication);
		pursue_goal(l, goal_separate_racks);
		pursue_goal(l, goal_relieve_disks);
		pursue_goal(l, goal_even_brokers);
		pursue_goal(l, goal_even_disks);
	}
	pursue_goal(l, goal_even_leaders);
}

static bool try_planning(const struct balance_model *model, struct arena *arena, bool may_revise,
			 struct balance_plan *plan)
{
	struct layout l;
	layout_init(&l, model, arena);
	l.may_revise = may_revise;
	*plan = (struct balance_plan){ .before = summary_measure_loads(&l) };
	pursue_goals(&l);
	if (!schedule_plan_moves(&l, plan))
		return false;
	plan->after = summary_measure_loads(&l);
	summary_list_obstacles(&l, plan);
	return true;
}

void balance_plan_moves(const struct balance_model *model, struct arena *arena,
			struct balance_plan *plan)
{
	struct arena_mark mark = arena_mark(arena);
	if (try_planning(model, arena, true, plan))
		return;
	/* Nearly full disks wait for each other, and only a detour would resolve that.  Plan the
	 * moves that need none; the next plan continues from there. */
	arena_release(arena, mark);
	bool is_planned = try_planning(model, arena, false, plan);
	ASSERT(is_planned);
}
