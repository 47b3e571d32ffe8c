/* One batch at a time: transactions, producers, and a map that is full. */
#include "broker/log/format/txn_index.h"
#include "broker/log/compact/compact_filter.h"

#include "common/base/endian.h"
#include "tests/lib/test.h"

#include <stdio.h>

#define NOW 1000000
#define RETENTION 500

struct rig {
	struct compact_map map;
	struct compact_txns txns;
	struct compact_rules rules;
	struct compact_filter *filter;
	struct compact_result out;
	uint8_t bytes[512];
};

static void begin(struct rig *r)
{
	*r = (struct rig){ .filter = compact_filter_new() };
	compact_map_init(&r->map, 1 << 16, 0.9, 1000, 0);
	compact_txns_init(&r->txns, 1);
	r->rules = (struct compact_rules){ .map = &r->map,
					   .map_end = 1000,
					   .now_ms = NOW,
					   .delete_retention_ms = RETENTION,
					   .may_forget = true };
}

static void end(struct rig *r)
{
	compact_map_fini(&r->map);
	compact_txns_fini(&r->txns);
	compact_filter_free(r->filter);
}

/* Two records of producer 7: keys "a" and "b". */
static struct batch data(struct rig *r, int64_t base, int32_t sequence, uint16_t attributes)
{
	struct batch_builder to;
	struct batch b;

	batch_builder_init(&to, r->bytes, sizeof(r->bytes));
	to.head.base_offset = base;
	to.head.producer_id = 7;
	to.head.producer_epoch = 1;
	to.head.base_sequence = sequence;
	to.head.attributes = attributes;
	ASSERT(batch_builder_add(&to, &(struct record){ .key = STR("a"), .value = STR("1") }));
	ASSERT(batch_builder_add(&to, &(struct record){ .key = STR("b"), .value = STR("2") }));
	ASSERT(batch_view(&b, r->bytes, (int64_t)batch_builder_finish(&to)) == BATCH_OK);
	return b;
}

static struct batch marker(struct rig *r, int64_t base, uint8_t type)
{
	const char key[4] = { 0, 0, 0, (char)type }, value[6] = { 0 };
	struct batch_builder to;
	struct batch b;

	batch_builder_init(&to, r->bytes, sizeof(r->bytes));
	to.head.base_offset = base;
	to.head.producer_id = 7;
	to.head.producer_epoch = 1;
	to.head.attributes = BATCH_TRANSACTIONAL | BATCH_CONTROL;
	ASSERT(batch_builder_add(&to,
				 &(struct record){ .key = { key, 4 }, .value = { value, 6 } }));
	ASSERT(batch_view(&b, r->bytes, (int64_t)batch_builder_finish(&to)) == BATCH_OK);
	return b;
}

static enum compact_fate pass(struct rig *r, const struct batch *b)
{
	compact_filter_batch(r->filter, &r->rules, b, compact_txns_pass(&r->txns, b), false,
			     &r->out);
	return r->out.fate;
}

/* The batch that was written, as the next round finds it. */
static struct batch again(struct rig *r)
{
	struct batch b;

	memmove(r->bytes + BATCH_HEADER_BYTES, r->out.body.at, r->out.body.n);
	memcpy(r->bytes, r->out.header, BATCH_HEADER_BYTES);
	ASSERT(batch_view(&b, r->bytes, r->out.batch.size) == BATCH_OK && batch_crc_ok(&b));
	return b;
}

static void abort_7(struct rig *r, int64_t from, int64_t to)
{
	compact_txns_add(&r->txns, &(struct aborted_txn){ 7, from, to, to + 1 }, 1);
}

