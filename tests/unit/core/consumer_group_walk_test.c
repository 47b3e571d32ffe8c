/* Members join, leave, stall and lose answers, topics come and grow, leaders change, all at random:
 * no partition ever has two owners, and when it is quiet everything is read, evenly. */
#include "tests/lib/test.h"
#include "tests/unit/core/groupworld.h"

#include <stdio.h>
#include <stdlib.h>

enum { CLIENTS = 6, STEPS = 150, SEEDS = 400 };

static struct group_world w;

static const char *const ids[] = { "a", "b", "c", "d", "e", "f" };

static void set_up(struct client *c, struct prng *p)
{
	gworld_set_up(&w);
	w.conf.assignment_ms = prng_chance(p, 1, 4) ? 300 : 0;
	for (int i = 0; i < CLIENTS; i++) {
		c[i] = (struct client){ .id = ids[i] };
		if (prng_chance(p, 1, 3))
			c[i].pattern = "t.*";
		else
			for (int t = 0, n = 0; t < TOPICS; t++)
				if (t == 0 || prng_chance(p, 2, 3))
					c[i].topics[n++] =
						(const char *[]){ "t0", "t1", "t2", "t3" }[t];
		if (prng_chance(p, 1, 4))
			c[i].instance = ids[i];
		if (prng_chance(p, 1, 4))
			c[i].assignor = "range";
	}
}

static void step(struct client *c, struct prng *p)
{
	struct client *one = &c[prng_below(p, CLIENTS)];

	switch (prng_below(p, 16)) {
	case 0: {
		int n_partitions = 1 + (int)prng_below(p, PARTITIONS);

		gworld_topic(&w, (int)prng_below(p, TOPICS), n_partitions);
		break;
	}
	case 1: gworld_take_over(&w); break;
	case 2:
		if (one->is_alive && one->epoch > 0)
			gworld_leave(&w, one, one->instance && prng_chance(p, 1, 2) ? -2 : -1);
		break;
	case 3: /* silent until it is fenced: a client knows as well when its time is over */
		gworld_pass(&w, 46000);
		for (int i = 0; i < CLIENTS; i++)
			memset(c[i].owns, 0, sizeof(c[i].owns));
		for (int i = 0; i < CLIENTS; i++)
			c[i].epoch = 0;
		break;
	case 4: gworld_pass(&w, (int64_t)prng_below(p, 2000)); break;
	case 5: gworld_beat(&w, one, false); break;
	default: gworld_beat(&w, one, true); break;
	}
}

/* With one subscription for all nobody has two more than another. */
static bool is_even(const struct client *c)
{
	int least = INT32_MAX, most = 0;

	for (int i = 0; i < CLIENTS; i++) {
		if (!c[i].is_alive)
			continue;
		if (!c[i].pattern || c[i].assignor)
			return true;
		least = i32_min(least, client_owns(&c[i]));
		most = i32_max(most, client_owns(&c[i]));
	}
	return most <= least + 1;
}

static bool walk(uint64_t seed)
{
	struct client c[CLIENTS];
	struct prng p;
	bool is_ok = true;

	prng_seed(&p, seed);
	set_up(c, &p);
	gworld_topic(&w, 0, 4);
	for (int i = 0; i < STEPS && is_ok; i++) {
		step(c, &p);
		if (clients_miss(&w, c, CLIENTS) < 0)
			is_ok = FAIL("seed %llu, step %d: a partition has two owners",
				     (unsigned long long)seed, i);
	}
	for (int i = 0; i < CLIENTS && is_ok; i++)
		if (i == 0 || c[i].is_alive)
			gworld_beat(&w, &c[i], true);
	gworld_pass(&w, 46000); /* who went away with -2 and did not come back */
	for (int i = 0; i < CLIENTS; i++) {
		memset(c[i].owns, 0, sizeof(c[i].owns));
		c[i].epoch = 0;
	}
	if (is_ok && gworld_settle(&w, c, CLIENTS) < 0)
		is_ok = FAIL("seed %llu: it never comes to rest", (unsigned long long)seed);
	if (is_ok && !is_even(c))
		is_ok = FAIL("seed %llu: somebody has much more", (unsigned long long)seed);
	gworld_tear_down(&w);
	return is_ok;
}

TEST(no_partition_ever_has_two_owners_and_it_settles)
{
	const char *one = getenv("GROUP_SEED");

	for (uint64_t seed = 1; seed <= SEEDS && !one; seed++)
		if (!walk(seed))
			return;
	if (one)
		(void)walk(strtoull(one, NULL, 10));
}
