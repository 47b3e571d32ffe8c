/* The counters of a share group never fall, whatever happens to the leaders of its partitions. */
#include "broker/http/share_metrics.h"

#include "tests/lib/test.h"

enum { PARTITIONS = 2, NO_LEADER = -1 };

/* Returns the total of a topic whose leaders report these counts of accepted records. */
static int64_t advance(struct share_totals *totals, char *topic, int64_t first, int64_t second)
{
	Weir__ShareProgress sum = WEIR__SHARE_PROGRESS__INIT, progress[PARTITIONS];
	Weir__PartitionLag partitions[PARTITIONS], *pointers[PARTITIONS];
	Weir__GroupLag group = WEIR__GROUP_LAG__INIT, *groups = &group;
	Weir__GroupLags lags = WEIR__GROUP_LAGS__INIT;
	const int64_t counts[PARTITIONS] = { first, second };
	uint8_t name[] = { 'g' };

	for (int32_t i = 0; i < PARTITIONS; i++) {
		weir__share_progress__init(&progress[i]);
		progress[i].is_counted = counts[i] != NO_LEADER;
		progress[i].accepted = i64_max(counts[i], 0);
		weir__partition_lag__init(&partitions[i]);
		partitions[i].topic = topic;
		partitions[i].partition = i;
		partitions[i].share = &progress[i];
		pointers[i] = &partitions[i];
	}
	group.group = (ProtobufCBinaryData){ sizeof(name), name };
	group.share = &sum;
	group.partitions = pointers;
	group.n_partitions = PARTITIONS;
	lags.groups = &groups;
	lags.n_groups = 1;
	share_totals_advance(totals, &lags);
	return progress[0].accepted + progress[1].accepted;
}

TEST(totals_survive_a_silent_leader_and_a_new_one)
{
	char topic[] = "t", other[] = "u";
	struct share_totals totals;

	share_totals_init(&totals, 1);
	EXPECT_EQ(advance(&totals, topic, 100, 50), 150);
	EXPECT_EQ(advance(&totals, topic, 110, NO_LEADER), 160);
	EXPECT_EQ(advance(&totals, topic, 110, 55), 165);
	EXPECT_EQ(advance(&totals, topic, 3, 55), 168);
	EXPECT_EQ(advance(&totals, topic, 5, 56), 171);
	EXPECT_EQ(advance(&totals, other, 1, 1), 2);
	EXPECT_EQ(totals.by_topic.n, 1);
	share_totals_clear(&totals);
}
