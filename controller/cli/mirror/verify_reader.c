/* verify_reader.c - see verify_reader.h. */
#include "controller/cli/mirror/verify_reader.h"

#include "common/wire/kerr.h"
#include "common/wire/marker.h"

#include <stdlib.h>

#define LEADER_FETCH_VERSION 10 /* later ones may redirect to a follower */
#define FETCH_BYTES (4 << 20)
#define FETCH_WAIT_MS 500
#define THROTTLE_MAX_MS 60000
#define EMPTY_FETCHES 3 /* below the end, before the rest counts as compacted away */

/* ---- bounds ---------------------------------------------------------------------------------- */

static bool receive_offset(struct verify_reader *r, const struct kafka_call *call, int64_t *offset)
{
	struct verify_session *c = r->session;
	const struct list_offsets_response *out = call->out;

	if (!verify_session_receive(c, call, 0))
		return false;
	if (out->n_topics != 1 || out->topics->n_partitions != 1)
		return verify_session_check_io(c, ERR_CORRUPT);
	*offset = out->topics->partitions->offset;
	return verify_session_check_code(c, out->topics->partitions->error_code, "DESCRIBE") &&
	       (*offset >= 0 || verify_session_check_code(c, KERR_OFFSET_NOT_AVAILABLE, ""));
}

/* Three requests in one round trip, in an order in which no bound passes the next. */
static bool request_bounds(void *arg)
{
	struct verify_reader *r = arg;
	struct verify_session *c = r->session;
	int64_t *bounds[] = { &r->log.start, &r->log.stable_end, &r->log.end };
	struct partition_query query = { c->topic, r->partition, .leader_epoch = -1 };
	struct kafka_call calls[ARRAY_LEN(bounds)];
	struct list_offsets_response out;

	r->is_ahead = false;
	r->at = r->n_whole = 0;
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
		enum read_limit limit =
			bounds[i] == &r->log.stable_end ? UP_TO_LAST_STABLE : UP_TO_HIGH_WATERMARK;

		query.position = bounds[i] == &r->log.start ? LIST_EARLIEST : LIST_LATEST;
		calls[i] = requests_build_list_offsets(&c->cli.mem, &query, 1, limit, &out);
	}
	if (!verify_session_connect(c, cluster_find_leader(&c->cli, c->topic, r->partition), calls))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
		calls[i].version = calls[0].version;
		if (!verify_session_send(c, &calls[i]))
			return false;
	}
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++)
		if (!receive_offset(r, &calls[i], bounds[i]))
			return false;
	return true;
}

static bool load_bounds(struct verify_log *log)
{
	struct verify_reader *r = CONTAINER_OF(log, struct verify_reader, log);

	return verify_session_retry(r->session, request_bounds, r);
}

/* ---- fetching -------------------------------------------------------------------------------- */

static bool send_fetch(struct verify_reader *r, int64_t offset)
{
	struct verify_session *c = r->session;
	struct partition_query query = { c->topic, r->partition, offset, .leader_epoch = -1 };
	struct fetch_limits limits = { FETCH_BYTES, 0, FETCH_WAIT_MS, offset < r->log.decided_end };
	struct kafka_call call = requests_build_fetch(&c->cli.mem, &query, 1, limits, NULL);
	int32_t broker = r->follower >= 0 ? r->follower
					  : cluster_find_leader(&c->cli, c->topic, r->partition);

	call.version = r->follower >= 0 ? call.version : LEADER_FETCH_VERSION;
	r->is_ahead = verify_session_connect(c, broker, &call) && verify_session_send(c, &call);
	r->ahead_version = call.version;
	r->ahead_offset = offset;
	r->is_ahead_decided = limits.is_read_committed;
	return r->is_ahead;
}

/* Sets r->data, whose error code is then 0, OFFSET_OUT_OF_RANGE or CORRUPT_MESSAGE. */
static bool receive_fetch(struct verify_reader *r, bool *is_throttled)
{
	struct verify_session *c = r->session;
	struct fetch_response out;
	struct kafka_call call = requests_make_call(API_FETCH, r->ahead_version, NULL, &out);
	int code;

	r->is_ahead = false;
	r->is_decided = r->is_ahead_decided;
	if (!verify_session_receive(c, &call, FETCH_WAIT_MS) ||
	    !verify_session_check_code(c, out.error_code, "READ"))
		return false;
	cli_sleep_ms(i64_min(i64_max(out.throttle_time_ms, 0), THROTTLE_MAX_MS));
	if (out.n_responses != 1 || out.responses->n_partitions != 1) {
		*is_throttled = out.throttle_time_ms > 0;
		return *is_throttled || verify_session_check_io(c, ERR_CORRUPT);
	}
	r->data = *out.responses->partitions;
	code = r->data.error_code;
	*is_throttled = out.throttle_time_ms > 0 && !code && r->data.records.n <= 0;
	/* A follower may only be behind, which is no difference. */
	return (code == KERR_OFFSET_OUT_OF_RANGE && r->follower < 0) ||
	       code == KERR_CORRUPT_MESSAGE || verify_session_check_code(c, code, "READ");
}

/* A new leader may not have made the offset readable yet, which is worth a retry. */
static bool fetch_records(void *arg)
{
	struct verify_reader *r = arg;
	int64_t offset = r->log.position, readable_end;
	bool is_throttled;

	do {
		bool is_sent = r->is_ahead && r->ahead_offset == offset &&
			       r->is_ahead_decided == (offset < r->log.decided_end);

		arena_reset(&r->session->cli.mem);
		if ((!is_sent && !send_fetch(r, offset)) || !receive_fetch(r, &is_throttled))
			return false;
	} while (is_throttled);
	readable_end = r->is_decided ? r->data.last_stable_offset : r->data.high_watermark;
	return r->data.error_code || r->data.records.n > 0 || offset < readable_end ||
	       verify_session_check_code(r->session, KERR_OFFSET_NOT_AVAILABLE, "");
}

