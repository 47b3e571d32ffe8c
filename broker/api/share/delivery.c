/* A request passes through these stages, each of which begins when the one before has ended:
 *
 *   send_acks          the owners apply the acknowledgements and store the changes
 *   visit_first_shard  with a backlog, one owner acquires before the others, in rotation
 *   acquire_records    all owners acquire, or wait until one of them has records
 *   confirm_leaders    owners that may have been replaced prove that they still lead
 *   release_unsent     records go back if the connection or the session has ended meanwhile */
#include "broker/api/share/delivery.h"

#include "broker/client/quota/charge.h"
#include "broker/shard/serve/cold_read.h"

struct owner_call {
	struct share_call call;
	bool is_waiting; /* it is in flight, may wait for records, and was not cancelled */
	bool has_run;
};

struct delivery {
	struct req *q;
	struct delivery_request request;
	struct delivery_plan plan;
	delivery_fill *fill;
	int64_t arrived_us;
	bool has_session;
	size_t stage;  /* the next */
	int32_t n_out; /* calls, cancellations and sleeps of the current stage */

	struct owner_call *acquires; /* by shard; NULL: nothing is acquired */
	int32_t n_owners;            /* those of them that have partitions */
	struct share_budget budget;
	int64_t max_bytes; /* of the budget, at first */
	bool may_wait;
	bool is_interrupted; /* the session has ended or was replaced */
	bool is_sleeping;    /* it waits for nothing but the deadline */
	struct timer deadline;
};

static void advance(struct delivery *);

/* ---- calls ----------------------------------------------------------------------------------- */

static void on_returned(struct call *call)
{
	advance(CONTAINER_OF(call, struct share_call, call)->arg);
}

static void on_cancelled(struct share_call *call)
{
	advance(call->arg);
}

static struct owner_call *make_calls(struct delivery *d, enum share_verb verb,
				     void (*done)(struct call *))
{
	struct broker *b = d->q->shard->broker;
	struct owner_call *calls = ARENA_NEW(d->q, struct owner_call, b->n_shards);

	for (int i = 0; i < b->n_shards; i++)
		calls[i].call = (struct share_call){
			.call = { .from = d->q->shard, .to = b->shards[i], .done = done },
			.verb = verb,
			.member = { d->request.group, d->request.member,
				    d->plan.use.request.hold.number },
			.arrived_us = d->arrived_us,
			.arg = d,
			.cancelled = on_cancelled,
		};
	return calls;
}

static struct shard *find_owner(const struct delivery *d, const struct share_op *op)
{
	return broker_shard(d->q->shard->broker, op->topic_id, op->partition);
}

/* `*calls` is made with the first op. */
static void add_op(struct delivery *d, struct owner_call **calls, enum share_verb verb,
		   struct share_op *op)
{
	struct share_call *call;

	if (!*calls)
		*calls = make_calls(d, verb, on_returned);
	call = &(*calls)[find_owner(d, op)->id].call;
	CALL_ADD(call, op);
}

static void send_calls(struct delivery *d, struct owner_call *calls)
{
	for (int i = 0; calls && i < d->q->shard->broker->n_shards; i++)
		if (calls[i].call.n > 0) {
			d->n_out++;
			share_call_send(&calls[i].call);
		}
}

static void send_acks(struct delivery *d)
{
	struct owner_call *calls = NULL;

	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		struct delivery_slot *slot = &d->plan.slots[i];

		if (slot->ack.n_acks > 0 && !delivery_slot_result(slot, &slot->ack).error)
			add_op(d, &calls, SHARE_ACKNOWLEDGE, &slot->ack);
	}
	send_calls(d, calls);
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* The request may be gone when this returns. */
static void stop_waiting(struct delivery *d)
{
	if (!d->may_wait)
		return;
	d->may_wait = false;
	timer_clear(d->q->shard->env, &d->deadline);
	d->n_out += !d->is_sleeping;
	for (int i = 0; d->acquires && i < d->q->shard->broker->n_shards; i++)
		if (d->acquires[i].is_waiting) {
			d->acquires[i].is_waiting = false;
			d->n_out++;
			share_call_cancel(&d->acquires[i].call);
		}
	advance(d);
}

static void on_deadline(void *arg)
{
	stop_waiting(arg);
}

static void on_hurry(struct req *q)
{
	stop_waiting(q->work);
}

static void on_interrupt(struct session_use *use)
{
	struct delivery *d = CONTAINER_OF(use, struct delivery, plan.use);

	d->is_interrupted = true;
	stop_waiting(d);
}

/* ---- acquiring ------------------------------------------------------------------------------- */

static bool has_result(const struct share_call *call)
{
	for (const struct share_op *op = call->ops; op; op = op->next)
		if (op->n_acquired > 0 || op->error != KERR_NONE)
			return true;
	return false;
}

