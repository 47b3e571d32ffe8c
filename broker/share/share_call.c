/* share_call.c - serves the calls of consumers on the shard that owns their partitions.
 *
 * A fetch without records waits in the queue of each of its share partitions.  When records become
 * available, the queue is served from its head until they run out; the other fetches sleep on. */
#include "broker/share/share_call.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/pinned_files.h"
#include "broker/share/leader.h"

void share_op_release(struct share_op *op)
{
	for (int32_t i = 0; i < op->n_spans; i++)
		file_put(op->spans[i].file);
	pinned_files_add(op->pinned_in, -op->n_spans);
	mem_free(op->spans);
	mem_free(op->acquired);
	op->spans = NULL;
	op->acquired = NULL;
	op->n_spans = op->n_acquired = 0;
}

/* ---- results --------------------------------------------------------------------------------- */

/* A leader that was fenced before its metadata says so does not know its successor. */
static void set_result(struct share_op *op, enum kerr e, const char *message)
{
	const struct shard *s = op->call->call.to;
	const struct image_topic *t;
	const struct image_partition *now;

	op->error = e;
	op->has_store_error = false;
	op->message = message;
	op->leader = op->leader_epoch = -1;
	if (e != KERR_NOT_LEADER_OR_FOLLOWER || !s->image)
		return;
	t = image_topic_by_id(s->image, op->topic_id);
	now = t ? image_partition(t, op->partition) : NULL;
	if (now && now->leader >= 0 && now->leader != s->broker->conf->node_id) {
		op->leader = now->leader;
		op->leader_epoch = now->leader_epoch;
	}
}

static void finish_call(struct share_call *c)
{
	struct share_leaders *home = leaders_of(c->call.to);

	for (struct share_op *op = c->ops; op; op = op->next) {
		list_remove(&op->waiting);
		leader_count_disk_wait(op);
		op->at = NULL;
	}
	c->is_parked = false;
	list_push_back(&home->finished, &c->ready);
	leaders_schedule(home);
}

void calls_complete(struct list *ops, enum kerr e, const char *message)
{
	struct share_op *op;

	while ((op = LIST_FIRST(ops, struct share_op, waiting))) {
		list_remove(&op->waiting);
		set_result(op, e, message);
		if (op->call->verb == SHARE_ACQUIRE || --op->call->n_pending == 0)
			finish_call(op->call);
	}
}

static void return_call(struct share_call *c)
{
	list_remove(&c->ready);
	call_return(&c->call);
}

void calls_return_finished(struct share_leaders *home)
{
	struct share_call *c;

	while ((c = LIST_FIRST(&home->finished, struct share_call, ready)))
		return_call(c);
}

/* NULL: this shard cannot serve the partition, and the op has the error. */
static struct partition *find_led_partition(struct share_op *op)
{
	struct shard *s = op->call->call.to;
	struct partition *p =
		s->is_stopping ? NULL : partition_find(s, op->topic_id, op->partition);

	set_result(op, p ? partition_refusal(p) : KERR_NOT_LEADER_OR_FOLLOWER, NULL);
	return op->error ? NULL : p;
}

/* ---- acknowledging --------------------------------------------------------------------------- */

static void acknowledge(struct share_op *op, const struct partition *p, int64_t now_ms)
{
	struct share_call *c = op->call;
	struct share_leader *l = leader_find(p, c->member.group);
	const struct share_user *u;
	struct ack_result result;

	if (!l || l->stage != STAGE_READY) {
		set_result(op, KERR_INVALID_RECORD_STATE,
			   "the member has acquired no record from this leader");
		return;
	}
	u = strmap_find(&l->users_by_id, c->member.id);
	result = deliveries_acknowledge(&l->deliveries, u ? u->holder.member : 0, op->acks,
					op->n_acks, now_ms);
	set_result(op, result.error, result.message);
	if (result.needs_write) {
		list_push_back(&l->acks_queued, &op->waiting);
		c->n_pending++;
	}
	leader_mark_due(l);
}

/* True: the call waits for writes. */
static bool start_acknowledging(struct share_call *c)
{
	int64_t now_ms = env_mono_ms(c->call.to->env);

	for (struct share_op *op = c->ops; op; op = op->next) {
		const struct partition *p = find_led_partition(op);

		if (p && op->n_acks > 0)
			acknowledge(op, p, now_ms);
	}
	return c->n_pending > 0;
}

/* ---- acquiring ------------------------------------------------------------------------------- */

/* Records that became available in this turn are for the consumers that have waited longer. */
static bool must_queue(const struct share_op *op)
{
	const struct share_leader *l = op->at;

	return !list_empty(&l->due) && !list_empty(&l->waiters) && l->waiters.next != &op->waiting;
}

static bool has_min_bytes(const struct share_call *c)
{
	int64_t bytes = 0;

	for (struct share_op *op = c->ops; op && bytes < c->min_bytes; op = op->next) {
		int64_t next = op->at ? leader_find_available(op->at) : -1;

		if (next >= 0 && next < op->at->partition->replica.log_start)
			return true; /* remote records are not worth a wait for newer ones */
		if (next >= 0)
			bytes += plog_bytes_between(op->at->partition->log, next,
						    leader_get_bound(op->at));
	}
	return bytes >= c->min_bytes;
}

