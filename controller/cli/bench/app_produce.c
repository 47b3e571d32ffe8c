/* app_produce.c - see app_produce.h. */
#include "controller/cli/bench/app_produce.h"

#include "common/wire/kerr.h"
#include "kafka/produce.h"

#define REQUEST_BYTES (1 << 20) /* a request of this size takes no further batch */
#define BUFFER_BYTES (64 << 20) /* of all producers together */
#define BUFFER_RECORDS_MAX (256 << 10)
#define CREATE_DELAY_US 1000 /* at most, so that a full batch does not wait for a long linger */
#define HEAD_BYTES 512       /* a request without its partitions, at most */
#define PARTITION_BYTES 16   /* a partition without its batch, at most */

struct app_batch {
	struct list node, request_node;
	struct app_queue *queue;
	int64_t *due_us;
	uint32_t first_number;
	int32_t n_records, capacity;
	int32_t bytes;  /* as last sent */
	bool is_closed; /* it is full, or was sent */
};

struct producer_link {
	struct app_link base;
	struct heap_node node;
	struct list sendable; /* queues */
	int64_t send_us;      /* when the first of their batches has lingered enough */
	struct list requests[BENCH_APP_IN_FLIGHT_MAX]; /* the batches of each slot */
};

static struct producer_link *get_link(struct app_link *base)
{
	return CONTAINER_OF(base, struct producer_link, base);
}

static struct app_producers *get_producers(const struct app_link *link)
{
	return CONTAINER_OF(link->clients, struct app_producers, clients);
}

static struct app_queue *get_queue(struct app_producers *p, int64_t producer, int32_t partition)
{
	return &p->queues[producer * p->clients.run->cluster->n_partitions + partition];
}

/* ---- batching -------------------------------------------------------------------------------- */

static void schedule_link(struct app_producers *p, struct producer_link *link)
{
	if (heap_has(&link->node))
		heap_remove(&p->due, &link->node);
	if (list_empty(&link->sendable))
		link->send_us = INT64_MAX;
	else if (link->base.n_pending < p->clients.run->options->in_flight)
		heap_push(&p->due, &link->node, link->send_us);
}

/* Hands the queue to its link, if it has a batch that may be sent. */
static void offer_queue(struct app_producers *p, struct app_queue *q)
{
	struct producer_link *link = get_link(q->link);
	int64_t send_us;

	if (!q->unsent || q->has_failed || (q->n_in_flight && !q->may_pipeline))
		return;
	send_us = q->unsent->due_us[0] +
		  (q->unsent->is_closed ? 0 : p->clients.run->options->linger_ms * 1000);
	if (list_empty(&q->node))
		list_push_back(&link->sendable, &q->node);
	if (send_us < link->send_us) {
		link->send_us = send_us;
		schedule_link(p, link);
	}
}

static void add_record(struct app_producers *p, struct app_queue *q, int64_t due_us)
{
	struct app_batch *b = CONTAINER_OF(q->batches.prev, struct app_batch, node);

	if (list_empty(&q->batches) || b->is_closed) {
		b = mem_alloc(sizeof(*b));
		*b = (struct app_batch){ .queue = q, .first_number = q->next_number };
		list_push_back(&q->batches, &b->node);
		if (!q->unsent)
			q->unsent = b;
	}
	if (b->n_records == b->capacity) {
		b->capacity = 4 * b->capacity + 3;
		b->due_us = mem_grow(b->due_us, sizeof(due_us) * (size_t)b->capacity);
	}
	b->due_us[b->n_records++] = due_us;
	b->is_closed = b->n_records == p->batch_records_max;
	q->next_number++;
	p->n_buffered++;
	offer_queue(p, q);
}

static void free_batch(struct app_batch *b)
{
	list_remove(&b->node);
	mem_free(b->due_us);
	mem_free(b);
}

static int64_t get_next_due_us(const struct app_producers *p)
{
	return (int64_t)(p->start_us + p->period_us * (double)p->n_created);
}

static bool may_create(const struct app_producers *p)
{
	return p->n_created < p->created_max && p->n_buffered < p->buffered_max;
}

