/* Fetch(1).  Phase 1 finds out what is asked (fetch_plan.c: the request and its session) and sends
 * each shard the partitions it owns (serve/read.c).  Phase 2 ends when enough came back, at the
 * deadline, or when another request waits behind this one: what is still out is called back, reads
 * beyond max_bytes are shortened (read_limit.c), and the reply is spliced out of the segments.
 * A reply that would be empty only because its records are cold waits for them first.
 *
 * The calls of a sparse fetch return at once.  It waits on its session instead, and sends a call
 * again when a notice names one of that shard's partitions. */
#include "broker/api/data/fetch.h"

#include "broker/api/data/fetch_plan.h"
#include "broker/api/data/leader_hints.h"
#include "broker/client/quota/charge.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/serve/read.h"
#include "broker/api/handlers.h"
#include "common/wire/marker.h"
#include "kafka/fetch.h"

#define READ_COMMITTED 1          /* isolation_level */
#define RELOAD_ROUNDS 2           /* while one span is loaded, another may be evicted */
#define DISK_WAIT_MS 10000        /* well below the request timeouts of clients */
#define FOLLOWER_DISK_WAIT_MS 100 /* a follower takes a late response for a silent leader */

struct fetch_work {
	struct req *q;
	struct fetch_plan plan;
	struct read_call *calls; /* by shard */
	int32_t n_out;           /* calls and cancels under way, and one for phase 1 */
	int32_t n_calls;
	int32_t n_reloads;
	int64_t reloading_since_us; /* 0: nothing was evicted */
	bool is_finishing, is_late, is_granted;
	bool may_wait_for_disk, is_disk_overdue;
	int64_t min_bytes, max_bytes;
	struct timer deadline;
};

static void route(struct req *, struct fetch_work *);
static void send_call(struct req *, struct read_call *);
static void call_done(struct call *);
static void cancelled(struct read_call *);
static void look(struct req *);
static void finish(struct req *);
static void on_deadline(void *arg);
static void on_release(struct req *);
static bool start_shortening(struct req *);
static void on_shortened(struct call *);
static void hurry_fetch(struct req *);
static bool start_disk_wait(struct req *);
static bool start_reloading(struct req *);
static void fill(struct req *);
static void fill_partition(struct req *, const struct fetch_slot *,
			   struct fetch_response_partition *);
static void fill_aborted(struct req *, const struct read_op *, struct fetch_response_partition *);

/* The deadline is set before the calls go out: one to our own shard may end the request at once. */
enum api_ret handle_fetch(struct req *q)
{
	const struct fetch_request *in = q->in;
	struct fetch_response *out = q->out;
	struct fetch_work *w = q->work = ARENA_NEW(q, struct fetch_work, 1);

	out->error_code = (int16_t)fetch_plan_open(&w->plan, q);
	w->q = q;
	q->timing.is_local = true;
	q->timing.is_from_follower = w->plan.replica >= 0;
	q->timing.idle_max_us = (int64_t)in->max_wait_ms * 1000;
	metric_add(&q->shard->counts.follower_fetches, w->plan.replica >= 0);
	if (q->client && w->plan.session)
		q->client->fetch_session_id = w->plan.session->id;
	if (out->error_code != KERR_NONE)
		return API_DONE;
	q->hurry = hurry_fetch;
	w->may_wait_for_disk = w->plan.replica < 0 || in->max_wait_ms <= 0;
	q->release = on_release;
	timer_init(&w->deadline, on_deadline, q);
	w->n_out = 1;
	w->max_bytes = i64_min(in->max_bytes, q->shard->broker->conf->fetch_bytes_max);
	if (!charge_fetch(q, &w->max_bytes))
		fetch_plan_skip(&w->plan);
	w->min_bytes = i64_min(in->min_bytes, i64_max(w->max_bytes, 1));
	out->session_id = w->plan.session_id;
	route(q, w);
	w->is_finishing = w->plan.is_sparse && in->max_wait_ms <= 0;
	if (in->max_wait_ms > 0 && (w->n_calls > 0 || w->plan.is_sparse))
		timer_after_ms(q->shard->env, &w->deadline, w->plan.wait_ms);
	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		struct read_call *c = &w->calls[i];
		c->may_wait = c->may_wait && !w->is_finishing;
		if (c->n > 0 && c->is_only)
			client_note_owner(q, c->call.to);
		if (c->n > 0 && c->is_only && c->call.to != q->shard)
			fetch_plan_owes(&w->plan); /* until the connection has moved there */
		if (c->n > 0)
			send_call(q, c);
		else
			c->stage = READ_AGAIN;
	}
	w->n_out--;
	look(q);
	return q->state == REQ_DONE ? API_DONE : API_WAIT;
}

