/* layout.c - builds the planner's working copy of a model, and keeps its loads up to date. */
#include "controller/core/balance/layout.h"

#include <stdlib.h>

void *layout_alloc(struct layout *l, int64_t n, size_t size)
{
	return arena_must(l->arena, (size_t)i64_max(n, 1) * size);
}

static int compare_items(const void *left, const void *right)
{
	const struct layout_item *a = left, *b = right;
	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return (a->index > b->index) - (a->index < b->index);
}

void layout_sort_items(struct layout_item *items, int32_t n)
{
	qsort(items, (size_t)n, sizeof *items, compare_items);
}

/* Limits a figure so that the sum of n such figures, and twice that sum, cannot overflow. */
static int64_t clamp_figure(int64_t figure, int64_t n)
{
	return i64_max(0, i64_min(figure, INT64_MAX / 2 / (n + 1)));
}

static void add_load(const struct layout_replica *r, int32_t sign)
{
	const struct layout_partition *p = r->partition;
	struct layout_broker *b = r->at.broker;
	b->n_replicas += sign;
	if (r->was_offline && !layout_has_moved(r))
		return; /* a failed disk counts neither with its capacity nor with its bytes */
	b->bytes += sign * p->bytes;
	b->hosted_rate += sign * p->rate;
	if (r->at.disk == BALANCE_DISK_UNKNOWN) {
		b->unlocated_forecast += sign * p->forecast;
		return;
	}
	b->disks[r->at.disk].bytes += sign * p->bytes;
	b->disks[r->at.disk].forecast += sign * p->forecast;
}

void layout_place_replica(struct layout_replica *r, struct layout_place to)
{
	add_load(r, -1);
	r->at = to;
	add_load(r, 1);
}

static void exchange_places(struct layout_replica *a, struct layout_replica *b)
{
	struct layout_place place = a->at;
	layout_place_replica(a, b->at);
	layout_place_replica(b, place);
}

/* If r has gone to a broker that another replica left, that one stays and r takes its new place:
 * this saves a copy. */
static void match_brokers(struct layout_replica *r)
{
	struct layout_partition *p = r->partition;
	for (struct layout_replica *q = p->replicas; q < p->replicas + p->n_replicas; q++) {
		if (q != r && q->origin.broker == r->at.broker) {
			r->goal = q->goal < r->goal ? q->goal : r->goal;
			exchange_places(r, q);
			return;
		}
	}
}

static bool has_changed_rack(const struct layout_replica *r)
{
	return r->at.broker->rack != r->origin.broker->rack;
}

/* The same for racks: two replicas that trade racks would share one between their copies. */
static void match_racks(struct layout_partition *p)
{
	struct layout_replica *end = p->replicas + p->n_replicas;
	for (struct layout_replica *q = p->replicas; q < end; q++)
		for (struct layout_replica *r = p->replicas; r < end && has_changed_rack(q); r++)
			if (has_changed_rack(r) && r->at.broker->rack == q->origin.broker->rack)
				exchange_places(r, q);
}

void layout_move_replica(struct layout *l, struct layout_replica *r, struct layout_place to,
			 enum balance_goal goal)
{
	l->n_steps++;
	if (!layout_has_moved(r) || goal < r->goal) {
		r->goal = goal;
		r->step = l->n_steps;
	}
	bool is_transfer = to.broker != r->at.broker;
	l->has_transfers |= is_transfer;
	r->at.broker->is_changed = to.broker->is_changed = true;
	layout_place_replica(r, to);
	if (is_transfer && !r->partition->is_final) {
		match_brokers(r);
		match_racks(r->partition);
	}
}

void layout_update_mean_fill(struct layout *l, bool expects_repairs)
{
	int64_t bytes = 0, capacity = 0;
	for (const struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++) {
		bool is_expected = expects_repairs && b->model->state != BALANCE_BROKER_AWAY;
		if (is_expected || (b->is_up && b->capacity > 0))
			bytes += b->bytes;
		capacity += b->is_up ? b->capacity : 0;
	}
	l->mean_fill = layout_fill(bytes, capacity);
}

/* A rack's number is the index of its first broker. */
static void assign_rack(struct layout *l, struct layout_broker *b)
{
	while (!str_eq(l->model->brokers[b->rack].rack, b->model->rack))
		b->rack++;
	for (int32_t i = 0; i < l->n_open_racks; i++)
		if (l->open_racks[i] == b->rack)
			return;
	if (b->is_up)
		l->open_racks[l->n_open_racks++] = b->rack;
}

