/* placer_test.c - the rules of placer.h, for clusters drawn at random: whatever is asked for, no
 * partition has fewer racks than it could have, and no broker much more than another. */
#include "common/meta/placement/placer.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#include <stdio.h>

#define SEEDS 300
#define ROWS 60
#define BROKERS 12

struct fixture {
	struct arena mem;
	struct image *image;
	struct prng prng;
	struct placer_row rows[ROWS], was[ROWS];
	int32_t n;
	uint64_t seed;
	const char *step;
};

static void apply(struct fixture *f, int32_t id, const char *rack, const char *state)
{
	Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
	Weir__BrokerRecord b = WEIR__BROKER_RECORD__INIT;
	uint8_t incarnation[16] = { (uint8_t)id };

	b.id = id;
	b.incarnation = (ProtobufCBinaryData){ sizeof(incarnation), incarnation };
	b.rack = (char *)(uintptr_t)rack;
	b.has_fenced = b.has_drained = b.has_in_controlled_shutdown = true;
	b.fenced = strcmp(state, "fenced") == 0;
	b.drained = strcmp(state, "drained") == 0;
	b.in_controlled_shutdown = strcmp(state, "stopping") == 0;
	r.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
	r.broker = &b;
	EXPECT_OK(image_apply(f->image, &r));
}

static const char *any_rack(struct prng *p, uint64_t racks)
{
	static const char *const names[] = { NULL, "a", "b", "c", "d" };

	return names[racks == 0 ? 0 : 1 + prng_below(p, racks)];
}

/* Brokers 1 to n, not more than `racks` racks; the first is always there for everything. */
static void set_up(struct fixture *f, uint64_t seed, int32_t brokers, uint64_t racks, bool all_well)
{
	static const char *const states[] = { "up",     "up",      "up",      "up",
					      "fenced", "drained", "stopping" };

	*f = (struct fixture){ .image = image_new(), .seed = seed };
	arena_init(&f->mem, 1 << 26);
	prng_seed(&f->prng, seed);
	for (int32_t id = 1; id <= brokers; id++) {
		const char *state = id == 1 || all_well ? "up" : states[prng_below(&f->prng, 7)];

		apply(f, id, any_rack(&f->prng, racks), state);
	}
}

static void tear_down(struct fixture *f)
{
	arena_fini(&f->mem);
	image_put(f->image);
}

/* So many partitions of one topic with open places. */
static void add_topic(struct fixture *f, int32_t partitions, int32_t factor)
{
	int32_t topic = f->n;

	for (int32_t i = 0; i < partitions && f->n < ROWS; i++) {
		struct placer_row *r = &f->rows[f->n++];

		*r = (struct placer_row){ .topic = topic, .replicas = { .n = factor } };
		for (int32_t k = 0; k < factor; k++)
			r->replicas.v[k] = PLACER_OPEN;
	}
}

static void add_random_topic(struct fixture *f, int32_t partitions_max, int32_t factor_max)
{
	int32_t factor = 1 + (int32_t)prng_below(&f->prng, (uint64_t)factor_max);

	add_topic(f, 1 + (int32_t)prng_below(&f->prng, (uint64_t)partitions_max), factor);
}

static void place(struct fixture *f, struct placer *p, enum placer_care care, const char *step)
{
	f->step = step;
	memcpy(f->was, f->rows, sizeof(f->rows));
	if (!placer_place(p, f->rows, f->n, care))
		FAIL("seed %d, %s: no place found", (int)f->seed, step);
	arena_reset(&f->mem);
}

static struct placer *placer(struct fixture *f)
{
	return placer_new(&f->mem, f->image, f->seed);
}

/* ---- the rules, said once more --------------------------------------------------------------- */

static bool takes(const struct fixture *f, int32_t id)
{
	const struct image_broker *b = image_broker(f->image, id);

	return !b->is_drained && !b->in_controlled_shutdown;
}

static bool same_rack(const struct fixture *f, int32_t a, int32_t b)
{
	struct str x = image_broker(f->image, a)->rack, y = image_broker(f->image, b)->rack;

	return str_eq(str_null(x) ? STR("") : x, str_null(y) ? STR("") : y);
}

static int32_t in_rack_of(const struct fixture *f, const struct image_ids *ids, int32_t id)
{
	int32_t n = 0;

	for (int32_t k = 0; k < ids->n; k++)
		n += same_rack(f, ids->v[k], id);
	return n;
}

static int32_t holds(const struct fixture *f, int32_t id)
{
	int32_t n = 0;

	for (int32_t i = 0; i < f->n; i++)
		n += image_ids_has(&f->rows[i].replicas, id);
	return n;
}

static int32_t leads(const struct fixture *f, int32_t id)
{
	int32_t n = 0;

	for (int32_t i = 0; i < f->n; i++)
		n += f->rows[i].replicas.v[0] == id;
	return n;
}