void fetch_pack_session(struct client *c)
{
	c->moving_session =
		fetch_session_detach(c->home->shard->api->sessions, c->fetch_session_id);
}

void fetch_unpack_session(struct client *c)
{
	struct shard *s = c->home->shard;

	if (c->moving_session)
		fetch_session_attach(s->api->sessions, c->moving_session, env_mono_ms(s->env));
	c->moving_session = NULL;
}

/* ---- phase 1 --------------------------------------------------------------------------------- */

static void add_op(struct req *q, struct read_call *c, struct fetch_slot *s)
{
	const struct fetch_work *w = q->work;

	s->op = ARENA_NEW(q, struct read_op, 1);
	*s->op = (struct read_op){ .topic_id = s->topic_id,
				   .partition = s->ask.partition,
				   .leader_epoch = s->ask.current_leader_epoch,
				   .last_fetched_epoch = s->ask.last_fetched_epoch,
				   .max_bytes = s->ask.max_bytes,
				   .offset = s->ask.fetch_offset,
				   .log_start_of_follower = s->ask.log_start,
				   .producers_from = s->ask.producers_from,
				   .stream_token = s->ask.stream_token,
				   .is_full = s->ask.is_full,
				   .is_probe = s->ask.is_probe,
				   .predates_loss = s->ask.predates_loss,
				   .was_compacted = s->ask.was_compacted,
				   .wants_news = s->member && w->plan.replica >= 0,
				   .told_high_watermark =
					   s->member ? s->member->sent_high_watermark : -1,
				   .told_log_start = s->member ? s->member->sent_log_start : -1 };
	CALL_ADD(c, s->op);
}

/* Has the slot read by the next call to its shard, and returns that shard's bit. */
static uint64_t route_slot(struct req *q, struct fetch_slot *s)
{
	struct fetch_work *w = q->work;
	int owner;

	if (s->error != KERR_NONE) {
		w->is_late = true; /* an error is answered at once */
		return 0;
	}
	owner = broker_shard(q->shard->broker, s->topic_id, s->ask.partition)->id;
	if (!s->op)
		add_op(q, &w->calls[owner], s);
	s->op->woken = READ_MOVED;
	return UINT64_C(1) << owner;
}

static int32_t *list_nearby_brokers(struct req *q, struct str rack, int32_t *n)
{
	int32_t *ids = ARENA_NEW(q, int32_t, q->image->n_brokers);

	for (int32_t i = 0; i < q->image->n_brokers; i++) {
		const struct image_broker *b = q->image->brokers[i];

		if (str_eq(b->rack, rack) && api_endpoint(q, b))
			ids[(*n)++] = b->id;
	}
	return ids;
}

static void route(struct req *q, struct fetch_work *w)
{
	const struct fetch_request *in = q->in;
	struct broker *b = q->shard->broker;
	bool is_consumer = w->plan.replica < 0;
	bool may_redirect =
		is_consumer && in->rack_id.n > 0 && b->conf->replica_selector.n > 0 && q->image;
	int32_t n_nearby = 0;
	int32_t *nearby = may_redirect ? list_nearby_brokers(q, in->rack_id, &n_nearby) : NULL;

	w->calls = ARENA_NEW(q, struct read_call, b->n_shards);
	for (int32_t i = 0; i < w->plan.n; i++)
		(void)route_slot(q, &w->plan.slots[i]);
	for (int i = 0; i < b->n_shards; i++)
		w->n_calls += w->calls[i].n > 0;
	for (int i = 0; i < b->n_shards; i++) {
		struct read_call *c = &w->calls[i];
		c->call = (struct call){ .from = q->shard, .to = b->shards[i], .done = call_done };
		c->cancelled = cancelled;
		c->subscribes = w->plan.unseen_ms > 0;
		c->is_sparse = w->plan.is_sparse;
		c->is_tailing = w->plan.is_incremental;
		c->arg = q;
		c->replica = w->plan.replica;
		c->replica_epoch = w->plan.replica_epoch;
		c->unseen_ms = w->plan.unseen_ms;
		c->any_replica = is_consumer && q->head.api_version >= 11;
		c->follows_redirects = may_redirect;
		c->nearby = nearby;
		c->n_nearby = n_nearby;
		c->committed_only = is_consumer && in->isolation_level == READ_COMMITTED;
		c->may_wait = in->max_wait_ms > 0 && !w->is_late && !c->is_sparse;
		c->ends_soon = in->max_wait_ms <= HW_NEWS_MS;
		c->is_only = w->n_calls == 1 && !c->is_sparse;
		c->bytes_max = w->max_bytes;
		/* With several shards nobody but us sees the sum: each comes back with its first
		 * bytes. */
		c->threshold = w->n_calls > 1 ? i64_min(1, w->min_bytes) : w->min_bytes;
	}
}

