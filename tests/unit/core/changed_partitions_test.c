/* A reader is told all that it has not seen, or that it is too late for that. */
#include "broker/core/partition/changed_partitions.h"
#include "tests/lib/test.h"

TEST(a_reader_misses_nothing_or_knows_that_it_did)
{
	struct stirred s = { 0 };
	struct uuid topic = { { 1 } };
	uint64_t late = stirred_begin(&s), seen;

	stirred_note(&s, topic, -1);
	seen = stirred_begin(&s);
	for (int32_t i = 0; i < STIRRED_MAX; i++)
		stirred_note(&s, topic, i);
	EXPECT(!stirred_reaches(&s, late));
	EXPECT(stirred_reaches(&s, seen));
	for (int32_t i = 0; i < STIRRED_MAX; i++)
		EXPECT_EQ(stirred_next(&s, &seen)->partition, i);
	EXPECT(!stirred_next(&s, &seen));
	stirred_fini(&s);
}
