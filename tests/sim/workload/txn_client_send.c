/* txn_client_send.c - the records of a transaction: a few batches to any partitions, in order and
 * several at a time, each sent until it is acknowledged. */
#include "common/wire/batch.h"
#include "common/wire/schema.h"
#include "kafka/produce.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/workload/table.h"
#include "tests/sim/workload/txn_client.h"

#define REQUEST_MS 1500

struct sent { /* until its answer */
	struct txn_client *writer;
	uint32_t round;
	int parcel;
	bool had_successor, is_first;
};

static void on_reply(void *sent, enum err, const void *reply);
static void on_refused(struct txn_client *, struct parcel *, enum err, int16_t code);

/* ---- making --------------------------------------------------------------------------------- */

static void fill(struct txn_client *w, struct parcel *p)
{
	struct client *c = &w->client;
	struct batch_builder b;

	batch_builder_init(&b, p->at, sizeof(p->at));
	b.head.attributes = BATCH_TRANSACTIONAL;
	b.head.producer_id = w->producer_id;
	b.head.producer_epoch = w->epoch;
	b.head.base_sequence = p->sequence;
	for (int i = 0; i < p->n_records; i++) {
		uint64_t value = sim_txn_add(w->id, w->txn, p->topic, p->partition);
		struct record r = { .timestamp_ms = env_wall_ms(c->env),
				    .value = { (const char *)&value, sizeof(value) } };
		struct table_dress dress;
		bool is_in;

		table_dress(c->cluster, &r, &dress);
		is_in = batch_builder_add(&b, &r);
		ASSERT(is_in);
	}
	p->n = batch_builder_finish(&b);
	ASSERT(p->n > 0);
}

/* Of the topics that stay. */
static int any_topic(struct txn_client *w)
{
	const struct cluster *c = w->client.cluster;
	int n = 0;

	while (n < c->n_topics && !c->topic[n].is_internal && !c->topic[n].may_go)
		n++;
	return (int)prng_below(&w->client.env->prng, (uint64_t)n);
}

void txn_client_fill(struct txn_client *w)
{
	struct prng *prng = &w->client.env->prng;

	w->n_parcels = 1 + (int)prng_below(prng, PARCELS_MAX);
	for (int i = 0; i < w->n_parcels; i++) {
		struct parcel *p = &w->parcel[i];
		int topic = any_topic(w);
		const struct sim_topic *t = &w->client.cluster->topic[topic];
		int partition = (int)prng_below(prng, (uint64_t)t->n_partitions);

		*p = (struct parcel){ .topic = topic,
				      .partition = partition,
				      .n_records = 1 + (int)prng_below(prng, PARCEL_RECORDS_MAX),
				      .first = w->id->v[w->txn].n };
		p->sequence = w->next_sequence[topic][p->partition];
		w->next_sequence[topic][p->partition] += p->n_records;
		fill(w, p);
	}
}

/* ---- sending -------------------------------------------------------------------------------- */

/* In order, and after a refusal not before all that were sent behind it are back. */
static bool may_send(const struct txn_client *w, int i)
{
	const struct parcel *p = &w->parcel[i];

	if (p->is_acked || p->is_in_flight || w->client.leader[p->topic][p->partition] < 0)
		return false;
	for (int k = 0; k < w->n_parcels; k++) {
		const struct parcel *o = &w->parcel[k];

		if (k != i && o->topic == p->topic && o->partition == p->partition &&
		    !o->is_acked && o->is_in_flight == (k > i))
			return false;
	}
	return true;
}