TEST(an_aborted_transaction_goes_and_its_marker_later)
{
	struct batch b;
	struct rig r;

	begin(&r);
	abort_7(&r, 10, 14);
	b = data(&r, 10, 0, BATCH_TRANSACTIONAL);
	EXPECT_EQ(pass(&r, &b), COMPACT_DROP);
	b = data(&r, 12, 2, BATCH_TRANSACTIONAL);
	EXPECT_EQ(pass(&r, &b), COMPACT_DROP);
	b = marker(&r, 14, 0);
	EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
	EXPECT_EQ(r.txns.n_kept, 1);
	/* What this producer writes afterwards is of no aborted transaction. */
	b = data(&r, 15, 4, BATCH_TRANSACTIONAL);
	EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
	b = marker(&r, 17, 1);
	EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);

	/* The next round: the first data is gone, so its marker gets a horizon, then goes, too. */
	compact_txns_rewind(&r.txns);
	b = marker(&r, 14, 0);
	EXPECT_EQ(pass(&r, &b), COMPACT_REWRITE);
	EXPECT(!compact_txns_is_gone(&r.txns, 14));
	b = again(&r);
	EXPECT_EQ(b.base_timestamp_ms, NOW + RETENTION);
	EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
	r.rules.now_ms += RETENTION;
	r.rules.may_forget = false;
	EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
	r.rules.may_forget = true;
	EXPECT_EQ(pass(&r, &b), COMPACT_DROP);
	compact_txns_drop(&r.txns, &b);
	EXPECT(compact_txns_is_gone(&r.txns, 14) && !compact_txns_is_gone(&r.txns, 17));
	end(&r);
}

TEST(a_marker_of_something_that_is_left_stays)
{
	struct batch b;
	struct rig r;

	begin(&r);
	r.rules.now_ms = INT64_MAX;
	for (int round = 0; round < 2; round++) {
		b = data(&r, 10, 0, BATCH_TRANSACTIONAL);
		EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
		b = marker(&r, 12, 1);
		EXPECT_EQ(pass(&r, &b), COMPACT_KEEP);
		compact_txns_rewind(&r.txns);
	}
	end(&r);
}

/* Its records are old; who wrote them may go on. */
TEST(the_last_sequence_of_a_producer_stays_without_records)
{
	const struct compact_producer producers[] = { { 3, 50, 0 }, { 7, 21, 1 }, { 9, 11, 0 } };
	int64_t full;
	struct batch b;
	struct rig r;

	begin(&r);
	r.rules.producers = producers;
	r.rules.n_producers = 3;
	r.map.base = 20; /* what is before was compacted by an earlier round */
	for (int64_t at = 20; at <= 30; at += 10) {
		b = data(&r, at, 0, 0);
		EXPECT(compact_filter_index(r.filter, &r.map, &b, 20, &full) && full == INT64_MAX);
	}
	b = data(&r, 10, 0, 0);
	EXPECT_EQ(pass(&r, &b), COMPACT_DROP);
	b = data(&r, 20, 2, 0);
	EXPECT_EQ(pass(&r, &b), COMPACT_REWRITE);
	b = again(&r);
	EXPECT_EQ(b.n_records, 0);
	EXPECT_EQ(b.size, BATCH_HEADER_BYTES);
	EXPECT_EQ(b.producer_id, 7);
	EXPECT_EQ(batch_last_sequence(&b), 3);
	EXPECT_EQ(batch_last_offset(&b), 21);
	end(&r);
}

TEST(a_full_map_says_so_and_keeps_what_it_has)
{
	struct compact_map m = { .seed = { 1, 2 } };
	char key[16];
	int n = 0;

	compact_map_init(&m, 100 * COMPACT_SLOT_BYTES, 0.9, 1 << 30, 1000);
	for (;; n++) {
		struct str k = { key, (size_t)snprintf(key, sizeof(key), "key %d", n) };

		if (!compact_map_put(&m, compact_map_hash(&m, k), 1000 + n))
			break;
	}
	EXPECT_EQ(n, 84); /* of 94 slots: the rest is bits */
	for (int i = 0; i < n; i++) {
		struct str k = { key, (size_t)snprintf(key, sizeof(key), "key %d", i) };

		EXPECT_EQ(compact_map_get(&m, compact_map_hash(&m, k)), 1000 + i);
		EXPECT(compact_map_put(&m, compact_map_hash(&m, k), 2000 + i));
	}
	EXPECT_EQ(compact_map_get(&m, compact_map_hash(&m, STR("key 84"))), -1);
	EXPECT(!compact_map_put(&m, compact_map_hash(&m, STR("key 1")), 1000 + (INT64_C(1) << 40)));
	compact_map_fini(&m);
}
