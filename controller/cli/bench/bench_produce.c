/* bench_produce.c - the producer's role: one batch per request, without copying its records.
 *
 * At a fixed rate a batch's latency counts from the time at which it was due, not from the moment
 * at which a stalled client could send it.  Flat out it counts from the first send. */
#include "controller/cli/bench/bench_run.h"

#include "kafka/produce.h"

#define SIZE_BYTES 4
#define HEAD_BYTES 512 /* a request up to its records, with the longest topic name */
#define TAG_BYTES 3    /* the empty tag lists of partition, topic and request */

/* Writes the request up to the batch; the schema's encoder would copy the records. */
static void write_head(struct writer *w, const struct request_header *header, bool is_flexible,
		       const struct bench_run *run, int32_t partition)
{
	request_begin(w, header);
	writer_str(w, (struct str){ 0 }, is_flexible); /* no transactional id */
	writer_u16(w, (uint16_t)run->options->acks);
	writer_u32(w, (uint32_t)run->cli->timeout_ms);
	writer_length32(w, 1, is_flexible);
	writer_str(w, str_of(run->cluster->topic), is_flexible);
	writer_length32(w, 1, is_flexible);
	writer_u32(w, (uint32_t)partition);
	writer_length32(w, (int32_t)run->pool.batch_bytes, is_flexible);
}

static void send_batch(struct bench_stream *s, struct bench_request request)
{
	struct bench_run *run = s->group->run;
	struct bench_lane *lane = request.lane;
	struct request_header header = bench_conn_take_header(&s->conn, API_PRODUCE);
	bool is_flexible = api_flexible(API_PRODUCE, header.api_version);
	bool is_stamped = run->options->mode == BENCH_LATENCY;
	const struct bench_batch *batch = bench_pool_get_batch(
		&run->pool, lane->n_batches + lane->partition, env_machine_wall_ms(run->env));
	uint32_t body_bytes = run->pool.batch_bytes - BATCH_HEADER_BYTES, batch_at, body_at;
	struct span spans[3];
	struct writer w;
	struct buf *own;
	int n = 0;

	writer_init(&w, run->env->bufs, HEAD_BYTES + (is_stamped ? body_bytes : 0));
	write_head(&w, &header, is_flexible, run, lane->partition);
	batch_at = writer_at(&w);
	writer_raw(&w, batch->header, BATCH_HEADER_BYTES);
	body_at = writer_at(&w);
	if (is_stamped)
		writer_raw(&w, batch->buf->at + BATCH_HEADER_BYTES, body_bytes);
	if (is_flexible)
		writer_raw(&w, "\0\0\0", TAG_BYTES);
	own = writer_take(&w);
	writer_fini(&w);
	ASSERT(own);
	request.bytes = own->len + (is_stamped ? 0 : body_bytes);
	if (is_stamped) {
		bench_stamp_batch(own->at + batch_at, run->pool.batch_bytes, run->stamps.run_id,
				  request.due_us);
		spans[n++] =
			(struct span){ .buf = own, .at = SIZE_BYTES, .n = own->len - SIZE_BYTES };
	} else {
		spans[n++] =
			(struct span){ .buf = own, .at = SIZE_BYTES, .n = body_at - SIZE_BYTES };
		spans[n++] = (struct span){ .buf = buf_get(batch->buf),
					    .at = BATCH_HEADER_BYTES,
					    .n = body_bytes };
		if (is_flexible)
			spans[n++] =
				(struct span){ .buf = buf_get(own), .at = body_at, .n = TAG_BYTES };
	}
	run->env->peers->send(s->conn.conn, spans, n);
	run->sent_bytes += request.bytes;
	bench_stream_push_request(s, request);
}

static bool may_send_new(struct bench_run *run, const struct bench_lane *lane)
{
	int64_t max_bytes = run->options->max_bytes;

	if (run->phase == BENCH_FILL)
		return lane->n_batches < run->fill_batches;
	if (bench_run_is_loading(run) && max_bytes && run->sent_bytes >= max_bytes)
		bench_run_end_load(run, BENCH_END_MAX_BYTES);
	return bench_run_is_loading(run);
}

static void send_batches(struct bench_stream *s)
{
	struct bench_run *run = s->group->run;
	int64_t now_us = env_mono_us(run->env);
	struct bench_lane *lane;

	while (s->n_pending < run->options->in_flight &&
	       (lane = bench_stream_take_due_lane(s, now_us))) {
		struct bench_request request = { .lane = lane, .sent_us = now_us };

		if (lane->n_retries > 0) {
			request.due_us = lane->retries_us[0];
			memmove(lane->retries_us, lane->retries_us + 1,
				sizeof(int64_t) * (size_t)--lane->n_retries);
		} else if (may_send_new(run, lane)) {
			if (lane->period_us <= 0)
				lane->due_us = (double)now_us;
			request.due_us = (int64_t)lane->due_us;
			lane->due_us += lane->period_us;
			lane->n_batches++;
		} else {
			continue; /* a retry or the next phase queues the lane again */
		}
		send_batch(s, request);
		bench_lane_enqueue(lane);
	}
}

static void retry_batch(const struct bench_request *request)
{
	struct bench_lane *lane = request->lane;

	lane->retries_us =
		mem_grow(lane->retries_us, sizeof(int64_t) * ((size_t)lane->n_retries + 1));
	lane->retries_us[lane->n_retries++] = request->due_us;
	bench_lane_enqueue(lane);
}

static void complete_batch(struct bench_run *run, const struct bench_request *request)
{
	struct bench_result *r = run->result;
	int64_t us = env_mono_us(run->env) - request->due_us;

	request->lane->has_succeeded = true;
	run->acked_batches++;
	if (run->phase == BENCH_FILL) { /* the timeout is for a cluster that makes no progress */
		timer_after_ms(run->env, &run->phase_end, run->cli->timeout_ms);
	} else if (run->options->mode == BENCH_LATENCY) {
		bench_histogram_add(&r->ack_latency, us, 1);
	} else {
		bench_histogram_add(&r->latency, us, 1);
		bench_run_count_success(run, run->pool.n_records, request->bytes);
	}
}

static bool receive_ack(struct bench_stream *s, const struct buf *frame)
{
	struct bench_run *run = s->group->run;
	const struct produce_response_partition *p;
	struct produce_response response;
	struct bench_request request;

	if (!bench_conn_decode(&s->conn, API_PRODUCE, frame, &run->mem, &response) ||
	    response.n_responses != 1 || response.responses->n_partition_responses != 1)
		return false;
	p = response.responses->partition_responses;
	request = bench_stream_pop_request(s);
	run->result->throttled += response.throttle_time_ms > 0;
	if (p->error_code)
		bench_request_fail(&request, p->error_code, p->error_message);
	else
		complete_batch(run, &request);
	return true;
}

/* With acks=0 there is no response: a batch is complete when the kernel has it. */
static void complete_flushed(struct bench_stream *s)
{
	while (s->n_pending > 0 && s->group->run->phase != BENCH_DONE) {
		struct bench_request request = bench_stream_pop_request(s);

		complete_batch(s->group->run, &request);
	}
}

const struct bench_role bench_producer = { send_batches, receive_ack, retry_batch,
					   complete_flushed };
