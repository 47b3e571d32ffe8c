/* sparse.c - what wakes a consumer's sparse fetch (broker/api/data/fetch_plan.h). */
#include "broker/api/data/fetch_plan.h"
#include "kafka/fetch.h"
#include "tests/sim/scenes/lib/stage.h"

#define PARTITIONS 4
#define FETCH_VERSION 13
#define LONG_WAIT_MS 2500
#define PROMPT_MS 200

struct consumer_session {
	struct stage *stage;
	int32_t id, epoch, wait_ms;
	int64_t offsets[PARTITIONS];
	int16_t errors[PARTITIONS];
};

static void on_fetch_response(void *arg, enum err e, const void *response)
{
	const struct fetch_response *r = response;
	struct consumer_session *c = arg;

	expect(c->stage, !e && r->error_code == KERR_NONE && r->session_id != 0, "a session");
	c->id = r->session_id;
	c->epoch++;
	c->stage->is_done = true;
	for (int32_t t = 0; t < r->n_responses; t++)
		for (int32_t i = 0; i < r->responses[t].n_partitions; i++) {
			const struct fetch_response_partition *p = &r->responses[t].partitions[i];

			c->errors[p->partition_index] = p->error_code;
			if (p->records.n > 0)
				c->offsets[p->partition_index] = p->high_watermark;
		}
}

/* The long fetch names no partition, so only a notice can make it read one. */
static void send_fetch(void *stage, void *session)
{
	struct stage *s = stage;
	struct consumer_session *c = session;
	struct fetch_request_partition partitions[PARTITIONS];
	struct fetch_request_topic topic = { .topic_id = s->topic->id,
					     .partitions = partitions,
					     .n_partitions = PARTITIONS };
	struct fetch_request in;

	for (int i = 0; i < PARTITIONS; i++) {
		schema_init(&fetch_request_partition_schema, &partitions[i]);
		partitions[i].partition = i;
		partitions[i].current_leader_epoch = leader_epoch(s);
		partitions[i].fetch_offset = c->offsets[i];
		partitions[i].partition_max_bytes = 4096;
	}
	schema_init(&fetch_request_schema, &in);
	in.session_id = c->id;
	in.session_epoch = c->epoch;
	in.max_wait_ms = c->wait_ms;
	in.min_bytes = 1;
	in.topics = &topic;
	in.n_topics = c->wait_ms != LONG_WAIT_MS;
	/* On the first connection, the client's Metadata requests would end the wait. */
	s->reader.patience_us = ASK_TIMEOUT_US;
	client_ask(&s->reader, X + SIM_BROKERS_MAX, API_FETCH, FETCH_VERSION, &in,
		   on_fetch_response, c);
}

static void start_fetch(struct stage *s, struct consumer_session *c, int32_t wait_ms)
{
	s->is_done = false;
	c->wait_ms = wait_ms;
	actor_do(&s->reader.machine->actor[0], send_fetch, s, c);
}

static bool has_response(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

/* The followers' sessions are too small to be sparse, so the index has only the consumer's. */
static bool has_sparse_waiter(const struct stage *s)
{
	const struct broker *b = &s->cluster->broker[X]->broker->broker;

	for (int i = 0; i < b->n_shards; i++) {
		struct fetch_changes *c = fetch_sessions_get_changes(b->shards[i]->api->sessions);
		const struct fetch_partition *p =
			map_find(&c->index, partition_key(s->topic->id, 0));

		if (p && p->session->waiter)
			return true;
	}
	return false;
}

/* A fetch that does not wait makes the next one read all partitions; the third is sparse. */
static void park_sparse_fetch(struct stage *s, struct consumer_session *c)
{
	for (int32_t wait_ms = 0; wait_ms <= 1; wait_ms++) {
		start_fetch(s, c, wait_ms);
		stage_wait(s, has_response, "", "a fetch response");
	}
	start_fetch(s, c, LONG_WAIT_MS);
	pass_ms(s, PROMPT_MS);
	expect(s, has_sparse_waiter(s), "a sparse fetch to wait");
}

/* The partitions alternate between X's two shards. */
static void a_sparse_consumer_is_woken_from_every_shard(struct stage *s)
{
	struct consumer_session c = { .stage = s };

	open_stage(s, &(struct staging){ .partitions = PARTITIONS });
	for (int i = 0; i < 2 * PARTITIONS; i++) {
		park_sparse_fetch(s, &c);
		(void)acked_in(s, "M", i % PARTITIONS);
		pass_ms(s, PROMPT_MS);
		expect(s, c.offsets[i % PARTITIONS] == 1 + i / PARTITIONS, "M to be fetched");
	}
}

static void a_sparse_consumer_is_woken_by_a_leader_change(struct stage *s)
{
	struct consumer_session c = { .stage = s };

	open_stage(s, &(struct staging){ .partitions = PARTITIONS });
	park_sparse_fetch(s, &c);
	reassign(s, "YZX");
	begin_preferred(s);
	wait_leader(s, Y);
	pass_ms(s, PROMPT_MS);
	expect(s, c.errors[0] == KERR_FENCED_LEADER_EPOCH, "the consumer to hear of the new epoch");
}

const struct scene sparse_scenes[] = {
	{ "a_sparse_consumer_is_woken_from_every_shard",
	  a_sparse_consumer_is_woken_from_every_shard },
	{ "a_sparse_consumer_is_woken_by_a_leader_change",
	  a_sparse_consumer_is_woken_by_a_leader_change },
	{ NULL, NULL },
};
