/* constraints.c - the rules for every move: mobility, distinct brokers, racks and disk space. */
#include "controller/core/balance/constraints.h"

#define RECEIVER_TRAFFIC 0.9 /* the least part of the cluster's traffic per byte */
#define SENDER_TRAFFIC 0.7

int64_t constraint_disk_limit(const struct layout *l, const struct layout_disk *d)
{
	int64_t percent = l->limits.disk_percent;
	return d->capacity / 100 * percent + d->capacity % 100 * percent / 100;
}

int64_t constraint_disk_ceiling(const struct layout *l, const struct layout_disk *d,
				enum balance_goal goal)
{
	int64_t limit = constraint_disk_limit(l, d);
	return goal <= BALANCE_RACKS ? limit + (d->capacity - limit) / 2 : limit;
}

/* Stays 1 % below the ceiling, so that noise does not push the disk over it.  A plan's first move
 * needs 2 %, so that noise does not admit a move that the last plan refused. */
static int64_t compute_fill_limit(const struct layout *l, const struct layout_disk *d,
				  enum balance_goal goal)
{
	int64_t ceiling = constraint_disk_ceiling(l, d, goal);
	return goal == BALANCE_REPLICATION ? ceiling
					   : ceiling - ceiling / (l->n_steps > 0 ? 100 : 50);
}

int64_t constraint_measure_room(const struct layout *l, const struct layout_broker *b)
{
	int64_t room = 0;
	for (int32_t i = 0; b->is_up && i < b->model->n_disks; i++)
		room = i64_max(room, compute_fill_limit(l, &b->disks[i], BALANCE_CAPACITY) -
					     b->disks[i].forecast);
	return room;
}

int64_t constraint_forecast_with(const struct layout_partition *p, struct layout_place to)
{
	/* Replicas on unknown disks may all be on this one. */
	return to.broker->disks[to.disk].forecast + to.broker->unlocated_forecast + p->forecast;
}

bool constraint_needs_repair(const struct layout_replica *r)
{
	enum balance_broker_state state = r->at.broker->model->state;
	return state == BALANCE_BROKER_LOST || state == BALANCE_BROKER_LEAVING ||
	       (r->was_offline && !layout_has_moved(r));
}

int32_t constraint_count_sources(const struct layout_partition *p)
{
	int32_t n = 0;
	for (const struct layout_replica *r = p->replicas; r < p->replicas + p->n_replicas; r++) {
		const struct layout_broker *b = r->at.broker;
		n += layout_is_in_sync(r) && (b->is_up || b->model->is_avoided ||
					      b->model->state == BALANCE_BROKER_LEAVING);
	}
	return n;
}

int32_t constraint_count_rack_peers(const struct layout_replica *r, int32_t rack)
{
	const struct layout_partition *p = r->partition;
	int32_t n = 0;
	for (const struct layout_replica *q = p->replicas; q < p->replicas + p->n_replicas; q++)
		n += q != r && q->at.broker->rack == rack && !constraint_needs_repair(q);
	return n;
}

bool constraint_keeps_racks(const struct layout_replica *r, int32_t rack)
{
	int32_t own = r->at.broker->rack;
	return rack == own ||
	       constraint_count_rack_peers(r, rack) <= constraint_count_rack_peers(r, own);
}

int32_t constraint_count_fewest_peers(const struct layout *l, const struct layout_replica *r)
{
	int32_t fewest = INT32_MAX;
	for (int32_t i = 0; i < l->n_open_racks && fewest > 0; i++)
		fewest = i32_min(fewest, constraint_count_rack_peers(r, l->open_racks[i]));
	return fewest;
}

bool constraint_is_healthy(const struct layout_partition *p)
{
	for (const struct layout_replica *r = p->replicas; r < p->replicas + p->n_replicas; r++)
		if (!r->at.broker->is_up || !layout_is_in_sync(r))
			return false;
	return true;
}