static void index_brokers(struct layout *l)
{
	int64_t n_disks = 0;
	for (int32_t i = 0; i < l->n_brokers; i++)
		n_disks += l->model->brokers[i].n_disks;
	l->brokers = layout_alloc(l, l->n_brokers, sizeof *l->brokers);
	l->open_racks = layout_alloc(l, l->n_brokers, sizeof *l->open_racks);
	for (int32_t i = 0; i < l->n_brokers; i++) {
		struct layout_broker *b = &l->brokers[i];
		b->model = &l->model->brokers[i];
		b->is_up = b->model->state == BALANCE_BROKER_UP;
		b->disks = layout_alloc(l, b->model->n_disks, sizeof *b->disks);
		for (int32_t d = 0; d < b->model->n_disks; d++) {
			const struct balance_disk *disk = &b->model->disks[d];
			b->disks[d].is_failed = disk->is_failed;
			if (!disk->is_failed)
				b->disks[d].capacity = clamp_figure(disk->capacity_bytes, n_disks);
			b->capacity += b->disks[d].capacity;
		}
		assign_rack(l, b);
	}
}

static const struct layout_broker *find_rackless_broker(const struct layout *l)
{
	const struct layout_broker *first = NULL;
	bool has_racks = false;
	for (const struct layout_broker *b = l->brokers; b < l->brokers + l->n_brokers; b++) {
		if (!b->is_up)
			continue;
		if (b->model->rack.n > 0)
			has_racks = true;
		else if (!first)
			first = b;
	}
	return has_racks ? first : NULL;
}

static int compare_broker_id(const void *id, const void *broker)
{
	int32_t a = *(const int32_t *)id, b = ((const struct layout_broker *)broker)->model->id;
	return (a > b) - (a < b);
}

static void index_replica(struct layout *l, struct layout_replica *r,
			  const struct balance_replica *model)
{
	struct layout_broker *b = bsearch(&model->broker, l->brokers, (size_t)l->n_brokers,
					  sizeof *b, compare_broker_id);
	ASSERT(b);
	int16_t disk = model->disk;
	if (disk < 0 || disk >= b->model->n_disks)
		disk = b->model->n_disks == 1 ? 0 : BALANCE_DISK_UNKNOWN;
	r->origin = r->at = (struct layout_place){ b, disk };
	r->was_in_sync = model->is_in_sync;
	r->was_offline =
		model->is_offline || model->is_stalled || (disk >= 0 && b->disks[disk].is_failed);
	add_load(r, 1);
}

static void index_partitions(struct layout *l)
{
	for (int32_t i = 0; i < l->n_partitions; i++)
		l->n_replicas += l->model->partitions[i].n_replicas;
	l->partitions = layout_alloc(l, l->n_partitions, sizeof *l->partitions);
	l->replicas = layout_alloc(l, l->n_replicas, sizeof *l->replicas);
	struct layout_replica *r = l->replicas;
	int64_t bytes = 0, rate = 0;
	for (int32_t i = 0; i < l->n_partitions; i++) {
		struct layout_partition *p = &l->partitions[i];
		p->model = &l->model->partitions[i];
		p->replicas = r;
		p->n_replicas = p->model->n_replicas;
		p->bytes = clamp_figure(p->model->bytes, l->n_replicas);
		/* A partition that will shrink needs its present size until then. */
		p->forecast =
			i64_max(p->bytes, clamp_figure(p->model->forecast_bytes, l->n_replicas));
		p->rate = clamp_figure(p->model->leader_rate, l->n_replicas);
		for (int32_t k = 0; k < p->n_replicas; k++, r++) {
			r->partition = p;
			index_replica(l, r, &p->model->replicas[k]);
			bytes += p->bytes;
			rate += p->rate;
		}
	}
	l->rate_per_byte = layout_fill(rate, bytes);
	l->mean_replica_bytes = bytes / i32_max(l->n_replicas, 1);
}

void layout_init(struct layout *l, const struct balance_model *model, struct arena *arena)
{
	*l = (struct layout){ .model = model, .arena = arena, .limits = model->limits };
	l->n_brokers = model->n_brokers;
	l->n_partitions = model->n_partitions;
	l->limits.disk_percent = i32_max(1, i32_min(l->limits.disk_percent, 100));
	l->limits.tolerance_percent = i32_max(1, i32_min(l->limits.tolerance_percent, 100));
	index_brokers(l);
	l->rackless = find_rackless_broker(l);
	index_partitions(l);
}
