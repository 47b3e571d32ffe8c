/* bench_fetch.c - the consumer's role: one request in flight, for all lanes that are due.
 *
 * A consume run reads only the batch headers, and returns to the start of a partition at its end.
 * At a fixed rate each fetch is due when the records of the previous one are used up.  A latency
 * run waits at the end, and reads the time at which each batch was due from its first record. */
#include "controller/cli/bench/bench_run.h"

#include "common/wire/kerr.h"

#define MAX_WAIT_MS 100
#define LATENCY_FETCH_BYTES (1 << 20)

static const struct bench_request *get_request(const struct bench_stream *s, int32_t i)
{
	return &s->ring[(s->first + i) % s->capacity];
}

/* ListOffsets names only the lanes that have no offset. */
static struct kafka_call build_request(const struct bench_stream *s)
{
	struct bench_run *run = s->group->run;
	struct partition_query *v = arena_must(&run->mem, sizeof(*v) * (size_t)s->n_pending);
	int32_t max_bytes = run->options->mode == BENCH_LATENCY ? LATENCY_FETCH_BYTES
								: run->options->batch_bytes;
	struct fetch_limits limits = { max_bytes, max_bytes, MAX_WAIT_MS, false };
	struct str topic = str_of(run->cluster->topic);
	int n = 0;

	for (int32_t i = 0; i < s->n_pending; i++) {
		const struct bench_lane *lane = get_request(s, i)->lane;

		if (s->fetch_key == API_FETCH || lane->offset < 0)
			v[n++] = (struct partition_query){ topic, lane->partition, lane->offset,
							   .leader_epoch = -1 };
	}
	if (s->fetch_key == API_FETCH)
		return requests_build_fetch(&run->mem, v, n, limits, NULL);
	return requests_build_list_offsets(&run->mem, v, n, UP_TO_HIGH_WATERMARK, NULL);
}

static bool may_send(const struct bench_run *run, const struct bench_lane *lane)
{
	if (run->phase == BENCH_DRAIN)
		return lane->has_failed || run->options->mode == BENCH_LATENCY;
	return lane->offset < 0 || bench_run_is_loading(run);
}

static void send_request(struct bench_stream *s)
{
	struct bench_run *run = s->group->run;
	int64_t now_us = env_mono_us(run->env), due_us;
	struct bench_lane *lane;

	if (s->n_pending > 0)
		return;
	s->fetch_key = API_FETCH;
	while ((lane = bench_stream_take_due_lane(s, now_us))) {
		if (!may_send(run, lane))
			continue; /* the next phase queues the lane again */
		if (run->options->rate <= 0 && !lane->has_failed && lane->offset >= 0)
			due_us = now_us; /* flat out, waiting for its turn is not latency */
		else
			due_us = (int64_t)lane->due_us;
		lane->is_busy = true;
		if (lane->offset < 0)
			s->fetch_key = API_LIST_OFFSETS;
		bench_stream_push_request(s, (struct bench_request){ lane, due_us, now_us, 0 });
	}
	arena_reset(&run->mem);
	if (s->n_pending > 0)
		bench_conn_send(&s->conn, s->fetch_key, build_request(s).in);
}

/* A lane that has moved may be the only work of its new stream. */
static void release_lane(struct bench_stream *s, struct bench_lane *lane)
{
	lane->is_busy = false;
	bench_lane_enqueue(lane);
	if (lane->stream != s)
		timer_after_ms(s->conn.env, &lane->stream->wake, 0);
}

static void retry_lane(const struct bench_request *request)
{
	request->lane->has_failed = true;
	release_lane(request->lane->stream, request->lane);
}

/* Brokers usually keep the order of the request, so the search begins at the last match. */
static const struct bench_request *find_request(const struct bench_stream *s, int32_t partition,
						int32_t *at)
{
	for (int32_t i = 0; i < s->n_pending; i++, *at = (*at + 1) % s->n_pending)
		if (get_request(s, *at)->lane->partition == partition)
			return get_request(s, *at);
	return NULL;
}

static bool receive_offsets(struct bench_stream *s, const struct buf *frame)
{
	struct list_offsets_response response;
	int32_t at = 0;

	if (!bench_conn_decode(&s->conn, API_LIST_OFFSETS, frame, &s->group->run->mem, &response) ||
	    response.n_topics != 1)
		return false;
	for (int32_t i = 0; i < response.topics->n_partitions; i++) {
		const struct list_offsets_response_partition *p = &response.topics->partitions[i];
		const struct bench_request *request = find_request(s, p->partition_index, &at);

		if (!request || (!p->error_code && p->offset < 0))
			return false;
		if (p->error_code)
			bench_request_fail(request, p->error_code, (struct str){ 0 });
		else
			request->lane->offset = p->offset;
	}
	return true;
}

