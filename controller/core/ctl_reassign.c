/* ctl_reassign.c - moving replicas from broker to broker (KIP-455, KIP-860).
 *
 *   {1,2,3} to {3,4,5}     replicas {3,4,5,1,2}, adding {4,5}, removing {1,2}
 *   all of {3,4,5} in sync replicas {3,4,5}                      election.c, whatever causes it
 *   cancelled before that  replicas {3,1,2}
 *
 * Targets stand first, so the first of them is preferred already while the data moves.  "Adding" is
 * whatever was no replica before the first of several overlapping reassignments: a cancel always
 * comes back to where it all began, and a target that was given up serves on, if it is in sync,
 * until the newer targets are. */
#include "controller/core/decide.h"

static struct kerr_why reassign_one(struct ctl_result *, const Weir__ReassignPartition *,
				    bool may_change_rf, bool avoids_drained);
static struct kerr_why change(struct ctl_result *, struct election *, const Weir__BrokerIds *,
			      bool may_change_rf);
static struct kerr_why cancel(struct ctl_result *, struct election *);
static bool keeps_records(const struct image *, const struct image_partition *);
static bool is_any_alive(const struct image *, const struct image_ids *);
static bool is_too_few(const struct election *, const struct image_ids *replicas);
static void settle(struct ctl_result *, const struct election *, const char *reason);

static const struct kerr_why fine = { KERR_NONE, NULL };

void decide_reassign(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__ReassignPartitions *m = cmd->reassign;
	bool may_change_rf =
		!m->has_allow_replication_factor_change || m->allow_replication_factor_change;
	Weir__ReassignResults *out;

	if (refuse_too_many(r, m->n_partitions, REQUEST_PARTITIONS_MAX, "partitions"))
		return;
	out = arena_must(r->arena, sizeof(*out));
	*out = (Weir__ReassignResults)WEIR__REASSIGN_RESULTS__INIT;
	out->partitions = arena_must(r->arena, m->n_partitions * sizeof(*out->partitions) + 1);
	for (size_t i = 0; i < m->n_partitions; i++) {
		Weir__ReassignResult *one = arena_must(r->arena, sizeof(*one));
		struct kerr_why w =
			reassign_one(r, m->partitions[i], may_change_rf, m->avoids_drained);

		*one = (Weir__ReassignResult)WEIR__REASSIGN_RESULT__INIT;
		one->topic = zdup(r, str_of(m->partitions[i]->topic));
		one->partition = m->partitions[i]->partition;
		one->code = (int32_t)w.code;
		one->message = w.message;
		out->partitions[out->n_partitions++] = one;
	}
	if (m->has_throttle && m->throttle > 0)
		begin_throttles(r, m);
	r->reply.body_case = WEIR__RESPONSE__BODY_REASSIGNMENTS;
	r->reply.reassignments = out;
}

static bool has_brokers(const struct image_ids *ids, const Weir__BrokerIds *m)
{
	for (size_t i = 0; i < m->n_id; i++)
		if (!image_ids_has(ids, m->id[i]))
			return false;
	return m->n_id == (size_t)ids->n;
}

/* It would undo a move that began meanwhile.  A retry finds its own targets. */
static bool is_outdated(const Weir__ReassignPartition *m, const struct image_partition *p)
{
	struct image_ids targets = image_targets(p);

	return m->replicas != NULL && m->planned_from != NULL &&
	       !has_brokers(&targets, m->planned_from) && !has_brokers(&targets, m->replicas);
}

static bool adds_to_drained(const struct image *im, const Weir__ReassignPartition *m,
			    const struct image_partition *p)
{
	struct image_ids targets = image_targets(p);

	for (size_t i = 0; m->replicas != NULL && i < m->replicas->n_id; i++) {
		const struct image_broker *b = image_broker(im, m->replicas->id[i]);

		if (b != NULL && b->is_drained && !image_ids_has(&targets, b->id))
			return true;
	}
	return false;
}

static struct kerr_why reassign_one(struct ctl_result *r, const Weir__ReassignPartition *m,
				    bool may_change_rf, bool avoids_drained)
{
	const struct image *im = view(r);
	const struct image_topic *t = image_topic_named(im, str_of(m->topic));
	struct election e;

	if (t == NULL || image_partition(t, m->partition) == NULL)
		return because(r, KERR_UNKNOWN_TOPIC_OR_PARTITION,
			       "There is no such topic or partition.");
	if (is_outdated(m, image_partition(t, m->partition)))
		return because(r, KERR_REASSIGNMENT_IN_PROGRESS,
			       "The replicas were changed after this move was planned; run the "
			       "command again.");
	if (avoids_drained && adds_to_drained(im, m, image_partition(t, m->partition)))
		return because(
			r, KERR_INVALID_REPLICA_ASSIGNMENT,
			"A target was drained after this move was planned; run the command again.");
	e = election_of(r, im, t, m->partition);
	return m->replicas != NULL ? change(r, &e, m->replicas, may_change_rf) : cancel(r, &e);
}

bool plan_reassignment(const struct image_partition *p, const struct image_ids *targets,
		       struct reassignment *x)
{
	struct image_ids original = image_ids_without(&p->replicas, &p->adding);

	x->removing = image_ids_without(&p->replicas, targets);
	if (targets->n + x->removing.n > IMAGE_REPLICAS_MAX)
		return false;
	x->replicas = *targets;
	for (int32_t i = 0; i < x->removing.n; i++)
		x->replicas.v[x->replicas.n++] = x->removing.v[i];
	x->adding = image_ids_without(&x->replicas, &original);
	return true;
}