static void create_records(struct app_producers *p, int64_t now_us)
{
	struct bench_run *run = p->clients.run;

	for (; may_create(p) && get_next_due_us(p) <= now_us; p->n_created++) {
		int32_t partition =
			(int32_t)prng_below(&run->env->prng, (uint64_t)run->cluster->n_partitions);

		add_record(p, get_queue(p, p->n_created % p->clients.n, partition),
			   get_next_due_us(p));
	}
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Encodes one batch of each sendable queue, and returns their count. */
static int32_t take_batches(struct app_producers *p, struct producer_link *link,
			    struct list *request)
{
	struct bench_run *run = p->clients.run;
	const int64_t *ids = run->cluster->producer_ids;
	struct app_batch_spec spec = {
		.producer_id = ids ? ids[link->base.client] : -1,
		.source = (uint32_t)run->stamps.run_id + (uint32_t)link->base.client,
		.n_partitions = run->cluster->n_partitions,
		.wall_ms = env_machine_wall_ms(run->env),
	};
	int32_t n = 0;

	p->encoder.out.n = 0;
	for (; !list_empty(&link->sendable) && p->encoder.out.n < REQUEST_BYTES; n++) {
		struct app_queue *q = CONTAINER_OF(link->sendable.next, struct app_queue, node);
		struct app_batch *b = q->unsent;

		ASSERT(b);
		spec.partition = q->partition;
		spec.first_number = b->first_number;
		spec.n_records = b->n_records;
		spec.due_us = b->due_us;
		b->bytes = app_encoder_add_batch(&p->encoder, &spec);
		b->is_closed = true;
		list_push_back(request, &b->request_node);
		list_remove(&q->node);
		q->n_in_flight++;
		q->unsent = b->node.next == &q->batches
				    ? NULL
				    : CONTAINER_OF(b->node.next, struct app_batch, node);
	}
	return n;
}

static void send_request(struct app_producers *p, struct producer_link *link, int64_t now_us)
{
	struct bench_run *run = p->clients.run;
	struct list *batches = &link->requests[app_link_add_request(&link->base, now_us)];
	size_t n = (size_t)take_batches(p, link, batches);
	const uint8_t *at = p->encoder.out.at;
	struct produce_request_topic topic = { .name = str_of(run->cluster->topic),
					       .topic_id = run->cluster->topic_id };
	struct produce_request request = { .acks = run->options->acks,
					   .timeout_ms = (int32_t)run->cli->timeout_ms,
					   .topic_data = &topic,
					   .n_topic_data = 1 };

	schedule_link(p, link);
	arena_reset(&run->mem);
	topic.partition_data = arena_must(&run->mem, sizeof(*topic.partition_data) * n);
	LIST_FOR (b, batches, struct app_batch, request_node) {
		topic.partition_data[topic.n_partition_data++] = (struct produce_request_partition){
			.index = b->queue->partition, .records = { .at = at, .n = b->bytes }
		};
		at += b->bytes;
		offer_queue(p, b->queue);
	}
	bench_conn_send_large(&link->base.conn, API_PRODUCE, &request,
			      HEAD_BYTES + PARTITION_BYTES * n + p->encoder.out.n);
	run->sent_bytes += (int64_t)p->encoder.out.n;
}

static void send_due(void *producers)
{
	struct app_producers *p = producers;
	struct bench_run *run = p->clients.run;
	const struct bench_options *o = run->options;
	int64_t now_us = env_mono_us(run->env), wake_us;
	struct heap_node *top;

	if (run->phase == BENCH_DONE)
		return;
	create_records(p, now_us);
	if (bench_run_is_loading(run) && o->max_bytes &&
	    (run->sent_bytes >= o->max_bytes || p->n_created == p->created_max))
		bench_run_end_load(run, BENCH_END_MAX_BYTES);
	while ((top = heap_top(&p->due)) && top->key <= now_us) {
		struct producer_link *link = CONTAINER_OF(top, struct producer_link, node);

		heap_remove(&p->due, top);
		if (bench_conn_prepare_send(&link->base.conn))
			send_request(p, link, now_us);
	}
	wake_us = top ? top->key : INT64_MAX;
	if (may_create(p))
		wake_us = i64_min(wake_us, get_next_due_us(p) +
						   i64_min(o->linger_ms * 1000, CREATE_DELAY_US));
	if (wake_us < INT64_MAX)
		run->env->ops->timer_set(run->env, &p->wake, wake_us);
}

static void resume_link(struct app_link *link)
{
	schedule_link(get_producers(link), get_link(link));
	send_due(get_producers(link));
}

/* ---- responses ------------------------------------------------------------------------------- */

static void detach_batch(struct app_batch *b)
{
	list_remove(&b->request_node);
	b->queue->n_in_flight--;
	b->queue->in_response = NULL;
}

static void fail_batch(struct app_producers *p, struct app_batch *b)
{
	struct app_queue *q = b->queue;

	detach_batch(b);
	q->has_failed = true;
	list_remove(&q->node);
	list_push_back(&p->failed, &q->node);
	schedule_link(p, get_link(q->link));
}

void app_producers_retry_failed(struct app_producers *p)
{
	LIST_FOR (q, &p->failed, struct app_queue, node) {
		if (q->n_in_flight)
			continue;
		list_remove(&q->node);
		q->has_failed = q->may_pipeline = false;
		q->unsent = LIST_FIRST(&q->batches, struct app_batch, node);
		offer_queue(p, q);
	}
}

static void complete_batch(struct app_link *link, struct app_batch *b, int64_t now_us)
{
	struct app_producers *p = get_producers(link);
	struct bench_result *r = p->clients.run->result;
	struct app_queue *q = b->queue;
	uint32_t end = b->first_number + (uint32_t)b->n_records;

	for (int32_t i = 0; i < b->n_records; i++)
		bench_histogram_add(&r->ack_latency, now_us - b->due_us[i], 1);
	r->batches += bench_run_is_loading(p->clients.run);
	r->delivery.acknowledged += b->n_records;
	p->n_buffered -= b->n_records;
	if ((int32_t)(end - q->acked_end) > 0)
		q->acked_end = end;
	q->may_pipeline = link == q->link;
	detach_batch(b);
	free_batch(b);
	offer_queue(p, q);
}

static void report_error(struct bench_run *run, const struct app_queue *q,
			 const struct produce_response_partition *part)
{
	int code = part->error_code;
	bool is_too_large = code == KERR_MESSAGE_TOO_LARGE || code == KERR_RECORD_LIST_TOO_LARGE;

	if (code == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER && q->has_failed)
		return; /* a consequence of the earlier failure */
	bench_run_handle_error(run, q->partition, code,
			       is_too_large ? STR("the batch is larger than the topic allows: "
						  "lower --record-size or --batch-size")
					    : part->error_message,
			       q->acked_end != 0);
}

static bool receive_acks(struct app_link *link, const struct buf *frame)
{
	struct app_producers *p = get_producers(link);
	struct bench_run *run = p->clients.run;
	struct list *batches = &get_link(link)->requests[link->first];
	int64_t now_us = env_mono_us(run->env), records = 0, bytes = 0;
	struct produce_response response;

	if (!bench_conn_decode(&link->conn, API_PRODUCE, frame, &run->mem, &response) ||
	    response.n_responses != 1)
		return false;
	run->result->throttled += response.throttle_time_ms > 0;
	/* Apache Kafka does not keep the order of the request. */
	LIST_FOR (b, batches, struct app_batch, request_node)
		b->queue->in_response = b;
	for (int32_t i = 0; i < response.responses->n_partition_responses; i++) {
		const struct produce_response_partition *part =
			&response.responses->partition_responses[i];
		struct app_batch *b = part->index >= 0 && part->index < run->cluster->n_partitions
					      ? get_queue(p, link->client, part->index)->in_response
					      : NULL;

		if (!b)
			break;
		if (part->error_code && part->error_code != KERR_DUPLICATE_SEQUENCE_NUMBER) {
			report_error(run, b->queue, part);
			fail_batch(p, b);
			continue;
		}
		records += b->n_records;
		bytes += b->bytes;
		complete_batch(link, b, now_us);
	}
	if (records)
		bench_run_count_success(run, records, bytes);
	return list_empty(batches);
}

static void abandon_requests(struct app_link *link)
{
	for (int i = 0; i < BENCH_APP_IN_FLIGHT_MAX; i++)
		LIST_FOR (b, &get_link(link)->requests[i], struct app_batch, request_node)
			fail_batch(get_producers(link), b);
}

/* ---- the producers --------------------------------------------------------------------------- */

void app_producers_follow_leaders(struct app_producers *p)
{
	int32_t n_partitions = p->clients.run->cluster->n_partitions;

	for (int32_t i = 0; i < p->n_queues; i++) {
		struct app_queue *q = &p->queues[i];
		struct app_link *old = q->link;

		if (!app_clients_route(&p->clients, i / n_partitions, q->partition, &q->link) ||
		    !old || q->has_failed)
			continue;
		q->may_pipeline = false;
		list_remove(&q->node);
		schedule_link(p, get_link(old));
		offer_queue(p, q);
	}
}

void app_producers_start_schedule(struct app_producers *p)
{
	struct bench_run *run = p->clients.run;
	const struct bench_options *o = run->options;

	p->start_us = (double)run->start_us;
	p->period_us = 1e6 / o->rate;
	p->n_created = 0;
	p->created_max = o->max_bytes ? 1 + o->max_bytes / o->record_bytes : INT64_MAX;
	send_due(p);
}

void app_producers_end_schedule(struct app_producers *p)
{
	create_records(p, p->clients.run->end_us);
	if (p->n_created < p->created_max)
		bench_run_add_unsent(p->clients.run, (double)get_next_due_us(p), p->period_us);
	p->created_max = 0;
}

void app_producers_count_unfinished(struct app_producers *p)
{
	p->clients.run->result->unfinished = p->n_buffered;
	for (int32_t i = 0; i < p->n_queues; i++)
		LIST_FOR (b, &p->queues[i].batches, struct app_batch, node)
			for (int32_t k = 0; k < b->n_records; k++)
				bench_run_add_leftover(p->clients.run, b->due_us[k], 1);
}

static void init_link(struct app_link *base)
{
	struct producer_link *link = get_link(base);

	heap_node_init(&link->node);
	list_init(&link->sendable);
	link->send_us = INT64_MAX;
	for (int i = 0; i < BENCH_APP_IN_FLIGHT_MAX; i++)
		list_init(&link->requests[i]);
	base->clients->run->result->connections++;
}

void app_producers_init(struct app_producers *p, struct bench_run *run)
{
	static const struct app_role role = { sizeof(struct producer_link), init_link, resume_link,
					      receive_acks, abandon_requests };
	const struct bench_options *o = run->options;

	*p = (struct app_producers){
		.n_queues = o->producers * run->cluster->n_partitions,
		.batch_records_max = i32_max(1, (o->batch_bytes - BATCH_HEADER_BYTES) /
							(o->record_bytes + APP_RECORD_OVERHEAD)),
		.buffered_max = i32_min(BUFFER_BYTES / o->record_bytes, BUFFER_RECORDS_MAX),
	};
	app_clients_init(&p->clients, run, &role, o->producers);
	app_encoder_init(&p->encoder, &run->env->prng, o->record_bytes, o->codec);
	list_init(&p->failed);
	heap_init(&p->due);
	timer_init(&p->wake, send_due, p);
	p->queues = mem_alloc(sizeof(*p->queues) * (size_t)p->n_queues);
	for (int32_t i = 0; i < p->n_queues; i++) {
		list_init(&p->queues[i].node);
		list_init(&p->queues[i].batches);
		p->queues[i].partition = i % run->cluster->n_partitions;
	}
}

void app_producers_fini(struct app_producers *p)
{
	for (int32_t i = 0; i < p->n_queues; i++)
		LIST_FOR (b, &p->queues[i].batches, struct app_batch, node)
			free_batch(b);
	mem_free(p->queues);
	timer_clear(p->clients.run->env, &p->wake);
	heap_fini(&p->due);
	app_encoder_fini(&p->encoder);
	app_clients_fini(&p->clients);
}
