/* balancer.c - the timer, the planning job and the orders; see balancer.h. */
#include "common/base/arena_pb.h"
#include "common/base/log.h"
#include "common/wire/kerr.h"
#include "controller/core/balance/what_if.h"
#include "controller/server/balancer/balancer_priv.h"
#include "controller/server/balancer/load_store.h"

#define ROUND_ARENA_MAX ((size_t)8 << 30)
#define ORDERS_ARENA_MAX ((size_t)256 << 20)
#define REQUEST_BYTES_MAX (64 << 10)
#define REPORTS_WAIT_MS 3000
#define BUSY_TICK_MS 1000
#define SOON_MS 20     /* so that one pass sees a burst of records */
#define ACTING_PAUSE 4 /* between two rounds, in durations of a round */
#define ADVISING_PAUSE 100
#define PAUSE_INTERVALS_MAX 30

static void run_pass(void *arg);

static void schedule_pass(struct balancer *b, int64_t ms)
{
	struct env *env = b->node->env;

	if (!b->timer.set || b->timer.at_us > env_mono_us(env) + ms * 1000)
		timer_after_ms(env, &b->timer, ms);
}

static struct balancer_round *create_round(struct balancer *b)
{
	struct balancer_round *r = mem_alloc(sizeof(*r));

	r->node = b->node;
	arena_init(&r->arena, ROUND_ARENA_MAX);
	return r;
}

static void free_round(struct balancer_round *r)
{
	if (r == NULL)
		return;
	image_put(r->image);
	arena_fini(&r->arena);
	mem_free(r);
}

/* ---- requests for a plan --------------------------------------------------------------------- */

static void remove_first_request(struct balancer *b)
{
	rpc_put(b->requests[0].rpc);
	b->n_requests--;
	memmove(b->requests, b->requests + 1, (size_t)b->n_requests * sizeof(b->requests[0]));
}

static Weir__DescribeBalancer *copy_request(const Weir__DescribeBalancer *m, struct arena *to)
{
	uint8_t *at = mem_alloc(weir__describe_balancer__get_packed_size(m) + 1);
	ProtobufCAllocator allocator = arena_pb(to);
	size_t n = weir__describe_balancer__pack(m, at);
	Weir__DescribeBalancer *copy = weir__describe_balancer__unpack(&allocator, n, at);

	ASSERT(copy != NULL);
	mem_free(at);
	return copy;
}

void balancer_describe_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct balancer *b = s->node->balancer;
	const Weir__DescribeBalancer *m = q->describe_balancer;
	struct plan_request request = { s->rpc, id, m, NULL, env_mono_ms(s->node->env) };

	if (!b->is_active) {
		node_reply_error(s->rpc, id, KERR_NOT_CONTROLLER, "this controller is stopping");
	} else if (!m->replans && m->n_added == 0 && m->n_removed == 0) {
		if (b->executor.n_tasks > 0) /* some may have ended since the last pass */
			run_pass(b);
		balancer_send_state(b, &request, b->last);
	} else if (weir__describe_balancer__get_packed_size(m) > REQUEST_BYTES_MAX) {
		node_reply_error(s->rpc, id, KERR_INVALID_REQUEST,
				 "the request assumes too many brokers: name at most 100");
	} else if (b->n_requests == BALANCER_REQUESTS_MAX) {
		node_reply_error(s->rpc, id, KERR_THROTTLING_QUOTA_EXCEEDED,
				 "too many other requests are waiting for a plan: retry later");
	} else {
		request.rpc = rpc_get(s->rpc);
		request.round = create_round(b);
		request.message = copy_request(m, &request.round->arena);
		request.round->what_if = request.message;
		b->requests[b->n_requests++] = request;
		load_store_request_reports(s->node);
		schedule_pass(b, SOON_MS);
	}
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void plan_round(struct job *j)
{
	struct balancer_round *r = CONTAINER_OF(j, struct balancer_round, job);

	r->n_operator_moves = balance_shape_model(&r->facts, &r->agenda.model);
	if (r->what_if != NULL)
		r->mistake = balance_assume_brokers(&r->agenda.model, r->what_if, &r->arena);
	if (r->mistake == NULL)
		balance_plan_agenda(&r->agenda, r->tasks, r->n_tasks, &r->arena);
}

