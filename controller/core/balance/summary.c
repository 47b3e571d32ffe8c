/* summary.c - describes a layout: the load of each broker, and the goals that it misses. */
#include "controller/core/balance/constraints.h"
#include "controller/core/balance/goals.h"

#define OBSTACLES_MAX BALANCE_LEADERS /* one for each goal */

struct balance_load *summary_measure_loads(struct layout *l)
{
	struct balance_load *loads = layout_alloc(l, l->n_brokers, sizeof *loads);
	for (int32_t i = 0; i < l->n_brokers; i++) {
		const struct layout_broker *b = &l->brokers[i];
		loads[i].bytes = b->bytes;
		loads[i].capacity_bytes = b->capacity;
		loads[i].n_replicas = b->n_replicas;
		loads[i].disk_bytes = layout_alloc(l, b->model->n_disks, sizeof(int64_t));
		for (int32_t d = 0; d < b->model->n_disks; d++)
			loads[i].disk_bytes[d] = b->disks[d].bytes;
	}
	for (int32_t i = 0; i < l->n_partitions; i++) {
		const struct layout_partition *p = &l->partitions[i];
		if (p->n_replicas == 0)
			continue;
		struct balance_load *load = &loads[p->replicas[p->leader].at.broker - l->brokers];
		load->n_leaders++;
		load->leader_rate += p->rate;
	}
	return loads;
}

static const char *explain_missed_repair(const struct layout *l, const struct layout_replica *r)
{
	const struct layout_partition *p = r->partition;
	if (!constraint_needs_repair(r))
		return NULL;
	if (constraint_count_sources(p) == 0)
		return "cannot be rebuilt, because no in-sync replica is running; start a broker "
		       "that has one";
	if (p->model->mobility == BALANCE_FIXED)
		return "is not rebuilt, because the partition is pinned or already moving; unpin "
		       "the topic, or let the move end or cancel it";
	int32_t n_candidates = 0, n_avoided = 0;
	for (int32_t i = 0; i < l->n_brokers; i++) {
		n_candidates += l->brokers[i].is_up;
		n_avoided += l->brokers[i].model->is_avoided;
	}
	for (int32_t k = 0; k < p->n_replicas; k++) {
		n_candidates -= p->replicas[k].at.broker->is_up;
		n_avoided -= p->replicas[k].at.broker->model->is_avoided;
	}
	if (n_avoided > 0)
		return "is not rebuilt yet, because a broker that could take it reports no load, "
		       "has a demoted disk, or a copy to it stalled; weir balancer status or "
		       "weir cluster health names the broker";
	if (n_candidates > 0)
		return "cannot be rebuilt, because no other broker has room for it; add a disk or "
		       "a broker";
	return "cannot be rebuilt, because no available broker lacks a replica of it; add a "
	       "broker, or bring back the broker or its disk";
}

static const char *explain_shared_rack(const struct layout *l, const struct layout_replica *r)
{
	if (constraint_needs_repair(r) || constraint_count_rack_peers(r, r->at.broker->rack) == 0 ||
	    constraint_count_fewest_peers(l, r) > 0)
		return NULL;
	if (r->partition->model->mobility != BALANCE_MOVABLE)
		return "shares its rack with another, but the partition is pinned, moving or "
		       "recently placed by an operator; unpin the topic, or move the replica";
	return "shares its rack with another, and cannot be copied to a free rack; start the "
	       "partition's brokers, or add disk space in that rack";
}

static struct balance_obstacle find_partition_obstacle(struct layout *l, enum balance_goal goal)
{
	struct balance_obstacle o = { .goal = goal };
	const struct layout_partition *counted = NULL;
	for (const struct layout_replica *r = l->replicas; r < l->replicas + l->n_replicas; r++) {
		const char *why = goal == BALANCE_RACKS ? explain_shared_rack(l, r)
							: explain_missed_repair(l, r);
		if (!why || r->partition == counted)
			continue;
		counted = r->partition;
		const struct balance_partition *p = counted->model;
		if (o.count++ == 0)
			o.why = arena_printf(l->arena, "the replica of %.*s-%d on broker %d %s",
					     (int)p->topic.n, p->topic.at, p->number,
					     r->at.broker->model->id, why);
	}
	return o;
}

static struct str describe_place(struct layout *l, struct layout_place place)
{
	const struct balance_broker *b = place.broker->model;
	if (place.disk == BALANCE_DISK_UNKNOWN)
		return arena_printf(l->arena, "broker %d", b->id);
	struct str path = b->disks[place.disk].path;
	return arena_printf(l->arena, "disk %.*s of broker %d", (int)path.n, path.n ? path.at : "",
			    b->id);
}

static int32_t count_full_disks(struct layout *l, struct layout_place *first)
{
	int32_t n = 0;
	for (struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++)
		for (int32_t d = 0; b->is_up && d < b->model->n_disks; d++)
			if (b->disks[d].forecast > constraint_disk_limit(l, &b->disks[d]) &&
			    n++ == 0)
				*first = (struct layout_place){ b, (int16_t)d };
	return n;
}

static struct balance_obstacle find_load_obstacle(struct layout *l, enum balance_goal goal)
{
	static const char *const reasons[] = {
		[BALANCE_CAPACITY] = "stays above its limit by the forecast, because its replicas "
				     "may not move or fit nowhere else; add a disk or a broker, or "
				     "shorten the retention",
		[BALANCE_BYTES] =
			"stays far from its share of the bytes, because racks, disk limits "
			"or partitions that are large or may not move prevent it; use more "
			"partitions, or racks of equal capacity",
		[BALANCE_DISKS] = "stays far from its share of the broker's bytes, because the "
				  "partitions are large or may not move; use more partitions",
		[BALANCE_LEADERS] =
			"stays far from the mean leader traffic, because the busiest "
			"partitions are too large or may not move; give their topics more "
			"partitions",
	};
	struct layout_place first = { 0 };
	struct balance_obstacle o = { .goal = goal };
	o.count = goal == BALANCE_CAPACITY ? count_full_disks(l, &first)
					   : goal_count_uneven(l, goal, &first);
	if (o.count > 0 && first.broker) {
		struct str place = describe_place(l, first);
		o.why = arena_printf(l->arena, "%.*s %s", (int)place.n, place.at, reasons[goal]);
	}
	return o;
}

static struct balance_obstacle find_obstacle(struct layout *l, enum balance_goal goal)
{
	struct balance_obstacle o = { .goal = goal, .count = 1 };
	if (goal == BALANCE_RACKS && l->rackless) {
		o.why = arena_printf(l->arena,
				     "broker %d has no rack but others do, so no replica moves for "
				     "the sake of racks; set broker.rack on every broker",
				     l->rackless->model->id);
	} else if (goal != BALANCE_REPLICATION && l->model->is_partial) {
		o.count = goal == BALANCE_BYTES;
		o.why = STR("the plan only restores replication, because a broker reports no load; "
			    "weir balancer status names it");
	} else {
		o = goal <= BALANCE_RACKS ? find_partition_obstacle(l, goal)
					  : find_load_obstacle(l, goal);
	}
	return o;
}

void summary_list_obstacles(struct layout *l, struct balance_plan *plan)
{
	plan->obstacles = layout_alloc(l, OBSTACLES_MAX, sizeof *plan->obstacles);
	for (enum balance_goal goal = BALANCE_REPLICATION; goal <= BALANCE_LEADERS; goal++) {
		struct balance_obstacle o = find_obstacle(l, goal);
		if (o.count > 0)
			plan->obstacles[plan->n_obstacles++] = o;
	}
}
