/* ctl_balance.c - the records of the balancer's orders, and of operators' commands to it.
 *
 * The balancer's reassignment is an ordinary one whose record has move_goal.  It keeps every
 * replica until all targets are in sync, and is cancelled only while no added replica is in sync,
 * so it never makes an ISR smaller.  An order that no longer fits its partition is skipped. */
#include "controller/core/balance/executor.h"
#include "controller/core/ctl_bypass.h"
#include "common/meta/demotion.h"
#include "controller/core/decide.h"

static Weir__BalancerRecord *emit_balancer(struct ctl_result *r, bool is_paused, bool is_applying,
					   const char *reason)
{
	Weir__BalancerRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__BalancerRecord)WEIR__BALANCER_RECORD__INIT;
	m->has_is_paused = m->is_paused = is_paused;
	m->has_is_applying = m->is_applying = is_applying;
	m->reason = zdup(r, str_of(reason));
	emit(r, WEIR__METADATA_RECORD__BODY_BALANCER)->balancer = m;
	return m;
}

/* goal 0: the record begins no move. */
static void emit_assignment(struct ctl_result *r, struct election e, const struct reassignment *x,
			    enum balance_goal goal, const char *reason)
{
	struct elected elected;
	Weir__PartitionChangeRecord *m;

	e.reassign = x;
	elected = elect(&e);
	if (elected.changed == 0)
		return;
	emit_elected(r, &e, &elected, reason);
	m = r->records[r->n_records - 1]->partition_change;
	m->has_move_goal = goal != 0;
	m->move_goal = (Weir__BalanceGoal)goal;
}

static void replace_replica(struct ctl_result *r, struct election e, const struct balance_order *o)
{
	const struct image_partition *p = image_partition(e.topic, e.partition);
	struct image_ids targets = image_targets(p);
	struct reassignment x;

	if (!image_ids_has(&targets, o->from) || image_ids_has(&targets, o->to) ||
	    !image_broker_active(e.image, o->to) || demotion_affects_broker(e.image, o->to))
		return;
	for (int32_t i = 0; i < targets.n; i++)
		if (targets.v[i] == o->from)
			targets.v[i] = o->to;
	if (plan_reassignment(p, &targets, &x))
		emit_assignment(r, e, &x, o->goal,
				zprintf(r, "balancer: move from broker %d to %d: %s", o->from,
					o->to, o->reason));
}

/* Each replica gets its place in the assignment back, and so does the preferred leader. */
static void cancel_move(struct ctl_result *r, struct election e, const char *reason)
{
	const struct image_partition *p = image_partition(e.topic, e.partition);
	struct image_ids targets = image_targets(p);
	struct image_ids replaced = image_ids_without(&p->removing, &p->adding);
	struct reassignment x = { .replicas = { .n = 0 } };
	int32_t next = 0;

	if (p->move_goal == 0 || !balance_can_cancel(p))
		return;
	for (int32_t i = 0; i < targets.n; i++)
		if (!image_ids_has(&p->adding, targets.v[i]))
			x.replicas.v[x.replicas.n++] = targets.v[i];
		else if (next < replaced.n)
			x.replicas.v[x.replicas.n++] = replaced.v[next++];
	while (next < replaced.n)
		x.replicas.v[x.replicas.n++] = replaced.v[next++];
	emit_assignment(r, e, &x, 0, zprintf(r, "balancer: move cancelled: %s", reason));
}

/* The two brokers swap their places in the assignment. */
static void move_leader(struct ctl_result *r, struct election e, const struct balance_order *o)
{
	const struct image_partition *p = image_partition(e.topic, e.partition);
	struct reassignment x = { .replicas = p->replicas };

	if (image_is_moving(p) || !image_ids_has(&p->isr, o->to) ||
	    !image_broker_active(e.image, o->to) || demotion_affects_broker(e.image, o->to))
		return;
	if (ctl_is_unreachable(r->cmd, o->to) || demotion_find_obstacle(e.image, p, o->to))
		return;
	for (int32_t i = 0; i < x.replicas.n; i++)
		if (x.replicas.v[i] == o->to)
			x.replicas.v[i] = p->replicas.v[0];
	x.replicas.v[0] = o->to;
	e.kind = ELECT_PREFERRED;
	emit_assignment(
		r, e, &x, o->goal,
		zprintf(r, "balancer: preferred election of broker %d: %s", o->to, o->reason));
}

