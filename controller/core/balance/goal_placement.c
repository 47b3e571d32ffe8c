/* goal_placement.c - the goals that force a replica off its place: replication, racks, capacity.
 * They share the choice of the destination, which favors the later goals. */
#include "controller/core/balance/constraints.h"
#include "controller/core/balance/goals.h"

#define NEGLIGIBLE_DIVISOR 50 /* of the mean replica: smaller ones are spread by count */
#define RELIEF_DIVISOR 33     /* a disk above its limit is emptied to 3 % below it */

/* The fields are compared in this order, and less is better. */
struct destination {
	int32_t rack_peers;
	bool is_over_limit, is_unsettled;
	double load;
	struct layout_place place;
};

static bool is_better(const struct destination *a, const struct destination *b)
{
	if (a->rack_peers != b->rack_peers)
		return a->rack_peers < b->rack_peers;
	if (a->is_over_limit != b->is_over_limit)
		return b->is_over_limit;
	if (a->is_unsettled != b->is_unsettled)
		return b->is_unsettled;
	return a->load < b->load;
}

/* A broker whose rack is missing may be in the rack of any other replica. */
static int32_t estimate_rack_peers(const struct layout *l, const struct layout_replica *r,
				   const struct layout_broker *b)
{
	bool is_unknown = l->rackless && b->rack == l->rackless->rack;
	return i32_max(constraint_count_rack_peers(r, b->rack),
		       is_unknown && r->partition->n_replicas > 1);
}

static double rate_load(const struct layout *l, const struct layout_replica *r,
			const struct layout_broker *b)
{
	int64_t bytes = r->partition->bytes;
	bool is_own = b == r->at.broker;
	if (bytes <= l->mean_replica_bytes / NEGLIGIBLE_DIVISOR)
		return is_own ? 0 : b->n_replicas;
	/* Another disk of the same broker needs no network, and wins within the tolerance. */
	if (is_own)
		return layout_fill(b->bytes, b->capacity) * (100 - l->limits.tolerance_percent) /
		       100;
	return layout_fill(b->bytes + bytes, b->capacity);
}

/* Moves the replica to the best place with at most `max_peers` in its rack, if there is one.
 * `is_choosy`: only to a place that suits the later goals. */
static bool relocate_replica(struct layout *l, struct layout_replica *r, enum balance_goal goal,
			     int32_t max_peers, bool is_choosy)
{
	struct destination best = { .rack_peers = INT32_MAX };
	if (!constraint_may_move(r, goal))
		return false;
	for (struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++) {
		struct destination d = { .rack_peers = estimate_rack_peers(l, r, b),
					 .is_unsettled = b->model->is_unsettled };
		if (d.rack_peers > i32_min(max_peers, best.rack_peers) ||
		    !constraint_find_place(l, r, b, goal, &d.place) ||
		    (is_choosy && constraint_hinders_evenness(l, r, d.place)))
			continue;
		d.is_over_limit = constraint_forecast_with(r->partition, d.place) >=
				  constraint_disk_limit(l, &b->disks[d.place.disk]);
		d.load = rate_load(l, r, b);
		if (is_better(&d, &best))
			best = d;
	}
	if (best.place.broker)
		layout_move_replica(l, r, best.place, goal);
	return best.place.broker != NULL;
}

/* The partitions with the fewest copies go first.  Among those the largest do, because the small
 * ones can then fill the gaps. */
void goal_restore_replication(struct layout *l)
{
	struct layout_item *items = layout_alloc(l, l->n_replicas, sizeof *items);
	int32_t n = 0, most_sources = 0;
	for (int32_t i = 0; i < l->n_replicas; i++)
		if (constraint_may_move(&l->replicas[i], BALANCE_REPLICATION))
			items[n++] = (struct layout_item){ -l->replicas[i].partition->bytes, i };
	layout_sort_items(items, n);
	for (int32_t i = 0; i < n; i++)
		most_sources =
			i32_max(most_sources, l->replicas[items[i].index].partition->n_replicas);
	for (int32_t sources = 1; sources <= most_sources; sources++) {
		for (int32_t i = 0; i < n; i++) {
			struct layout_replica *r = &l->replicas[items[i].index];
			if (constraint_count_sources(r->partition) == sources)
				relocate_replica(l, r, BALANCE_REPLICATION, INT32_MAX, false);
		}
	}
}