/* A removed replica is deleted at once, and this one has the only copy of committed records. */
static struct kerr_why check_conflict(struct ctl_result *r, const struct image_partition *p,
				      const struct image_ids *kept)
{
	if (!p->has_conflict || image_ids_has(kept, p->conflict))
		return fine;
	return because(r, KERR_INVALID_REPLICA_ASSIGNMENT,
		       "Broker %d has committed records that the leader lacks; choose a log with "
		       "weir partitions resolve first.",
		       p->conflict);
}

/* A fenced target is taken, as in Kafka: it is waited for. */
static struct kerr_why change(struct ctl_result *r, struct election *e, const Weir__BrokerIds *m,
			      bool may_change_rf)
{
	const struct image_partition *p = image_partition(e->topic, e->partition);
	struct image_ids targets;
	struct reassignment x = { .removing = { .n = 0 } };
	struct kerr_why w = check_assignment(r, m, &targets);
	int32_t rf = image_targets(p).n;

	if (w.code == KERR_NONE)
		w = check_conflict(r, p, &targets);
	if (w.code != KERR_NONE)
		return w;
	if (!may_change_rf && targets.n != rf)
		return because(r, KERR_INVALID_REPLICATION_FACTOR,
			       "The replication factor is changed from %d to %d", rf, targets.n);
	if (!plan_reassignment(p, &targets, &x))
		return because(r, KERR_INVALID_REPLICA_ASSIGNMENT,
			       "During the reassignment the partition would have %d replicas; the "
			       "limit is %d.  Move some of them first.",
			       targets.n + x.removing.n, IMAGE_REPLICAS_MAX);
	e->kind = ELECT_ONLINE;
	e->reassign = &x;
	settle(r, e, "reassignment");
	return fine;
}

/* What the added replicas alone have would be lost: only where the topic allows it.  And where they
 * are what makes enough replicas in sync, less than min.insync.replicas promises would be left of
 * what was acknowledged: one more failure, and it is gone.  (Kafka would cancel.) */
static struct kerr_why cancel(struct ctl_result *r, struct election *e)
{
	const struct image_partition *p = image_partition(e->topic, e->partition);
	struct reassignment x = { .replicas = image_ids_without(&p->replicas, &p->adding) };
	bool is_safe = keeps_records(e->image, p), is_allowed = e->kind == ELECT_UNCLEAN;
	struct kerr_why w = check_conflict(r, p, &x.replicas);

	if (p->adding.n == 0 && p->removing.n == 0)
		return because(r, KERR_NO_REASSIGNMENT_IN_PROGRESS, "%s",
			       kerr_text(KERR_NO_REASSIGNMENT_IN_PROGRESS));
	if (w.code != KERR_NONE)
		return w;
	if (!is_safe && !(is_allowed && is_any_alive(e->image, &x.replicas)))
		return because(r, KERR_INVALID_REPLICA_ASSIGNMENT,
			       "Unable to revert partition assignment for %.*s:%d because it would "
			       "require an unclean leader election.",
			       (int)e->topic->name.n, e->topic->name.at, e->partition);
	if (is_safe && !is_allowed && is_too_few(e, &x.replicas))
		return because(r, KERR_INVALID_REPLICA_ASSIGNMENT,
			       "Unable to revert partition assignment for %.*s:%d because fewer "
			       "replicas than min.insync.replicas=%d would be left in sync; wait "
			       "for one of the original replicas to catch up.",
			       (int)e->topic->name.n, e->topic->name.at, e->partition, e->min_isr);
	e->kind = is_safe ? ELECT_ONLINE : ELECT_UNCLEAN;
	e->reassign = &x;
	settle(r, e, "reassignment cancelled");
	return fine;
}

/* Eligible replicas count too: while the ISR is short, they are the other copies of the committed
 * records. */
static bool is_too_few(const struct election *e, const struct image_ids *replicas)
{
	const struct image_partition *p = image_partition(e->topic, e->partition);
	int32_t n_left =
		image_ids_without(&p->isr, &p->adding).n + image_ids_without(&p->elr, &p->adding).n;

	return n_left < i32_min(e->min_isr, replicas->n) && n_left < p->isr.n + p->elr.n;
}

/* One of the originals is in sync, or eligible and there to lead; or no added replica is in sync,
 * eligible or the last leader, so that nothing gets worse. */
static bool keeps_records(const struct image *im, const struct image_partition *p)
{
	struct image_ids isr = image_ids_without(&p->isr, &p->adding);
	struct image_ids elr = image_ids_without(&p->elr, &p->adding);
	struct image_ids last = image_ids_without(&p->last_known_elr, &p->adding);

	return isr.n > 0 || is_any_alive(im, &elr) ||
	       (p->isr.n == 0 && elr.n == p->elr.n && last.n == p->last_known_elr.n);
}

static bool is_any_alive(const struct image *im, const struct image_ids *ids)
{
	for (int32_t i = 0; i < ids->n; i++)
		if (image_broker_active(im, ids->v[i]))
			return true;
	return false;
}

/* placed_ms keeps the balancer away from the partition, and takes a move of the balancer over, even
 * one to the same targets. */
static void settle(struct ctl_result *r, const struct election *e, const char *reason)
{
	struct elected x = elect(e);
	bool takes_over = image_partition(e->topic, e->partition)->move_goal != 0;
	Weir__PartitionChangeRecord *m;

	if (takes_over)
		x.changed |= ELECTED_ADDING;
	if (x.changed == 0)
		return;
	emit_elected(r, e, &x, reason);
	m = r->records[r->n_records - 1]->partition_change;
	m->has_placed_ms = r->cmd->wall_ms > 0;
	m->placed_ms = r->cmd->wall_ms;
}
