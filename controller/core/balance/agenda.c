/* agenda.c - chooses the moves of a plan that begin now.
 *
 * A plan may be some seconds old, so each move is checked against the present image.  Repairs,
 * which replace lost replicas, begin first.  Other moves begin in the plan's order, but one that
 * has to wait holds up only those of its own partition. */
#include <stdio.h>
#include <stdlib.h>

#include "controller/core/balance/executor.h"

#define ELECTIONS_PER_PASS 100
#define BYTES_BUDGET 2 /* sizes change while a series runs */

struct broker_usage { /* by the tasks that are copying */
	int32_t n_tasks, n_repairs;
	int64_t outgoing_bytes;
	bool lacks_space; /* for a repair */
};
struct selection {
	struct balance_executor *executor;
	const struct balance_facts *facts;
	enum balance_scope scope;
	struct balance_agenda *agenda;
	struct balance_orders *orders;
	struct broker_usage *usage; /* as the model's brokers, and one more for any other */
	int32_t n_copying, n_elections;
	int32_t n_damped;
	bool is_placing; /* copies for a goal other than leader traffic are in progress */
	const char *why;
};

/* ---- planning -------------------------------------------------------------------------------- */

static int compare_tasks(const void *left, const void *right)
{
	const struct balance_task *a = left, *b = right;
	int order = memcmp(&a->topic_id, &b->topic_id, sizeof(a->topic_id));

	if (order != 0)
		return order;
	if (a->partition != b->partition)
		return a->partition < b->partition ? -1 : 1;
	return (a->to > b->to) - (a->to < b->to);
}

/* The reports lag behind, and would make the planner move the same bytes again. */
static void place_tasks(struct balance_model *m, struct balance_task *tasks, int32_t n)
{
	qsort(tasks, (size_t)n, sizeof(*tasks), compare_tasks);
	for (int32_t i = 0; i < m->n_partitions; i++) {
		struct balance_partition *p = &m->partitions[i];
		struct balance_task key = { .topic_id = p->topic_id, .partition = p->number };

		for (struct balance_replica *r = p->replicas; r < p->replicas + p->n_replicas;
		     r++) {
			const struct balance_task *t;

			key.to = r->broker;
			t = bsearch(&key, tasks, (size_t)n, sizeof(*tasks), compare_tasks);
			if (t == NULL || t->to_disk < 0 ||
			    t->to_disk >= m->brokers[balance_locate_broker(m, t->to)].n_disks)
				continue;
			if (t->kind == BALANCE_MOVE_DISK || r->disk == BALANCE_DISK_UNKNOWN)
				r->disk = t->to_disk;
			if (t->kind == BALANCE_MOVE_DISK && p->mobility == BALANCE_MOVABLE)
				p->mobility = BALANCE_REPAIR_ONLY;
		}
	}
}

void balance_plan_agenda(struct balance_agenda *g, struct balance_task *tasks, int32_t n_tasks,
			 struct arena *a)
{
	const struct balance_model *m = &g->model;

	if (n_tasks > 0)
		place_tasks(&g->model, tasks, n_tasks);
	balance_plan_moves(m, a, &g->plan);
	g->is_begun = arena_must(a, (size_t)g->plan.n_moves + 1);
	g->blocked_pass = arena_must(a, ((size_t)m->n_partitions + 1) * sizeof(*g->blocked_pass));
	g->incoming_bytes = arena_must(a, ((size_t)m->n_brokers + 1) * sizeof(*g->incoming_bytes));
	for (int32_t i = 0; i < m->n_brokers; i++)
		g->incoming_bytes[i] =
			arena_must(a, ((size_t)m->brokers[i].n_disks + 1) * sizeof(int64_t));
	g->pass = 0;
	g->left_moves = g->plan.n_moves;
	g->left_bytes = g->plan.bytes;
}

/* Returns the index of the goal's damper; -1: its moves are never held back. */
static int choose_damper(enum balance_goal goal)
{
	return goal == BALANCE_LEADERS ? BALANCE_DAMP_LEADERS
	       : goal >= BALANCE_BYTES ? BALANCE_DAMP_BYTES
				       : -1;
}

static int64_t get_shortest_rest_ms(const struct balance_facts *f)
{
	return i64_max(f->conf.settle_ms, f->conf.interval_ms);
}

