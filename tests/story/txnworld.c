#include "tests/story/txnworld.h"

#include <stdio.h>

#include "broker/core/txn/txn.h"
#include "broker/shard/partition/partition.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "common/wire/marker.h"
#include "common/wire/schema.h"
#include "kafka/add_partitions_to_txn.h"
#include "kafka/end_txn.h"
#include "kafka/find_coordinator.h"
#include "kafka/init_producer_id.h"
#include "kafka/produce.h"
#include "kafka/txn_record.h"
#include "tests/lib/schema_tools.h"
#include "tests/lib/test.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/net.h"
#include "tests/sim/world/observe_log.h"

#define ID STR("payments")
#define TIMEOUT_MS 60000
#define SETTLE_US 200000
#define LOG_BYTES 4096
#define MESSAGE_BYTES 2048

static bool hear(void *world, const struct conn *, const struct packet *);
static void tell_logs(struct txn_world *);

/* ---- the stage ------------------------------------------------------------------------------- */

static bool is_idle(const void *arg, char *why, size_t cap)
{
	(void)arg;
	(void)why;
	(void)cap;
	return true;
}

static void start_client(void *x, void *unused)
{
	(void)unused;
	client_start(x);
}

static void add_brokers(struct cluster *c)
{
	cluster_add_controllers(c, 1);
	c->n_brokers = 2;
	for (int i = 0; i < c->n_brokers; i++) {
		c->broker[i] = sim_node_add(c->world, i + 1, false, 1);
		cluster_tell_controllers(c, c->broker[i]);
		sim_node_option(c->broker[i], "transaction.state.log.num.partitions=1");
		sim_node_option(c->broker[i], "transaction.state.log.replication.factor=1");
	}
	cluster_start_all(c);
	world_run(c->world, 10 * SETTLE_US);
	(void)cluster_topic(c, 2, 1, 1, false);
	(void)cluster_txns_topic(c, 1, 1);
	(void)admin_new(c, "admin", 0);
}

void txn_world_init(struct txn_world *w, struct text *tale)
{
	struct cluster *c = cluster_new(1);

	*w = (struct txn_world){
		.cluster = c, .tale = tale, .generation = 2, .coordinator = -1, .producer_id = -1
	};
	story_begin(c->world, false);
	add_brokers(c);
	w->client.is_idle = is_idle;
	client_init(&w->client, c, "client");
	actor_do(&w->client.machine->actor[0], start_client, &w->client, NULL);
	world_run(c->world, 10 * SETTLE_US);
	c->world->is_held = hear;
	c->world->held_arg = w;
}

void txn_world_fini(struct txn_world *w)
{
	cluster_free(w->cluster);
	story_begin(NULL, false);
}

/* ---- messages -------------------------------------------------------------------------------- */

static bool is_of_a_transaction(int key)
{
	return key == API_FIND_COORDINATOR || key == API_INIT_PRODUCER_ID ||
	       key == API_ADD_PARTITIONS_TO_TXN || key == API_PRODUCE || key == API_END_TXN ||
	       key == API_WRITE_TXN_MARKERS;
}

/* What is as it always is says nothing. */
static bool is_usual(struct str name, struct str value)
{
	bool is_zero = str_eq(value, STR("0"));

	return str_eq(value, STR("null")) || str_eq(value, STR("-1")) || str_eq(value, STR("")) ||
	       (is_zero &&
		(str_eq(name, STR("throttle_time_ms")) ||
		 (name.n >= 10 && memcmp(name.at + name.n - 10, "error_code", 10) == 0)));
}

