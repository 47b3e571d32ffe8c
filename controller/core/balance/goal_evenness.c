/* goal_evenness.c - the goals that even out a load: bytes among brokers, bytes among the disks of
 * a broker, and leader traffic.  Each gives its bins, items and rules to the leveler. */
#include "controller/core/balance/constraints.h"
#include "controller/core/balance/goals.h"
#include "controller/core/balance/leveler.h"

static int32_t find_replica_broker(const struct leveler *v, int32_t item)
{
	return (int32_t)(v->layout->replicas[item].at.broker - v->layout->brokers);
}

static bool may_change_broker(const struct leveler *v, int32_t item, int32_t to, bool is_choosy)
{
	const struct layout *l = v->layout;
	const struct layout_replica *r = &l->replicas[item];
	const struct layout_disk *d = &r->at.broker->disks[r->at.disk];
	/* Taking it from a disk that has too little would cause a move between disks. */
	double least_fill = v->mean * (1 - l->limits.tolerance_percent / 400.0);
	if (is_choosy && layout_fill(d->bytes - r->partition->bytes, d->capacity) < least_fill)
		return false;
	struct layout_place place;
	return constraint_find_place(l, r, &l->brokers[to], BALANCE_BYTES, &place) &&
	       constraint_may_move(l, r, BALANCE_BYTES);
}

static void change_broker(struct leveler *v, int32_t item, int32_t to)
{
	struct layout *l = v->layout;
	struct layout_place place;
	bool is_found = constraint_find_place(l, &l->replicas[item], &l->brokers[to], BALANCE_BYTES,
					      &place);
	ASSERT(is_found);
	layout_move_replica(l, &l->replicas[item], place, BALANCE_BYTES);
}

static struct leveler describe_brokers(struct layout *l)
{
	static const struct leveler_rules rules = { find_replica_broker, may_change_broker,
						    change_broker };
	struct leveler v = { .rules = &rules, .layout = l, .n_bins = l->n_brokers };
	v.min_deviation = l->limits.min_bytes;
	v.is_started = l->has_transfers;
	v.bins = layout_alloc(l, v.n_bins, sizeof *v.bins);
	for (int32_t i = 0; i < v.n_bins; i++)
		if (l->brokers[i].is_up)
			v.bins[i] =
				(struct leveler_bin){ l->brokers[i].bytes, l->brokers[i].capacity };
	return v;
}

/* Lists the replicas that the goal may move: those of v's broker, or all. */
static void list_replicas(struct leveler *v, enum balance_goal goal)
{
	struct layout *l = v->layout;
	v->items = layout_alloc(l, v->broker ? v->broker->n_replicas : l->n_replicas,
				sizeof *v->items);
	for (int32_t i = 0; i < l->n_replicas; i++) {
		const struct layout_replica *r = &l->replicas[i];
		if ((!v->broker || r->at.broker == v->broker) && r->partition->bytes > 0 &&
		    constraint_may_move(l, r, goal))
			v->items[v->n_items++] = (struct layout_item){ r->partition->bytes, i };
	}
}

void goal_even_brokers(struct layout *l)
{
	struct leveler v = describe_brokers(l);
	list_replicas(&v, BALANCE_BYTES);
	leveler_even_bins(&v);
}

static int32_t find_replica_disk(const struct leveler *v, int32_t item)
{
	return v->layout->replicas[item].at.disk;
}

static bool may_change_disk(const struct leveler *v, int32_t item, int32_t to, bool is_choosy)
{
	(void)is_choosy;
	const struct layout_replica *r = &v->layout->replicas[item];
	struct layout_place place = { v->broker, (int16_t)to };
	return constraint_has_room(v->layout, r, place, BALANCE_DISKS) &&
	       constraint_may_move(v->layout, r, BALANCE_DISKS);
}

static void change_disk(struct leveler *v, int32_t item, int32_t to)
{
	struct layout_place place = { v->broker, (int16_t)to };
	layout_move_replica(v->layout, &v->layout->replicas[item], place, BALANCE_DISKS);
}

