/* plankit.c - the checks share no code with the planner. */
#include "tests/unit/controller/plankit.h"

#include "tests/lib/test.h"

#define REPLICAS_MAX 4
#define DISKS_MAX 4
#define CHECK(k, x) check_rule(k, x, #x)

static void check_rule(const struct plankit *k, bool holds, const char *rule)
{
	if (!holds)
		FAIL("seed %llu: %s", (unsigned long long)k->seed, rule);
}

void plankit_init(struct plankit *k, int32_t max_brokers, int32_t max_partitions)
{
	*k = (struct plankit){ .model.limits = { .disk_percent = 85, .tolerance_percent = 10 } };
	arena_init(&k->arena, (size_t)1 << 30);
	k->model.brokers = arena_must(&k->arena, (size_t)max_brokers * sizeof *k->model.brokers);
	k->model.partitions =
		arena_must(&k->arena, (size_t)max_partitions * sizeof *k->model.partitions);
}

void plankit_fini(struct plankit *k)
{
	arena_fini(&k->arena);
}

struct balance_broker *plankit_add_broker(struct plankit *k, const char *rack, int32_t n_disks,
					  int64_t disk_bytes)
{
	ASSERT(n_disks <= DISKS_MAX);
	struct balance_broker *b = &k->model.brokers[k->model.n_brokers];
	*b = (struct balance_broker){ .id = k->model.n_brokers++,
				      .rack = str_of(rack),
				      .n_disks = n_disks };
	b->disks = arena_must(&k->arena, DISKS_MAX * sizeof *b->disks);
	for (int32_t d = 0; d < n_disks; d++)
		b->disks[d] = (struct balance_disk){ STR("/data"), disk_bytes, false };
	return b;
}

struct balance_partition *plankit_add_partition(struct plankit *k, const char *brokers,
						int64_t bytes, int64_t rate)
{
	struct balance_partition *p = &k->model.partitions[k->model.n_partitions];
	*p = (struct balance_partition){ .topic = STR("orders"),
					 .number = k->model.n_partitions++ };
	p->bytes = p->forecast_bytes = bytes;
	p->leader_rate = rate;
	p->replicas = arena_must(&k->arena, REPLICAS_MAX * sizeof *p->replicas);
	for (; *brokers; brokers++)
		p->replicas[p->n_replicas++] =
			(struct balance_replica){ *brokers - '0', .is_in_sync = true };
	return p;
}

void plankit_plan(struct plankit *k)
{
	balance_plan_moves(&k->model, &k->arena, &k->plan);
}

static struct balance_replica *find_replica(const struct balance_partition *p, int32_t broker)
{
	for (int32_t i = 0; i < p->n_replicas; i++)
		if (p->replicas[i].broker == broker)
			return &p->replicas[i];
	return NULL;
}

static bool is_doomed(const struct plankit *k, const struct balance_replica *r)
{
	enum balance_broker_state state = k->model.brokers[r->broker].state;
	return r->is_offline || state == BALANCE_BROKER_LOST || state == BALANCE_BROKER_LEAVING;
}

static int32_t count_racks(const struct plankit *k, const struct balance_partition *p)
{
	int32_t n = 0;
	for (int32_t i = 0; i < p->n_replicas; i++) {
		bool is_new = !is_doomed(k, &p->replicas[i]);
		for (int32_t j = 0; j < i && is_new; j++)
			is_new = is_doomed(k, &p->replicas[j]) ||
				 !str_eq(k->model.brokers[p->replicas[i].broker].rack,
					 k->model.brokers[p->replicas[j].broker].rack);
		n += is_new;
	}
	return n;
}

static bool has_source(const struct plankit *k, const struct balance_partition *p)
{
	for (const struct balance_replica *r = p->replicas; r < p->replicas + p->n_replicas; r++) {
		enum balance_broker_state state = k->model.brokers[r->broker].state;
		if (r->is_in_sync &&
		    (state == BALANCE_BROKER_UP || state == BALANCE_BROKER_LEAVING))
			return true;
	}
	return false;
}

static void change_leader(struct plankit *k, const struct balance_move *m)
{
	struct balance_partition *p = &k->model.partitions[m->partition];
	struct balance_replica *r = find_replica(p, m->to), old = p->replicas[0];
	CHECK(k, r && r->is_in_sync && old.broker == m->from && m->bytes == 0);
	if (!r)
		return;
	p->replicas[0] = *r;
	*r = old;
}

static void add_forecast(double *forecasts, const struct balance_replica *r, double bytes)
{
	if (r->disk != BALANCE_DISK_UNKNOWN)
		forecasts[r->broker * DISKS_MAX + r->disk] += bytes;
}