static void accept_round(struct balancer *b, struct balancer_round *r)
{
	struct balance_facts f = balancer_gather_facts(b);

	free_round(b->last);
	b->last = r;
	b->planned_ms = f.now_ms;
	b->planning_ms = f.now_ms - r->facts.now_ms;
	b->roster.n_operator_moves = r->n_operator_moves;
	balance_accept_agenda(&b->executor, &f, &r->agenda);
	log_debug("balancer", "planned", F_I64("moves", r->agenda.plan.n_moves),
		  F_I64("bytes", r->agenda.plan.bytes), F_I64("ms", b->planning_ms));
}

static void finish_round(struct job *j)
{
	struct balancer_round *r = CONTAINER_OF(j, struct balancer_round, job);
	struct balancer *b = r->node->balancer;

	b->running = NULL;
	image_put(r->image);
	r->facts.image = r->image = NULL;
	if (r->is_dropped || r->node->is_stopped) {
		if (!r->is_dropped && r->what_if != NULL)
			remove_first_request(b);
		free_round(r);
	} else if (r->what_if == NULL) {
		accept_round(b, r);
	} else {
		if (r->mistake != NULL)
			node_reply_error(b->requests[0].rpc, b->requests[0].id,
					 KERR_INVALID_REQUEST, r->mistake);
		else
			balancer_send_state(b, &b->requests[0], r);
		remove_first_request(b);
		free_round(r);
	}
	if (b->is_active)
		run_pass(b);
}

static void *copy_array(struct arena *a, const void *v, size_t bytes)
{
	void *copy = arena_must(a, bytes + 1);

	return bytes > 0 ? memcpy(copy, v, bytes) : copy;
}

/* The clone shares its rows with the committed image; the job only reads it. */
static void start_round(struct balancer *b, struct balancer_round *r, const struct balance_facts *f,
			bool is_partial)
{
	struct node *n = b->node;
	struct arena *a = &r->arena;

	r->generation = b->generation;
	r->facts = *f;
	r->facts.image = r->image = image_clone(n->stable);
	r->facts.roster = copy_array(a, &b->roster, sizeof(b->roster));
	r->facts.roster->v = copy_array(a, b->roster.v, (size_t)b->roster.n * sizeof(*b->roster.v));
	r->n_tasks = b->executor.n_tasks;
	r->tasks = copy_array(a, b->executor.tasks, (size_t)r->n_tasks * sizeof(*r->tasks));
	load_store_build_model(n, a, &r->agenda.model);
	r->agenda.model.is_partial = is_partial;
	r->job = (struct job){ .priority = JOB_BACKGROUND,
			       .work = plan_round,
			       .done = finish_round };
	b->running = r;
	env_submit(n->env, &r->job);
}

/* A large cluster is planned less often, so that advice takes about 1 % of a core. */
static int64_t get_round_due_ms(const struct balancer *b, const struct balance_facts *f)
{
	bool may_act = balancer_may_act(f);
	bool is_outdated = b->last == NULL || b->last->generation != b->generation;
	int64_t ms = f->conf.interval_ms;
	int64_t pause_ms =
		b->planning_ms * (may_act || is_outdated ? ACTING_PAUSE : ADVISING_PAUSE);

	if (may_act && is_outdated)
		return b->planned_ms + i64_min(ms, BUSY_TICK_MS);
	return b->planned_ms + i64_max(ms, i64_min(pause_ms, PAUSE_INTERVALS_MAX * ms));
}

/* A requested plan is made from reports that are newer than the request, if they come in time. */
static bool awaits_reports(const struct balance_facts *f, const struct plan_request *request)
{
	int64_t waited_ms = f->now_ms - request->arrived_ms;

	for (int32_t i = 0; i < f->roster->n && waited_ms < REPORTS_WAIT_MS; i++) {
		const struct balance_presence *p = &f->roster->v[i];

		if (p->is_active && (p->report_age_ms < 0 || p->report_age_ms > waited_ms))
			return true;
	}
	return false;
}

/* The model is of the committed image, so it waits until that has the balancer's own orders.
 * Only lost replicas are worth a plan without all reports. */