static struct leveler describe_disks(struct layout *l, struct layout_broker *b)
{
	static const struct leveler_rules rules = { find_replica_disk, may_change_disk,
						    change_disk };
	struct leveler v = { .rules = &rules, .layout = l, .broker = b };
	v.n_bins = b->is_up ? b->model->n_disks : 0;
	v.min_deviation = l->limits.min_bytes;
	v.is_started = b->is_changed;
	v.bins = layout_alloc(l, v.n_bins, sizeof *v.bins);
	for (int32_t i = 0; i < v.n_bins; i++)
		v.bins[i] = (struct leveler_bin){ b->disks[i].bytes, b->disks[i].capacity };
	return v;
}

void goal_even_disks(struct layout *l)
{
	for (struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++) {
		struct arena_mark mark = arena_mark(l->arena);
		struct leveler v = describe_disks(l, b);
		if (v.n_bins > 1) {
			list_replicas(&v, BALANCE_DISKS);
			leveler_even_bins(&v);
		}
		arena_release(l->arena, mark);
	}
}

static int32_t find_leader_broker(const struct leveler *v, int32_t item)
{
	const struct layout_partition *p = &v->layout->partitions[item];
	return (int32_t)(p->replicas[p->leader].at.broker - v->layout->brokers);
}

/* The position of the broker in the partition's assignment, or -1. */
static int32_t find_position(const struct leveler *v, int32_t item, int32_t broker)
{
	const struct layout_partition *p = &v->layout->partitions[item];
	for (int32_t k = 0; k < p->n_replicas; k++)
		if (p->replicas[k].at.broker == &v->layout->brokers[broker])
			return k;
	return -1;
}

static bool may_change_leader(const struct leveler *v, int32_t item, int32_t to, bool is_choosy)
{
	(void)is_choosy;
	return find_position(v, item, to) >= 0;
}

static void change_leader(struct leveler *v, int32_t item, int32_t to)
{
	v->layout->partitions[item].leader = find_position(v, item, to);
}

/* All brokers weigh the same: the size of a disk says nothing about network and processors. */
static struct leveler describe_leaders(struct layout *l)
{
	static const struct leveler_rules rules = { find_leader_broker, may_change_leader,
						    change_leader };
	struct leveler v = { .rules = &rules, .layout = l, .n_bins = l->n_brokers };
	v.min_deviation = l->limits.min_rate;
	v.is_started = l->has_transfers;
	v.bins = layout_alloc(l, v.n_bins, sizeof *v.bins);
	for (int32_t i = 0; i < v.n_bins; i++)
		v.bins[i].weight = l->brokers[i].is_up;
	for (int32_t i = 0; i < l->n_partitions; i++)
		if (l->partitions[i].n_replicas > 0)
			v.bins[find_leader_broker(&v, i)].load += l->partitions[i].rate;
	return v;
}

void goal_even_leaders(struct layout *l)
{
	struct leveler v = describe_leaders(l);
	v.items = layout_alloc(l, l->n_partitions, sizeof *v.items);
	for (int32_t i = 0; i < l->n_partitions; i++) {
		const struct layout_partition *p = &l->partitions[i];
		if (p->rate > 0 && p->n_replicas > 1 && p->model->mobility == BALANCE_MOVABLE &&
		    constraint_is_healthy(p))
			v.items[v.n_items++] = (struct layout_item){ p->rate, i };
	}
	leveler_even_bins(&v);
}

int32_t goal_count_uneven(struct layout *l, enum balance_goal goal, struct layout_place *first)
{
	int32_t n = 0, worst = 0;
	if (goal != BALANCE_DISKS) {
		struct leveler v =
			goal == BALANCE_BYTES ? describe_brokers(l) : describe_leaders(l);
		n = leveler_count_uneven(&v, &worst);
		*first = (struct layout_place){ &l->brokers[worst], BALANCE_DISK_UNKNOWN };
		return n;
	}
	for (struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++) {
		struct leveler v = describe_disks(l, b);
		int32_t uneven = leveler_count_uneven(&v, &worst);
		if (n == 0 && uneven > 0)
			*first = (struct layout_place){ b, (int16_t)worst };
		n += uneven;
	}
	return n;
}