static void on_acquired(struct call *call)
{
	struct owner_call *c = CONTAINER_OF(call, struct owner_call, call.call);
	struct delivery *d = c->call.arg;

	c->is_waiting = false;
	if (c->call.may_wait || has_result(&c->call))
		stop_waiting(d);
	advance(d);
}

static void plan_acquires(struct delivery *d, int64_t max_bytes)
{
	atomic_init(&d->budget.records, d->request.max_records);
	d->max_bytes = d->request.max_bytes > 0 ? i64_max(max_bytes, 1) : 0;
	atomic_init(&d->budget.bytes, d->max_bytes);
	d->acquires = make_calls(d, SHARE_ACQUIRE, on_acquired);
	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		struct delivery_slot *slot = &d->plan.slots[(d->plan.first + i) % d->plan.n_slots];
		struct share_call *call = &d->acquires[find_owner(d, &slot->acquire)->id].call;

		/* The error of a partition that only the session remembers does not end the wait,
		 * so that a client which keeps the partition does not spin. */
		if (slot->refusal.error && slot->is_named)
			d->may_wait = false;
		if (slot->refusal.error || !slot->is_in_session)
			continue;
		d->n_owners += call->n == 0;
		CALL_ADD(call, &slot->acquire);
	}
}

static bool may_acquire(const struct delivery *d)
{
	return d->q->client && !d->is_interrupted && atomic_load(&d->budget.records) > 0 &&
	       atomic_load(&d->budget.bytes) > 0;
}

/* Batches are whole, so a response that MaxBytes has cut short still leaves some of them unused. */
static bool is_response_full(const struct delivery *d)
{
	return atomic_load(&d->budget.records) <= 0 ||
	       atomic_load(&d->budget.bytes) <= d->max_bytes / 2;
}

static void send_acquire(struct delivery *d, struct owner_call *c, bool may_wait)
{
	const struct delivery_request *r = &d->request;

	if (c->call.n == 0 || (c->has_run && !may_wait) || !may_acquire(d))
		return;
	c->call.budget = &d->budget;
	c->call.batch_size = r->batch_size > 0 ? r->batch_size : r->max_records;
	c->call.is_record_limit = r->acquire_mode == 1;
	/* No owner sees the sum, but one of them has its part when the sum is enough. */
	c->call.min_bytes = i32_max(i32_min(r->min_bytes, r->max_bytes) / d->n_owners, 1);
	c->call.may_wait = c->is_waiting = may_wait;
	c->has_run = true;
	d->n_out++;
	share_call_send(&c->call);
}

/* The connection's own shard would otherwise always be the first to use the budget, and a backlog
 * in its partitions would starve the others. */
static void visit_first_shard(struct delivery *d)
{
	const struct share_op *first;

	if (d->n_owners < 2 || !d->plan.use.request.hold.has_backlog)
		return;
	first = &d->plan.slots[d->plan.first].acquire;
	send_acquire(d, &d->acquires[find_owner(d, first)->id], false);
}

/* The own shard goes first: if it has records, no other call has to be cancelled. */
static void acquire_records(struct delivery *d)
{
	struct shard *s = d->q->shard;

	for (int i = 0; d->acquires && i < s->broker->n_shards; i++)
		send_acquire(d, &d->acquires[(s->id + i) % s->broker->n_shards], d->may_wait);
	if (!d->may_wait)
		return;
	d->is_sleeping = d->n_out == 1;
	d->n_out += d->is_sleeping;
	timer_after_ms(s->env, &d->deadline, d->request.max_wait_ms);
}

/* ---- before the response --------------------------------------------------------------------- */

static void confirm_leaders(struct delivery *d)
{
	struct owner_call *calls = NULL;

	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		struct share_op *acquire = &d->plan.slots[i].acquire;

		if (!acquire->must_confirm)
			continue;
		acquire->next = NULL;
		if (d->q->shard->is_stopping)
			share_op_release(acquire);
		else
			add_op(d, &calls, SHARE_CONFIRM, acquire);
	}
	send_calls(d, calls);
}

/* The locks of records on a stalled disk end with this leader, or expire. */
static void on_reloaded(void *delivery, void *share_op, bool is_loaded)
{
	struct share_op *op = share_op;

	if (!is_loaded) {
		share_op_release(op);
		op->error = KERR_KAFKA_STORAGE_ERROR;
	}
	advance(delivery);
}

/* Records may have been evicted while the leaders were confirmed.  It runs twice, because they may
 * also be evicted while others are loaded. */
static void reload_records(struct delivery *d)
{
	for (int32_t i = 0; i < d->plan.n_slots && d->q->client; i++) {
		struct share_op *op = &d->plan.slots[i].acquire;

		for (int32_t k = 0; k < op->n_spans; k++)
			d->n_out +=
				cold_read_reload(d->q->shard, &op->spans[k], on_reloaded, d, op);
	}
}

static struct share_op *make_release(struct req *q, const struct share_op *acquire)
{
	static const int8_t release = ACK_RELEASE;
	struct share_op *op = ARENA_NEW(q, struct share_op, 1);
	struct ack_range *acks = ARENA_NEW(q, struct ack_range, acquire->n_acquired);