static void record_disk_move(struct ctl_result *r, const struct balance_order *o)
{
	const struct image *im = r->ctl->image;
	Weir__DiskMove *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__DiskMove)WEIR__DISK_MOVE__INIT;
	m->topic_id = uuid_dup(r, o->topic_id);
	m->partition = o->partition;
	m->broker = o->to;
	m->from = zdup(r, o->from_path);
	m->to = zdup(r, o->to_path);
	emit_balancer(r, im->is_balancer_paused, im->is_balancer_applying,
		      zprintf(r, "balancer: %s", o->reason))
		->disk_move = m;
}

/* The balancer never elects uncleanly, whatever the topic allows. */
static struct election prepare_election(struct ctl_result *r, const struct image *im,
					const struct image_topic *t, int32_t partition)
{
	struct election e = election_of(r, im, t, partition);

	e.kind = ELECT_ONLINE;
	return e;
}

static void carry_out_order(struct ctl_result *r, const struct balance_order *o)
{
	const struct image *im = view(r);
	const struct image_topic *t = image_topic_by_id(im, o->topic_id);
	const struct image_partition *p = t != NULL ? image_partition(t, o->partition) : NULL;

	if (p == NULL || (image_is_moving(p) && p->move_goal == 0))
		return;
	switch (o->kind) {
	case BALANCE_ORDER_REPLACE:
		replace_replica(r, prepare_election(r, im, t, o->partition), o);
		break;
	case BALANCE_ORDER_CANCEL:
		cancel_move(r, prepare_election(r, im, t, o->partition), o->reason);
		break;
	case BALANCE_ORDER_LEAD: move_leader(r, prepare_election(r, im, t, o->partition), o); break;
	case BALANCE_ORDER_MOVE_DISK: record_disk_move(r, o); break;
	case BALANCE_ORDER_KEEP_DISK: break;
	}
}

void decide_balance(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image *im = r->ctl->image;

	for (int32_t i = 0; i < cmd->orders->n; i++)
		carry_out_order(r, &cmd->orders->v[i]);
	if (cmd->orders->ends_apply && im->is_balancer_applying)
		(void)emit_balancer(r, im->is_balancer_paused, false,
				    balancer_conf_of(im).mode == BALANCER_OFF
					    ? "balancer.mode is off"
					    : "no move is left");
}

static void cancel_all_moves(struct ctl_result *r)
{
	const struct image *im = r->ctl->image;

	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t k = 0; k < image_topic_at(im, i)->n_partitions; k++)
			if (image_partition(image_topic_at(im, i), k)->move_goal != 0)
				cancel_move(r, prepare_election(r, im, image_topic_at(im, i), k),
					    "requested by an operator");
}

/* In auto mode a cancel also pauses: the same moves would begin again at once. */
void decide_alter_balancer(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image *im = r->ctl->image;
	int32_t mode = balancer_conf_of(im).mode, action = (int32_t)cmd->alter_balancer->action;
	bool is_paused = im->is_balancer_paused, is_applying = im->is_balancer_applying;

	switch (action) {
	case WEIR__ALTER_BALANCER__ACTION__APPLY:
		if (mode == BALANCER_OFF || is_paused) {
			refuse(r, KERR_INVALID_REQUEST, "the balancer is %s",
			       mode == BALANCER_OFF ? "off; first: weir configs set brokers/ "
						      "balancer.mode=advise"
						    : "paused; first: weir balancer resume");
			return;
		}
		is_applying = true;
		break;
	case WEIR__ALTER_BALANCER__ACTION__PAUSE: is_paused = true; break;
	case WEIR__ALTER_BALANCER__ACTION__RESUME: is_paused = false; break;
	case WEIR__ALTER_BALANCER__ACTION__CANCEL:
		is_paused |= mode == BALANCER_AUTO;
		is_applying = false;
		break;
	default: refuse(r, KERR_INVALID_REQUEST, "the balancer has no action %d", action); return;
	}
	if (is_paused != im->is_balancer_paused || is_applying != im->is_balancer_applying)
		(void)emit_balancer(r, is_paused, is_applying, NULL);
	if (action == WEIR__ALTER_BALANCER__ACTION__CANCEL)
		cancel_all_moves(r);
}