struct fetched {
	int64_t records, bytes;
};

static void measure_batch(struct bench_run *run, const struct batch *b, int64_t now_us)
{
	int64_t due_us;

	if (!bench_read_stamp(&run->stamps, b, &due_us))
		return;
	run->consumed_batches++;
	bench_histogram_add(&run->result->latency, now_us - due_us, 1);
	bench_run_count_success(run, b->n_records, b->size);
}

/* The last batch of a response may be cut off. */
static struct fetched read_batches(struct bench_run *run, struct bench_lane *lane,
				   const struct records *set, int64_t now_us)
{
	struct fetched got = { 0 };
	struct batch b;

	while (bench_view_batch(&b, set->at, set->n, got.bytes)) {
		lane->offset = batch_last_offset(&b) + 1;
		got.bytes += b.size;
		if (b.attributes & BATCH_CONTROL)
			continue;
		got.records += b.n_records;
		if (run->options->mode == BENCH_LATENCY)
			measure_batch(run, &b, now_us);
	}
	return got;
}

static void schedule_lane(struct bench_run *run, struct bench_lane *lane,
			  const struct fetch_response_partition *p, struct fetched got,
			  int64_t now_us)
{
	const struct bench_options *o = run->options;
	bool is_at_end = lane->offset >= p->high_watermark;

	if (o->mode == BENCH_CONSUME && is_at_end)
		lane->offset = p->log_start_offset >= 0 ? p->log_start_offset : LIST_EARLIEST;
	if (got.bytes == 0 && !is_at_end)
		return; /* the response was full; this lane is first in the next request */
	if (o->mode == BENCH_CONSUME && o->rate > 0 && got.bytes > 0) {
		lane->period_us = 1e6 * (double)got.records * run->consumers.n_lanes / o->rate;
		lane->due_us += lane->period_us;
	} else {
		lane->due_us = (double)now_us;
	}
}

static bool receive_records(struct bench_stream *s, const struct buf *frame)
{
	struct bench_run *run = s->group->run;
	int64_t now_us = env_mono_us(run->env), due_us = now_us;
	struct fetch_response response;
	struct fetched all = { 0 };
	int32_t at = 0;

	if (!bench_conn_decode(&s->conn, API_FETCH, frame, &run->mem, &response))
		return false;
	run->result->throttled += response.throttle_time_ms > 0;
	for (int32_t i = 0; response.error_code && i < s->n_pending; i++)
		bench_request_fail(get_request(s, i), response.error_code, (struct str){ 0 });
	for (int32_t i = 0; response.n_responses == 1 && i < response.responses->n_partitions;
	     i++) {
		const struct fetch_response_partition *p = &response.responses->partitions[i];
		const struct bench_request *request = find_request(s, p->partition_index, &at);
		struct fetched got;

		if (!request)
			return false;
		if (p->error_code == KERR_OFFSET_OUT_OF_RANGE)
			request->lane->offset =
				run->options->mode == BENCH_LATENCY ? LIST_LATEST : LIST_EARLIEST;
		if (p->error_code) {
			bench_request_fail(request, p->error_code, (struct str){ 0 });
			continue;
		}
		request->lane->has_succeeded = true;
		request->lane->has_failed = false;
		got = read_batches(run, request->lane, &p->records, now_us);
		schedule_lane(run, request->lane, p, got, now_us);
		all = (struct fetched){ all.records + got.records, all.bytes + got.bytes };
		if (got.bytes > 0)
			due_us = i64_min(due_us, request->due_us);
	}
	if (run->options->mode == BENCH_CONSUME && all.bytes > 0) {
		bench_histogram_add(&run->result->latency, now_us - due_us, 1);
		bench_run_count_success(run, all.records, all.bytes);
	}
	return true;
}

static bool receive_response(struct bench_stream *s, const struct buf *frame)
{
	if (!(s->fetch_key == API_FETCH ? receive_records(s, frame) : receive_offsets(s, frame)))
		return false;
	while (s->n_pending > 0)
		release_lane(s, bench_stream_pop_request(s).lane);
	return true;
}

const struct bench_role bench_consumer = { send_request, receive_response, retry_lane, NULL };
