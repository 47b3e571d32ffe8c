/* replica_copies_test.c - which of two copies of a replica is kept. */
#include "broker/core/partition/replica_copies.h"
#include "tests/lib/test.h"

TEST(content_decides_in_either_order)
{
	static const struct {
		struct replica_copy a, b;
		int order;
	} rows[] = {
		{ { 100, 0, 0 }, { 0, -1, 7 }, 1 },  /* an empty copy hides nothing */
		{ { 100, -1, 0 }, { 0, -1, 0 }, 1 }, /* not even a trimmed log's offsets */
		{ { 100, 3, 0 }, { 40, 3, 0 }, 1 },  /* a rebuild was interrupted */
		{ { 5, 4, 0 }, { 100, 3, 0 }, 1 },   /* written after an accepted loss */
		{ { 5, 1, 9 }, { 100, 8, 0 }, 1 },   /* truncated by a mirror */
		{ { 5, 12, 0 }, { 100, 1, 9 }, 1 },  /* written after that truncation */
		{ { 100, 3, 0 }, { 40, -1, 0 }, 1 },  { { 100, 3, 0 }, { 600, -1, 0 }, 0 },
		{ { 100, 3, 0 }, { 100, -1, 0 }, 0 }, { { 100, 3, 0 }, { 100, 3, 0 }, 0 },
		{ { 0, -1, 0 }, { 0, -1, 0 }, 0 },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		EXPECT_EQ(replica_copies_compare(rows[i].a, rows[i].b), rows[i].order);
		EXPECT_EQ(replica_copies_compare(rows[i].b, rows[i].a), -rows[i].order);
	}
}