/* One value of JSON, without its quotes and what is usual in it.  False: nothing is left. */
static bool shorten(const char **at, struct str name, struct text *to)
{
	char open = **at, close = open == '{' ? '}' : ']';
	bool says = false;

	if (open != '{' && open != '[') {
		struct str v = { *at, strcspn(*at, ",}]") };

		*at += v.n;
		v = open == '"' ? (struct str){ v.at + 1, v.n - 2 } : v;
		text_printf(to, "%.*s", (int)v.n, v.at);
		return !is_usual(name, v);
	}
	text_printf(to, "%c", open);
	while (*++*at != close && (*at)[-1] != close) {
		size_t was = to->n;
		struct str inner = name;

		text_printf(to, says ? ", " : "");
		if (open == '{') {
			inner = (struct str){ *at + 1, strcspn(*at + 1, "\"") };
			text_printf(to, "%.*s: ", (int)inner.n, inner.at);
			*at += inner.n + 3;
		}
		if (shorten(at, inner, to))
			says = true;
		else
			to->n = was;
		if (**at == close)
			break;
	}
	++*at;
	text_printf(to, "%c", close);
	return says;
}

static void tell_message(struct txn_world *w, const struct schema *s, int version, const void *m)
{
	char json[MESSAGE_BYTES];
	const char *at = json;
	struct text t;

	text_init(&t, json, sizeof(json));
	schema_print(s, version, m, &t);
	(void)shorten(&at, (struct str){ 0 }, w->tale);
	text_printf(w->tale, "\n");
}

static void tell(struct txn_world *w, const struct conn *c, const struct kafka_api *api,
		 int version, bool is_question, struct reader *r)
{
	const struct schema *s = is_question ? api->request : api->response;
	struct arena a;
	void *m;

	arena_init(&a, 1 << 20);
	m = arena_must(&a, s->size);
	EXPECT_EQ(schema_decode(s, version, r, &a, m), ERR_OK);
	text_printf(w->tale, "  %s > %s  %s%s v%d ", c->peer->machine->name, c->machine->name,
		    api->name, is_question ? "" : ": answer,", version);
	tell_message(w, s, version, m);
	arena_fini(&a);
}

static void hear_question(struct txn_world *w, const struct conn *c, struct reader *r)
{
	struct request_header h;

	if (request_header_decode(r, &h) || !is_of_a_transaction(h.api_key))
		return;
	ASSERT(w->n_asked < TXN_ASKED_MAX);
	w->asked[w->n_asked++] = (struct txn_asked){ c->peer->machine->id, c->machine->id,
						     h.correlation_id, h.api_key, h.api_version };
	tell(w, c, api_find(h.api_key), h.api_version, true, r);
}

static void hear_answer(struct txn_world *w, const struct conn *c, struct reader *r)
{
	struct reader head = *r;
	int32_t correlation = reader_i32(&head);

	for (int i = 0; i < w->n_asked; i++) {
		struct txn_asked q = w->asked[i];

		if (q.from != c->machine->id || q.to != c->peer->machine->id ||
		    q.correlation != correlation ||
		    response_header_decode(r, q.key, q.version, &correlation))
			continue;
		w->asked[i] = w->asked[--w->n_asked];
		tell(w, c, api_find(q.key), q.version, false, r);
		return;
	}
}

/* Everything goes on: it is only listened to. */
static bool hear(void *world, const struct conn *c, const struct packet *p)
{
	struct reader r;

	if (p->kind != PACKET_FRAME || p->n < 8)
		return false;
	reader_init(&r, p->at, p->n);
	if (c->local.port == KAFKA_PORT)
		hear_question(world, c, &r);
	else if (c->remote.port == KAFKA_PORT)
		hear_answer(world, c, &r);
	return false;
}

/* ---- logs ------------------------------------------------------------------------------------ */

static void tell_state(struct txn_world *w, const struct record *r)
{
	struct txn_record_value v;
	struct reader value;
	struct arena a;
	int version;

	arena_init(&a, 1 << 20);
	reader_init(&value, r->value.at, r->value.n);
	version = reader_i16(&value);
	EXPECT_EQ(schema_decode(&txn_record_value_schema, version, &value, &a, &v), ERR_OK);
	v.transaction_last_update_timestamp_ms = v.transaction_start_timestamp_ms = -1;
	text_printf(w->tale, "%s ", txn_state_name((enum txn_state)v.transaction_status));
	tell_message(w, &txn_record_value_schema, version, &v);
	arena_fini(&a);
}

