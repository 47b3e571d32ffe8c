/* streams.c - streamed replication (broker/shard/replication/stream.h).
 *
 * The leader X opens a stream's connection, and the follower Y that of its fetches.  So QUESTIONS
 * from X and ANSWERS from Y hold only the stream, and the opposite ones hold only fetches. */
#include "broker/shard/replication/stream_priv.h"
#include "kafka/weir_replicate.h"
#include "tests/sim/scenes/lib/stage.h"

#define WARM_UP_RECORDS_MAX 100
#define PROMPT_MS 100 /* well below the 500 ms after which a fetch ends by itself */

static const struct partition *get_replica(const struct stage *s, int broker)
{
	return cluster_replica(s->cluster, broker, s->topic, 0);
}

static const struct stream_member *find_member(const struct stage *s, int follower)
{
	return stream_find_member(get_replica(s, X), follower + 1);
}

static bool is_streamed(const struct stage *s, int follower)
{
	const struct stream_member *m = find_member(s, follower);

	return m && !list_empty(&m->in_active);
}

static void produce_until_streamed(struct stage *s)
{
	for (int i = 0; !is_streamed(s, Y) || !is_streamed(s, Z); i++) {
		expect(s, i < WARM_UP_RECORDS_MAX, "streams to both followers");
		acked(s, "W", ALL);
		wait_whole(s);
	}
}

static void open_streams(struct stage *s, bool is_sparse)
{
	open_stage(s, &(struct staging){ .min_isr = 2, .partitions = 4, .is_sparse = is_sparse });
	produce_until_streamed(s);
}

static void hold_fetches(struct stage *s)
{
	for (int follower = Y; follower <= Z; follower++) {
		hold(s, QUESTIONS, follower, X);
		hold(s, ANSWERS, X, follower);
	}
}

static void streamed_records_commit_without_fetches(struct stage *s)
{
	open_streams(s, false);
	hold_fetches(s);
	for (int i = 0; i < 20; i++)
		acked(s, "M", ALL);
	expect(s, is_streamed(s, Y) && is_streamed(s, Z), "both streams to go on");
	expect_isr(s, "XYZ");
	kill_node(s, X);
	lose_held(s);
	(void)wait_new_leader(s, X);
	start_node(s, X);
	wait_whole(s);
}

static void a_stream_brings_the_watermark_to_idle_followers(struct stage *s)
{
	open_streams(s, false);
	hold_fetches(s);
	acked(s, "M", ALL);
	pass_ms(s, PROMPT_MS);
	for (int follower = Y; follower <= Z; follower++)
		expect(s, watermark(s, follower) == end_offset(s, X), "the new high watermark");
}

/* Without another request, the high watermark leaves when the stream's timer expires. */
static void a_watermark_shares_the_request_of_another_partition(struct stage *s)
{
	const struct stream_member *m;
	int64_t expiry_us;
	int neighbour;

	open_stage(s, &(struct staging){ .min_isr = 2, .partitions = SIM_PARTITIONS_MAX });
	produce_until_streamed(s);
	m = find_member(s, Y);
	neighbour = m->p->shard->broker->n_shards; /* the next partition of the same shard */
	for (int i = 0; i < WARM_UP_RECORDS_MAX; i++)
		(void)acked_in(s, "W", neighbour);
	pass_ms(s, PROMPT_MS);
	hold_fetches(s);
	acked(s, "M", ALL);
	expect(s, m->stream->commit_timer.set, "the high watermark to wait");
	expiry_us = m->stream->commit_timer.at_us;
	while (watermark(s, Y) < end_offset(s, X) && s->cluster->world->now_us < expiry_us)
		(void)acked_in(s, "N", neighbour);
	expect(s, s->cluster->world->now_us < expiry_us, "it to arrive before the timer expires");
}

static bool has_other_token(const struct stage *s, const char *unused)
{
	(void)unused;
	return find_member(s, Y)->token != s->asked;
}