static bool is_moved(const struct fixture *f, int32_t row, int32_t id)
{
	return !image_ids_has(&f->was[row].replicas, id);
}

/* Could broker `to` have had what broker `at` got, and had it been better? */
static void check_replica(const struct fixture *f, int32_t row, int32_t at, int32_t to)
{
	const struct image_ids *ids = &f->rows[row].replicas;
	int32_t racks = in_rack_of(f, ids, at) - in_rack_of(f, ids, to) - 1;

	if (image_ids_has(ids, to) || !takes(f, to) ||
	    image_broker(f->image, to)->is_fenced > image_broker(f->image, at)->is_fenced)
		return;
	if (!same_rack(f, at, to) && racks > 0)
		FAIL("seed %d, %s: partition %d crowds a rack: %d instead of %d", (int)f->seed,
		     f->step, row, at, to);
	if ((same_rack(f, at, to) || racks == 0) && holds(f, at) - holds(f, to) > 1)
		FAIL("seed %d, %s: broker %d holds %d, %d only %d", (int)f->seed, f->step, at,
		     holds(f, at), to, holds(f, to));
}

/* everything: also what was there before is as it should be. */
static void check(const struct fixture *f, bool everything)
{
	for (int32_t i = 0; i < f->n; i++) {
		const struct image_ids *ids = &f->rows[i].replicas;

		EXPECT_EQ(ids->n, f->was[i].replicas.n);
		for (int32_t k = 0; k < ids->n; k++) {
			for (int32_t j = 0; j < k; j++)
				EXPECT(ids->v[j] != ids->v[k]);
			if (is_moved(f, i, ids->v[k]))
				EXPECT(takes(f, ids->v[k]));
			for (int32_t b = 0; b < f->image->n_brokers; b++)
				if ((everything && takes(f, ids->v[k])) ||
				    is_moved(f, i, ids->v[k]))
					check_replica(f, i, ids->v[k], f->image->brokers[b]->id);
		}
	}
}

/* Nobody could hand one partition to another and be the better for it, not even through others. */
static void check_leaders(const struct fixture *f, int32_t within)
{
	int32_t most = 0, least = INT32_MAX;

	for (int32_t b = 0; b < f->image->n_brokers; b++) {
		const struct image_broker *at = f->image->brokers[b];

		if (!takes(f, at->id) || at->is_fenced)
			continue;
		most = i32_max(most, leads(f, at->id));
		least = i32_min(least, leads(f, at->id));
	}
	if (most - least > within)
		FAIL("seed %d, %s: one broker leads %d partitions, another %d", (int)f->seed,
		     f->step, most, least);
}

/* ---- tests ----------------------------------------------------------------------------------- */

TEST(new_partitions_are_spread_over_racks_and_brokers)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct fixture f;
		struct placer *p;

		set_up(&f, seed, 1 + (int32_t)(seed % BROKERS), seed % 5, false);
		p = placer(&f);
		add_random_topic(&f, ROWS, i32_min(5, placer_usable(p)));
		place(&f, p, PLACER_FILL, "create");
		check(&f, true);
		for (int32_t i = 0; i < f.n; i++)
			EXPECT(image_broker_active(f.image, f.rows[i].replicas.v[0]));
		check_leaders(&f, 1);
		tear_down(&f);
	}
}

/* As large as each other, every rack can have its share, and so can every broker. */
TEST(racks_of_one_size_are_even_to_the_replica)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		int32_t racks = 1 + (int32_t)(seed % 4), each = 1 + (int32_t)(seed / 4 % 3);
		int32_t most = 0, least = INT32_MAX;
		struct fixture f;

		set_up(&f, seed, 0, 0, true);
		for (int32_t id = 1; id <= racks * each; id++)
			apply(&f, id, (const char *[]){ "a", "b", "c", "d" }[id % racks], "up");
		add_random_topic(&f, ROWS, racks * each);
		place(&f, placer(&f), PLACER_FILL, "create");
		for (int32_t id = 1; id <= racks * each; id++) {
			most = i32_max(most, holds(&f, id));
			least = i32_min(least, holds(&f, id));
		}
		if (most - least > 1)
			FAIL("seed %d: one broker holds %d replicas, another %d", (int)seed, most,
			     least);
		check_leaders(&f, 1);
		tear_down(&f);
	}
}

/* ---- changes --------------------------------------------------------------------------------- */

static int32_t widest(const struct fixture *f)
{
	int32_t n = 1;

	for (int32_t i = 0; i < f->n; i++)
		n = i32_max(n, f->rows[i].replicas.n);
	return n;
}

static const char *rack_z(const struct fixture *f, int32_t id)
{
	return image_broker(f->image, id)->rack.at;
}

