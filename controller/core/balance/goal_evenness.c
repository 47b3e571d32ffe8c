/* goal_evenness.c - the goals that even out a load: bytes among brokers, bytes among the disks of
 * a broker, and leader traffic.  Each gives its bins, items and rules to the leveler. */
#include "controller/core/balance/constraints.h"
#include "controller/core/balance/goals.h"
#include "controller/core/balance/leveler.h"

#define LEAST_DISK_TOLERANCE 0.4 /* of the tolerance */

static int32_t find_replica_broker(const struct leveler *v, int32_t item)
{
	return (int32_t)(v->layout->replicas[item].at.broker - v->layout->brokers);
}

static bool may_change_broker(const struct leveler *v, int32_t item, int32_t to, bool is_choosy)
{
	const struct layout *l = v->layout;
	const struct layout_replica *r = &l->replicas[item];
	const struct layout_disk *source = &r->at.broker->disks[r->at.disk];
	/* Taking it from a disk that has too little would cause a move between disks. */
	if (is_choosy && layout_fill(source->bytes - r->partition->bytes, source->capacity) <
				 v->mean * (1 - v->tolerance / 4))
		return false;
	struct layout_place place;
	return constraint_find_place(l, r, &l->brokers[to], BALANCE_BYTES, &place) &&
	       !(is_choosy && constraint_hinders_evenness(l, r, place)) &&
	       constraint_may_move(r, BALANCE_BYTES);
}

static void transfer_replica(struct layout *l, struct layout_replica *r, int32_t to,
			     enum balance_goal goal)
{
	struct layout_place place;
	bool is_found = constraint_find_place(l, r, &l->brokers[to], goal, &place);
	ASSERT(is_found);
	layout_move_replica(l, r, place, goal);
}

static void change_broker(struct leveler *v, int32_t item, int32_t to)
{
	transfer_replica(v->layout, &v->layout->replicas[item], to, BALANCE_BYTES);
}

/* Notes to which racks each broker can give a replica.  If moves outdate that, the next round of
 * the goals sees it. */
static void find_rack_exits(struct leveler *v)
{
	struct layout *l = v->layout;
	v->rack_exits = layout_alloc(l, (int64_t)v->n_bins * v->n_bins, sizeof *v->rack_exits);
	for (int32_t i = 0; i < v->n_items; i++) {
		const struct layout_replica *r = &l->replicas[v->items[i].index];
		bool *exits = &v->rack_exits[(r->at.broker - l->brokers) * v->n_bins];
		for (const int32_t *rack = l->open_racks; rack < l->open_racks + l->n_open_racks;
		     rack++)
			exits[*rack] = exits[*rack] || constraint_keeps_racks(r, *rack);
	}
}

static int64_t bound_replica_size(const struct leveler *v, int32_t from, int32_t to)
{
	const struct layout_broker *b = &v->layout->brokers[to];
	if (!v->rack_exits[(int64_t)from * v->n_bins + b->rack])
		return 0;
	return constraint_measure_room(v->layout, b);
}

static struct leveler describe_brokers(struct layout *l)
{
	static const struct leveler_rules rules = { find_replica_broker, may_change_broker,
						    change_broker, bound_replica_size };
	struct leveler v = { .rules = &rules, .layout = l, .n_bins = l->n_brokers };
	v.min_deviation = l->limits.min_bytes;
	v.tolerance = l->limits.tolerance_percent / 100.0;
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
		    constraint_may_move(r, goal))
			v->items[v->n_items++] = (struct layout_item){ r->partition->bytes, i };
	}
}

void goal_even_brokers(struct layout *l)
{
	struct leveler v = describe_brokers(l);
	list_replicas(&v, BALANCE_BYTES);
	find_rack_exits(&v);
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
	       constraint_may_move(r, BALANCE_DISKS);
}

static void change_disk(struct leveler *v, int32_t item, int32_t to)
{
	struct layout_place place = { v->broker, (int16_t)to };
	layout_move_replica(v->layout, &v->layout->replicas[item], place, BALANCE_DISKS);
}

/* The deviations of a broker and of its disk add up, so the disks get the tolerance that the broker
 * has left.  Far outside the tolerance that is pointless, and they gradually get all of it back. */
static double compute_disk_tolerance(const struct layout *l, const struct layout_broker *broker)
{
	double tolerance = l->limits.tolerance_percent / 100.0;
	if (l->mean_fill <= 0)
		return tolerance;
	double deviation = layout_fill(broker->bytes, broker->capacity) / l->mean_fill - 1;
	double left = 1 - (deviation < 0 ? -deviation : deviation) / tolerance;
	left = left < 0 ? -left : left;
	return tolerance * (left > 1                      ? 1
			    : left < LEAST_DISK_TOLERANCE ? LEAST_DISK_TOLERANCE
							  : left);
}

