/* executor.c - the tasks: their progress, their end, and when they are cancelled. */
#include "controller/core/balance/executor.h"

#include <stdio.h>

#define RATE_WINDOW_MS 120000

/* One pass over the tasks. */
struct supervision {
	struct balance_executor *executor;
	const struct balance_facts *facts;
	const struct balance_verdict *verdict;
	struct balance_orders *orders;
};
enum task_fate { TASK_RUNS, TASK_FINISHED, TASK_ABANDONED };

void balance_add_order(struct balance_orders *o, struct balance_order order)
{
	if (o->n == o->cap) {
		struct balance_order *old = o->v;

		o->cap = i32_max(16, 2 * o->cap);
		o->v = arena_must(o->arena, (size_t)o->cap * sizeof(*o->v));
		if (o->n > 0)
			memcpy(o->v, old, (size_t)o->n * sizeof(*o->v));
	}
	o->v[o->n++] = order;
}

/* The limit per broker bounds those that copy, and the partitions bound the others. */
void balance_add_task(struct balance_executor *x, const struct balance_task *t)
{
	if (x->n_tasks == x->cap) {
		x->cap = i32_max(16, 2 * x->cap);
		x->tasks = mem_grow(x->tasks, (size_t)x->cap * sizeof(*x->tasks));
	}
	x->tasks[x->n_tasks++] = *t;
}

static void adopt_reassignment(struct balance_executor *x, const struct image_topic *topic,
			       int32_t partition, int64_t now_ms)
{
	const struct image_partition *p = image_partition(topic, partition);
	struct image_ids added = image_ids_without(&p->adding, &p->removing);

	for (int32_t i = 0; i < added.n && i < p->removing.n; i++) {
		struct balance_task t = {
			.kind = BALANCE_MOVE_REPLICA,
			.goal = (enum balance_goal)p->move_goal,
			.topic_id = topic->id,
			.partition = partition,
			.from = p->removing.v[i],
			.to = added.v[i],
			.source = image_ids_has(&p->isr, p->removing.v[i]) ? p->removing.v[i]
									   : p->leader,
			.from_disk = BALANCE_DISK_UNKNOWN,
			.to_disk = BALANCE_DISK_UNKNOWN,
			.copied_bytes = -1,
			.progress_ms = now_ms,
		};

		(void)snprintf(t.reason, sizeof(t.reason), "%s", balance_explain_goal(t.goal));
		balance_add_task(x, &t);
	}
}

void balance_adopt_tasks(struct balance_executor *x, const struct balance_facts *f)
{
	x->progress = (struct balance_progress){ .sampled_ms = f->now_ms };
	for (int32_t i = 0; i < f->image->n_topics; i++)
		for (int32_t k = 0; k < image_topic_at(f->image, i)->n_partitions; k++)
			if (image_partition(image_topic_at(f->image, i), k)->move_goal != 0)
				adopt_reassignment(x, image_topic_at(f->image, i), k, f->now_ms);
}

void balance_executor_fini(struct balance_executor *x)
{
	mem_free(x->tasks);
	*x = (struct balance_executor){ .totals = x->totals };
}

/* Retention may shrink a copy that makes progress, so any change counts.  The first figure of an
 * adopted task is not this controller's work, and stays out of the rate. */
static void note_copied(struct balance_executor *x, struct balance_task *t, int64_t bytes,
			int64_t now_ms)
{
	if (bytes == t->copied_bytes)
		return;
	if (t->copied_bytes >= 0)
		x->progress.recent_bytes += i64_max(bytes - t->copied_bytes, 0);
	t->copied_bytes = bytes;
	t->progress_ms = now_ms;
}

/* The replicas that were to be replaced are all back in sync, on brokers that are to keep them. */
static bool is_repair_needless(const struct balance_facts *f, const struct image_partition *p)
{
	for (int32_t i = 0; i < p->removing.n; i++)
		if (!image_ids_has(&p->isr, p->removing.v[i]) ||
		    balance_judge_broker(f, p->removing.v[i]) != BALANCE_BROKER_UP)
			return false;
	return (enum balance_goal)p->move_goal == BALANCE_REPLICATION;
}