/* Off the broker, onto the others; it must get nothing afterwards either. */
static void step_drain(struct fixture *f, int32_t id)
{
	struct placer *p;

	apply(f, id, rack_z(f, id), "drained");
	p = placer(f);
	placer_living(p);
	if (placer_usable(p) < widest(f)) {
		apply(f, id, rack_z(f, id), "up");
		arena_reset(&f->mem);
		return;
	}
	for (int32_t i = 0; i < f->n; i++)
		for (int32_t k = 0; k < f->rows[i].replicas.n; k++)
			if (f->rows[i].replicas.v[k] == id)
				f->rows[i].replicas.v[k] = PLACER_OPEN;
	place(f, p, PLACER_FILL, "drain");
	check(f, false);
	EXPECT_EQ(holds(f, id), 0);
}

/* It gets its share, and only it gets something. */
static void step_undrain(struct fixture *f, int32_t id)
{
	struct image_ids only = { .v = { id }, .n = 1 };
	struct placer *p;

	apply(f, id, rack_z(f, id), "up");
	p = placer(f);
	placer_only(p, &only);
	place(f, p, PLACER_EVEN, "undrain");
	for (int32_t i = 0; i < f->n; i++)
		for (int32_t k = 0; k < f->rows[i].replicas.n; k++) {
			int32_t at = f->rows[i].replicas.v[k];

			EXPECT(at == id || !is_moved(f, i, at));
			if (takes(f, at) && !image_broker(f->image, at)->is_fenced)
				check_replica(f, i, at, id);
		}
}

static void step_rebalance(struct fixture *f)
{
	struct placer *p = placer(f);

	placer_living(p);
	place(f, p, PLACER_EVEN, "rebalance");
	for (int32_t i = 0; i < f->n; i++)
		for (int32_t k = 0; k < f->rows[i].replicas.n; k++)
			for (int32_t b = 0; b < f->image->n_brokers; b++)
				if (image_broker_active(f->image, f->image->brokers[b]->id) &&
				    image_broker_active(f->image, f->rows[i].replicas.v[k]) &&
				    takes(f, f->rows[i].replicas.v[k]))
					check_replica(f, i, f->rows[i].replicas.v[k],
						      f->image->brokers[b]->id);
	/* What is as it should be stays. */
	place(f, placer(f), PLACER_EVEN, "rebalance twice");
	for (int32_t i = 0; i < f->n; i++)
		EXPECT_MEM(&f->rows[i].replicas, &f->was[i].replicas, sizeof(f->was[i].replicas));
}

static void step_factor(struct fixture *f)
{
	struct placer *p = placer(f);
	int32_t topic = f->rows[prng_below(&f->prng, (uint64_t)f->n)].topic;

	placer_living(p);
	for (int32_t i = 0; i < f->n; i++)
		if (f->rows[i].topic == topic && f->rows[i].replicas.n < placer_usable(p))
			f->rows[i].replicas.v[f->rows[i].replicas.n++] = PLACER_OPEN;
	memcpy(f->was, f->rows, sizeof(f->rows));
	if (placer_place(p, f->rows, f->n, PLACER_FILL))
		check(f, false);
	else
		memcpy(f->rows, f->was, sizeof(f->rows));
	arena_reset(&f->mem);
}

TEST(whatever_changes_keeps_the_rules)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		int32_t brokers = 2 + (int32_t)(seed % (BROKERS - 1));
		struct fixture f;

		set_up(&f, seed, brokers, seed % 5, true);
		for (int32_t i = 0; i < 6; i++)
			add_random_topic(&f, 12, i32_min(4, brokers));
		place(&f, placer(&f), PLACER_FILL, "create");
		for (int i = 0; i < 12 && !test_failed(); i++) {
			int32_t id = 1 + (int32_t)prng_below(&f.prng, (uint64_t)brokers);

			switch (prng_below(&f.prng, 5)) {
			case 0:
			case 1: step_drain(&f, id); break;
			case 2: step_undrain(&f, id); break;
			case 3: step_factor(&f); break;
			default: step_rebalance(&f);
			}
		}
		tear_down(&f);
	}
}

/* An empty broker gets its share from each topic, and no replica moves for another one's sake. */
TEST(a_new_broker_gets_its_share_of_every_topic)
{
	struct fixture f;
	int32_t moved = 0;

	set_up(&f, 1, 3, 0, true);
	for (int i = 0; i < 4; i++)
		add_topic(&f, 12, 3);
	place(&f, placer(&f), PLACER_FILL, "create");
	apply(&f, 4, NULL, "up");
	place(&f, placer(&f), PLACER_EVEN, "rebalance");
	for (int32_t t = 0; t < f.n; t += 12) {
		int32_t got = 0;

		for (int32_t i = t; i < t + 12; i++)
			got += image_ids_has(&f.rows[i].replicas, 4);
		EXPECT_EQ(got, 9);
	}
	for (int32_t i = 0; i < f.n; i++)
		for (int32_t k = 0; k < 3; k++)
			moved += is_moved(&f, i, f.rows[i].replicas.v[k]);
	EXPECT_EQ(moved, 36);
	check_leaders(&f, 0);
	tear_down(&f);
}