void balance_accept_agenda(struct balance_executor *x, const struct balance_facts *f,
			   const struct balance_agenda *g)
{
	for (int d = 0; d < BALANCE_DAMPERS; d++) {
		int32_t n_wanted = 0;
		bool is_busy = false;

		for (int32_t i = 0; i < g->plan.n_moves; i++)
			n_wanted += choose_damper(g->plan.moves[i].goal) == d;
		for (int32_t i = 0; i < x->n_tasks; i++)
			is_busy |= choose_damper(x->tasks[i].goal) == d && !x->tasks[i].is_copied;
		damper_note_plan(&x->dampers[d], n_wanted, is_busy, f->now_ms,
				 get_shortest_rest_ms(f));
	}
	for (int32_t i = 0; i < g->model.n_brokers; i++) {
		struct balance_presence *p = balance_roster_find(f->roster, g->model.brokers[i].id);

		if (p != NULL)
			p->is_empty = g->plan.before[i].n_replicas == 0;
	}
	x->progress.is_over |= g->plan.n_moves == 0 && x->n_tasks == 0 && !g->model.is_partial;
}

/* ---- whether a move may begin ---------------------------------------------------------------- */

static struct broker_usage *get_usage(const struct selection *s, int32_t broker)
{
	int32_t i = balance_locate_broker(&s->agenda->model, broker);

	return &s->usage[i >= 0 ? i : s->agenda->model.n_brokers];
}

static void take_slot(struct broker_usage *u, bool is_repair)
{
	u->n_tasks++;
	u->n_repairs += is_repair;
}

static void count_task(struct selection *s, const struct balance_task *t)
{
	if (t->is_copied)
		return;
	s->n_copying++;
	s->is_placing |= t->goal != BALANCE_LEADERS;
	take_slot(get_usage(s, t->to), t->is_repair);
	if (t->source != t->to)
		take_slot(get_usage(s, t->source), t->is_repair);
	if (!t->is_repair) /* a lost replica takes no space */
		get_usage(s, t->from)->outgoing_bytes += t->bytes;
}

/* A repair waits only for other repairs: any other copy may take hours. */
static bool has_slot(const struct selection *s, int32_t broker, bool is_repair)
{
	const struct broker_usage *u = get_usage(s, broker);

	return (is_repair ? u->n_repairs : u->n_tasks) < s->facts->conf.moves_max;
}

/* The plan counts on the space that earlier moves free, which they do only when they finish. */
static bool has_space(const struct selection *s, const struct balance_move *m, bool is_repair)
{
	const struct balance_agenda *g = s->agenda;
	int32_t b = balance_locate_broker(&g->model, m->to);
	int64_t capacity, bytes, outgoing = s->usage[b].outgoing_bytes;

	if (m->to_disk < 0)
		return true;
	capacity = g->model.brokers[b].disks[m->to_disk].capacity_bytes;
	bytes = g->plan.before[b].disk_bytes[m->to_disk] + g->incoming_bytes[b][m->to_disk] +
		m->bytes;
	if (is_repair) /* as constraint_disk_ceiling, rounded up */
		return bytes + outgoing <=
		       capacity - capacity / 200 * (100 - s->facts->conf.disk_percent);
	return outgoing > 0 ? bytes + outgoing <= capacity / 100 * s->facts->conf.disk_percent
			    : bytes <= capacity;
}

/* Tells whether the target's space and the partition's size are known. */
static bool has_figures(const struct selection *s, const struct balance_move *m,
			const struct image_partition *p)
{
	const struct balance_model *model = &s->agenda->model;
	const struct balance_partition *part = &model->partitions[m->partition];
	const struct balance_executor *x = s->executor;
	struct replica_load load;

	if (!balance_has_fresh_report(s->facts, m->to))
		return false;
	if (!model->is_partial)
		return true;
	/* A broker without disks in the model had not reported when the plan was made. */
	for (int32_t i = 0; i < p->isr.n; i++) {
		int32_t b = balance_locate_broker(model, p->isr.v[i]);

		if (b >= 0 && model->brokers[b].n_disks > 0 &&
		    x->find_replica(x->arg, p->isr.v[i], part->topic_id, part->number, &load))
			return true;
	}
	return false;
}

static bool has_disk_task(const struct balance_executor *x, const struct balance_partition *part)
{
	for (const struct balance_task *t = x->tasks; t != NULL && t < x->tasks + x->n_tasks; t++)
		if (t->kind == BALANCE_MOVE_DISK && t->partition == part->number &&
		    uuid_eq(t->topic_id, part->topic_id))
			return true;
	return false;
}

/* Only a repair may join a reassignment, and only one of the balancer's.  Any other copy needs the
 * replicas that stay in sync: it could not finish without them. */
