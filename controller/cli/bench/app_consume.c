/* app_consume.c - see app_consume.h. */
#include "controller/cli/bench/app_consume.h"

#include "common/wire/kerr.h"
#include "controller/cli/bench/app_records.h"

#define MAX_WAIT_MS 500
#define PARTITION_BYTES (1 << 20)
#define FETCH_BYTES (8 << 20)
#define BACKOFF_US 50000
#define CAUGHT_UP_S 0.1 /* a lag of this much of the load is no backlog */

/* The position of one subscription in one partition. */
struct app_cursor {
	struct list node; /* in one of its link's lists */
	struct app_link *link;
	int64_t offset; /* or LIST_LATEST */
	int32_t partition;
};

struct consumer_link {
	struct app_link base;
	struct list changed, unchanged; /* cursors; the session has the offsets of the second */
	int32_t session_id, session_epoch;
	bool needs_full_fetch;
	int key; /* the API of the request in flight */
	int64_t backoff_end_us;
};

static struct consumer_link *get_link(struct app_link *base)
{
	return CONTAINER_OF(base, struct consumer_link, base);
}

static struct app_consumers *get_consumers(const struct app_link *link)
{
	return CONTAINER_OF(link->clients, struct app_consumers, clients);
}

static int64_t get_subscription(const struct app_link *link)
{
	return link->client / link->clients->run->options->consumers;
}

/* NULL: the partition has moved to another link, or never belonged to this one. */
static struct app_cursor *find_cursor(const struct app_link *link, int32_t partition)
{
	int32_t n = link->clients->run->cluster->n_partitions;
	struct app_cursor *v = get_consumers(link)->cursors + get_subscription(link) * n;

	return partition >= 0 && partition < n && v[partition].link == link ? &v[partition] : NULL;
}