static void send_call(struct req *q, struct read_call *c)
{
	struct fetch_work *w = q->work;

	w->n_out++;
	read_call_send(c);
}

/* ---- phase 2 --------------------------------------------------------------------------------- */

static void call_done(struct call *call)
{
	struct read_call *c = CONTAINER_OF(call, struct read_call, call);
	struct req *q = c->arg;
	struct fetch_work *w = q->work;

	read_call_home(c);
	w->n_out--;
	look(q);
}

static void cancelled(struct read_call *c)
{
	struct req *q = c->arg;
	struct fetch_work *w = q->work;

	w->n_out--;
	look(q);
}

static bool has_enough(const struct fetch_work *w)
{
	int64_t bytes = 0;

	for (int i = 0; i < w->q->shard->broker->n_shards; i++) {
		if (w->calls[i].found == READ_URGENT)
			return true;
		bytes += w->calls[i].bytes_home;
	}
	return w->is_finishing || w->is_late || bytes >= w->min_bytes;
}

static void read_due_partitions(struct req *q)
{
	struct fetch_work *w = q->work;
	uint64_t shards = 0;
	struct fetch_slot *s;

	while ((s = fetch_plan_take_due(&w->plan, q)))
		shards |= route_slot(q, s);
	w->n_out++; /* our own shard returns inside the call */
	for (; shards; shards &= shards - 1)
		send_call(q, &w->calls[__builtin_ctzll(shards)]);
	w->n_out--;
}

/* Records that come within HW_NEWS_MS carry the news along. */
static void shorten_wait_for_news(struct fetch_work *w)
{
	struct env *env = w->q->shard->env;

	if (w->deadline.at_us <= env_mono_us(env) + HW_NEWS_MS * 1000)
		return;
	for (int32_t i = 0; i < w->plan.n; i++) {
		const struct read_op *op = w->plan.slots[i].op;

		if (op && read_op_has_news(op, op->high_watermark, op->log_start)) {
			timer_after_ms(env, &w->deadline, HW_NEWS_MS);
			return;
		}
	}
}

/* Ops may change only while their call is at home, so this waits for all calls. */
static void continue_sparse_fetch(struct req *q)
{
	struct fetch_work *w = q->work;
	struct fetch_session *session = w->plan.session;

	w->is_late |= session->round != w->plan.round;
	if (w->n_out == 0 && !has_enough(w))
		read_due_partitions(q);
	if (w->n_out > 0)
		return;
	if (has_enough(w)) {
		finish(q);
		return;
	}
	session->waiter = q;
	if (w->plan.replica >= 0)
		shorten_wait_for_news(w);
}

void fetch_take_notice(const struct read_notice *notice)
{
	struct fetch_changes *changes = fetch_sessions_get_changes(notice->to->api->sessions);
	struct req *q;

	for (int32_t i = 0; i < notice->n; i++)
		fetch_changes_note(changes, notice->keys[i], notice->is_for_followers[i]);
	while ((q = fetch_changes_pop_waiter(changes)))
		continue_sparse_fetch(q);
}

/* Is it enough?  Otherwise calls that came back with too little go out again and wait for more. */
static void continue_whole_fetch(struct req *q)
{
	struct fetch_work *w = q->work;
	int64_t bytes = 0;
	bool urgent = w->is_late || w->n_calls == 0;

	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		struct read_call *c = &w->calls[i];
		bytes += c->bytes_home; /* also of a call that is out again */
		if (c->n > 0 && c->trip == READ_HOME)
			urgent |= c->found == READ_URGENT || !c->may_wait;
	}
	if (w->is_finishing || urgent || bytes >= w->min_bytes) {
		finish(q);
		return;
	}
	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		struct read_call *c = &w->calls[i];
		if (c->n == 0 || c->trip != READ_HOME || c->bytes < c->threshold)
			continue;
		c->threshold = c->bytes + 1;
		send_call(q, c);
		return; /* its answer looks again */
	}
}

