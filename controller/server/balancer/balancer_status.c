/* balancer_status.c - the balancer as operators see it: DescribeBalancer, health and metrics. */
#include "common/base/words.h"
#include "common/web/prom.h"
#include "common/wire/kerr.h"
#include "controller/server/balancer/balancer_priv.h"
#include "controller/server/balancer/load_store.h"

#define STATE_ARENA_MAX ((size_t)256 << 20)
#define LISTED_MOVES_MAX 10000
#define RATE_MS_MIN 200 /* of copying, before a rate is given */

#define NEW(a, type, n) ((type *)arena_must((a), ((size_t)(n) + 1) * sizeof(type)))
#define SET(m, field, value) ((m)->has_##field = true, (m)->field = (value))

struct description {
	struct balancer *balancer;
	struct balance_facts facts;
	struct arena *arena;
};

struct balance_facts balancer_gather_facts(struct balancer *b)
{
	struct node *n = b->node;

	for (int32_t i = 0; i < b->roster.n; i++)
		b->roster.v[i].report_age_ms = load_store_get_age_ms(n, b->roster.v[i].id);
	return (struct balance_facts){ .image = n->ctl.image,
				       .roster = &b->roster,
				       .conf = balancer_conf_of(n->ctl.image),
				       .is_evening =
					       b->executor.dampers[BALANCE_DAMP_BYTES].budget > 0,
				       .now_ms = env_mono_ms(n->env),
				       .wall_ms = env_wall_ms(n->env) };
}

bool balancer_may_act(const struct balance_facts *f)
{
	return f->conf.mode != BALANCER_OFF && !f->image->is_balancer_paused &&
	       (f->conf.mode == BALANCER_AUTO || f->image->is_balancer_applying);
}

static int32_t count_unrepairable(const struct balancer_round *r)
{
	int32_t n = 0;

	for (int32_t i = 0; i < r->agenda.plan.n_obstacles; i++)
		if (r->agenda.plan.obstacles[i].goal == BALANCE_REPLICATION)
			n += r->agenda.plan.obstacles[i].count;
	return n;
}

