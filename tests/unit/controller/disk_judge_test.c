/* Three brokers with one disk each: their gauges feed the controller's judge. */
#include "broker/core/disk/disk_gauge.h"
#include "common/base/prng.h"
#include "controller/core/disk_judge.h"
#include "tests/lib/test.h"

#define BROKERS 3
#define TICK_MS 250
#define HUNG_MS INT32_MAX
#define TEN_MINUTES_MS 600000

struct test_disk {
	int64_t latency_ms, bytes_per_tick, syncs_per_tick;
	bool is_silent;
	struct disk_gauge gauge;
	struct judged_broker judged;
};
struct test_cluster {
	struct test_disk disk[BROKERS];
	struct judged_broker *list[BROKERS];
	struct disk_judge judge;
	bool wants_probes;
};

static void tick_disk(struct test_disk *d, int64_t now_ms, bool is_urgent)
{
	struct disk_gauge *g = &d->gauge;
	char path[] = "/data";
	Weir__DiskReading r = { .path = path }, *list = &r;

	disk_gauge_note_activity(g, now_ms, 0, g->bytes + d->bytes_per_tick,
				 g->n_syncs + d->syncs_per_tick);
	if ((disk_gauge_begin_probe(g, is_urgent) || g->is_probing) &&
	    g->began_ms + d->latency_ms < now_ms + TICK_MS)
		disk_gauge_end_probe(g, i64_max(d->latency_ms, now_ms - g->began_ms) * 1000, true);
	r.median_us = (uint32_t)disk_gauge_get_median_us(g);
	r.last_us = (uint32_t)g->latency_us[0];
	r.has_last_age_ms = g->has_succeeded;
	r.last_age_ms = (uint32_t)(now_ms - g->last_began_ms);
	r.hung_ms = (uint32_t)disk_gauge_get_hung_ms(g);
	r.kib_per_second = (uint32_t)(g->bytes_per_second / 1024);
	if (!d->is_silent)
		EXPECT(disk_judge_take_report(
			&d->judged, &(Weir__DiskReport){ .n_dirs = 1, .dirs = &list }, now_ms));
}

/* Returns the state of the first disk at the end. */
static enum demotion pass_ms(struct test_cluster *c, int64_t ms)
{
	for (; ms > 0; ms -= TICK_MS) {
		int64_t now_ms = c->judge.now_ms + TICK_MS;

		for (int i = 0; i < BROKERS; i++)
			tick_disk(&c->disk[i], now_ms, c->wants_probes);
		c->wants_probes = disk_judge_update_states(&c->judge, now_ms);
	}
	return c->disk[0].judged.disks[0].state;
}

static void start_cluster(struct test_cluster *c)
{
	*c = (struct test_cluster){ .judge = { .hang_ms = 2000,
					       .slow_min_us = 50000,
					       .brokers = c->list,
					       .n_brokers = BROKERS } };
	for (int i = 0; i < BROKERS; i++) {
		c->disk[i].latency_ms = c->disk[i].bytes_per_tick = 1;
		c->list[i] = &c->disk[i].judged;
		disk_judge_adopt_broker(c->list[i],
					&(struct image_broker){ .id = i, .n_log_dirs = 1 });
	}
	(void)pass_ms(c, 2000);
}

TEST(idle_peers_probe_rarely_until_a_disk_hangs)
{
	struct test_cluster c;

	start_cluster(&c);
	c.disk[1].bytes_per_tick = c.disk[2].bytes_per_tick = 0;
	(void)pass_ms(&c, 62000);
	EXPECT(c.disk[1].gauge.n_probes < 10);
	c.disk[0].latency_ms = HUNG_MS;
	EXPECT_EQ(pass_ms(&c, 1750), DEMOTION_NONE);
	EXPECT_EQ(pass_ms(&c, 1250), DEMOTION_HUNG);
}

