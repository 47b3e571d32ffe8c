/* site_writers.c - the producers of a site: two idempotent ones, and a transactional one for each
 * generation of the protocol.  Each has one request in flight.
 *
 * The idempotent ones have the same producer ids at both sites.  The others get theirs from their
 * cluster before any switch, so these often collide too. */
#include <stdio.h>

#include "common/wire/schema.h"
#include "kafka/add_partitions_to_txn.h"
#include "kafka/end_txn.h"
#include "kafka/init_producer_id.h"
#include "kafka/produce.h"
#include "tests/sim/mirror/sites.h"

#define FIRST_PRODUCER_ID 500
#define BATCH_BYTES 256
#define PAUSE_MS 120
#define IDLE_MS 400
#define TXN_TIMEOUT_MS 8000

enum step { STEP_INIT, STEP_BEGIN, STEP_ADD, STEP_SEND, STEP_END };

struct site_writer {
	struct client client;
	struct site *site;
	struct timer next;
	struct coordinator_search coordinator;
	int generation; /* of the transaction protocol; 0: only idempotent */
	enum step step;
	int64_t producer_id;
	int16_t epoch;
	int32_t sequence[SITE_LOGS];
	bool may_have_written; /* in this epoch */
	int batches_left;      /* of the transaction */
	bool commits;
	struct site_log *log; /* of the batch */
	uint8_t batch[BATCH_BYTES];
	int32_t n_bytes, n_records;
	uint64_t value; /* of its first record */
};

static int draw(struct site_writer *w, int below)
{
	return (int)prng_below(&w->client.env->prng, (uint64_t)below);
}

static void go_to(struct site_writer *w, enum step step, int64_t after_ms)
{
	w->step = step;
	timer_after_ms(w->client.env, &w->next, after_ms);
}

static void begin_epoch(struct site_writer *w, int16_t epoch)
{
	w->epoch = epoch;
	w->may_have_written = false;
	memset(w->sequence, 0, sizeof(w->sequence));
}

/* A new epoch also aborts the open transaction. */
static void start_over(struct site_writer *w, int16_t code)
{
	w->coordinator.broker = -1;
	w->batches_left = 0;
	client_refresh(&w->client);
	if (!w->generation && w->may_have_written)
		begin_epoch(w, (int16_t)(w->epoch + 1));
	go_to(w, w->generation ? STEP_INIT : STEP_BEGIN,
	      code == KERR_READ_ONLY ? IDLE_MS : RETRY_MS);
}

/* ---- batches --------------------------------------------------------------------------------- */

static void make_batch(struct site_writer *w)
{
	struct batch_builder b;

	batch_builder_init(&b, w->batch, sizeof(w->batch));
	b.head.attributes = w->generation ? BATCH_TRANSACTIONAL : 0;
	b.head.producer_id = w->producer_id;
	b.head.producer_epoch = w->epoch;
	b.head.base_sequence = w->sequence[w->log->index];
	w->n_records = 1 + draw(w, 3);
	for (int i = 0; i < w->n_records; i++) {
		uint64_t value = ++w->site->sites->n_values | (w->commits ? 0 : VALUE_ABORTED);
		char key = (char)draw(w, 1 + draw(w, SITE_KEYS)); /* the high ones are rare */
		struct record r = { .timestamp_ms = env_wall_ms(w->client.env),
				    .key = { &key, 1 },
				    .value = { (const char *)&value, sizeof(value) } };
		bool is_added;

		if (i == 0)
			w->value = value;
		else if (w->log->kind == COMPACTED && draw(w, 2))
			r.value = (struct str){ NULL, 0 };
		is_added = batch_builder_add(&b, &r);
		ASSERT(is_added);
	}
	w->n_bytes = (int32_t)batch_builder_finish(&b);
}