static void copy_replica(struct plankit *k, const struct balance_move *m, double *forecasts,
			 uint8_t *copied)
{
	struct balance_partition *p = &k->model.partitions[m->partition];
	struct balance_replica *r = find_replica(p, m->from);
	CHECK(k, r != NULL);
	if (!r)
		return;
	CHECK(k, m->kind == BALANCE_MOVE_DISK ? m->from == m->to && m->from_disk != m->to_disk
					      : !find_replica(p, m->to));
	CHECK(k, r->disk == m->from_disk || r->disk == BALANCE_DISK_UNKNOWN);
	CHECK(k, is_doomed(k, r) == (m->goal == BALANCE_REPLICATION));
	CHECK(k, k->model.brokers[m->from].state != BALANCE_BROKER_AWAY || r->is_offline);
	CHECK(k, has_source(k, p));
	CHECK(k, !(copied[m->partition] >> (r - p->replicas) & 1));
	copied[m->partition] |= (uint8_t)(1 << (r - p->replicas));

	int32_t n_racks = count_racks(k, p);
	add_forecast(forecasts, r, -(double)p->forecast_bytes);
	*r = (struct balance_replica){ m->to, m->to_disk,
				       .is_in_sync = m->from != m->to || r->is_in_sync };
	add_forecast(forecasts, r, (double)p->forecast_bytes);
	CHECK(k, count_racks(k, p) >= n_racks);

	const struct balance_disk *d = &k->model.brokers[m->to].disks[m->to_disk];
	double limit = k->model.limits.disk_percent / 100.0;
	if (m->goal <= BALANCE_RACKS)
		limit = (limit + 1) / 2;
	CHECK(k, !d->is_failed);
	CHECK(k, forecasts[m->to * DISKS_MAX + m->to_disk] <=
			 limit * (double)d->capacity_bytes + 0.01);
}

static void check_loads(struct plankit *k, const struct balance_load *loads)
{
	struct balance_load *sums =
		arena_must(&k->arena, (size_t)k->model.n_brokers * sizeof *sums);
	for (int32_t i = 0; i < k->model.n_partitions; i++) {
		const struct balance_partition *p = &k->model.partitions[i];
		sums[p->replicas[0].broker].leader_rate += p->leader_rate;
		sums[p->replicas[0].broker].n_leaders++;
		for (int32_t j = 0; j < p->n_replicas; j++) {
			sums[p->replicas[j].broker].bytes +=
				p->replicas[j].is_offline ? 0 : p->bytes;
			sums[p->replicas[j].broker].n_replicas++;
		}
	}
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		CHECK(k,
		      loads[i].bytes == sums[i].bytes && loads[i].n_replicas == sums[i].n_replicas);
		CHECK(k, loads[i].leader_rate == sums[i].leader_rate &&
				 loads[i].n_leaders == sums[i].n_leaders);
	}
}

void plankit_plan_and_apply(struct plankit *k)
{
	plankit_plan(k);
	check_loads(k, k->plan.before);
	double *forecasts =
		arena_must(&k->arena, (size_t)k->model.n_brokers * DISKS_MAX * sizeof *forecasts);
	uint8_t *copied = arena_must(&k->arena, (size_t)k->model.n_partitions);
	for (int32_t i = 0; i < k->model.n_partitions; i++) {
		const struct balance_partition *p = &k->model.partitions[i];
		for (int32_t j = 0; j < p->n_replicas; j++)
			add_forecast(forecasts, &p->replicas[j], (double)p->forecast_bytes);
	}
	int64_t bytes = 0;
	for (const struct balance_move *m = k->plan.moves; m < k->plan.moves + k->plan.n_moves;
	     m++) {
		if (k->max_applied > 0 && m == k->plan.moves + k->max_applied)
			return;
		enum balance_mobility mobility = k->model.partitions[m->partition].mobility;
		CHECK(k, mobility == BALANCE_MOVABLE || (mobility == BALANCE_REPAIR_ONLY &&
							 m->goal == BALANCE_REPLICATION));
		CHECK(k, k->model.brokers[m->to].state == BALANCE_BROKER_UP);
		if (m->kind == BALANCE_MOVE_LEADER)
			change_leader(k, m);
		else
			copy_replica(k, m, forecasts, copied);
		bytes += m->bytes;
	}
	CHECK(k, bytes == k->plan.bytes);
	check_loads(k, k->plan.after);
}

int32_t plankit_count_moves(const struct plankit *k, enum balance_goal goal)
{
	int32_t n = 0;
	for (int32_t i = 0; i < k->plan.n_moves; i++)
		n += k->plan.moves[i].goal == goal;
	return n;
}

int32_t plankit_count_obstacles(const struct plankit *k, enum balance_goal goal)
{
	for (int32_t i = 0; i < k->plan.n_obstacles; i++)
		if (k->plan.obstacles[i].goal == goal)
			return k->plan.obstacles[i].count;
	return 0;
}