static void start_next_round(struct balancer *b, const struct balance_facts *f,
			     const struct balance_verdict *v, bool is_due)
{
	if (b->running != NULL)
		return;
	is_due = is_due && (v->is_fresh || balance_has_lost_replicas(f));
	if (is_due && b->node->stable->offset >= b->ordered_end) {
		start_round(b, create_round(b), f, !v->is_fresh);
		return;
	}
	if (b->n_requests > 0 && !awaits_reports(f, &b->requests[0])) {
		const Weir__DescribeBalancer *q = b->requests[0].message;

		if (v->has_reports ||
		    (q->n_added + q->n_removed == 0 && balance_has_lost_replicas(f))) {
			start_round(b, b->requests[0].round, f, !v->has_reports);
			return;
		}
		balancer_send_state(b, &b->requests[0], NULL);
		free_round(b->requests[0].round);
		remove_first_request(b);
	}
	if (b->n_requests > 0 || is_due)
		schedule_pass(b, SOON_MS);
}

/* ---- acting ---------------------------------------------------------------------------------- */

static void log_order(const struct image *im, const struct balance_order *o)
{
	const struct image_topic *t = image_topic_by_id(im, o->topic_id);

	if (o->kind == BALANCE_ORDER_CANCEL)
		log_info("balancer", "move cancelled", F_STR("topic", t->name),
			 F_I64("partition", o->partition), F_Z("reason", o->reason));
	else
		log_info("balancer",
			 o->kind == BALANCE_ORDER_LEAD      ? "leader moved"
			 : o->kind == BALANCE_ORDER_REPLACE ? "replica move began"
							    : "move between disks began",
			 F_STR("topic", t->name), F_I64("partition", o->partition),
			 F_I64("from", o->from), F_I64("to", o->to), F_Z("reason", o->reason));
}

/* A broker hears of the disk for a new replica before it hears of the replica. */
static void submit_orders(struct balancer *b, struct balance_orders *orders)
{
	struct node *n = b->node;
	struct ctl_cmd cmd = { .kind = CTL_BALANCE, .orders = orders };
	bool has_records = orders->ends_apply;

	for (int32_t i = 0; i < orders->n; i++) {
		const struct balance_order *o = &orders->v[i];

		if (o->kind != BALANCE_ORDER_CANCEL && o->to_disk >= 0)
			load_store_request_disk(n, o->to, o->topic_id, o->partition, o->to_disk);
		if (o->kind == BALANCE_ORDER_KEEP_DISK)
			continue;
		log_order(n->ctl.image, o);
		has_records = true;
	}
	if (!has_records)
		return;
	(void)node_submit(n, &cmd, &(struct asked_by){ 0 });
	b->ordered_end = mlog_end(n->log);
}

/* An operator's apply outdates the plan only when it is committed, so it waits for that. */
static bool is_plan_current(const struct balancer *b)
{
	const struct node *n = b->node;

	return b->last != NULL && b->last->generation == b->generation &&
	       (b->running == NULL || b->running->what_if != NULL) &&
	       n->stable->is_balancer_applying == n->ctl.image->is_balancer_applying;
}

/* No move begins while the next plan is due or being made: that plan would not know of it. */
static void run_pass(void *arg)
{
	struct balancer *b = arg;
	struct arena arena;
	struct balance_orders orders = { .arena = &arena };
	struct balance_facts f;
	struct balance_verdict v;
	int64_t due_ms;
	bool is_off, is_due;

	if (b->node->is_stopped)
		return;
	f = balancer_gather_facts(b);
	v = balance_judge_cluster(&f);
	is_off = f.conf.mode == BALANCER_OFF;
	arena_init(&arena, ORDERS_ARENA_MAX);
	b->generation += balance_supervise_tasks(&b->executor, &f, &v, &orders);
	if (b->last != NULL && b->last->agenda.model.is_partial &&
	    (v.is_fresh || !balance_has_lost_replicas(&f)))
		b->last->generation = -1; /* outdated: the reason for a partial plan is gone */
	if (is_off) {
		free_round(b->last);
		b->last = NULL;
		orders.ends_apply = f.image->is_balancer_applying;
	}
	due_ms = get_round_due_ms(b, &f);
	is_due = !is_off && f.now_ms >= due_ms;
	if (balancer_may_act(&f) && !is_due && is_plan_current(b))
		b->waits_for =
			balance_begin_moves(&b->executor, &f, v.scope, &b->last->agenda, &orders);
	submit_orders(b, &orders);
	arena_fini(&arena);
	start_next_round(b, &f, &v, is_due);
	if (b->executor.n_tasks > 0 || balancer_may_act(&f) || is_due)
		schedule_pass(b, i64_min(f.conf.interval_ms, BUSY_TICK_MS));
	if (!is_off && !is_due)
		schedule_pass(b, due_ms - f.now_ms);
}