static void look(struct req *q)
{
	const struct fetch_work *w = q->work;

	if (w->plan.is_sparse)
		continue_sparse_fetch(q);
	else
		continue_whole_fetch(q);
}

/* Names the partition that was cold last, or else one with records. */
static void note_delays(struct req *q)
{
	const struct fetch_work *w = q->work;

	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		const struct read_call *c = &w->calls[i];
		const struct read_op *op = c->last_cold ? c->last_cold : c->ops;
		int64_t us = c->disk_wait_us;

		while (!c->last_cold && op && op->data.n == 0)
			op = op->next;
		if (c->cold_since_us)
			us += env_mono_us(q->shard->env) - c->cold_since_us;
		if (op)
			request_time_note_partition(
				&q->timing,
				(struct partition_delay){ op->topic_id, op->partition, -1, us, 0 });
	}
	if (w->reloading_since_us)
		q->timing.last.disk_us += env_mono_us(q->shard->env) - w->reloading_since_us;
}

/* Calls in what is out, the own shard's last: that one may end the request before it returns. */
static void finish(struct req *q)
{
	struct fetch_work *w = q->work;
	struct read_call *own = NULL;

	w->is_finishing = true;
	if (w->plan.is_sparse)
		w->plan.session->waiter = NULL;
	/* The response may wait for a slow reader long after the request is done. */
	timer_clear(q->shard->env, &w->deadline);
	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		struct read_call *c = &w->calls[i];
		if (c->n == 0 || c->trip != READ_OUT || c->is_sparse)
			continue;
		w->n_out++;
		if (c->call.to == q->shard)
			own = c;
		else
			read_call_cancel(c);
	}
	if (own) {
		read_call_cancel(own);
		return;
	}
	if (w->n_out > 0 || start_disk_wait(q) || start_shortening(q) || start_reloading(q))
		return;
	note_delays(q);
	fill(q);
	req_done(q);
}

static void hurry_fetch(struct req *q)
{
	struct fetch_work *w = q->work;

	w->may_wait_for_disk = false;
	finish(q);
}

static void on_deadline(void *arg)
{
	struct req *q = arg;
	struct fetch_work *w = q->work;

	w->is_disk_overdue = w->calls[0].waits_for_disk && w->plan.replica < 0;
	finish(q);
}

/* Runs when the reply has left, or the client has: drops the files and the pin of the session. */
static void on_release(struct req *q)
{
	struct fetch_work *w = q->work;

	for (int i = 0; i < q->shard->broker->n_shards; i++)
		for (struct read_op *op = w->calls[i].ops; op; op = op->next)
			read_op_release(op);
	fetch_plan_close(&w->plan);
}

/* ---- max_bytes ------------------------------------------------------------------------------- */

static bool has_excess(const struct read_call *c)
{
	for (const struct read_op *op = c->ops; op; op = op->next)
		if (op->granted < op->data.n)
			return true;
	return false;
}

/* Each shard has read as if it had all of max_bytes.  True: some are shortening their reads. */
static bool start_shortening(struct req *q)
{
	struct fetch_work *w = q->work;
	struct read_budget budget = { .left = w->max_bytes };
	bool fits = true;

	if (w->is_granted)
		return false;
	w->is_granted = true;
	for (int32_t i = 0; i < w->plan.n; i++) {
		struct read_op *op = w->plan.slots[i].op;
		if (!op || !op->has_more || op->is_cold)
			continue;
		op->granted = read_budget_take(&budget, op);
		fits &= op->granted == op->data.n;
	}
	if (fits)
		return false;
	w->n_out++; /* our own shard returns inside the call */
	for (int i = 0; i < q->shard->broker->n_shards; i++)
		if (has_excess(&w->calls[i])) {
			w->n_out++;
			read_call_shorten(&w->calls[i], on_shortened);
		}
	return --w->n_out > 0;
}