static void tell_batch(struct txn_world *w, const struct sim_topic *t, int number,
		       const struct batch *b)
{
	struct record_walk walk;
	struct record r;
	struct marker m;

	text_printf(w->tale, "  log %s-%d  %lld: ", t->name, number, (long long)b->base_offset);
	if (b->attributes & BATCH_CONTROL && marker_read(b, &m)) {
		text_printf(w->tale, "%s, producer %lld epoch %d, coordinator epoch %d\n",
			    m.is_commit ? "COMMIT" : "ABORT", (long long)b->producer_id,
			    b->producer_epoch, m.coordinator_epoch);
		return;
	}
	record_walk_init(&walk, b, b->at + BATCH_HEADER_BYTES,
			 (size_t)(b->size - BATCH_HEADER_BYTES));
	while (record_walk_next(&walk, &r))
		if (t->is_internal)
			tell_state(w, &r);
		else
			text_printf(w->tale, "%.*s, producer %lld epoch %d sequence %d\n",
				    (int)r.value.n, r.value.at, (long long)b->producer_id,
				    b->producer_epoch, b->base_sequence);
}

static void tell_log(struct txn_world *w, const struct sim_topic *t, int number, int64_t *told)
{
	const struct partition *p = NULL;
	uint8_t bytes[LOG_BYTES];

	for (int b = 0; b < w->cluster->n_brokers && !p; b++)
		p = cluster_replica(w->cluster, b, t, number);
	while (p && *told < plog_end(p->log)) {
		struct plog_read part;
		struct batch b;
		enum err e =
			observe_span(p->log, *told, plog_end(p->log), sizeof(bytes), true, &part);

		ASSERT(!e && part.n > 0 && part.n <= (int64_t)sizeof(bytes));
		ASSERT(disk_copy_out(part.file, part.at, (size_t)part.n, bytes));
		file_put(part.file);
		for (int64_t at = 0;
		     at < part.n && batch_view(&b, bytes + at, part.n - at) == BATCH_OK;
		     at += b.size)
			tell_batch(w, t, number, &b);
		*told = part.next_offset;
	}
}

static void tell_logs(struct txn_world *w)
{
	const struct image *im = cluster_active(w->cluster)->controller->node->stable;

	for (int i = 0; i < w->cluster->n_topics; i++) {
		struct sim_topic *t = &w->cluster->topic[i];
		const struct image_topic *known = image_topic_named(im, str_of(t->name));

		t->id = known ? known->id : t->id;
	}
	tell_log(w, &w->cluster->topic[1], 0, &w->told[2]);
	for (int i = 0; i < 2; i++)
		tell_log(w, &w->cluster->topic[0], i, &w->told[i]);
}

/* ---- steps ----------------------------------------------------------------------------------- */

void txn_pass(struct txn_world *w, int64_t ms)
{
	world_run(w->cluster->world, ms * 1000);
	tell_logs(w);
}

struct question {
	struct txn_world *world;
	int broker, version;
	enum api_key key;
	const void *request;
	asked *done;
};

static void ask_now(void *x, void *unused)
{
	const struct question *q = x;

	(void)unused;
	client_ask(&q->world->client, q->broker, q->key, q->version, q->request, q->done, q->world);
}

static void ask(struct txn_world *w, int broker, enum api_key key, int version, const void *request,
		asked *done)
{
	struct question q = { w, broker, version, key, request, done };

	w->is_answered = false;
	actor_run(&w->client.machine->actor[0], ask_now, &q, NULL);
	for (int i = 0; i < 100 && !w->is_answered; i++)
		world_run(w->cluster->world, SETTLE_US / 10);
	EXPECT(w->is_answered);
	txn_pass(w, SETTLE_US / 1000);
}

static void on_found(void *arg, enum err e, const void *reply)
{
	const struct find_coordinator_response *r = reply;
	struct txn_world *w = arg;

	w->is_answered = true;
	if (!e && r->n_coordinators == 1 && r->coordinators[0].error_code == KERR_NONE)
		w->coordinator = r->coordinators[0].node_id - 1;
}