bool constraint_may_move(const struct layout_replica *r, enum balance_goal goal)
{
	const struct layout_partition *p = r->partition;
	if (p->model->mobility == BALANCE_FIXED || (layout_has_moved(r) && p->is_final))
		return false;
	if (goal == BALANCE_REPLICATION)
		return constraint_needs_repair(r) && constraint_count_sources(p) > 0;
	if (p->model->mobility != BALANCE_MOVABLE || !r->at.broker->is_up ||
	    constraint_needs_repair(r))
		return false;
	if (goal != BALANCE_RACKS && r->at.disk == BALANCE_DISK_UNKNOWN)
		return false;
	if (p->model->is_below_min_isr && (goal == BALANCE_BYTES || goal == BALANCE_LEADERS))
		return false;
	/* Evenness can wait until a partition has recovered; a full disk cannot. */
	return goal <= BALANCE_CAPACITY ? constraint_count_sources(p) > 0
					: constraint_is_healthy(p);
}

bool constraint_has_room(const struct layout *l, const struct layout_replica *r,
			 struct layout_place to, enum balance_goal goal)
{
	const struct layout_disk *d = &to.broker->disks[to.disk];
	if (d->is_failed || (to.broker == r->at.broker && to.disk == r->at.disk))
		return false;
	return constraint_forecast_with(r->partition, to) <= compute_fill_limit(l, d, goal);
}

/* Cancelling a planned copy is possible only where the old replica is intact. */
static bool may_return(const struct layout_replica *r)
{
	return !r->partition->is_final && r->was_in_sync && !r->was_offline &&
	       r->origin.disk != BALANCE_DISK_UNKNOWN;
}

static bool may_receive(const struct layout_replica *r, const struct layout_broker *b,
			enum balance_goal goal)
{
	const struct layout_partition *p = r->partition;
	if (!b->is_up)
		return false;
	if (b == r->at.broker)
		return goal > BALANCE_RACKS;
	if (b->model->is_unsettled && layout_has_moved(r) && r->goal == BALANCE_REPLICATION)
		return false; /* a later goal must not redirect the repair there */
	for (const struct layout_replica *q = p->replicas; q < p->replicas + p->n_replicas; q++)
		if (q->at.broker == b || (q->origin.broker == b && !may_return(q)))
			return false;
	return goal == BALANCE_REPLICATION || constraint_keeps_racks(r, b->rack);
}

bool constraint_find_place(const struct layout *l, const struct layout_replica *r,
			   struct layout_broker *b, enum balance_goal goal,
			   struct layout_place *best)
{
	if (!may_receive(r, b, goal))
		return false;
	bool is_found = false, is_best_over = false;
	double best_fill = 0;
	for (int32_t i = 0; i < b->model->n_disks && i <= INT16_MAX; i++) {
		struct layout_place to = { b, (int16_t)i };
		if (!constraint_has_room(l, r, to, goal))
			continue;
		const struct layout_disk *d = &b->disks[i];
		bool is_over =
			constraint_forecast_with(r->partition, to) >= constraint_disk_limit(l, d);
		double fill = layout_fill(d->bytes + r->partition->bytes, d->capacity);
		if (is_found && (is_over != is_best_over ? is_over : fill >= best_fill))
			continue;
		*best = to;
		best_fill = fill;
		is_best_over = is_over;
		is_found = true;
	}
	return is_found;
}

bool constraint_hinders_evenness(const struct layout *l, const struct layout_replica *r,
				 struct layout_place to)
{
	const struct layout_partition *p = r->partition;
	const struct layout_disk *d = &to.broker->disks[to.disk];
	double most_fill = l->mean_fill * (1 + l->limits.tolerance_percent / 400.0);
	if (layout_fill(d->bytes + p->bytes, d->capacity) > most_fill)
		return true;
	double least = RECEIVER_TRAFFIC * l->rate_per_byte;
	const struct layout_broker *from = r->at.broker;
	if (from == to.broker)
		return false;
	if (layout_fill(p->rate, p->bytes) < least)
		return layout_fill(to.broker->hosted_rate + p->rate, to.broker->bytes + p->bytes) <
		       least;
	return layout_fill(from->hosted_rate - p->rate, from->bytes - p->bytes) <
	       SENDER_TRAFFIC * l->rate_per_byte;
}