/* An unclean election may lose a marker, so that topic has no transactions. */
static void begin_batch(struct site_writer *w)
{
	if (w->site->cluster->is_quiet && w->batches_left == 0) {
		go_to(w, STEP_BEGIN, IDLE_MS);
		return;
	}
	if (w->generation && w->batches_left == 0) {
		w->batches_left = 1 + draw(w, 4);
		w->commits = draw(w, 3) > 0;
	}
	w->log = &w->site->log[draw(w, w->generation ? UNCLEAN * SITE_PARTITIONS : SITE_LOGS)];
	make_batch(w);
	go_to(w, w->generation == 1 ? STEP_ADD : STEP_SEND, 0);
}

static void on_acked(struct site_writer *w, int64_t offset)
{
	ledger_check_ack(w->log, offset, w->value);
	w->may_have_written = true;
	w->sequence[w->log->index] += w->n_records;
	go_to(w, w->generation && --w->batches_left == 0 ? STEP_END : STEP_BEGIN,
	      1 + draw(w, 2 * PAUSE_MS));
}

static void on_produced(void *arg, enum err e, const void *response)
{
	const struct produce_response *r = response;
	struct site_writer *w = arg;
	int16_t code =
		e ? KERR_REQUEST_TIMED_OUT : r->responses[0].partition_responses[0].error_code;
	bool may_be_lost = w->log->kind == UNCLEAN || w->site->is_replaced[w->log->kind];

	if (code == KERR_NONE) {
		on_acked(w, r->responses[0].partition_responses[0].base_offset);
	} else if (client_retries(code) || code == KERR_CONCURRENT_TRANSACTIONS) {
		w->may_have_written |= code != KERR_UNKNOWN_TOPIC_OR_PARTITION &&
				       code != KERR_LEADER_NOT_AVAILABLE;
		client_refresh(&w->client);
		go_to(w, STEP_SEND, 2 * RETRY_MS);
	} else if (code == KERR_READ_ONLY || may_be_lost ||
		   (w->generation && code != KERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
		    code != KERR_DUPLICATE_SEQUENCE_NUMBER)) {
		start_over(w, code);
	} else {
		site_log_fail(w->log, "producer %lld, epoch %d, sequence %d is refused: %s",
			      (long long)w->producer_id, w->epoch, w->sequence[w->log->index],
			      kerr_text(code));
	}
}

static void send_batch(struct site_writer *w)
{
	int broker = w->client.leader[w->log->kind][w->log->partition];
	struct produce_request_partition part = { .index = w->log->partition };
	struct produce_request_topic topic = { .name = str_of(w->log->topic->name),
					       .partition_data = &part,
					       .n_partition_data = 1 };
	struct produce_request q;

	if (broker < 0) {
		go_to(w, STEP_SEND, 2 * RETRY_MS);
		return;
	}
	part.records.at = w->batch;
	part.records.n = w->n_bytes;
	schema_init(&produce_request_schema, &q);
	if (w->generation)
		q.transactional_id = str_of(w->client.machine->name);
	q.acks = -1;
	q.timeout_ms = 1500;
	q.topic_data = &topic;
	q.n_topic_data = 1;
	client_ask(&w->client, broker, API_PRODUCE, w->generation == 1 ? 11 : 12, &q, on_produced,
		   w);
}

/* ---- transactions ---------------------------------------------------------------------------- */

/* False: the step is repeated, or the producer starts over. */
static bool is_granted(struct site_writer *w, int16_t code)
{
	if (code == KERR_CONCURRENT_TRANSACTIONS)
		go_to(w, w->step, RETRY_MS);
	else if (code != KERR_NONE)
		start_over(w, code);
	return code == KERR_NONE;
}

static void on_initialized(void *arg, enum err e, const void *response)
{
	const struct init_producer_id_response *r = response;
	struct site_writer *w = arg;

	if (!is_granted(w, e ? KERR_REQUEST_TIMED_OUT : r->error_code))
		return;
	w->producer_id = r->producer_id;
	begin_epoch(w, r->producer_epoch);
	go_to(w, STEP_BEGIN, 0);
}