/* Y confirms M without a sync, and gives up its token before the confirmation arrives. */
static void a_stream_response_for_an_earlier_token_is_ignored(struct stage *s)
{
	open_streams(s, false);
	pass_ms(s, PROMPT_MS);
	hold(s, ANSWERS, Y, X);
	send_on(s, "M", ALL);
	wait_held(s, ANSWERS);
	expect(s, end_offset(s, Y) == end_offset(s, X), "Y to have M");
	s->asked = find_member(s, Y)->token;
	set_topic_config(s, "flush.ack", "fsync");
	stage_wait(s, has_other_token, "", "a fetch with another token");
	expect(s, !list_empty(&find_member(s, Y)->stream->requests), "X to await the response");
	let_go(s);
	pass_ms(s, PROMPT_MS);
	expect(s, list_empty(&find_member(s, Y)->stream->requests), "the response to arrive");
	expect(s, find_member(s, Y)->stored < end_offset(s, X), "it to count for nothing");
	then_acked(s, "M");
	wait_whole(s);
}

static void on_replicate_response(void *arg, enum err e, const void *response)
{
	const struct weir_replicate_response *r = response;
	struct stage *s = arg;

	expect(s, !e && r->error_code == KERR_NONE, "a response to WeirReplicate");
	s->told = r->n_refused;
}

static void send_replicate(void *stage, void *partition)
{
	struct weir_replicate_request in = { .partitions = partition, .n_partitions = 1 };
	struct stage *s = stage;

	client_ask(&s->prompt, Y, API_WEIR_REPLICATE, 0, &in, on_replicate_response, s);
}

/* Sends Y a batch at this distance from its log end, which must not grow.  True: Y refused it. */
static bool offer_batch(struct stage *s, int64_t token, int64_t distance)
{
	int64_t end = end_offset(s, Y);
	uint8_t bytes[256];
	struct batch_builder b;
	struct record record = { .key = STR("S"), .value = STR("Stranger") };
	struct weir_replicate_request_partition one = { .topic_id = s->topic->id,
							.token = token,
							.base_offset = end + distance,
							.end_offset = end + distance + 1 };

	batch_builder_init(&b, bytes, sizeof(bytes));
	b.head.producer_id = b.head.base_sequence = b.head.producer_epoch = -1;
	b.head.base_offset = record.offset = one.base_offset;
	b.head.leader_epoch = leader_epoch(s);
	expect(s, batch_builder_add(&b, &record), "room for a record");
	one.records = (struct records){ .at = bytes, .n = (int32_t)batch_builder_finish(&b) };
	s->told = -1;
	actor_do(&s->prompt.machine->actor[0], send_replicate, s, &one);
	pass_ms(s, PROMPT_MS);
	expect(s, s->told >= 0 && end_offset(s, Y) == end, "Y to respond, and to store nothing");
	return s->told == 1;
}

static void check_refusals(struct stage *s)
{
	int64_t stale = get_replica(s, Y)->follow.stream_token, token;

	stop_node(s, Y);
	start_node(s, Y);
	pass_ms(s, 6000); /* until X may open the stream again */
	produce_until_streamed(s);
	token = get_replica(s, Y)->follow.stream_token;
	expect(s, offer_batch(s, stale, 0), "a stale token to be refused");
	expect(s, offer_batch(s, token, 1), "a gap to be refused");
	expect(s, !offer_batch(s, token, -1), "an offset that Y has to be confirmed");
	acked(s, "M", ALL);
	wait_whole(s);
}

static void a_follower_refuses_a_stale_token_or_a_gap(struct stage *s)
{
	open_streams(s, false);
	check_refusals(s);
}

/* Its log would accept the gap. */
static void a_compacted_follower_refuses_a_stale_token_or_a_gap(struct stage *s)
{
	s->cluster->topic_conf[0] = "cleanup.policy=compact";
	a_follower_refuses_a_stale_token_or_a_gap(s);
}

static void fetches_take_over_from_a_stream_that_hangs(struct stage *s)
{
	open_streams(s, false);
	hold(s, QUESTIONS, X, Y);
	acked(s, "M1", ALL);
	expect(s, !is_streamed(s, Y) && is_streamed(s, Z), "only Y's stream to have ended");
	expect(s, acked_in(s, "M2", 0) < PROMPT_MS, "no second delay");
	expect_isr(s, "XYZ");
	let_go(s); /* M1 arrives a second time */
	pass_ms(s, 6000);
	produce_until_streamed(s);
}

