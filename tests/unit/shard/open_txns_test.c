/* The transactions that span a segment's end. */
#include "broker/shard/tier/open_txns.h"
#include "tests/lib/test.h"

static void note_batch(struct open_txns *o, int64_t producer_id, uint16_t attributes)
{
	open_txns_note(o, &(struct batch){ .producer_id = producer_id, .attributes = attributes });
}

TEST(an_abort_survives_the_limit_and_later_segments)
{
	/* Producer 6 has aborted an earlier transaction. */
	Weir__TierRecords r = { .end = 5000,
				.n_aborted_producers = 2,
				.aborted_producers = (int64_t[]){ 6, 7 },
				.aborted_markers = (int64_t[]){ 4000, 5000 } };
	Weir__RemoteTxns *first, *second;
	struct open_txns o;
	size_t n_omitted;

	open_txns_begin(&o, NULL, 1);
	for (int64_t id = 0; id < 3 * REMOTE_TXNS_MAX; id++)
		note_batch(&o, id, BATCH_TRANSACTIONAL);
	note_batch(&o, 9999, 0);
	first = open_txns_end(&o, &r, NULL, &n_omitted);
	EXPECT(remote_txns_are_valid(first) && n_omitted == 2 * REMOTE_TXNS_MAX);
	EXPECT(first->producer_ids[0] == 7 && !first->commits[0] && first->commits[1]);

	open_txns_begin(&o, first, 2);
	for (int64_t id = 0; id < 3 * REMOTE_TXNS_MAX; id++)
		if (id != 7)
			note_batch(&o, id, BATCH_TRANSACTIONAL | BATCH_CONTROL);
	second = open_txns_end(&o, &(Weir__TierRecords){ .end = 9000 }, NULL, &n_omitted);
	EXPECT(second->n_commits == 1 && second->producer_ids[0] == 7 && !second->commits[0]);
	mem_free(first);
	mem_free(second);
}