static void init_producer(struct site_writer *w)
{
	struct init_producer_id_request q;

	schema_init(&init_producer_id_request_schema, &q);
	q.transactional_id = str_of(w->client.machine->name);
	q.transaction_timeout_ms = TXN_TIMEOUT_MS;
	client_ask(&w->client, w->coordinator.broker, API_INIT_PRODUCER_ID, 4, &q, on_initialized,
		   w);
}

static void on_added(void *arg, enum err e, const void *response)
{
	const struct add_partitions_to_txn_response *r = response;

	if (is_granted(arg, e ? KERR_REQUEST_TIMED_OUT
			      : r->results_by_topic_v3_and_below[0]
					    .results_by_partition[0]
					    .partition_error_code))
		go_to(arg, STEP_SEND, 0);
}

static void add_partition(struct site_writer *w)
{
	int32_t partition = w->log->partition;
	struct add_partitions_to_txn_request_topic topic = { str_of(w->log->topic->name),
							     &partition, 1 };
	struct add_partitions_to_txn_request q;

	schema_init(&add_partitions_to_txn_request_schema, &q);
	q.v3_and_below_transactional_id = str_of(w->client.machine->name);
	q.v3_and_below_producer_id = w->producer_id;
	q.v3_and_below_producer_epoch = w->epoch;
	q.v3_and_below_topics = &topic;
	q.n_v3_and_below_topics = 1;
	client_ask(&w->client, w->coordinator.broker, API_ADD_PARTITIONS_TO_TXN, 3, &q, on_added,
		   w);
}

static void on_ended(void *arg, enum err e, const void *response)
{
	const struct end_txn_response *r = response;
	struct site_writer *w = arg;

	if (!is_granted(w, e ? KERR_REQUEST_TIMED_OUT : r->error_code))
		return;
	if (w->generation == 2) {
		w->producer_id = r->producer_id;
		begin_epoch(w, r->producer_epoch);
	}
	go_to(w, STEP_BEGIN, 1 + draw(w, 2 * PAUSE_MS));
}

static void end_transaction(struct site_writer *w)
{
	struct end_txn_request q;

	if (w->site->holds_transactions) {
		go_to(w, STEP_END, PAUSE_MS);
		return;
	}
	schema_init(&end_txn_request_schema, &q);
	q.transactional_id = str_of(w->client.machine->name);
	q.producer_id = w->producer_id;
	q.producer_epoch = w->epoch;
	q.committed = w->commits;
	client_ask(&w->client, w->coordinator.broker, API_END_TXN, w->generation == 1 ? 3 : 5, &q,
		   on_ended, w);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void on_next(void *arg)
{
	static void (*const steps[])(struct site_writer *) = {
		[STEP_INIT] = init_producer,  [STEP_BEGIN] = begin_batch,
		[STEP_ADD] = add_partition,   [STEP_SEND] = send_batch,
		[STEP_END] = end_transaction,
	};
	struct site_writer *w = arg;

	if (w->generation && w->coordinator.broker < 0)
		site_find_coordinator(&w->coordinator, w->client.machine->name, true);
	else
		steps[w->step](w);
}

static bool is_idle(const void *arg, char *why, size_t cap)
{
	const struct site_writer *w = arg;

	snprintf(why, cap, "%s is still at step %d", w->client.machine->name, w->step);
	return w->step == STEP_BEGIN && w->batches_left == 0;
}

void site_writers_start(struct site *s)
{
	for (int i = 0; i < SITE_WRITERS; i++) {
		struct site_writer *w = mem_alloc(sizeof(*w));
		char name[] = { 'w', (char)('0' + i), 0 };

		site_add_client(s, &w->client, name);
		w->client.is_idle = is_idle;
		w->client.arg = w;
		w->site = s;
		w->generation = i32_max(i - 1, 0);
		w->producer_id = FIRST_PRODUCER_ID + i;
		w->commits = true;
		w->coordinator = (struct coordinator_search){ -1, &w->client, &w->next };
		timer_init(&w->next, on_next, w);
		go_to(w, w->generation ? STEP_INIT : STEP_BEGIN, 1);
	}
}
