/* planner_walk_test.c - properties of the balancer's plans, on seeded random clusters. */
#include "common/base/prng.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/plankit.h"

#define SEEDS 150
#define MB ((int64_t)1 << 20)

struct shape {
	int32_t n_brokers, n_empty; /* the last brokers start empty */
	int32_t n_racks, n_partitions, n_replicas, max_disks;
	int32_t fill_percent;
	bool has_unequal_brokers, ignores_racks;
};

static int32_t draw(struct prng *r, int32_t low, int32_t high)
{
	return low + (int32_t)prng_below(r, (uint64_t)(high - low) + 1);
}

/* Skewed: from 1 to 256 MB, and the smaller half of the partitions has about 6 % of the bytes. */
static int64_t draw_size(struct prng *r)
{
	int64_t base = MB << draw(r, 0, 7);
	return base + (int64_t)prng_below(r, (uint64_t)base);
}

static bool is_taken(const struct shape *s, const struct balance_partition *p, int32_t broker)
{
	for (int32_t i = 0; i < p->n_replicas; i++) {
		int32_t other = p->replicas[i].broker;
		if (other == broker || (!s->ignores_racks && s->n_racks >= s->n_replicas &&
					other % s->n_racks == broker % s->n_racks))
			return true;
	}
	return false;
}

static void build_cluster(struct plankit *k, struct prng *r, const struct shape *s)
{
	static const char *const racks[] = { "a", "b", "c", "d", "e" };
	plankit_init(k, s->n_brokers, s->n_partitions);
	int64_t units = 0, bytes = 0;
	for (int32_t i = 0; i < s->n_brokers; i++) {
		int32_t n_disks = draw(r, 1, s->max_disks);
		int64_t size = s->has_unequal_brokers ? draw(r, 12, 24) : 12;
		units += size / n_disks * n_disks;
		plankit_add_broker(k, s->n_racks ? racks[i % s->n_racks] : NULL, n_disks,
				   size / n_disks);
	}
	int32_t n_used = s->n_brokers - s->n_empty;
	for (int32_t i = 0; i < s->n_partitions; i++) {
		struct balance_partition *p = plankit_add_partition(k, "", draw_size(r), 0);
		p->leader_rate = draw_size(r) / 1024;
		while (p->n_replicas < s->n_replicas) {
			int32_t broker = draw(r, 0, n_used - 1);
			while (is_taken(s, p, broker))
				broker = (broker + 1) % n_used;
			int16_t disk = (int16_t)draw(r, 0, k->model.brokers[broker].n_disks - 1);
			p->replicas[p->n_replicas++] =
				(struct balance_replica){ broker, disk, .is_in_sync = true };
			bytes += p->bytes;
		}
	}
	for (int32_t i = 0; i < s->n_brokers; i++)
		for (int32_t d = 0; d < k->model.brokers[i].n_disks; d++)
			k->model.brokers[i].disks[d].capacity_bytes *=
				bytes * 100 / s->fill_percent / units;
}

/* Brokers in every state, failed disks, growth, lagging replicas and pinned partitions. */
static void add_trouble(struct plankit *k, struct prng *r, bool has_failed_disks)
{
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		struct balance_broker *b = &k->model.brokers[i];
		if (prng_chance(r, 1, 6))
			b->state = (enum balance_broker_state)draw(r, BALANCE_BROKER_AWAY,
								   BALANCE_BROKER_LEAVING);
		b->disks[0].is_failed = has_failed_disks && prng_chance(r, 1, 5);
	}
	for (int32_t i = 0; i < k->model.n_partitions; i++) {
		struct balance_partition *p = &k->model.partitions[i];
		if (prng_chance(r, 1, 8))
			p->mobility = prng_chance(r, 1, 2) ? BALANCE_FIXED : BALANCE_REPAIR_ONLY;
		if (prng_chance(r, 1, 8))
			p->forecast_bytes += draw_size(r);
		for (struct balance_replica *x = p->replicas; x < p->replicas + p->n_replicas;
		     x++) {
			const struct balance_broker *b = &k->model.brokers[x->broker];
			x->is_offline = b->disks[x->disk].is_failed;
			x->is_in_sync = !x->is_offline && b->state != BALANCE_BROKER_LOST &&
					b->state != BALANCE_BROKER_AWAY;
			if (has_failed_disks && prng_chance(r, 1, 30))
				x->is_in_sync = false;
			if (has_failed_disks && prng_chance(r, 1, 50))
				x->disk = BALANCE_DISK_UNKNOWN;
		}
	}
}