static int compare_first_offsets(const void *a, const void *b)
{
	const struct fetch_response_aborted_transaction *x = a, *y = b;

	return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

/* Finds the whole batches, and requests the ones after them.  False: there is none to read. */
static bool take_records(struct verify_reader *r)
{
	struct records records = r->data.records;
	int64_t next = r->log.position;
	struct batch b;

	while (batch_view(&b, records.at + r->n_whole, records.n - r->n_whole) == BATCH_OK &&
	       b.size <= records.n - r->n_whole) {
		r->n_whole += b.size;
		next = i64_max(next, batch_last_offset(&b) + 1);
	}
	if (r->data.n_aborted_transactions > 0)
		qsort(r->data.aborted_transactions, (size_t)r->data.n_aborted_transactions,
		      sizeof(*r->data.aborted_transactions), compare_first_offsets);
	r->next_aborted = 0;
	map_fini(&r->aborting);
	map_init(&r->aborting, 0);
	r->log.stable_end = i64_max(r->log.stable_end, r->data.last_stable_offset);
	if (r->on_fetched)
		r->on_fetched(r->arg, &r->log, r->n_whole);
	if (next > r->log.position && next < r->log.read_end)
		(void)send_fetch(r, next); /* after a failure it is sent again when it is due */
	return next > r->log.position;
}

/* Returns VERIFY_READ_BATCH when the response has batches. */
static enum verify_read fetch_more(struct verify_reader *r)
{
	int64_t deadline_ms = cli_now_ms() + r->empty_wait_ms;
	struct verify_log *log = &r->log;

	r->at = r->n_whole = 0;
	for (int n_empty = 0; log->position < log->read_end;) {
		if (!verify_session_retry(r->session, fetch_records, r))
			return VERIFY_READ_FAILED;
		if (r->data.error_code == KERR_OFFSET_OUT_OF_RANGE) {
			if (!load_bounds(log))
				return VERIFY_READ_FAILED;
			if (log->start > log->position)
				return VERIFY_READ_TRIMMED;
		} else if (r->data.error_code || r->data.records.n > 0) {
			return !r->data.error_code && take_records(r) ? VERIFY_READ_BATCH
								      : VERIFY_READ_DAMAGED;
		}
		if (++n_empty < EMPTY_FETCHES)
			continue;
		n_empty = 0;
		if (!r->data.error_code && cli_now_ms() < deadline_ms) {
			cli_sleep_ms(FETCH_WAIT_MS);
			continue;
		}
		r->has_skipped |= !r->data.error_code;
		log->position = r->is_decided ? log->decided_end : log->read_end;
	}
	return VERIFY_READ_END;
}

/* ---- batches --------------------------------------------------------------------------------- */

/* Decides as a read_committed consumer does. */
static bool is_batch_aborted(struct verify_reader *r, const struct batch *b)
{
	const struct fetch_response_aborted_transaction *all = r->data.aborted_transactions;
	struct marker marker;

	for (; r->next_aborted < r->data.n_aborted_transactions &&
	       all[r->next_aborted].first_offset <= batch_last_offset(b);
	     r->next_aborted++)
		map_put(&r->aborting, (uint64_t)all[r->next_aborted].producer_id, r);
	if (!(b->attributes & BATCH_CONTROL))
		return (b->attributes & BATCH_TRANSACTIONAL) &&
		       map_find(&r->aborting, (uint64_t)b->producer_id);
	if (marker_read(b, &marker) && !marker.is_commit)
		map_remove(&r->aborting, (uint64_t)b->producer_id);
	return false;
}

static enum verify_read read_batch(struct verify_log *log)
{
	struct verify_reader *r = CONTAINER_OF(log, struct verify_reader, log);
	bool is_new = r->at == r->n_whole || log->position != r->position ||
		      (log->position < log->decided_end && !r->is_decided);
	enum verify_read read = is_new ? fetch_more(r) : VERIFY_READ_BATCH;
	struct batch *b = &log->batch;

	if (read != VERIFY_READ_BATCH)
		return read;
	do { /* a response may begin with older batches, and take_records saw a newer one */
		ASSERT(batch_view(b, r->data.records.at + r->at, r->n_whole - r->at) == BATCH_OK);
		r->at += b->size;
		log->is_aborted = is_batch_aborted(r, b);
	} while (is_new && batch_last_offset(b) < log->position);
	if (!is_new && b->base_offset < log->position)
		return VERIFY_READ_DAMAGED;
	if (b->base_offset >= log->read_end) {
		r->at = r->n_whole;
		return VERIFY_READ_END;
	}
	r->position = log->position = batch_last_offset(b) + 1;
	return VERIFY_READ_BATCH;
}

void verify_reader_init(struct verify_reader *r, struct verify_session *session, int32_t partition)
{
	*r = (struct verify_reader){ .log = { .load_bounds = load_bounds,
					      .read_batch = read_batch },
				     .session = session,
				     .partition = partition,
				     .follower = ROUTES_NO_BROKER };
	map_init(&r->aborting, 0);
}

void verify_reader_fini(struct verify_reader *r)
{
	map_fini(&r->aborting);
}