static struct leveler describe_disks(struct layout *l, struct layout_broker *b)
{
	static const struct leveler_rules rules = { find_replica_disk, may_change_disk, change_disk,
						    NULL };
	struct leveler v = { .rules = &rules, .layout = l, .broker = b };
	v.n_bins = b->is_up ? b->model->n_disks : 0;
	v.min_deviation = l->limits.min_bytes;
	v.tolerance = compute_disk_tolerance(l, b);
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
						    change_leader, NULL };
	struct leveler v = { .rules = &rules, .layout = l, .n_bins = l->n_brokers };
	v.min_deviation = l->limits.min_rate;
	v.tolerance = l->limits.tolerance_percent / 100.0;
	v.is_started = l->has_transfers;
	v.bins = layout_alloc(l, v.n_bins, sizeof *v.bins);
	for (int32_t i = 0; i < v.n_bins; i++)
		v.bins[i].weight = l->brokers[i].is_up;
	for (int32_t i = 0; i < l->n_partitions; i++)
		if (l->partitions[i].n_replicas > 0)
			v.bins[find_leader_broker(&v, i)].load += l->partitions[i].rate;
	return v;
}

static void list_leaders(struct leveler *v)
{
	struct layout *l = v->layout;
	v->items = layout_alloc(l, l->n_partitions, sizeof *v->items);
	for (int32_t i = 0; i < l->n_partitions; i++) {
		const struct layout_partition *p = &l->partitions[i];
		if (p->rate > 0 && p->n_replicas > 0 && p->model->mobility == BALANCE_MOVABLE &&
		    constraint_is_healthy(p))
			v->items[v->n_items++] = (struct layout_item){ p->rate, i };
	}
}

void goal_even_leaders(struct layout *l)
{
	struct leveler v = describe_leaders(l);
	list_leaders(&v);
	leveler_even_bins(&v);
}

/* The bytes that a broker or a disk can gain (sign 1) or lose (sign -1) before it is this part of
 * the tolerance away from its share. */
static double measure_leeway(const struct layout *l, int64_t bytes, int64_t capacity, int32_t sign,
			     double part)
{
	double share = l->mean_fill * (double)capacity;
	double tolerance = share * l->limits.tolerance_percent / 100;
	if (tolerance < (double)l->limits.min_bytes)
		tolerance = (double)l->limits.min_bytes;
	return part * tolerance + sign * (share - (double)bytes);
}

/* The bytes stay so even that the earlier goals have no reason to move the replica back. */
static bool has_leeway(const struct leveler *v, struct layout_place at, int64_t bytes, int32_t sign)
{
	const struct layout_broker *b = at.broker;
	const struct layout_disk *d = &b->disks[at.disk];
	double part = v->is_started ? 0.45 : 0.35;
	return (double)bytes <= measure_leeway(v->layout, b->bytes, b->capacity, sign, part) &&
	       (double)bytes <= measure_leeway(v->layout, d->bytes, d->capacity, sign, 2 * part);
}

static bool may_copy_leader(const struct leveler *v, int32_t item, int32_t to, bool is_choosy)
{
	const struct layout *l = v->layout;
	const struct layout_partition *p = &l->partitions[item];
	const struct layout_replica *r = &p->replicas[p->leader];
	/* A copy is worth its bytes only for a partition that is busier than the mean. */
	double least = is_choosy ? 4 : v->is_started ? 1 : 1.2;
	struct layout_place place;
	return layout_fill(p->rate, p->bytes) >= least * l->rate_per_byte &&
	       constraint_may_move(r, BALANCE_LEADERS) && has_leeway(v, r->at, p->bytes, -1) &&
	       constraint_find_place(l, r, &l->brokers[to], BALANCE_LEADERS, &place) &&
	       has_leeway(v, place, p->bytes, 1);
}

static void copy_leader(struct leveler *v, int32_t item, int32_t to)
{
	struct layout_partition *p = &v->layout->partitions[item];
	transfer_replica(v->layout, &p->replicas[p->leader], to, BALANCE_LEADERS);
	change_leader(v, item, to);
}

void goal_copy_leaders(struct layout *l)
{
	static const struct leveler_rules rules = { find_leader_broker, may_copy_leader,
						    copy_leader, NULL };
	struct leveler v = describe_leaders(l);
	int32_t worst;
	/* Copies are expensive, so they begin only near the edge of the tolerance. */
	if (v.is_started) {
		v.tolerance *= 0.8;
		v.min_deviation -= v.min_deviation / 5;
	}
	if (leveler_count_uneven(&v, &worst) == 0)
		return;
	v.tolerance = l->limits.tolerance_percent / 100.0;
	v.min_deviation = l->limits.min_rate;
	v.rules = &rules;
	v.forbids_swaps = true;
	list_leaders(&v);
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