/* The replica on the fullest broker, among those that have a less crowded rack to go to. */
static struct layout_replica *find_crowded_replica(struct layout *l, struct layout_partition *p)
{
	struct layout_replica *best = NULL;
	int32_t best_peers = 0;
	double best_fill = 0;
	for (struct layout_replica *r = p->replicas; r < p->replicas + p->n_replicas; r++) {
		int32_t peers = constraint_count_rack_peers(r, r->at.broker->rack);
		if (peers == 0 || peers < best_peers ||
		    constraint_count_fewest_peers(l, r) >= peers ||
		    !constraint_may_move(r, BALANCE_RACKS))
			continue;
		double fill = layout_fill(r->at.broker->bytes, r->at.broker->capacity);
		if (peers > best_peers || fill >= best_fill) {
			best = r;
			best_peers = peers;
			best_fill = fill;
		}
	}
	return best;
}

/* A forgotten broker.rack would look like one more rack, and attract a replica of every partition.
 * So would the first broker that is given a rack. */
void goal_separate_racks(struct layout *l)
{
	if (l->rackless)
		return;
	struct layout_item *items = layout_alloc(l, l->n_partitions, sizeof *items);
	int32_t n = 0;
	for (int32_t i = 0; i < l->n_partitions; i++)
		if (find_crowded_replica(l, &l->partitions[i]))
			items[n++] = (struct layout_item){ -l->partitions[i].bytes, i };
	layout_sort_items(items, n);
	for (int32_t i = 0; i < n; i++) {
		struct layout_partition *p = &l->partitions[items[i].index];
		for (int32_t k = 0; k < p->n_replicas; k++) {
			struct layout_replica *r = find_crowded_replica(l, p);
			if (!r ||
			    !relocate_replica(
				    l, r, BALANCE_RACKS,
				    constraint_count_rack_peers(r, r->at.broker->rack) - 1, false))
				break;
		}
	}
}

static void evict_replica(struct layout *l, struct layout_item item, struct layout_place from,
			  bool is_choosy)
{
	struct layout_replica *r = &l->replicas[item.index];
	if (r->at.broker == from.broker && r->at.disk == from.disk)
		relocate_replica(l, r, BALANCE_CAPACITY, INT32_MAX, is_choosy);
}

static void relieve_disk(struct layout *l, struct layout_place from, struct layout_item *items)
{
	const struct layout_disk *d = &from.broker->disks[from.disk];
	int64_t limit = constraint_disk_limit(l, d), target = limit - limit / RELIEF_DIVISOR;
	if (d->forecast <= limit)
		return;
	int64_t room = 0;
	for (int32_t i = 0; i < l->n_brokers; i++)
		room = i64_max(room, constraint_measure_room(l, &l->brokers[i]));
	int32_t n = 0;
	for (int32_t i = 0; i < l->n_replicas; i++) {
		const struct layout_replica *r = &l->replicas[i];
		if (r->at.broker == from.broker && r->at.disk == from.disk &&
		    r->partition->forecast > 0 && r->partition->forecast <= room)
			items[n++] = (struct layout_item){ r->partition->forecast, i };
	}
	layout_sort_items(items, n);
	/* Large replicas make few moves, but none is taken while a smaller one would be enough.
	 * The first pass accepts only places that suit the later goals. */
	for (int32_t pass = 0; pass < 2; pass++)
		for (int32_t i = n - 1; i >= 0 && d->forecast > target; i--)
			if (i == 0 || items[i - 1].key < d->forecast - target)
				evict_replica(l, items[i], from, pass == 0);
	for (int32_t i = 0; i < n && d->forecast > limit; i++)
		evict_replica(l, items[i], from, false);
}

void goal_relieve_disks(struct layout *l)
{
	struct layout_item *items = layout_alloc(l, l->n_replicas, sizeof *items);
	for (struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++)
		for (int32_t d = 0; b->is_up && d < b->model->n_disks; d++)
			relieve_disk(l, (struct layout_place){ b, (int16_t)d }, items);
}