	for (int32_t i = 0; i < acquire->n_acquired; i++)
		acks[i] = (struct ack_range){ acquire->acquired[i].first, acquire->acquired[i].last,
					      &release, 1 };
	*op = (struct share_op){ .topic_id = acquire->topic_id,
				 .partition = acquire->partition,
				 .acks = acks,
				 .n_acks = acquire->n_acquired };
	return op;
}

/* The end of the session would not release them if another has replaced it, or if another
 * connection opened it. */
static void release_unsent(struct delivery *d)
{
	struct req *q = d->q;
	struct owner_call *calls = NULL;

	if (!atomic_load(&d->budget.has_records) || q->shard->is_stopping ||
	    (q->client && session_use_is_open(q, &d->plan.use)))
		return;
	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		struct share_op *acquire = &d->plan.slots[i].acquire;

		if (acquire->n_acquired > 0)
			add_op(d, &calls, SHARE_ACKNOWLEDGE, make_release(q, acquire));
		share_op_release(acquire);
	}
	send_calls(d, calls);
}

/* ---- the request ----------------------------------------------------------------------------- */

static void note_delays(const struct delivery *d)
{
	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		const struct share_op *op = &d->plan.slots[i].acquire;
		struct partition_delay delay = { op->topic_id, op->partition, -1, op->disk_wait_us,
						 0 };

		if (op->cold_since_us)
			delay.disk_us += env_mono_us(d->q->shard->env) - op->cold_since_us;
		if (delay.disk_us > 0 || op->n_spans > 0)
			request_time_note_partition(&d->q->timing, delay);
	}
}

static void respond(struct delivery *d)
{
	note_delays(d);
	if (d->acquires)
		d->plan.use.request.hold.has_backlog = is_response_full(d);
	if (d->has_session) {
		session_use_end(d->q, &d->plan.use);
		if (d->q->client)
			d->fill(d->q, &d->plan);
	}
	req_done(d->q);
}

/* Counts one thing that has ended.  Calls to the own shard may return while a stage sends them,
 * so the stage itself counts as one.  The request may be gone when this returns. */
static void advance(struct delivery *d)
{
	static void (*const stages[])(struct delivery *) = { send_acks,       visit_first_shard,
							     acquire_records, confirm_leaders,
							     reload_records,  reload_records,
							     release_unsent };

	while (--d->n_out == 0) {
		if (d->stage == ARRAY_LEN(stages)) {
			respond(d);
			return;
		}
		d->n_out = 1;
		stages[d->stage++](d);
	}
}

static void on_release(struct req *q)
{
	struct delivery *d = q->work;

	for (int32_t i = 0; i < d->plan.n_slots; i++)
		share_op_release(&d->plan.slots[i].acquire);
}

static void note_sole_owner(struct delivery *d)
{
	struct shard *owner = NULL;

	for (int32_t i = 0; i < d->plan.n_slots; i++) {
		struct shard *next = find_owner(d, &d->plan.slots[i].acquire);

		if (owner && next != owner)
			return;
		owner = next;
	}
	if (owner)
		client_note_owner(d->q, owner);
}

static void prepare_fetch(struct delivery *d)
{
	const struct delivery_request *r = &d->request;
	int64_t max_bytes = i64_min(r->max_bytes, d->q->shard->broker->conf->fetch_bytes_max);

	if (d->plan.use.request.n_partitions == 0 || r->max_records <= 0 ||
	    !charge_fetch(d->q, &max_bytes))
		return;
	d->may_wait = r->max_wait_ms > 0 && r->min_bytes > 0;
	plan_acquires(d, max_bytes);
}

enum api_ret delivery_run(struct req *q, const struct delivery_request *request,
			  delivery_fill *fill)
{
	struct delivery *d = q->work = ARENA_NEW(q, struct delivery, 1);
	struct refusal why;

	d->q = q;
	d->request = *request;
	d->fill = fill;
	d->arrived_us = env_mono_us(q->shard->env);
	d->plan.use.interrupt = on_interrupt;
	timer_init(&d->deadline, on_deadline, d);
	why = delivery_plan_open(&d->plan, q, &d->request);
	d->has_session = !why.error;
	if (d->has_session) {
		prepare_fetch(d);
		note_sole_owner(d);
	} else {
		(void)schema_refuse(q->wire->response, q->head.api_version, q->out, &why);
		/* Clients retry this one at once, so it is sent late. */
		d->may_wait =
			why.error == KERR_SHARE_SESSION_LIMIT_REACHED && request->max_wait_ms > 0;
	}
	q->timing.idle_max_us = d->may_wait ? (int64_t)request->max_wait_ms * 1000 : 0;
	q->hurry = on_hurry;
	q->release = on_release;
	d->n_out = 1;
	advance(d);
	return q->state == REQ_DONE ? API_DONE : API_WAIT;
}