static bool is_partition_ready(const struct selection *s, const struct balance_move *m,
			       const struct image_partition *p, bool is_repair)
{
	const struct balance_partition *part = &s->agenda->model.partitions[m->partition];
	const struct balance_executor *x = s->executor;
	struct image_ids targets = image_targets(p);
	struct image_ids lagging = image_ids_without(&targets, &p->isr);
	struct replica_load load;

	if (p->leader < 0 || p->has_conflict || p->is_recovering ||
	    !image_ids_has(&targets, m->from) || !image_broker_active(s->facts->image, m->to) ||
	    image_ids_has(&p->offline, m->to) ||
	    (image_is_moving(p) && (!is_repair || p->move_goal == 0)))
		return false;
	if (m->kind == BALANCE_MOVE_LEADER)
		return image_ids_has(&p->isr, m->to);
	if (!is_repair && has_disk_task(x, part))
		return false;
	if (m->kind == BALANCE_MOVE_DISK)
		return x->find_replica(x->arg, m->to, part->topic_id, part->number, &load) &&
		       load.disk == m->from_disk && load.future_disk < 0;
	image_ids_drop(&lagging, m->from);
	return !image_ids_has(&targets, m->to) && p->replicas.n < IMAGE_REPLICAS_MAX &&
	       (is_repair || lagging.n == 0);
}

/* ---- beginning it ---------------------------------------------------------------------------- */

static void begin_task(struct selection *s, const struct balance_move *m, int32_t source,
		       bool is_repair, const struct balance_order *order)
{
	struct balance_task t = { .kind = m->kind,
				  .goal = m->goal,
				  .topic_id = order->topic_id,
				  .partition = order->partition,
				  .from = m->from,
				  .to = m->to,
				  .source = source,
				  .from_disk = m->from_disk,
				  .to_disk = m->to_disk,
				  .bytes = m->bytes,
				  .is_repair = is_repair,
				  .progress_ms = s->facts->now_ms };

	(void)snprintf(t.reason, sizeof(t.reason), "%s", order->reason);
	balance_add_task(s->executor, &t);
	count_task(s, &t);
}

/* The halves of a swap are neighbours in the plan, and go in opposite directions. */
static bool opens_swap(const struct balance_agenda *g, const struct balance_move *m)
{
	int32_t at = (int32_t)(m - g->plan.moves);

	for (int32_t i = at > 0 ? at - 1 : 1; i <= at + 1 && i < g->plan.n_moves; i += 2) {
		const struct balance_move *other = &g->plan.moves[i];

		if (!g->is_begun[i] && other->goal == m->goal && other->from == m->to &&
		    other->to == m->from &&
		    (m->kind != BALANCE_MOVE_DISK || other->from_disk == m->to_disk))
			return true;
	}
	return false;
}

static void begin_move(struct selection *s, const struct balance_move *m, int32_t source,
		       bool is_repair)
{
	static const enum balance_order_kind kinds[] = {
		[BALANCE_MOVE_REPLICA] = BALANCE_ORDER_REPLACE,
		[BALANCE_MOVE_DISK] = BALANCE_ORDER_MOVE_DISK,
		[BALANCE_MOVE_LEADER] = BALANCE_ORDER_LEAD,
	};
	struct balance_executor *x = s->executor;
	struct balance_agenda *g = s->agenda;
	int32_t b = balance_locate_broker(&g->model, m->to);
	const struct balance_broker *target = &g->model.brokers[b];
	int d = choose_damper(m->goal);
	struct balance_order order = {
		.kind = kinds[m->kind],
		.goal = m->goal,
		.topic_id = g->model.partitions[m->partition].topic_id,
		.partition = g->model.partitions[m->partition].number,
		.from = m->from,
		.to = m->to,
		.to_disk = BALANCE_DISK_UNKNOWN,
		.reason = balance_explain_move(s->facts, g, m, s->orders->arena),
	};

	if (x->progress.is_over)
		x->progress = (struct balance_progress){ .sampled_ms = s->facts->now_ms };
	if (m->kind == BALANCE_MOVE_LEADER) {
		s->n_elections++;
		x->progress.done_moves++;
		x->totals.n_finished++;
	} else {
		begin_task(s, m, source, is_repair, &order);
	}
	if (m->kind != BALANCE_MOVE_LEADER && m->to_disk >= 0) {
		g->incoming_bytes[b][m->to_disk] += m->bytes;
		if (target->n_disks > 1)
			order.to_disk = m->to_disk;
	}
	if (m->kind == BALANCE_MOVE_DISK) {
		order.from_path = target->disks[m->from_disk].path;
		order.to_path = target->disks[m->to_disk].path;
	}
	balance_add_order(s->orders, order);
	if (d >= 0 && opens_swap(g, m))
		damper_note_swap(&x->dampers[d]);
	if (d >= 0)
		damper_note_move(&x->dampers[d], d == BALANCE_DAMP_BYTES ? BYTES_BUDGET : 1,
				 s->facts->now_ms, get_shortest_rest_ms(s->facts));
	g->is_begun[m - g->plan.moves] = true;
	g->blocked_pass[m->partition] = g->pass;
	g->left_moves--;
	g->left_bytes -= m->bytes;
}