static void acquire(struct share_op *op)
{
	const struct share_member *member = &op->call->member;
	const struct share_user *u;

	if (must_queue(op) || leader_find_available(op->at) < 0)
		return;
	u = leader_use(op->at, member);
	if (u->check <= op->at->checks_passed)
		leader_acquire(op->at, op,
			       (struct lock_holder){ u->holder.member, member->session });
}

/* Acquires for all partitions.  True: the call has a reason to return. */
static bool try_call(struct share_call *c, bool is_last_try)
{
	bool may_acquire = is_last_try || c->min_bytes <= 1 || has_min_bytes(c), has_error = false;

	for (struct share_op *op = c->ops; op; op = op->next) {
		if (op->at && may_acquire && atomic_load(&c->budget->records) > 0)
			acquire(op);
		has_error |= op->error != KERR_NONE && !op->has_store_error;
	}
	return has_error || atomic_load(&c->budget->has_records) ||
	       atomic_load(&c->budget->records) <= 0;
}

/* True: the call waits for records. */
static bool start_acquiring(struct share_call *c)
{
	for (struct share_op *op = c->ops; op; op = op->next) {
		struct partition *p = find_led_partition(op);

		if (!p)
			continue;
		op->log_end_at_arrival = p->replica.log_end;
		op->at = leader_find(p, c->member.group);
		if (!op->at)
			op->at = leader_open(p, c->member.group);
		leader_use(op->at, &c->member);
		leader_check_if_old(op->at);
	}
	if (try_call(c, !c->may_wait) || !c->may_wait)
		return false;
	for (struct share_op *op = c->ops; op; op = op->next)
		list_push_back(&op->at->waiters, &op->waiting);
	c->is_parked = true;
	return true;
}

/* Finishing a call may unlink any op of the queue, so the search restarts at the head. */
void calls_serve_waiters(struct share_leader *l)
{
	struct list *node = l->waiters.next;

	while (node != &l->waiters && leader_find_available(l) >= 0) {
		struct share_call *c = CONTAINER_OF(node, struct share_op, waiting)->call;

		if (try_call(c, false)) {
			finish_call(c);
			node = l->waiters.next;
		} else if (l->waiter.resume) {
			return;
		} else {
			node = node->next;
		}
	}
}

/* ---- confirming ------------------------------------------------------------------------------ */

/* True: the call waits for writes. */
static bool start_confirming(struct share_call *c)
{
	for (struct share_op *op = c->ops; op; op = op->next) {
		const struct partition *p = find_led_partition(op);
		struct share_leader *l = p ? leader_find(p, c->member.group) : NULL;

		if (!l || l->load != op->load)
			share_op_release(op);
		else if (leader_must_confirm(l, op))
			leader_queue_confirmation(l, op);
	}
	return c->n_pending > 0;
}

/* ---- between the shards ---------------------------------------------------------------------- */

/* A partition may go offline here, which closes share partitions, so this precedes all else. */
static void prepare_ops(struct share_call *c)
{
	for (struct share_op *op = c->ops; op; op = op->next) {
		struct partition *p = partition_find(c->call.to, op->topic_id, op->partition);

		if (p)
			partition_fail_if_lost(p);
		op->call = c;
		op->at = NULL;
		list_init(&op->waiting);
		if (c->verb == SHARE_CONFIRM)
			continue;
		op->acquired = NULL;
		op->spans = NULL;
		op->n_acquired = op->n_spans = 0;
	}
}

static void serve_call(struct call *call)
{
	static bool (*const start[])(struct share_call *) = {
		[SHARE_ACKNOWLEDGE] = start_acknowledging,
		[SHARE_ACQUIRE] = start_acquiring,
		[SHARE_CONFIRM] = start_confirming,
	};
	struct share_call *c = CONTAINER_OF(call, struct share_call, call);

	c->n_pending = 0;
	c->is_parked = false;
	list_init(&c->ready);
	prepare_ops(c);
	if (!start[c->verb](c))
		call_return(call);
}

void share_call_send(struct share_call *c)
{
	c->call.work = serve_call;
	call_send(&c->call);
}

static void post_or_run(struct share_call *c, struct shard *to, void (*fn)(struct mail *))
{
	c->cancel.fn = fn;
	if (c->call.to == c->call.from)
		fn(&c->cancel);
	else
		env_post(to->env, &c->cancel);
}

static void on_cancel_returned(struct mail *m)
{
	struct share_call *c = CONTAINER_OF(m, struct share_call, cancel);

	c->cancelled(c);
}

/* The call may have left already; mail keeps its order.  Only min_bytes can have kept available
 * records from a call that waits. */
static void on_cancel(struct mail *m)
{
	struct share_call *c = CONTAINER_OF(m, struct share_call, cancel);

	if (c->is_parked) {
		if (c->min_bytes > 1)
			try_call(c, true);
		finish_call(c);
	}
	if (!list_empty(&c->ready))
		return_call(c);
	post_or_run(c, c->call.from, on_cancel_returned);
}

void share_call_cancel(struct share_call *c)
{
	post_or_run(c, c->call.to, on_cancel);
}