/* Returns whether the copy has stalled. */
static bool avoid_stalled_target(const struct balance_facts *f, const struct balance_task *t)
{
	struct balance_presence *target = balance_roster_find(f->roster, t->to);

	if (target == NULL || f->now_ms - t->progress_ms < f->conf.stall_ms)
		return false;
	target->avoided_until_ms = f->now_ms + f->conf.stall_ms;
	return true;
}

/* The next plan then replaces this copy, but no other on the same broker. */
static void note_stalled_copy(const struct balance_facts *f, const struct balance_task *t)
{
	struct balance_presence *target = balance_roster_find(f->roster, t->to);

	if (target == NULL || !avoid_stalled_target(f, t))
		return;
	target->stalled_topic = t->topic_id;
	target->stalled_partition = t->partition;
}

/* A restart must not cost a target its copy: it may be away for the settling time, and after a
 * controlled shutdown until it is lost. */
static const char *find_cancel_reason(const struct supervision *s, const struct balance_task *t,
				      const struct image_partition *p)
{
	const struct balance_facts *f = s->facts;
	const struct balance_presence *target = balance_roster_find(f->roster, t->to);
	struct arena *a = s->orders->arena;

	if (is_repair_needless(f, p))
		return arena_printf(a, "the replica on broker %d can stay", t->from).at;
	if (target == NULL || balance_is_replica_lost(f, p, t->to))
		return arena_printf(a, "the new replica on broker %d is lost", t->to).at;
	if (target->is_drained)
		return arena_printf(a, "broker %d is drained", t->to).at;
	if (!target->is_active && (target->is_held || !target->is_shut_down) &&
	    f->now_ms - target->since_ms >= f->conf.settle_ms)
		return arena_printf(a, "broker %d is away", t->to).at;
	if (!avoid_stalled_target(f, t))
		return NULL;
	return arena_printf(a, "the copy to broker %d stalled", t->to).at;
}

/* A target that keeps crashing or reports nothing has no excuse: it would hold up a repair for
 * ever.  In mode off no broker reports. */
static bool expects_progress(const struct supervision *s, const struct balance_task *t,
			     const struct image_partition *p)
{
	const struct balance_facts *f = s->facts;
	const struct balance_presence *target = balance_roster_find(f->roster, t->to);

	return p->leader >= 0 && !t->is_copied && !s->verdict->is_outage && target != NULL &&
	       !target->is_shut_down &&
	       (f->conf.mode != BALANCER_OFF || balance_has_fresh_report(f, t->to));
}

static enum task_fate supervise_replica(const struct supervision *s, struct balance_task *t,
					const struct image_partition *p)
{
	struct balance_executor *x = s->executor;
	const struct balance_facts *f = s->facts;
	struct replica_load load;
	const char *reason;

	if (p->move_goal == 0 || !image_ids_has(&p->adding, t->to) ||
	    image_ids_has(&p->removing, t->to))
		return !image_is_moving(p) && image_ids_has(&p->replicas, t->to) &&
				       !image_ids_has(&p->replicas, t->from)
			       ? TASK_FINISHED
			       : TASK_ABANDONED;
	if (x->find_replica(x->arg, p->leader, t->topic_id, t->partition, &load))
		t->bytes = load.bytes;
	if (x->find_replica(x->arg, t->to, t->topic_id, t->partition, &load))
		note_copied(x, t, load.bytes, f->now_ms);
	t->is_copied = image_ids_has(&p->isr, t->to);
	t->is_repair = balance_is_replica_lost(f, p, t->from);
	if (!expects_progress(s, t, p))
		t->progress_ms = f->now_ms;
	if (!balance_can_cancel(p)) {
		note_stalled_copy(f, t);
		return TASK_RUNS;
	}
	if (s->verdict->is_outage || (reason = find_cancel_reason(s, t, p)) == NULL)
		return TASK_RUNS;
	balance_add_order(s->orders, (struct balance_order){ .kind = BALANCE_ORDER_CANCEL,
							     .topic_id = t->topic_id,
							     .partition = t->partition,
							     .reason = reason });
	return TASK_ABANDONED;
}