static void build_any_cluster(struct plankit *k, struct prng *r, uint64_t seed, int32_t most_fill)
{
	struct shape s = { .max_disks = 3, .ignores_racks = true };
	prng_seed(r, seed);
	s.n_replicas = draw(r, 1, 4);
	s.n_empty = draw(r, 0, 2);
	s.n_brokers = s.n_replicas + s.n_empty + draw(r, 0, 8);
	s.n_racks = draw(r, 0, 5);
	s.n_partitions = draw(r, 1, seed % 2 ? 20 : 200);
	s.fill_percent = draw(r, 5, most_fill);
	s.has_unequal_brokers = prng_chance(r, 1, 2);
	build_cluster(k, r, &s);
	k->seed = seed;
}

static void expect_empty_plan(struct plankit *k)
{
	plankit_plan(k);
	if (k->plan.n_moves > 0)
		FAIL("seed %llu: %d more moves, the first for goal %d", (unsigned long long)k->seed,
		     k->plan.n_moves, k->plan.moves[0].goal);
}

TEST(the_second_plan_is_empty)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct plankit k;
		struct prng r;
		build_any_cluster(&k, &r, seed, 100);
		if (seed % 3)
			add_trouble(&k, &r, false);
		plankit_plan_and_apply(&k);
		expect_empty_plan(&k);
		plankit_fini(&k);
	}
}

/* A broker that has lost a broken replica may get that partition back, but only in a later plan. */
TEST(clusters_with_broken_replicas_come_to_rest)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct plankit k;
		struct prng r;
		build_any_cluster(&k, &r, seed, 100);
		add_trouble(&k, &r, true);
		for (int32_t i = 0; i < 3; i++)
			plankit_plan_and_apply(&k);
		expect_empty_plan(&k);
		plankit_fini(&k);
	}
}

/* The controller carries out a few moves, and then plans again. */
TEST(plans_that_are_cut_short_come_to_rest)
{
	for (uint64_t seed = 0; seed < SEEDS / 5; seed++) {
		struct plankit k;
		struct prng r;
		build_any_cluster(&k, &r, seed, 100);
		add_trouble(&k, &r, true);
		k.max_applied = 8;
		plankit_plan_and_apply(&k);
		for (int32_t left = k.plan.n_moves / 4 + 5; left > 0 && k.plan.n_moves > 0; left--)
			plankit_plan_and_apply(&k);
		expect_empty_plan(&k);
		plankit_fini(&k);
	}
}

TEST(equal_models_give_equal_plans)
{
	for (uint64_t seed = 0; seed < 20; seed++) {
		struct plankit k;
		struct prng r;
		build_any_cluster(&k, &r, seed, 100);
		add_trouble(&k, &r, true);
		plankit_plan(&k);
		struct balance_plan first = k.plan;
		plankit_plan(&k);
		EXPECT_EQ(first.n_moves, k.plan.n_moves);
		for (int32_t i = 0; i < i32_min(first.n_moves, k.plan.n_moves); i++) {
			const struct balance_move *a = &first.moves[i], *b = &k.plan.moves[i];
			EXPECT(a->partition == b->partition && a->from == b->from &&
			       a->to == b->to && a->to_disk == b->to_disk);
		}
		plankit_fini(&k);
	}
}

TEST(noise_starts_no_new_moves)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct plankit k;
		struct prng r;
		build_any_cluster(&k, &r, seed, 60);
		plankit_plan_and_apply(&k);
		/* A cluster that needed no copy may be at the edge of the tolerance. */
		bool has_transfers = false;
		for (int32_t i = 0; i < k.plan.n_moves; i++)
			has_transfers |= k.plan.moves[i].kind == BALANCE_MOVE_REPLICA;
		for (int32_t i = 0; i < k.model.n_partitions; i++) {
			struct balance_partition *p = &k.model.partitions[i];
			p->forecast_bytes = p->bytes += p->bytes * draw(&r, -50, 50) / 10000;
			p->leader_rate += p->leader_rate * draw(&r, -50, 50) / 10000;
		}
		if (has_transfers)
			expect_empty_plan(&k);
		plankit_fini(&k);
	}
}