TEST(the_quiet_period_doubles)
{
	struct test_cluster c;

	start_cluster(&c);
	for (int64_t quiet_ms = 10000; quiet_ms <= 40000; quiet_ms *= 2) {
		c.disk[0].latency_ms = 100;
		EXPECT_EQ(pass_ms(&c, 5000), DEMOTION_NONE);
		EXPECT_EQ(pass_ms(&c, 4000), DEMOTION_SLOW);
		c.disk[0].latency_ms = 30;
		EXPECT_EQ(pass_ms(&c, 60000), DEMOTION_SLOW);
		c.disk[0].latency_ms = 1;
		EXPECT_EQ(pass_ms(&c, quiet_ms), DEMOTION_SLOW);
		EXPECT_EQ(pass_ms(&c, 2000), DEMOTION_NONE);
	}
}

TEST(a_disk_as_noisy_as_its_peers_is_restored)
{
	struct test_cluster c;
	struct prng p;

	start_cluster(&c);
	prng_seed(&p, 1);
	c.disk[0].latency_ms = HUNG_MS;
	EXPECT_EQ(pass_ms(&c, 4000), DEMOTION_HUNG);
	for (int64_t ms = 0; ms < TEN_MINUTES_MS; ms += TICK_MS) {
		for (int i = 0; i < BROKERS; i++)
			c.disk[i].latency_ms = (int64_t)prng_below(&p, 200);
		if (!EXPECT(pass_ms(&c, TICK_MS) == DEMOTION_NONE || ms < 20000))
			return;
	}
}

TEST(a_disk_below_the_floor_or_far_busier_is_not_slow)
{
	struct test_cluster c;

	start_cluster(&c);
	c.disk[0].latency_ms = 40;
	EXPECT_EQ(pass_ms(&c, TEN_MINUTES_MS), DEMOTION_NONE);
	c.disk[0].latency_ms = 3000;
	c.disk[0].bytes_per_tick = 25 << 20;
	EXPECT_EQ(pass_ms(&c, TEN_MINUTES_MS), DEMOTION_NONE);
	c.disk[0].latency_ms = HUNG_MS;
	EXPECT_EQ(pass_ms(&c, 12000), DEMOTION_HUNG);
}

TEST(other_syncs_excuse_a_waiting_probe)
{
	struct test_cluster c;

	start_cluster(&c);
	c.disk[0].latency_ms = HUNG_MS;
	c.disk[0].syncs_per_tick = 1;
	EXPECT_EQ(pass_ms(&c, 9000), DEMOTION_NONE);
}

TEST(silent_peers_are_no_evidence)
{
	struct test_cluster c;

	start_cluster(&c);
	c.disk[0].latency_ms = HUNG_MS;
	c.disk[1].is_silent = c.disk[2].is_silent = true;
	EXPECT_EQ(pass_ms(&c, 60000), DEMOTION_NONE);
	c.disk[1].is_silent = false;
	EXPECT_EQ(pass_ms(&c, 1500), DEMOTION_HUNG);
}

TEST(a_shared_erratic_device_demotes_no_disk)
{
	static const int64_t latencies_ms[] = { 1, 100, 1000, HUNG_MS };
	struct test_cluster c;
	struct prng p;

	start_cluster(&c);
	prng_seed(&p, 1);
	for (int round = 0; round < 20000; round++) {
		int64_t ms = latencies_ms[prng_below(&p, ARRAY_LEN(latencies_ms))];

		for (int i = 0; i < BROKERS; i++) {
			c.disk[i].latency_ms = ms + (int64_t)prng_below(&p, (uint64_t)ms);
			c.disk[i].bytes_per_tick = prng_chance(&p, 1, 2);
		}
		(void)pass_ms(&c, 1000 + (int64_t)prng_below(&p, 5000));
		for (int i = 0; i < BROKERS; i++)
			if (!EXPECT_EQ(c.disk[i].judged.disks[0].state, DEMOTION_NONE))
				return;
	}
}

TEST(a_report_must_fit_the_registration)
{
	struct test_cluster c;

	start_cluster(&c);
	EXPECT(!disk_judge_take_report(c.list[0], &(Weir__DiskReport){ .n_dirs = 100 }, 0));
	EXPECT(!disk_judge_take_report(c.list[0],
				       &(Weir__DiskReport){ .n_dirs = 1, .broker_epoch = 7 }, 0));
}