static void request_disk(struct balance_orders *o, const struct balance_task *t, int16_t disk)
{
	balance_add_order(o, (struct balance_order){ .kind = BALANCE_ORDER_KEEP_DISK,
						     .topic_id = t->topic_id,
						     .partition = t->partition,
						     .to = t->to,
						     .to_disk = disk });
}

/* A move that was seen and is gone again has failed, or an operator has cancelled it. */
static enum task_fate supervise_disk(const struct supervision *s, struct balance_task *t,
				     const struct image_partition *p)
{
	struct balance_executor *x = s->executor;
	const struct balance_facts *f = s->facts;
	struct replica_load load;

	if (!image_ids_has(&p->replicas, t->to) || image_ids_has(&p->offline, t->to) ||
	    !image_broker_active(f->image, t->to))
		return TASK_ABANDONED;
	if (!balance_has_fresh_report(f, t->to)) {
		t->progress_ms = f->now_ms;
		return TASK_RUNS;
	}
	if (!x->find_replica(x->arg, t->to, t->topic_id, t->partition, &load))
		return TASK_ABANDONED;
	if (load.disk == t->to_disk)
		return TASK_FINISHED;
	if (load.future_disk != t->to_disk &&
	    (load.future_disk >= 0 || load.disk != t->from_disk || t->copied_bytes > 0))
		return TASK_ABANDONED;
	if (load.future_disk == t->to_disk)
		note_copied(x, t, load.future_bytes, f->now_ms);
	if (f->now_ms - t->progress_ms >= f->conf.stall_ms) {
		request_disk(s->orders, t, t->from_disk);
		return TASK_ABANDONED;
	}
	if (load.future_disk < 0) /* the request may have been lost */
		request_disk(s->orders, t, t->to_disk);
	return TASK_RUNS;
}

static void sample_progress(struct balance_executor *x, int64_t now_ms)
{
	struct balance_progress *p = &x->progress;
	bool is_copying = false;

	for (int32_t i = 0; i < x->n_tasks; i++)
		is_copying |= !x->tasks[i].is_copied;
	if (is_copying)
		p->recent_ms += now_ms - p->sampled_ms;
	p->sampled_ms = now_ms;
	if (p->recent_ms > RATE_WINDOW_MS) {
		p->recent_ms /= 2;
		p->recent_bytes /= 2;
	}
}

bool balance_supervise_tasks(struct balance_executor *x, const struct balance_facts *f,
			     const struct balance_verdict *verdict, struct balance_orders *orders)
{
	struct supervision s = { x, f, verdict, orders };
	int64_t n_cancelled = x->totals.n_cancelled;
	int32_t n = 0;

	sample_progress(x, f->now_ms);
	for (int32_t i = 0; i < x->n_tasks; i++) {
		struct balance_task *t = &x->tasks[i];
		const struct image_topic *topic = image_topic_by_id(f->image, t->topic_id);
		const struct image_partition *p =
			topic != NULL ? image_partition(topic, t->partition) : NULL;
		enum task_fate fate = p == NULL                      ? TASK_ABANDONED
				      : t->kind == BALANCE_MOVE_DISK ? supervise_disk(&s, t, p)
								     : supervise_replica(&s, t, p);

		if (fate == TASK_FINISHED) {
			note_copied(x, t, t->bytes, f->now_ms);
			x->progress.done_moves++;
			x->progress.done_bytes += t->bytes;
			x->totals.n_finished++;
		}
		x->totals.n_cancelled += fate == TASK_ABANDONED;
		if (fate == TASK_RUNS)
			x->tasks[n++] = *t;
	}
	x->n_tasks = n;
	return x->totals.n_cancelled > n_cancelled;
}

void balance_cancel_disk_tasks(struct balance_executor *x, struct balance_orders *orders)
{
	int32_t n = 0;

	for (int32_t i = 0; i < x->n_tasks; i++)
		if (x->tasks[i].kind == BALANCE_MOVE_DISK)
			request_disk(orders, &x->tasks[i], x->tasks[i].from_disk);
		else
			x->tasks[n++] = x->tasks[i];
	x->totals.n_cancelled += x->n_tasks - n;
	x->n_tasks = n;
}
