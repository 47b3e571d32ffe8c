/* Lookups by time and retention rely on the newest timestamp of each segment. */
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

static void remove_first_time_index(struct kit *k)
{
	kit_close(k);
	EXPECT_OK(k->fs.env.files->unlink(&k->fs.env, KIT_DIR "/00000000000000000000.timeindex"));
	EXPECT_OK(kit_open(k));
	EXPECT_OK(k->fs.env.files->sync_dir(&k->fs.env, KIT_DIR));
}

TEST(a_lost_time_index_never_makes_a_segment_look_older)
{
	for (uint64_t seed = 0; seed < 20; seed++) {
		bool is_active = seed == 0;
		struct plog_time found;
		struct kit k;

		kit_init(&k, seed);
		k.o.config.segment_bytes = is_active ? 100000 : 1500;
		EXPECT_OK(kit_open(&k));
		for (int i = 0; i < 12; i++)
			EXPECT_OK(kit_append_one(&k, i, 1, 400, i == 1 ? 900 : 100));
		remove_first_time_index(&k);
		if (!is_active) {
			kit_crash(&k);
			fakefs_power_loss(&k.fs);
			k.o.clean = false;
			k.o.recovery_point = 12;
			EXPECT_OK(kit_open(&k));
		}
		EXPECT_OK(plog_find_time(k.l, 500, INT64_MAX, &found));
		EXPECT_EQ(found.offset, 1);
		kit_fini(&k);
	}
}
