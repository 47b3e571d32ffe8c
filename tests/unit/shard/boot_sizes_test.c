#include "broker/boot_sizes.h"

#include "tests/lib/test.h"

#define MIB (INT64_C(1) << 20)

/* The sizes are MiB: of requests and of the pool per shard, and of the cleaner. */
static void expect_sizes(const char *options, struct resources r, int shards, int64_t requests,
			 int64_t pool, int64_t cleaner)
{
	static struct boot b;
	struct loops_options loops = { 0 };
	char why[256];

	boot_init(&b);
	EXPECT_OK(conf_parse(b.store, STR("node.id=1\nlog.dirs=/d\ncontroller.quorum.voters=2@c:1"),
			     "f", why, sizeof(why)));
	EXPECT_OK(conf_parse(b.store, str_of(options), "f", why, sizeof(why)));
	boot_choose_sizes(&b, r, &loops);
	EXPECT_OK(boot_conf_finish(&b, why, sizeof(why)));
	EXPECT_EQ(loops.n_actors, shards);
	EXPECT_EQ(b.conf.queued_bytes_max, requests * MIB);
	EXPECT_EQ(loops.bufs_keep_bytes, pool * MIB);
	EXPECT_EQ(b.conf.dynamic.cleaner_map_bytes, cleaner * MIB);
	boot_free(&b, false);
}

TEST(defaults_follow_the_limits)
{
	expect_sizes("", (struct resources){ 256, INT64_MAX }, BROKER_SHARDS_MAX, 2048, 32, 128);
	expect_sizes("", (struct resources){ 2, 512 * MIB }, 2, 128, 16, 64);
	expect_sizes("", (struct resources){ 8, 4 * MIB }, 8, 1, 1, 1);
}

TEST(options_that_are_set_stay)
{
	expect_sizes("num.network.threads=4\nqueued.max.request.bytes=1073741824\n"
		     "log.cleaner.dedupe.buffer.size=134217728",
		     (struct resources){ 1, 512 * MIB }, 4, 1024, 8, 128);
}
