/* A reader is told all that it has not seen, or that it is too late for that. */
#include "broker/core/partition/changed_partitions.h"
#include "tests/lib/test.h"

TEST(a_reader_misses_nothing_or_knows_that_it_did)
{
	struct changed_partitions s = { 0 };
	struct uuid topic = { { 1 } };
	uint64_t late = changed_begin(&s), seen;

	changed_note(&s, topic, -1);
	seen = changed_begin(&s);
	for (int32_t i = 0; i < CHANGED_MAX; i++)
		changed_note(&s, topic, i);
	EXPECT(!changed_reaches(&s, late));
	EXPECT(changed_reaches(&s, seen));
	for (int32_t i = 0; i < CHANGED_MAX; i++)
		EXPECT_EQ(changed_next(&s, &seen)->partition, i);
	EXPECT(!changed_next(&s, &seen));
	changed_fini(&s);
}