static void send_one(struct txn_client *w, int i)
{
	struct parcel *p = &w->parcel[i];
	struct sent *s = mem_alloc(sizeof(*s));
	struct produce_request q;
	struct produce_request_topic topic;
	struct produce_request_partition part;

	*s = (struct sent){ w, w->round, i, txn_client_has_successor(w), !p->was_sent };
	schema_init(&produce_request_schema, &q);
	schema_init(&produce_request_topic_schema, &topic);
	schema_init(&produce_request_partition_schema, &part);
	part.index = p->partition;
	part.records.at = p->at;
	part.records.n = (int32_t)p->n;
	topic.name = str_of(w->client.cluster->topic[p->topic].name);
	topic.topic_id = w->client.id[p->topic];
	topic.partition_data = &part;
	topic.n_partition_data = 1;
	q.transactional_id = str_of(w->id->name);
	q.acks = -1;
	q.timeout_ms = REQUEST_MS;
	q.topic_data = &topic;
	q.n_topic_data = 1;
	p->broker = w->client.leader[p->topic][p->partition];
	p->is_in_flight = p->was_sent = true;
	client_ask(&w->client, p->broker, API_PRODUCE, w->client.produce_version, &q, on_reply, s);
}

static void go_on(struct txn_client *w)
{
	bool is_all = true;

	for (int i = 0; i < w->n_parcels; i++)
		is_all &= w->parcel[i].is_acked;
	if (!is_all && !w->is_hasty)
		return;
	if (w->id->moves && w->commits)
		txn_client_go(w, w->generation == 1 ? STEP_ADD_GROUP : STEP_OFFSETS);
	else
		txn_client_go(w, STEP_END);
}

/* One in a hurry ends its transaction before it has any answer, perhaps before anything left. */
void txn_client_send(struct txn_client *w)
{
	bool is_any = !w->is_hasty || prng_chance(&w->client.env->prng, 1, 2);

	for (int i = 0; is_any && i < w->n_parcels; i++)
		if (may_send(w, i))
			send_one(w, i);
		else if (w->client.leader[w->parcel[i].topic][w->parcel[i].partition] < 0)
			client_refresh(&w->client);
	go_on(w);
}

/* ---- answers -------------------------------------------------------------------------------- */

static void note_acked(struct txn_client *w, struct parcel *p, const struct sent *s, int64_t offset)
{
	struct cluster *c = w->client.cluster;

	if (s->had_successor && s->is_first) /* 60 */
		rule_broken(60, "%s: %s has a successor, and writes to %s-%d at %lld", w->id->name,
			    w->client.machine->name, c->topic[p->topic].name, p->partition,
			    (long long)offset);
	p->is_acked = true;
	for (int i = 0; i < p->n_records; i++)
		w->id->v[w->txn].at[p->first + i].offset = offset < 0 ? -1 : offset + i;
}

static void on_reply(void *arg, enum err e, const void *reply)
{
	const struct produce_response *r = reply;
	struct sent s = *(struct sent *)arg;
	struct txn_client *w = s.writer;
	struct parcel *p = &w->parcel[s.parcel];
	int16_t code = e ? 0 : r->responses[0].partition_responses[0].error_code;

	mem_free(arg);
	if (s.round != w->round)
		return;
	p->is_in_flight = false;
	if (e || (code != KERR_NONE && code != KERR_DUPLICATE_SEQUENCE_NUMBER)) {
		on_refused(w, p, e, code);
		return;
	}
	note_acked(w, p, &s,
		   code == KERR_NONE ? r->responses[0].partition_responses[0].base_offset : -1);
	if (w->step == STEP_SEND)
		txn_client_send(w);
}

/* Whoever has ended the transaction meanwhile, or is about to, hears it from the coordinator. */
static void on_refused(struct txn_client *w, struct parcel *p, enum err e, int16_t code)
{
	bool is_again = e || client_retries(code) || code == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
			code == KERR_CONCURRENT_TRANSACTIONS;

	(void)p;
	w->is_doubtful |= e && w->generation == 1;
	if (w->step != STEP_SEND)
		return;
	client_refresh(&w->client);
	if (is_again)
		txn_client_later(w, RETRY_MS);
	else
		(void)txn_client_is_refused(w, ERR_OK, code, "Produce");
}