static void on_shortened(struct call *call)
{
	struct req *q = CONTAINER_OF(call, struct read_call, call)->arg;
	struct fetch_work *w = q->work;

	if (--w->n_out == 0)
		finish(q);
}

/* ---- cold files ------------------------------------------------------------------------------ */

static bool has_only_cold_records(const struct fetch_work *w)
{
	bool has_cold = false;

	for (int i = 0; i < w->q->shard->broker->n_shards; i++) {
		if (w->calls[i].bytes_home > 0 || w->calls[i].found == READ_URGENT)
			return false;
		has_cold |= w->calls[i].cold_since_us != 0;
	}
	return has_cold;
}

/* A session leaves out the partitions whose records its consumer is processing, so a long wait for
 * the store would delay those.  An error of the store is due now, too. */
static bool must_not_wait_for_store(const struct fetch_work *w)
{
	bool is_polling = w->plan.session && w->plan.wait_ms > 0;

	for (int32_t i = 0; i < w->plan.n; i++) {
		const struct read_op *op = w->plan.slots[i].op;

		if (op && op->is_remote && (is_polling || op->error != KERR_NONE))
			return true;
	}
	return false;
}

/* Once, with all calls at home: the request becomes a long poll for the first records of any
 * partition.  True: it may have ended already. */
static bool start_disk_wait(struct req *q)
{
	struct fetch_work *w = q->work;
	bool must_wait = w->may_wait_for_disk && !w->is_late && has_only_cold_records(w);

	w->may_wait_for_disk = false;
	if (!must_wait || must_not_wait_for_store(w))
		return false;
	w->is_finishing = false;
	w->min_bytes = w->n_out = 1;
	timer_after_ms(q->shard->env, &w->deadline,
		       w->plan.replica < 0 ? DISK_WAIT_MS : FOLLOWER_DISK_WAIT_MS);
	for (int i = 0; i < q->shard->broker->n_shards; i++) {
		w->calls[i].may_wait = !w->plan.is_sparse;
		w->calls[i].waits_for_disk = true;
		w->calls[i].threshold = 1;
	}
	for (int i = 0; i < q->shard->broker->n_shards && !w->is_finishing; i++)
		if (w->calls[i].n > 0)
			send_call(q, &w->calls[i]);
	w->n_out--;
	look(q);
	return true;
}

static void on_reloaded(void *request, void *read_op, bool is_loaded)
{
	struct req *q = request;
	struct fetch_work *w = q->work;
	struct read_op *op = read_op;

	if (!is_loaded) {
		read_op_release(op);
		op->error = KERR_KAFKA_STORAGE_ERROR;
	}
	if (--w->n_out == 0)
		finish(q);
}

/* Records may have been evicted while the request waited for min_bytes. */
static bool start_reloading(struct req *q)
{
	struct fetch_work *w = q->work;

	if (w->n_reloads++ >= RELOAD_ROUNDS || !q->client)
		return false;
	for (int32_t i = 0; i < w->plan.n; i++) {
		struct read_op *op = w->plan.slots[i].op;

		w->n_out += op && cold_read_reload(q->shard, &op->data, on_reloaded, q, op);
	}
	if (w->n_out > 0 && !w->reloading_since_us)
		w->reloading_since_us = env_mono_us(q->shard->env);
	return w->n_out > 0;
}

/* ---- the reply ------------------------------------------------------------------------------- */

/* In an incremental answer only what changed is told. */
static bool is_due(const struct fetch_plan *plan, const struct fetch_slot *s)
{
	const struct read_op *op = s->op;
	struct fetch_news news = { .is_error = s->error != KERR_NONE };

	if (op)
		/* A follower told to truncate looks at nothing else: its marks come again. */
		news = (struct fetch_news){ .has_records = op->data.n > 0,
					    .must_tell = op->producers ||
							 op->preferred_replica >= 0 ||
							 (op->is_probe && op->has_more),
					    .is_error = op->error != KERR_NONE ||
							op->diverging.epoch != EPOCH_NONE,
					    .high_watermark = op->high_watermark,
					    .log_start = op->log_start };
	news.must_tell |= news.is_error;
	if (!s->member)
		return true;
	if (plan->is_incremental && !fetch_partition_due(s->member, &news))
		return false;
	fetch_partition_sent(plan->session, s->member, &news);
	if (!op || news.must_tell || op->has_rest)
		fetch_changes_make_due(s->member);
	else if (news.has_records)
		fetch_changes_note_drained(s->member, op->data.next_offset);
	return true;
}