void balancer_cancel_disk_moves(struct node *n)
{
	struct arena arena;
	struct balance_orders orders = { .arena = &arena };

	arena_init(&arena, ORDERS_ARENA_MAX);
	balance_cancel_disk_tasks(&n->balancer->executor, &orders);
	submit_orders(n->balancer, &orders);
	arena_fini(&arena);
}

/* ---- records --------------------------------------------------------------------------------- */

/* A changed cluster, or an operator's request, is a new reason to move, and no fluctuation. */
static void end_rests(struct balancer *b)
{
	memset(b->executor.dampers, 0, sizeof(b->executor.dampers));
}

/* Returns whether the record outdates the plan. */
static bool take_record(struct balancer *b, const Weir__MetadataRecord *m)
{
	struct node *n = b->node;

	switch ((int)m->body_case) {
	case WEIR__METADATA_RECORD__BODY_BROKER:
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
		if (!balance_roster_update(&b->roster, n->stable, env_mono_ms(n->env)))
			return false;
		end_rests(b);
		return true;
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		if (m->partition_change->has_placed_ms)
			b->roster.operator_ms = env_mono_ms(n->env);
		if (m->partition_change->removing != NULL && b->executor.n_tasks > 0)
			schedule_pass(b, SOON_MS);
		return m->partition_change->has_placed_ms || m->partition_change->offline != NULL;
	case WEIR__METADATA_RECORD__BODY_CONFIG:
		return str_has_prefix(str_of(m->config->name), STR(BALANCER_CONF_PREFIX));
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		if (m->balancer->disk_move == NULL && m->balancer->is_applying)
			end_rests(b);
		return m->balancer->disk_move == NULL;
	default: return false;
	}
}

void balancer_note_record(struct node *n, const Weir__MetadataRecord *m)
{
	struct balancer *b = n->balancer;

	if (b == NULL || !b->is_active || !take_record(b, m))
		return;
	b->generation++;
	b->waits_for = NULL;
	schedule_pass(b, SOON_MS);
}

/* ---- life ------------------------------------------------------------------------------------ */

static bool find_replica(void *node, int32_t broker, struct uuid topic_id, int32_t partition,
			 struct replica_load *out)
{
	return broker >= 0 && load_store_find_replica(node, broker, topic_id, partition, out);
}

void balancer_start(struct node *n)
{
	struct balancer *b = n->balancer;
	struct balance_facts f;

	if (b == NULL) {
		b = n->balancer = mem_alloc(sizeof(*b));
		b->node = n;
		timer_init(&b->timer, run_pass, b);
	}
	b->is_active = true;
	b->planned_ms = env_mono_ms(n->env);
	b->planning_ms = 0;
	b->ordered_end = mlog_end(n->log);
	b->waits_for = NULL;
	balance_roster_init(&b->roster, n->stable, b->planned_ms);
	b->executor.find_replica = find_replica;
	b->executor.arg = n;
	f = balancer_gather_facts(b);
	balance_adopt_tasks(&b->executor, &f);
	if (b->executor.n_tasks > 0)
		log_info("balancer", "resuming moves", F_I64("moves", b->executor.n_tasks));
	schedule_pass(b, i64_min(f.conf.interval_ms, BUSY_TICK_MS));
}

void balancer_stop(struct node *n)
{
	struct balancer *b = n->balancer;

	if (b == NULL || !b->is_active)
		return;
	b->is_active = false;
	timer_clear(n->env, &b->timer);
	if (b->running != NULL)
		b->running->is_dropped = true;
	while (b->n_requests > 0) {
		if (!n->is_stopped)
			node_refuse(n, b->requests[0].rpc, b->requests[0].id);
		if (b->requests[0].round != b->running)
			free_round(b->requests[0].round);
		remove_first_request(b);
	}
	free_round(b->last);
	b->last = NULL;
	balance_executor_fini(&b->executor);
	balance_roster_fini(&b->roster);
}

void balancer_free(struct node *n)
{
	if (n->balancer == NULL)
		return;
	balancer_stop(n);
	free_round(n->balancer->running);
	mem_free(n->balancer);
	n->balancer = NULL;
}