static void mark_changed(struct app_cursor *cursor)
{
	list_remove(&cursor->node);
	list_push_back(&get_link(cursor->link)->changed, &cursor->node);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Lists the changed cursors; for ListOffsets, those without an offset. */
static struct partition_query *build_queries(struct consumer_link *link, int *n)
{
	struct bench_run *run = link->base.clients->run;
	struct str topic = str_of(run->cluster->topic);
	struct partition_query *v;
	size_t n_changed = 0;

	LIST_FOR (cursor, &link->changed, struct app_cursor, node)
		n_changed++;
	arena_reset(&run->mem);
	v = arena_must(&run->mem, sizeof(*v) * n_changed);
	*n = 0;
	LIST_FOR (cursor, &link->changed, struct app_cursor, node)
		if (link->key == API_FETCH || cursor->offset < 0)
			v[(*n)++] =
				(struct partition_query){ topic, cursor->partition, cursor->offset,
							  -1, run->cluster->topic_id };
	return v;
}

static void send_list_offsets(struct consumer_link *link, int64_t now_us)
{
	struct arena *mem = &link->base.clients->run->mem;
	struct partition_query *v;
	int n;

	link->key = API_LIST_OFFSETS;
	v = build_queries(link, &n);
	if (n == 0)
		return;
	app_link_add_request(&link->base, now_us);
	bench_conn_send(&link->base.conn, API_LIST_OFFSETS,
			requests_build_list_offsets(mem, v, n, UP_TO_HIGH_WATERMARK, NULL).in);
}

static void send_fetch(struct consumer_link *link, int64_t now_us)
{
	static const struct fetch_limits limits = { PARTITION_BYTES, FETCH_BYTES, MAX_WAIT_MS,
						    false };
	struct arena *mem = &link->base.clients->run->mem;
	struct fetch_request request;
	struct partition_query *v;
	int n;

	if (link->needs_full_fetch || !link->session_id) {
		link->needs_full_fetch = false;
		link->session_epoch = 0;
		/* Partitions that returned nothing come first, so that none starves. */
		while (!list_empty(&link->unchanged)) {
			struct list *last = link->unchanged.prev;

			list_remove(last);
			list_push_front(&link->changed, last);
		}
	}
	link->key = API_FETCH;
	v = build_queries(link, &n);
	LIST_FOR (cursor, &link->changed, struct app_cursor, node) {
		list_remove(&cursor->node);
		list_push_back(&link->unchanged, &cursor->node);
	}
	request = *(const struct fetch_request *)requests_build_fetch(mem, v, n, limits, NULL).in;
	request.session_id = link->session_id;
	request.session_epoch = link->session_epoch;
	/* The response is not late before the broker's wait has ended. */
	app_link_add_request(&link->base, now_us + (int64_t)MAX_WAIT_MS * 1000);
	bench_conn_send(&link->base.conn, API_FETCH, &request);
}

static void send_request(struct app_link *link)
{
	struct bench_run *run = link->clients->run;
	int64_t now_us = env_mono_us(run->env);

	if (link->n_pending || now_us < get_link(link)->backoff_end_us ||
	    !bench_conn_prepare_send(&link->conn))
		return;
	if (run->phase == BENCH_CONNECT)
		send_list_offsets(get_link(link), now_us);
	else if (run->phase != BENCH_WARMUP || !run->options->backlog_bytes)
		send_fetch(get_link(link), now_us);
}

/* ---- responses ------------------------------------------------------------------------------- */

static void back_off(struct app_link *link)
{
	get_link(link)->backoff_end_us = env_mono_us(link->conn.env) + BACKOFF_US;
}

static void fail_cursor(struct app_cursor *cursor, int code)
{
	struct bench_run *run = cursor->link->clients->run;

	bench_run_handle_error(run, cursor->partition, code, (struct str){ 0 },
			       cursor->offset >= 0);
	if (code == KERR_OFFSET_OUT_OF_RANGE)
		bench_run_fail_partition(
			run, cursor->partition, code,
			STR("retention or a truncation removed records of this run"));
	back_off(cursor->link);
}

static bool receive_offsets(struct app_link *link, const struct buf *frame)
{
	struct list_offsets_response response;

	if (!bench_conn_decode(&link->conn, API_LIST_OFFSETS, frame, &link->clients->run->mem,
			       &response) ||
	    response.n_topics != 1)
		return false;
	for (int32_t i = 0; i < response.topics->n_partitions; i++) {
		const struct list_offsets_response_partition *p = &response.topics->partitions[i];
		struct app_cursor *cursor = find_cursor(link, p->partition_index);

		if (!p->error_code && p->offset < 0)
			return false;
		if (cursor && p->error_code)
			fail_cursor(cursor, p->error_code);
		else if (cursor)
			cursor->offset = p->offset;
	}
	return true;
}

/* False: the batch is corrupt. */
static bool read_batch(const struct app_cursor *cursor, const struct batch *b, int64_t now_us)
{
	struct bench_run *run = cursor->link->clients->run;
	struct bench_result *r = run->result;
	int64_t n_producers = run->options->producers, n_partitions = run->cluster->n_partitions;
	uint32_t *expected = get_consumers(cursor->link)->expected + cursor->partition +
			     get_subscription(cursor->link) * n_producers * n_partitions;
	struct record_walk walk;
	struct app_stamp stamp;
	struct record record;
	struct str plain;

	if (!batch_crc_ok(b) || !bench_unpack_records(&run->stamps, b, &plain))
		return false;
	record_walk_init(&walk, b, (const uint8_t *)plain.at, plain.n);
	while (record_walk_next(&walk, &record)) {
		uint32_t producer;

		if (!app_read_stamp(&record, &stamp))
			continue;
		producer = stamp.source - (uint32_t)run->stamps.run_id;
		if (producer >= n_producers ||
		    !bench_delivery_add_record(&r->delivery, &expected[producer * n_partitions],
					       stamp.number))
			continue;
		bench_histogram_add(&r->latency, now_us - stamp.due_us, 1);
		r->consumed += bench_run_is_loading(run);
	}
	return !walk.bad;
}

static void read_batches(struct app_cursor *cursor, const struct records *set, int64_t now_us)
{
	struct batch b;

	for (int64_t at = 0; bench_view_batch(&b, set->at, set->n, at); at += b.size) {
		if (batch_last_offset(&b) < cursor->offset)
			continue;
		if (b.n_records > 0 && !read_batch(cursor, &b, now_us))
			bench_run_fail_partition(cursor->link->clients->run, cursor->partition,
						 KERR_CORRUPT_MESSAGE,
						 STR("a fetched batch is corrupt"));
		cursor->offset = batch_last_offset(&b) + 1;
		mark_changed(cursor);
	}
}

int64_t app_consumers_count_lag(const struct app_consumers *c)
{
	const struct bench_delivery *d = &c->clients.run->result->delivery;

	return d->acknowledged * c->clients.run->options->subscriptions - d->consumed - d->missing;
}

static void check_backlog(const struct app_consumers *c, int64_t now_us)
{
	struct bench_run *run = c->clients.run;
	const struct bench_options *o = run->options;
	struct bench_result *r = run->result;
	int64_t bytes = r->consumed * o->record_bytes;

	if (run->phase != BENCH_MEASURE || r->drain_us ||
	    bytes / o->subscriptions < o->backlog_bytes ||
	    (double)app_consumers_count_lag(c) > o->rate * o->subscriptions * CAUGHT_UP_S)
		return;
	r->drain_us = i64_max(1, now_us - run->start_us);
	r->drain_bytes = bytes;
}

static bool receive_records(struct consumer_link *link, const struct buf *frame)
{
	struct bench_run *run = link->base.clients->run;
	int64_t now_us = env_mono_us(run->env);
	struct fetch_response response;

	if (!bench_conn_decode(&link->base.conn, API_FETCH, frame, &run->mem, &response))
		return false;
	run->result->throttled += response.throttle_time_ms > 0;
	run->result->fetches += bench_run_is_loading(run);
	if (response.error_code) {
		bench_run_count_error(run, kerr_name(response.error_code), 1);
		link->needs_full_fetch = true;
		back_off(&link->base);
		return true;
	}
	link->session_id = response.session_id;
	link->session_epoch = link->session_epoch % INT32_MAX + 1;
	for (int32_t t = 0; t < response.n_responses; t++) {
		for (int32_t i = 0; i < response.responses[t].n_partitions; i++) {
			const struct fetch_response_partition *p =
				&response.responses[t].partitions[i];
			struct app_cursor *cursor = find_cursor(&link->base, p->partition_index);

			if (cursor && p->error_code)
				fail_cursor(cursor, p->error_code);
			else if (cursor)
				read_batches(cursor, &p->records, now_us);
		}
	}
	if (run->options->backlog_bytes)
		check_backlog(get_consumers(&link->base), now_us);
	return true;
}

static bool receive_response(struct app_link *link, const struct buf *frame)
{
	return get_link(link)->key == API_FETCH ? receive_records(get_link(link), frame)
						: receive_offsets(link, frame);
}

/* ---- the consumers --------------------------------------------------------------------------- */

static void reset_session(struct app_link *link)
{
	get_link(link)->needs_full_fetch = true;
}

void app_consumers_follow_leaders(struct app_consumers *c)
{
	for (int32_t i = 0; i < c->n_cursors; i++) {
		struct app_cursor *cursor = &c->cursors[i];
		struct app_link *old = cursor->link;
		int32_t client = (int32_t)((int64_t)i * c->clients.n / c->n_cursors);

		if (!app_clients_route(&c->clients, client, cursor->partition, &cursor->link))
			continue;
		mark_changed(cursor);
		if (old)
			reset_session(old);
	}
}

const struct app_link *app_consumers_find_unready(const struct app_consumers *c)
{
	for (int32_t i = 0; i < c->n_cursors; i++)
		if (c->cursors[i].offset < 0)
			return c->cursors[i].link;
	return app_clients_find_busy(&c->clients);
}

static void init_link(struct app_link *link)
{
	list_init(&get_link(link)->changed);
	list_init(&get_link(link)->unchanged);
}

void app_consumers_init(struct app_consumers *c, struct bench_run *run)
{
	static const struct app_role role = { sizeof(struct consumer_link), init_link, send_request,
					      receive_response, reset_session };
	const struct bench_options *o = run->options;

	app_clients_init(&c->clients, run, &role, o->subscriptions * o->consumers);
	c->n_cursors = o->subscriptions * run->cluster->n_partitions;
	c->cursors = mem_alloc(sizeof(*c->cursors) * (size_t)c->n_cursors);
	c->expected = mem_alloc(sizeof(*c->expected) * (size_t)c->n_cursors * (size_t)o->producers);
	for (int32_t i = 0; i < c->n_cursors; i++) {
		list_init(&c->cursors[i].node);
		c->cursors[i].offset = LIST_LATEST;
		c->cursors[i].partition = i % run->cluster->n_partitions;
	}
}

void app_consumers_fini(struct app_consumers *c)
{
	app_clients_fini(&c->clients);
	mem_free(c->cursors);
	mem_free(c->expected);
}