static char *borrow_text(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* ---- moves ----------------------------------------------------------------------------------- */

static char *find_disk_path(const struct description *d, const struct balancer_round *r,
			    int32_t broker, int16_t disk)
{
	const struct balance_model *m = r != NULL ? &r->agenda.model : NULL;
	int32_t at = m != NULL ? balance_locate_broker(m, broker) : -1;

	if (at < 0 || disk < 0 || disk >= m->brokers[at].n_disks ||
	    m->brokers[at].disks[disk].path.n == 0)
		return NULL;
	return arena_c_string(d->arena, m->brokers[at].disks[disk].path);
}

/* The move's index of a partition is not used. */
static Weir__BalancerMove *describe_move(const struct description *d,
					 const struct balancer_round *r,
					 const struct balance_move *m, struct str topic,
					 int32_t partition)
{
	static const Weir__BalancerMove__Kind kinds[] = {
		[BALANCE_MOVE_REPLICA] = WEIR__BALANCER_MOVE__KIND__REPLICA,
		[BALANCE_MOVE_DISK] = WEIR__BALANCER_MOVE__KIND__DISK,
		[BALANCE_MOVE_LEADER] = WEIR__BALANCER_MOVE__KIND__LEADER,
	};
	Weir__BalancerMove *out = arena_must(d->arena, sizeof(*out));

	weir__balancer_move__init(out);
	out->kind = kinds[m->kind];
	out->goal = (Weir__BalanceGoal)m->goal;
	out->topic = arena_c_string(d->arena, topic);
	out->partition = partition;
	out->from = m->from;
	out->to = m->to;
	SET(out, bytes, m->bytes);
	if (m->kind != BALANCE_MOVE_LEADER) {
		out->from_disk = find_disk_path(d, r, m->from, m->from_disk);
		out->to_disk = find_disk_path(d, r, m->to, m->to_disk);
	}
	return out;
}

static void describe_tasks(const struct description *d, const struct balancer_round *r,
			   Weir__BalancerState *out)
{
	const struct balance_executor *x = &d->balancer->executor;

	out->moving = NEW(d->arena, Weir__BalancerMove *, x->n_tasks);
	for (int32_t i = 0; i < x->n_tasks && i < LISTED_MOVES_MAX; i++) {
		const struct balance_task *t = &x->tasks[i];
		const struct image_topic *topic = image_topic_by_id(d->facts.image, t->topic_id);
		struct balance_move move = { .kind = t->kind,
					     .goal = t->goal,
					     .from = t->from,
					     .to = t->to,
					     .from_disk = t->from_disk,
					     .to_disk = t->to_disk,
					     .bytes = t->bytes };
		Weir__BalancerMove *m;

		if (topic == NULL)
			continue;
		m = describe_move(d, r, &move, topic->name, t->partition);
		SET(m, copied_bytes, i64_min(i64_max(t->copied_bytes, 0), t->bytes));
		m->reason = borrow_text(t->reason);
		out->moving[out->n_moving++] = m;
	}
}

/* ---- the plan -------------------------------------------------------------------------------- */

static Weir__BrokerLoad *describe_load(const struct description *d, const struct balance_load *l,
				       int32_t n_disks)
{
	Weir__BrokerLoad *out = arena_must(d->arena, sizeof(*out));

	weir__broker_load__init(out);
	SET(out, bytes, l->bytes);
	SET(out, leader_rate, l->leader_rate);
	SET(out, replicas, l->n_replicas);
	SET(out, leaders, l->n_leaders);
	out->disk_bytes = l->disk_bytes;
	out->n_disk_bytes = (size_t)n_disks;
	return out;
}

static const char *name_broker_state(const struct balance_broker *b,
				     const struct balance_presence *p)
{
	switch (b->state) {
	case BALANCE_BROKER_UP: return p != NULL ? "up" : "added";
	/* The model also calls a broker away that is avoided. */
	case BALANCE_BROKER_AWAY: return p != NULL && p->is_active ? "up" : "away";
	case BALANCE_BROKER_LOST: return "lost";
	case BALANCE_BROKER_LEAVING: return "leaving";
	}
	UNREACHABLE();
}

static Weir__BalancedBroker *describe_broker(const struct description *d,
					     const struct balancer_round *r, int32_t at)
{
	const struct balance_broker *b = &r->agenda.model.brokers[at];
	const struct balance_presence *p = balance_roster_find(r->facts.roster, b->id);
	Weir__BalancedBroker *out = arena_must(d->arena, sizeof(*out));
	int64_t copy_rate = load_store_get_copy_rate(d->balancer->node, b->id);

	weir__balanced_broker__init(out);
	out->id = b->id;
	out->rack = arena_c_string(d->arena, b->rack);
	out->state = borrow_text(name_broker_state(b, p));
	SET(out, capacity_bytes, r->agenda.plan.before[at].capacity_bytes);
	out->disks = NEW(d->arena, Weir__DiskLoad *, b->n_disks);
	for (int32_t i = 0; i < b->n_disks; i++) {
		Weir__DiskLoad *disk = arena_must(d->arena, sizeof(*disk));

		weir__disk_load__init(disk);
		disk->path = arena_c_string(d->arena, b->disks[i].path);
		SET(disk, is_failed, b->disks[i].is_failed);
		SET(disk, capacity_bytes, b->disks[i].capacity_bytes);
		out->disks[out->n_disks++] = disk;
	}
	out->before = describe_load(d, &r->agenda.plan.before[at], b->n_disks);
	out->after = describe_load(d, &r->agenda.plan.after[at], b->n_disks);
	if (copy_rate >= 0)
		SET(out, copy_rate, copy_rate);
	if (b->state == BALANCE_BROKER_AWAY && p != NULL && !p->is_active && !p->is_held)
		SET(out, rebuild_in_ms,
		    i64_max(p->since_ms + d->facts.conf.lost_ms - d->facts.now_ms, 0));
	return out;
}

static Weir__BalancerPlan *describe_plan(const struct description *d,
					 const struct balancer_round *r, int32_t moves_max)
{
	const struct balance_agenda *g = &r->agenda;
	Weir__BalancerPlan *out = arena_must(d->arena, sizeof(*out));
	int32_t n = i32_max(i32_min(i32_min(moves_max, LISTED_MOVES_MAX), g->left_moves), 0);

	weir__balancer_plan__init(out);
	out->age_ms = d->facts.now_ms - r->facts.now_ms;
	out->total_moves = g->left_moves;
	out->total_bytes = g->left_bytes;
	out->moves = NEW(d->arena, Weir__BalancerMove *, n);
	for (int32_t i = 0; i < g->plan.n_moves && out->n_moves < (size_t)n; i++) {
		const struct balance_move *m = &g->plan.moves[i];
		const struct balance_partition *p = &g->model.partitions[m->partition];
		Weir__BalancerMove *one;

		if (g->is_begun[i])
			continue;
		one = out->moves[out->n_moves++] = describe_move(d, r, m, p->topic, p->number);
		one->reason = borrow_text(balance_explain_move(&r->facts, g, m, d->arena));
	}
	out->brokers = NEW(d->arena, Weir__BalancedBroker *, g->model.n_brokers);
	for (int32_t i = 0; i < g->model.n_brokers; i++)
		out->brokers[out->n_brokers++] = describe_broker(d, r, i);
	out->obstacles = NEW(d->arena, char *, g->plan.n_obstacles);
	for (int32_t i = 0; i < g->plan.n_obstacles; i++) {
		const struct balance_obstacle *o = &g->plan.obstacles[i];

		out->obstacles[out->n_obstacles++] = arena_c_string(
			d->arena, o->count > 1
					  ? arena_printf(d->arena, "%.*s (and %d more)",
							 (int)o->why.n, o->why.at, o->count - 1)
					  : o->why);
	}
	return out;
}

/* ---- the state ------------------------------------------------------------------------------- */

static bool is_copying(const struct balance_executor *x)
{
	for (int32_t i = 0; i < x->n_tasks; i++)
		if (!x->tasks[i].is_copied)
			return true;
	return false;
}

/* The bytes of the tasks, and of the plan if it is being carried out. */
static int64_t count_left_bytes(const struct balancer *b, const struct balance_facts *f)
{
	int64_t bytes = b->last != NULL && balancer_may_act(f) ? b->last->agenda.left_bytes : 0;

	for (int32_t i = 0; i < b->executor.n_tasks; i++) {
		const struct balance_task *t = &b->executor.tasks[i];

		bytes += t->is_copied ? 0 : i64_max(t->bytes - i64_max(t->copied_bytes, 0), 0);
	}
	return bytes;
}

static void describe_progress(const struct description *d, Weir__BalancerState *out)
{
	const struct balance_progress *p = &d->balancer->executor.progress;
	double rate = (double)p->recent_bytes * 1000 / (double)i64_max(p->recent_ms, 1), left_ms;

	SET(out, done_moves, p->done_moves);
	SET(out, done_bytes, p->done_bytes);
	for (size_t i = 0; i < out->n_moving; i++)
		out->done_bytes += out->moving[i]->copied_bytes;
	SET(out, left_bytes, count_left_bytes(d->balancer, &d->facts));
	if (!is_copying(&d->balancer->executor) || p->recent_ms < RATE_MS_MIN || rate < 1)
		return;
	SET(out, bytes_per_second, (int64_t)rate);
	left_ms = (double)out->left_bytes * 1000 / rate;
	if (left_ms < (double)(INT64_MAX / 2))
		SET(out, left_ms, (int64_t)left_ms);
}

/* A whole plan holds while all reports are fresh, and a partial one while they are not. */
static bool is_round_current(const struct balancer *b, const struct balancer_round *r,
			     const struct balance_verdict *v)
{
	return r != NULL && r->generation == b->generation &&
	       r->agenda.model.is_partial != v->is_fresh;
}

/* `r` has a plan for the cluster as it is, or is NULL. */
static const char *name_activity(const struct description *d, const struct balancer_round *r,
				 const struct balance_verdict *v, const char **waits_for)
{
	const struct balancer *b = d->balancer;
	bool is_current = is_round_current(b, r, v);
	bool has_moves = r != NULL && r->agenda.left_moves > 0;

	*waits_for = v->scope != BALANCE_SCOPE_ALL ? v->why : NULL;
	if (d->facts.conf.mode == BALANCER_OFF) {
		*waits_for = v->has_reports ? NULL : v->why;
		return "off";
	}
	if (d->facts.image->is_balancer_paused)
		return "paused";
	if (is_copying(&b->executor))
		return "moving";
	if (is_current && has_moves && !balancer_may_act(&d->facts))
		return "advising";
	if (is_current && !has_moves && b->executor.n_tasks == 0 && *waits_for == NULL &&
	    count_unrepairable(r) == 0)
		return "balanced";
	if (v->scope == BALANCE_SCOPE_REPAIRS && is_current && has_moves && b->waits_for != NULL)
		*waits_for = b->waits_for; /* the obstacle of a repair */
	if (*waits_for == NULL)
		*waits_for = !is_current ? "the next plan is not ready"
			     : has_moves ? b->waits_for
			     : b->executor.n_tasks == 0
				     ? "lost replicas cannot be rebuilt"
				     : "its moves finish when the other replicas "
				       "of their partitions are in sync";
	return *waits_for != NULL ? "waiting" : "moving";
}

void balancer_send_state(struct balancer *b, const struct plan_request *request,
			 const struct balancer_round *r)
{
	static const char *const modes[] = { "off", "advise", "auto" };
	const Weir__DescribeBalancer *q = request->message;
	struct arena arena;
	struct description d = { b, balancer_gather_facts(b), &arena };
	struct balance_verdict v = balance_judge_cluster(&d.facts);
	Weir__BalancerState state = WEIR__BALANCER_STATE__INIT;
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	const char *waits_for;

	arena_init(&arena, STATE_ARENA_MAX);
	state.mode = borrow_text(modes[d.facts.conf.mode]);
	state.activity = borrow_text(
		name_activity(&d, q->n_added + q->n_removed > 0 ? b->last : r, &v, &waits_for));
	state.waits_for = borrow_text(waits_for);
	SET(&state, is_paused, d.facts.image->is_balancer_paused);
	SET(&state, is_applying, d.facts.image->is_balancer_applying);
	if (r != NULL)
		state.plan = describe_plan(&d, r, q->moves_max);
	describe_tasks(&d, r, &state);
	describe_progress(&d, &state);
	out.status = &ok;
	out.body_case = WEIR__RESPONSE__BODY_BALANCER;
	out.balancer = &state;
	if (rpc_reply(request->rpc, request->id, &out.base) == ERR_LIMIT)
		node_reply_error(request->rpc, request->id, KERR_INVALID_REQUEST,
				 "the response exceeds the frame size limit; request fewer moves");
	arena_fini(&arena);
}

/* ---- health and metrics ---------------------------------------------------------------------- */

/* Advice has GRADE_OK, so that it changes no exit code.  No sentence names a topic. */
void balancer_add_findings(struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	struct balancer *b = n->balancer;
	const struct balance_agenda *g;
	struct balance_verdict v;
	struct balance_facts f;
	const char *size;

	if (b == NULL || b->last == NULL)
		return;
	f = balancer_gather_facts(b);
	v = balance_judge_cluster(&f);
	g = &b->last->agenda;
	size = words_of_bytes(mem, g->left_bytes);
	if (!is_round_current(b, b->last, &v))
		return;
	if (count_unrepairable(b->last) > 0)
		findings_add(mem, all, CHECK_BALANCE, GRADE_WARNING,
			     "%d partition(s) need a new replica, but there is nowhere to rebuild "
			     "it, or it cannot be copied; weir balancer plan says why",
			     count_unrepairable(b->last));
	if (g->left_moves > 0 && g->plan.moves[0].goal == BALANCE_REPLICATION && v.is_outage)
		findings_add(mem, all, CHECK_BALANCE, GRADE_WARNING,
			     "lost replicas are not rebuilt: %s", v.why);
	if (is_copying(&b->executor))
		findings_add(mem, all, CHECK_BALANCE, GRADE_OK,
			     "%d move(s) in progress, %s left to copy: weir balancer status",
			     b->executor.n_tasks, words_of_bytes(mem, count_left_bytes(b, &f)));
	else if (g->left_moves > 0 && f.image->is_balancer_paused)
		findings_add(mem, all, CHECK_BALANCE, GRADE_OK,
			     "paused, with %d move(s) of %s planned: weir balancer resume",
			     g->left_moves, size);
	else if (g->left_moves > 0)
		findings_add(mem, all, CHECK_BALANCE, GRADE_OK, "%d move(s) of %s %s (%s): %s",
			     g->left_moves, size, balancer_may_act(&f) ? "planned" : "advised",
			     balance_explain_goal(g->plan.moves[0].goal),
			     balancer_may_act(&f) ? "weir balancer status" : "weir balancer apply");
}

void balancer_put_metrics(struct node *n, struct writer *w)
{
	const struct balancer *b = n->balancer;
	const struct balancer_round *r;

	if (b == NULL || !b->is_active)
		return;
	r = b->last;
	prom_one(w, "weir_balancer_planned_moves", "gauge",
		 "Moves of the balancer's plan that have not begun.", r ? r->agenda.left_moves : 0);
	prom_one(w, "weir_balancer_planned_bytes", "gauge", "Bytes that those moves copy.",
		 r ? r->agenda.left_bytes : 0);
	prom_one(w, "weir_balancer_active_moves", "gauge", "The balancer's moves in progress.",
		 b->executor.n_tasks);
	prom_one(w, "weir_balancer_unrepairable_partitions", "gauge",
		 "Partitions with a replica that the balancer should replace and cannot.",
		 r ? count_unrepairable(r) : 0);
	prom_one(w, "weir_balancer_finished_moves_total", "counter",
		 "Moves of the balancer that finished.", b->executor.totals.n_finished);
	prom_one(w, "weir_balancer_cancelled_moves_total", "counter",
		 "Moves of the balancer that were cancelled or taken over.",
		 b->executor.totals.n_cancelled);
}
