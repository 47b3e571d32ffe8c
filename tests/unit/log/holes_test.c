/* Which holes a start takes for compaction's, and which for damage. */
#include "broker/log/holes.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"

/* Segments at 0, 1, 2 ... 9, of which the one at 5 is gone. */
static int64_t end_of_a_table_with_a_gap(bool is_adopted)
{
	struct kit k;
	int64_t end;

	kit_init(&k, 14);
	k.o.config.segment_bytes = 500;
	k.o.config.compacted = true;
	EXPECT_OK(kit_open(&k));
	EXPECT_OK(plog_expect_holes(k.l));
	for (int i = 0; i < 10; i++)
		EXPECT_OK(kit_append_one(&k, i, 1, 400, 1));
	kit_crash(&k);
	k.o.recovery_point = 0;
	EXPECT_OK(k.fs.env.files->unlink(&k.fs.env, KIT_DIR "/00000000000000000005.log"));
	if (is_adopted)
		EXPECT_OK(holes_adopt(&k.fs.env, KIT_DIR));
	EXPECT_OK(kit_open(&k));
	end = plog_end(k.l);
	kit_fini(&k);
	return end;
}

TEST(a_hole_between_segments_is_damage_unless_kafka_made_it)
{
	EXPECT_EQ(end_of_a_table_with_a_gap(false), 5);
	EXPECT_EQ(end_of_a_table_with_a_gap(true), 10);
}

TEST(the_holes_of_a_leader_lie_within_segments)
{
	static const int64_t offsets[] = { 0, 7, 20, (int64_t)1 << 33 };
	struct kit k;

	kit_init(&k, 14);
	k.o.config.segment_bytes = 500;
	k.o.config.compacted = true;
	EXPECT_OK(kit_open(&k));
	for (size_t i = 0; i < ARRAY_LEN(offsets); i++)
		EXPECT_OK(kit_append_one(&k, offsets[i], 1, 400, 1));
	EXPECT_EQ(plog_segment_base(k.l, 20), 8);
	kit_crash(&k);
	k.o.recovery_point = 0;
	EXPECT_OK(kit_open(&k));
	EXPECT_EQ(plog_end(k.l), offsets[3] + 1);
	kit_fini(&k);
}
