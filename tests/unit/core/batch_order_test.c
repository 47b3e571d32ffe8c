/* Stories of one producer: what was written, what else is known, and what becomes of a batch. */
#include "broker/core/partition/batch_order.h"
#include "common/wire/kerr.h"
#include "tests/lib/test.h"

#define PARTITION 77
#define PLAIN (-1)

struct tale {
	struct producers known;
	struct refused refused;
	struct order_facts facts;
	int64_t end; /* of the log */
	struct order_answer last;
	uint8_t bytes[128];
};

static void begin(struct tale *t)
{
	producers_init(&t->known, 1);
	refused_init(&t->refused, 1);
	t->end = 0;
	t->facts = (struct order_facts){
		.known = &t->known, .refused = &t->refused, .where = PARTITION, .lost_from = -1
	};
}

static void end(struct tale *t)
{
	producers_fini(&t->known);
	refused_fini(&t->refused);
}

/* One record of producer 7, or of none. */
static struct str batch(struct tale *t, int16_t epoch, int32_t seq)
{
	struct batch_builder b;

	batch_builder_init(&b, t->bytes, sizeof(t->bytes));
	b.head.producer_id = seq == PLAIN ? -1 : 7;
	b.head.producer_epoch = epoch;
	b.head.base_sequence = seq;
	EXPECT(batch_builder_add(&b, &(struct record){ .timestamp_ms = 1, .value = STR("v") }));
	return (struct str){ (const char *)t->bytes, batch_builder_finish(&b) };
}

/* As a leader does: it asks, writes, and says what became of it.  KERR_NONE: it is in the log. */
static int sent_in(struct tale *t, int16_t epoch, int32_t seq)
{
	struct str records = batch(t, epoch, seq);
	struct batch b;

	t->last = batch_order(&t->facts, records);
	if (t->last.verdict == ORDER_APPEND) {
		ASSERT(batch_view(&b, t->bytes, (int64_t)records.n) == BATCH_OK);
		struct producer_append a = producer_append_of(&b, t->end++, 0);
		if (a.id >= 0)
			producers_note(&t->known, &a);
	}
	order_note(&t->refused, PARTITION, records, t->last.error, t->facts.now_ms);
	return t->last.error;
}

static int sent(struct tale *t, int32_t seq)
{
	return sent_in(t, 0, seq);
}

/* For a reason that has nothing to do with the order. */
static void refused(struct tale *t, int32_t seq, int error)
{
	order_note(&t->refused, PARTITION, batch(t, 0, seq), error, 0);
}

TEST(in_order)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	EXPECT_EQ(sent(&t, 0), KERR_NONE); /* once more */
	EXPECT_EQ(t.end, 2);
	EXPECT_EQ(sent(&t, 3), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	EXPECT_EQ(sent_in(&t, 1, 0), KERR_NONE);
	EXPECT_EQ(sent_in(&t, 0, 2), KERR_INVALID_PRODUCER_EPOCH);
	end(&t);
}

TEST(behind_a_refused_one_all_are_refused_alike)
{
	struct tale t;

	begin(&t);
	refused(&t, 0, KERR_NOT_ENOUGH_REPLICAS);
	EXPECT_EQ(sent(&t, 1), KERR_NOT_ENOUGH_REPLICAS);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	refused(&t, 2, KERR_NOT_LEADER_OR_FOLLOWER);
	EXPECT_EQ(sent(&t, 3), KERR_NOT_LEADER_OR_FOLLOWER);
	t.facts.before = KERR_UNKNOWN_TOPIC_OR_PARTITION; /* by who did not know the topic */
	EXPECT_EQ(sent(&t, 4), KERR_UNKNOWN_TOPIC_OR_PARTITION);
	EXPECT_EQ(sent(&t, 2), KERR_NONE);
	end(&t);
}