static void note_wait(struct selection *s, const char *why)
{
	if (s->why == NULL)
		s->why = why;
}

/* Considers the move only if it is a repair, or only if it is none.  The cheap checks come first: a
 * plan may have tens of thousands of moves. */
static void try_move(struct selection *s, const struct balance_move *m, bool is_repair)
{
	const struct balance_facts *f = s->facts;
	const struct balance_partition *part = &s->agenda->model.partitions[m->partition];
	bool is_copy = m->kind != BALANCE_MOVE_LEADER;
	const struct image_partition *p;
	const struct image_topic *t;
	int32_t source;

	if (s->agenda->blocked_pass[m->partition] == s->agenda->pass ||
	    (is_copy ? !has_slot(s, m->to, is_repair) : s->n_elections >= ELECTIONS_PER_PASS))
		return;
	t = image_topic_by_id(f->image, part->topic_id);
	if (t == NULL || (p = image_partition(t, part->number)) == NULL ||
	    is_repair !=
		    (m->kind == BALANCE_MOVE_REPLICA && balance_is_replica_lost(f, p, m->from)))
		return;
	source = m->kind == BALANCE_MOVE_DISK || image_ids_has(&p->isr, m->from) ? m->from
										 : p->leader;
	if (!is_partition_ready(s, m, p, is_repair)) {
		note_wait(s, "the partitions of the next moves have no leader, have replicas out "
			     "of sync, or are being moved");
	} else if (!has_figures(s, m, p)) {
		return; /* the verdict names the broker */
	} else if (is_copy && !has_space(s, m, is_repair)) {
		get_usage(s, m->to)->lacks_space |= is_repair;
		note_wait(s, "the disks of the next moves have too little free space");
	} else if (!is_copy || has_slot(s, source, is_repair)) {
		begin_move(s, m, source, is_repair);
	}
}

/* For a move that is no repair.  One that makes space for a repair is as urgent as the repair.
 * Leader traffic is evened out last, because the copies change it. */
static bool admit_move(struct selection *s, const struct balance_move *m)
{
	const struct balance_facts *f = s->facts;
	int d = choose_damper(m->goal);

	if (m->kind != BALANCE_MOVE_LEADER && get_usage(s, m->from)->lacks_space)
		return true;
	if (s->scope < BALANCE_SCOPE_URGENT)
		return false;
	if (d >= 0 && !damper_allows_move(&s->executor->dampers[d], f->image->is_balancer_applying,
					  f->now_ms)) {
		s->n_damped++;
		return false;
	}
	if (s->scope == BALANCE_SCOPE_URGENT)
		return m->goal == BALANCE_CAPACITY;
	return m->goal != BALANCE_LEADERS || !s->is_placing;
}

const char *balance_begin_moves(struct balance_executor *x, const struct balance_facts *f,
				enum balance_scope scope, struct balance_agenda *g,
				struct balance_orders *orders)
{
	struct selection s = {
		.executor = x, .facts = f, .scope = scope, .agenda = g, .orders = orders
	};
	bool is_applying = f->image->is_balancer_applying;

	s.usage = arena_must(orders->arena, ((size_t)g->model.n_brokers + 1) * sizeof(*s.usage));
	for (int32_t i = 0; i < x->n_tasks; i++)
		count_task(&s, &x->tasks[i]);
	g->pass++;
	for (int32_t i = 0; scope != BALANCE_SCOPE_NOTHING && i < g->plan.n_moves; i++)
		if (!g->is_begun[i] && g->plan.moves[i].goal == BALANCE_REPLICATION)
			try_move(&s, &g->plan.moves[i], true);
	for (int32_t i = 0; i < g->plan.n_moves; i++) {
		const struct balance_move *m = &g->plan.moves[i];

		if (g->is_begun[i])
			continue;
		if (admit_move(&s, m))
			try_move(&s, m, false);
		g->blocked_pass[m->partition] = g->pass;
	}
	if (s.n_damped > 0)
		note_wait(&s, "it evens out only an imbalance that lasts, and rests between such "
			      "series of moves; to begin now: weir balancer apply");
	orders->ends_apply = is_applying && !g->model.is_partial && s.n_copying == 0 &&
			     g->left_moves == s.n_damped;
	return s.why;
}