/* Neighbours of one topic share an entry, as clients expect from a full fetch. */
static void fill(struct req *q)
{
	struct fetch_work *w = q->work;
	struct fetch_response *out = q->out;
	struct fetch_response_topic *t = NULL;
	struct fetch_response_partition *next;
	const struct fetch_slot *before = NULL;

	if (!q->client) {
		fetch_plan_owes(&w->plan);
		return;
	}
	q->n_fetched = 0;
	out->responses = schema_new(&fetch_response_topic_schema, &q->arena, w->plan.n);
	next = schema_new(&fetch_response_partition_schema, &q->arena, w->plan.n);
	for (int32_t i = 0; i < w->plan.n; i++) {
		const struct fetch_slot *s = &w->plan.slots[i];
		/* A reader could take an empty response for a gap in the log. */
		if (w->is_disk_overdue && s->op && s->op->is_cold)
			s->op->error = KERR_KAFKA_STORAGE_ERROR;
		if (s->op && s->op->has_more && s->op->data.n == 0)
			fetch_plan_owes(&w->plan);
		if (!is_due(&w->plan, s))
			continue;
		if (!before || !uuid_eq(before->ask.topic_id, s->ask.topic_id) ||
		    !str_eq(before->ask.topic, s->ask.topic)) {
			t = &out->responses[out->n_responses++];
			t->topic = s->ask.topic;
			t->topic_id = s->ask.topic_id;
			t->partitions = next;
		}
		before = s;
		t->n_partitions++;
		fill_partition(q, s, next++);
	}
}

/* Errors older clients do not know are given as ones they do. */
static void fill_partition(struct req *q, const struct fetch_slot *s,
			   struct fetch_response_partition *out)
{
	const struct fetch_request *in = q->in;
	const struct read_op *op = s->op;
	enum kerr e = op ? op->error : s->error;

	out->partition_index = s->ask.partition;
	out->high_watermark = -1;
	out->n_aborted_transactions = in->isolation_level == READ_COMMITTED ? 0 : -1;
	out->error_code = (int16_t)(e == KERR_KAFKA_STORAGE_ERROR && q->head.api_version <= 5
					    ? KERR_NOT_LEADER_OR_FOLLOWER
					    : e);
	if (!op)
		return;
	out->high_watermark = op->high_watermark;
	out->last_stable_offset = op->last_stable;
	out->log_start_offset = op->log_start;
	out->diverging_epoch.epoch = op->diverging.epoch;
	out->diverging_epoch.end_offset = op->diverging.start_offset;
	out->preferred_read_replica = op->preferred_replica;
	out->producers = op->producers;
	out->has_holes = op->has_holes && op->data.n > 0;
	if (out->has_holes && op->tombstones_removed_to > op->offset)
		out->tombstones_removed_to = op->tombstones_removed_to;
	out->compacted_to = out->has_holes ? op->compacted_to : 0;
	out->is_ineligible = op->is_ineligible;
	out->uses_reserve = op->is_full && op->data.n > 0;
	if (op->n_aborted > 0)
		fill_aborted(q, op, out);
	if (op->leader >= 0 &&
	    (e == KERR_NOT_LEADER_OR_FOLLOWER || e == KERR_FENCED_LEADER_EPOCH)) {
		out->current_leader.leader_id = op->leader;
		out->current_leader.leader_epoch = op->leader_epoch_now;
		fetch_hint(q, q->out, op->leader);
	}
	q->n_fetched += op->data.n;
	if (op->data.n > 0)
		out->records = (struct records){ .at = op->cached ? op->cached->at : NULL,
						 .n = (int32_t)op->data.n,
						 .file = op->data.file,
						 .file_at = op->data.at };
}

static void fill_aborted(struct req *q, const struct read_op *op,
			 struct fetch_response_partition *out)
{
	out->n_aborted_transactions = op->n_aborted;
	out->aborted_transactions =
		schema_new(&fetch_response_aborted_transaction_schema, &q->arena, op->n_aborted);
	for (int32_t i = 0; i < op->n_aborted; i++) {
		out->aborted_transactions[i].producer_id = op->aborted[i].producer_id;
		out->aborted_transactions[i].first_offset = op->aborted[i].first_offset;
	}
}