static double measure_mean_fill(const struct plankit *k)
{
	double bytes = 0, capacity = 0;
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		bytes += (double)k->plan.before[i].bytes;
		if (k->model.brokers[i].state == BALANCE_BROKER_UP)
			capacity += (double)k->plan.before[i].capacity_bytes;
	}
	return bytes / capacity;
}

static void expect_near(const struct plankit *k, const char *what, int64_t value, double share)
{
	if ((double)value < 0.9 * share || (double)value > 1.1 * share)
		FAIL("seed %llu: %s at %.3f of the mean", (unsigned long long)k->seed, what,
		     (double)value / share);
}

static void expect_even_loads(const struct plankit *k)
{
	double mean = measure_mean_fill(k), rate = 0, n_up = 0;
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		rate += (double)k->plan.after[i].leader_rate;
		n_up += k->model.brokers[i].state == BALANCE_BROKER_UP;
	}
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		const struct balance_broker *b = &k->model.brokers[i];
		const struct balance_load *load = &k->plan.after[i];
		if (b->state != BALANCE_BROKER_UP) {
			EXPECT_EQ(load->n_replicas, 0);
			continue;
		}
		expect_near(k, "a broker", load->bytes, mean * (double)load->capacity_bytes);
		for (int32_t d = 0; d < b->n_disks; d++)
			expect_near(k, "a disk", load->disk_bytes[d],
				    mean * (double)b->disks[d].capacity_bytes);

		if (k->model.partitions[0].n_replicas > 1)
			expect_near(k, "leader traffic", load->leader_rate, rate / n_up);
	}
}

/* An even cluster is reached only if every disk sheds what it has above its share. */
static void expect_few_bytes(const struct plankit *k)
{
	double mean = measure_mean_fill(k), bound = 0;
	for (int32_t i = 0; i < k->model.n_brokers; i++) {
		const struct balance_broker *b = &k->model.brokers[i];
		for (int32_t d = 0; d < b->n_disks; d++) {
			double excess = (double)k->plan.before[i].disk_bytes[d];
			if (b->state == BALANCE_BROKER_UP)
				excess -= mean * (double)b->disks[d].capacity_bytes;
			bound += excess > 0 ? excess : 0;
		}
	}
	if ((double)k->plan.bytes > 1.5 * bound)
		FAIL("seed %llu: copies %.2f times the lower bound", (unsigned long long)k->seed,
		     (double)k->plan.bytes / bound);
}

TEST(plans_end_even_and_copy_few_bytes)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct plankit k;
		struct prng r;
		struct shape s = { .max_disks = 3 };
		prng_seed(&r, seed);
		s.n_replicas = draw(&r, 1, 3);
		s.n_racks = seed % 3 == 0 ? 3 : 0;
		s.n_brokers = s.n_racks ? 3 * draw(&r, 2, 4) : draw(&r, 7, 12);
		s.n_empty = draw(&r, 0, 3);
		s.n_partitions = s.n_brokers * draw(&r, 90, 150) / s.n_replicas;
		s.fill_percent = draw(&r, 10, 60);
		s.has_unequal_brokers = seed % 3 == 1;
		build_cluster(&k, &r, &s);
		k.seed = seed;
		if (seed % 6 == 2)
			k.model.brokers[0].state = BALANCE_BROKER_LEAVING;
		plankit_plan_and_apply(&k);
		expect_even_loads(&k);
		expect_few_bytes(&k);
		plankit_fini(&k);
	}
}

TEST(a_large_cluster_grows_and_loses_a_broker)
{
	struct plankit k;
	struct prng r;
	struct shape s = { .n_brokers = 100,
			   .n_empty = 10,
			   .n_racks = 5,
			   .n_partitions = 10000,
			   .n_replicas = 3,
			   .max_disks = 3,
			   .fill_percent = 50 };
	prng_seed(&r, 1);
	build_cluster(&k, &r, &s);
	k.model.brokers[7].state = BALANCE_BROKER_LOST;
	plankit_plan_and_apply(&k);
	expect_even_loads(&k);
	expect_few_bytes(&k);
	expect_empty_plan(&k);
	plankit_fini(&k);
}