TEST(what_is_refused_for_good_keeps_nobody_back)
{
	struct tale t;

	begin(&t);
	refused(&t, 0, KERR_MESSAGE_TOO_LARGE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	end(&t);
}

/* Its topic is not known yet: the name stands for the partition. */
TEST(who_does_not_know_the_topic_remembers_for_who_does)
{
	struct tale t;

	begin(&t);
	order_note(&t.refused, 5, batch(&t, 0, 0), KERR_UNKNOWN_TOPIC_OR_PARTITION, 0);
	EXPECT_EQ(order_before(&t.refused, 5, batch(&t, 0, 1), 0), KERR_UNKNOWN_TOPIC_OR_PARTITION);
	EXPECT_EQ(order_before(&t.refused, 6, batch(&t, 0, 1), 0), KERR_NONE);
	EXPECT_EQ(order_before(&t.refused, 5, batch(&t, 0, PLAIN), 0), KERR_NONE);
	EXPECT_EQ(order_before(&t.refused, 5, batch(&t, 0, 0), 0), KERR_NONE);
	EXPECT_EQ(order_before(&t.refused, 5, batch(&t, 0, 1), 0), KERR_NONE);
	end(&t);
}

/* The answer of then, so long as it is remembered. */
TEST(what_is_there_is_answered_again)
{
	struct tale t;

	begin(&t);
	for (int32_t seq = 0; seq < 7; seq++)
		EXPECT_EQ(sent(&t, seq), KERR_NONE);
	EXPECT_EQ(sent(&t, 4), KERR_NONE);
	EXPECT_EQ(t.last.verdict, ORDER_THERE);
	EXPECT_EQ(t.last.base_offset, 4);
	EXPECT_EQ(t.last.end, 5);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	EXPECT_EQ(t.last.base_offset, -1);
	EXPECT_EQ(t.last.end, 2);
	EXPECT_EQ(t.end, 7);
	end(&t);
}

/* Too few replicas are in sync, or the disk is full. */
TEST(where_nothing_new_is_taken_what_is_there_is_there)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	t.facts.barred = KERR_NOT_ENOUGH_REPLICAS;
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, PLAIN), KERR_NOT_ENOUGH_REPLICAS);
	EXPECT_EQ(sent(&t, 2), KERR_NOT_ENOUGH_REPLICAS);
	EXPECT_EQ(sent_in(&t, 1, 3), KERR_NOT_ENOUGH_REPLICAS);
	EXPECT_EQ(t.last.verdict, ORDER_BARRED);
	t.facts.barred = KERR_NONE;
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	EXPECT_EQ(sent(&t, PLAIN), KERR_NONE);
	EXPECT_EQ(sent(&t, 2), KERR_NONE);
	EXPECT_EQ(t.end, 4);
	end(&t);
}

/* Whoever appends says what is wrong with them. */
TEST(bytes_that_are_no_batch_have_no_order)
{
	struct tale t;
	struct str records;

	begin(&t);
	records = batch(&t, 0, 9);
	for (; records.n > 0; records.n--) {
		t.bytes[16] = 7; /* magic */
		EXPECT_EQ(batch_order(&t.facts, records).verdict, ORDER_APPEND);
	}
	EXPECT_EQ(batch_order(&t.facts, STR("")).verdict, ORDER_APPEND);
	end(&t);
}

TEST(what_may_come_through_the_leader_of_before_is_waited_for)
{
	struct tale t;

	begin(&t);
	t.facts.may_come = true;
	EXPECT_EQ(sent(&t, 1), KERR_LEADER_NOT_AVAILABLE);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	EXPECT_EQ(sent(&t, 3), KERR_LEADER_NOT_AVAILABLE);
	t.facts.may_come = false;
	EXPECT_EQ(sent(&t, 3), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	end(&t);
}

TEST(a_producer_that_was_silent_for_a_day_goes_on)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(sent(&t, 500), KERR_NONE);
	EXPECT_EQ(sent(&t, 501), KERR_NONE);
	EXPECT_EQ(sent(&t, 499), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	end(&t);
}

/* 2 to 4 are gone.  Who goes on behind them is taken once; what was before them, and a gap that
 * the loss does not explain, are not. */
TEST(an_unclean_election_stops_no_producer)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	t.facts.lost_from = t.end;
	EXPECT_EQ(sent(&t, 5), KERR_NONE);
	EXPECT_EQ(sent(&t, 3), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	EXPECT_EQ(sent(&t, 7), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	EXPECT_EQ(sent(&t, 6), KERR_NONE);
	EXPECT_EQ(t.end, 4);
	end(&t);
}

TEST(so_it_is_with_an_epoch_whose_beginning_is_lost)
{
	struct tale t;

	begin(&t);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent_in(&t, 1, 4), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
	t.facts.lost_from = t.end;
	EXPECT_EQ(sent_in(&t, 1, 4), KERR_NONE);
	end(&t);
}

TEST(a_new_leader_takes_no_stranger_in_the_middle_of_its_sequence)
{
	struct tale t;

	begin(&t);
	t.facts.is_recent = true;
	EXPECT_EQ(sent(&t, 1), KERR_LEADER_NOT_AVAILABLE);
	EXPECT_EQ(sent(&t, 0), KERR_NONE);
	EXPECT_EQ(sent(&t, 1), KERR_NONE);
	producers_expire(&t.known, 2000, 1000);
	EXPECT_EQ(producers_count(&t.known), 0);
	EXPECT_EQ(sent(&t, 2), KERR_NONE);
	end(&t);
}
