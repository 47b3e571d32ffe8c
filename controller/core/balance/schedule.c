/* schedule.c - turns the difference between a layout and its model into moves in a safe order.
 *
 * The replicas go back to their origins, and then move straight to their last places, in the
 * order in which the goals first moved them.
 *  A move waits while its disk lacks room or its rack is taken. */
#include "controller/core/balance/constraints.h"
#include "controller/core/balance/goals.h"

#define PASSES_MAX 64

static bool is_safe_move(const struct layout *l, const struct layout_replica *r,
			 struct layout_place to)
{
	if (constraint_forecast_with(r->partition, to) >
	    constraint_disk_ceiling(l, &to.broker->disks[to.disk], r->goal))
		return false;
	return constraint_needs_repair(r) || constraint_keeps_racks(r, to.broker->rack);
}

static void append_copy(struct layout *l, struct layout_replica *r, struct layout_place to,
			struct balance_plan *plan)
{
	plan->moves[plan->n_moves++] = (struct balance_move){
		.kind = to.broker == r->at.broker ? BALANCE_MOVE_DISK : BALANCE_MOVE_REPLICA,
		.goal = r->goal,
		.partition = (int32_t)(r->partition - l->partitions),
		.from = r->at.broker->model->id,
		.to = to.broker->model->id,
		.from_disk = r->at.disk,
		.to_disk = to.disk,
		.bytes = r->partition->bytes,
	};
	plan->bytes += r->partition->bytes;
	layout_place_replica(r, to);
}

static void append_leader_changes(const struct layout *l, struct balance_plan *plan)
{
	for (int32_t i = 0; i < l->n_partitions; i++) {
		const struct layout_partition *p = &l->partitions[i];
		if (p->leader == 0)
			continue;
		struct layout_place from = p->replicas[0].at, to = p->replicas[p->leader].at;
		plan->moves[plan->n_moves++] = (struct balance_move){
			.kind = BALANCE_MOVE_LEADER,
			.goal = BALANCE_LEADERS,
			.partition = i,
			.from = from.broker->model->id,
			.to = to.broker->model->id,
			.from_disk = from.disk,
			.to_disk = to.disk,
		};
	}
}

bool schedule_plan_moves(struct layout *l, struct balance_plan *plan, bool *is_blocked)
{
	int32_t n = 0, n_leaders = 0;
	for (int32_t i = 0; i < l->n_replicas; i++)
		n += layout_has_moved(&l->replicas[i]);
	for (int32_t i = 0; i < l->n_partitions; i++)
		n_leaders += l->partitions[i].leader != 0;
	plan->moves = layout_alloc(l, (int64_t)n + n_leaders, sizeof *plan->moves);

	struct arena_mark mark = arena_mark(l->arena);
	struct layout_item *waiting = layout_alloc(l, n, sizeof *waiting);
	struct layout_place *targets = layout_alloc(l, l->n_replicas, sizeof *targets);
	n = 0;
	for (int32_t i = 0; i < l->n_replicas; i++) {
		struct layout_replica *r = &l->replicas[i];
		if (!layout_has_moved(r))
			continue;

		waiting[n++] = (struct layout_item){ r->step, i };
		targets[i] = r->at;
		layout_place_replica(r, r->origin);
	}
	layout_sort_items(waiting, n);
	for (int32_t pass = 0; pass < PASSES_MAX && n > 0; pass++) {
		int32_t n_left = 0;
		for (int32_t i = 0; i < n; i++) {
			struct layout_replica *r = &l->replicas[waiting[i].index];
			if (is_safe_move(l, r, targets[waiting[i].index]))
				append_copy(l, r, targets[waiting[i].index], plan);
			else
				waiting[n_left++] = waiting[i];
		}
		n = n_left;
	}
	for (int32_t i = 0; i < n; i++)
		is_blocked[l->replicas[waiting[i].index].partition - l->partitions] = true;
	arena_release(l->arena, mark);
	append_leader_changes(l, plan);
	return n == 0;
}