/* The first question has the coordinators' topic made. */
void txn_find_coordinator(struct txn_world *w)
{
	struct find_coordinator_request q;
	struct str id = ID;

	schema_init(&find_coordinator_request_schema, &q);
	q.key_type = 1;
	q.coordinator_keys = &id;
	q.n_coordinator_keys = 1;
	for (int i = 0; i < 10 && w->coordinator < 0; i++)
		ask(w, 0, API_FIND_COORDINATOR, 4, &q, on_found);
	EXPECT(w->coordinator >= 0);
}

static void on_id(void *arg, enum err e, const void *reply)
{
	const struct init_producer_id_response *r = reply;
	struct txn_world *w = arg;

	w->is_answered = true;
	if (e || r->error_code != KERR_NONE)
		return;
	w->producer_id = r->producer_id;
	w->epoch = r->producer_epoch;
	w->next_sequence[0] = w->next_sequence[1] = 0;
}

void txn_init_id(struct txn_world *w)
{
	struct init_producer_id_request q;

	schema_init(&init_producer_id_request_schema, &q);
	q.transactional_id = ID;
	q.transaction_timeout_ms = TIMEOUT_MS;
	ask(w, w->coordinator, API_INIT_PRODUCER_ID, 4, &q, on_id);
}

static void on_answer(void *arg, enum err e, const void *reply)
{
	(void)reply;
	((struct txn_world *)arg)->is_answered = !e;
}

void txn_add_partitions(struct txn_world *w)
{
	int32_t both[] = { 0, 1 };
	struct add_partitions_to_txn_request_topic topic = { STR("t0"), both, 2 };
	struct add_partitions_to_txn_request q;

	schema_init(&add_partitions_to_txn_request_schema, &q);
	q.v3_and_below_transactional_id = ID;
	q.v3_and_below_producer_id = w->producer_id;
	q.v3_and_below_producer_epoch = w->epoch;
	q.v3_and_below_topics = &topic;
	q.n_v3_and_below_topics = 1;
	ask(w, w->coordinator, API_ADD_PARTITIONS_TO_TXN, 3, &q, on_answer);
}

void txn_write(struct txn_world *w, int partition, struct str value)
{
	struct produce_request q;
	struct produce_request_topic topic;
	struct produce_request_partition part;
	struct batch_builder b;
	uint8_t at[512];

	batch_builder_init(&b, at, sizeof(at));
	b.head.attributes = BATCH_TRANSACTIONAL;
	b.head.producer_id = w->producer_id;
	b.head.producer_epoch = w->epoch;
	b.head.base_sequence = w->next_sequence[partition]++;
	EXPECT(batch_builder_add(&b, &(struct record){ .timestamp_ms = env_wall_ms(w->client.env),
						       .value = value }));
	schema_init(&produce_request_schema, &q);
	schema_init(&produce_request_topic_schema, &topic);
	schema_init(&produce_request_partition_schema, &part);
	part.index = partition;
	part.records.n = (int32_t)batch_builder_finish(&b);
	part.records.at = at;
	topic.name = STR("t0");
	topic.partition_data = &part;
	topic.n_partition_data = 1;
	q.transactional_id = ID;
	q.acks = -1;
	q.timeout_ms = 1000;
	q.topic_data = &topic;
	q.n_topic_data = 1;
	ask(w, w->client.leader[0][partition], API_PRODUCE, w->generation == 1 ? 11 : 12, &q,
	    on_answer);
}

static void on_ended(void *arg, enum err e, const void *reply)
{
	const struct end_txn_response *r = reply;
	struct txn_world *w = arg;

	w->is_answered = true;
	if (e || r->error_code != KERR_NONE || w->generation == 1)
		return;
	w->producer_id = r->producer_id;
	w->epoch = r->producer_epoch;
	w->next_sequence[0] = w->next_sequence[1] = 0;
}

void txn_end_it(struct txn_world *w, bool commits)
{
	struct end_txn_request q;

	schema_init(&end_txn_request_schema, &q);
	q.transactional_id = ID;
	q.producer_id = w->producer_id;
	q.producer_epoch = w->epoch;
	q.committed = commits;
	ask(w, w->coordinator, API_END_TXN, w->generation == 1 ? 4 : 5, &q, on_ended);
}