static void mix_batch_sizes(struct stage *s, bool is_sparse)
{
	open_streams(s, is_sparse);
	for (int i = 0; i < 5; i++) {
		send_on(s, "M", ALL);
		s->padding_bytes = TAIL_BATCH_BYTES_MAX;
		expect(s, acked_in(s, "L", 0) < PROMPT_MS, "the waiting fetches to be woken");
		s->padding_bytes = 0;
		then_acked(s, "M");
		expect(s, acked_in(s, "N", 0) < PROMPT_MS, "no delay behind a large batch");
		produce_until_streamed(s);
	}
}

static void a_large_batch_between_streamed_ones_is_fetched(struct stage *s)
{
	mix_batch_sizes(s, false);
}

static void a_large_batch_wakes_a_sparse_follower(struct stage *s)
{
	mix_batch_sizes(s, true);
}

static void delete_streamed_records(struct stage *s, bool is_sparse)
{
	open_streams(s, is_sparse);
	for (int i = 0; i < 4; i++) {
		int64_t start;

		acked(s, "M1", ALL);
		acked(s, "M2", ALL);
		start = end_offset(s, X) - i % 2; /* above the offset of the waiting fetches */
		begin_delete_below(s, start);
		pass_ms(s, 2 * PROMPT_MS);
		expect(s, s->is_done, "a response to DeleteRecords");
		for (int follower = Y; follower <= Z; follower++)
			expect(s, first_offset(s, follower) == start, "the new log start");
		produce_until_streamed(s);
	}
}

static void delete_records_reaches_streamed_followers(struct stage *s)
{
	delete_streamed_records(s, false);
}

static void delete_records_reaches_streamed_sparse_followers(struct stage *s)
{
	delete_streamed_records(s, true);
}

/* M1 is in the stream while the topic changes. */
static void flush_ack_fsync_ends_streaming(struct stage *s)
{
	open_streams(s, false);
	hold(s, QUESTIONS, X, Y);
	send_on(s, "M1", ALL);
	wait_held(s, QUESTIONS);
	set_topic_config(s, "flush.ack", "fsync");
	pass_ms(s, PROMPT_MS);
	let_go(s);
	then_acked(s, "M1");
	for (int i = 0; i < 20; i++) {
		acked(s, "M2", ALL);
		expect(s, !is_streamed(s, Y) && !is_streamed(s, Z), "no stream");
	}
	expect(s, offer_batch(s, 0, 0), "the token 0 to be refused");
	acked(s, "M3", ALL);
	for (int broker = X; broker <= Z; broker++)
		power_off_node(s, broker);
	for (int broker = X; broker <= Z; broker++)
		start_node(s, broker);
	wait_whole(s);
	expect(s, end_offset(s, Y) == s->sent->offset + 1, "M3 to outlive the power");
}

const struct scene stream_scenes[] = {
	{ "streamed_records_commit_without_fetches", streamed_records_commit_without_fetches },
	{ "a_stream_brings_the_watermark_to_idle_followers",
	  a_stream_brings_the_watermark_to_idle_followers },
	{ "a_watermark_shares_the_request_of_another_partition",
	  a_watermark_shares_the_request_of_another_partition },
	{ "a_stream_response_for_an_earlier_token_is_ignored",
	  a_stream_response_for_an_earlier_token_is_ignored },
	{ "a_follower_refuses_a_stale_token_or_a_gap", a_follower_refuses_a_stale_token_or_a_gap },
	{ "a_compacted_follower_refuses_a_stale_token_or_a_gap",
	  a_compacted_follower_refuses_a_stale_token_or_a_gap },
	{ "fetches_take_over_from_a_stream_that_hangs",
	  fetches_take_over_from_a_stream_that_hangs },
	{ "a_large_batch_between_streamed_ones_is_fetched",
	  a_large_batch_between_streamed_ones_is_fetched },
	{ "a_large_batch_wakes_a_sparse_follower", a_large_batch_wakes_a_sparse_follower },
	{ "delete_records_reaches_streamed_followers", delete_records_reaches_streamed_followers },
	{ "delete_records_reaches_streamed_sparse_followers",
	  delete_records_reaches_streamed_sparse_followers },
	{ "flush_ack_fsync_ends_streaming", flush_ack_fsync_ends_streaming },
	{ NULL, NULL },
};
