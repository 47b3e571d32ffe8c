/* ctl_divergence.c - a replica has records that its leader lacks (divergence.h).
 *
 *   the leader committed nothing behind the divergence   the replica is elected
 *   it did                                               both logs have acknowledged records, and
 *                                                        an operator decides */
#include "controller/core/ctl_cuts.h"
#include "controller/core/decide.h"

#include "common/base/mark.h"
#include "common/meta/remote_log.h"

static bool can_take_over(const struct image *im, const struct image_partition *p, int32_t broker)
{
	return image_broker_active(im, broker) && !image_ids_has(&p->offline, broker);
}

static void set_leader(struct election *e, int32_t broker, enum leader_basis basis)
{
	e->isr = (struct image_ids){ .v = { broker }, .n = 1 };
	e->basis = basis;
}

static void emit_election(struct ctl_result *r, const struct election *e, const char *reason)
{
	struct elected x = elect(e);

	emit_elected(r, e, &x, reason);
}

static void record_conflict(struct ctl_result *r, const struct image_topic *t,
			    const Weir__ReportDivergence *m, int32_t leader)
{
	Weir__PartitionChangeRecord *c = arena_must(r->arena, sizeof(*c));

	MARK(replicas_conflict);
	*c = (Weir__PartitionChangeRecord)WEIR__PARTITION_CHANGE_RECORD__INIT;
	c->topic_id = uuid_dup(r, t->id);
	c->partition = m->partition;
	c->has_conflict = true;
	c->conflict = m->replica;
	c->reason =
		zprintf(r,
			"from offset %lld on, broker %d has committed %lld records and leader "
			"%d has committed %lld other ones",
			(long long)m->offset, m->replica, (long long)(m->replica_end - m->offset),
			leader, (long long)(m->leader_high_watermark - m->offset));
	emit(r, WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE)->partition_change = c;
}

/* A leader that reports has resigned, and needs a new epoch even if the replica cannot lead.  A
 * follower's report proves that the members of the ISR and ELR are not known to be complete. */
void decide_report_divergence(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__ReportDivergence *m = cmd->report_divergence;
	const struct image *im = r->ctl->image;
	const struct image_topic *t = find_topic_by_id(im, &m->topic_id);
	const struct image_partition *p = t != NULL ? image_partition(t, m->partition) : NULL;
	struct election e;
	bool has_resigned;

	if (sender(r, m->broker, m->broker_epoch) == NULL || p == NULL || p->leader < 0 ||
	    p->leader_epoch != m->leader_epoch || m->offset < 0 || m->replica_end <= m->offset)
		return;
	has_resigned = m->broker == p->leader;
	if (!has_resigned && (m->broker != m->replica || p->has_conflict ||
			      !image_ids_has(&p->replicas, m->replica)))
		return;
	if (!has_resigned && m->leader_high_watermark > m->offset) {
		record_conflict(r, t, m, p->leader);
		record_conflict_cut(r, p, m->offset);
		return;
	}
	e = election_of(r, im, t, m->partition);
	e.kind = ELECT_ONLINE;
	e.renews_epoch = true;
	if (image_ids_has(&p->replicas, m->replica) && can_take_over(im, p, m->replica) &&
	    image_broker(im, m->replica)->epoch == m->replica_epoch) {
		set_leader(&e, m->replica, BASIS_UNVERIFIED);
		e.forgets_elr = !has_resigned;
		emit_election(r, &e,
			      zprintf(r,
				      "broker %d has offsets %lld to %lld, which broker %d lacks",
				      m->replica, (long long)m->offset,
				      (long long)m->replica_end - 1, p->leader));
		revise_election_cut(r, p, m);
	} else if (has_resigned) {
		emit_election(r, &e, zprintf(r, "broker %d could not take over", m->replica));
	}
}

/* No election shortens a remote log, so the follower would give up its own records instead. */
static bool is_conflict_uploaded(const struct remote_log *remote, const struct image_partition *p)
{
	return remote && remote->is_open && p->cuts.n > 0 &&
	       remote->end > p->cuts.offsets[p->cuts.n - 1];
}

struct kerr_why resolve_conflict(struct ctl_result *r, const struct image_topic *t,
				 int32_t partition, int32_t keep)
{
	const struct image *im = view(r);
	const struct image_partition *p = image_partition(t, partition);
	struct election e = election_of(r, im, t, partition);

	if (!p->has_conflict)
		return because(r, KERR_ELECTION_NOT_NEEDED, "The replicas have no conflict.");
	if (keep != p->leader && keep != p->conflict)
		return because(r, KERR_INVALID_REQUEST,
			       "Broker %d is neither the leader nor the replica in conflict (%d).",
			       keep, p->conflict);
	if (keep != p->leader && is_conflict_uploaded(remote_log_find(im, t->id, partition), p))
		return because(r, KERR_POLICY_VIOLATION,
			       "The leader's records are in the object store already. Keep its "
			       "log, and get the follower's records with weir trash restore.");
	if (!can_take_over(im, p, keep))
		return because(r, KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE,
			       "Broker %d is not available; start it first.", keep);
	e.kind = ELECT_ONLINE;
	e.renews_epoch = true;
	e.basis = BASIS_LOSS_ACCEPTED;
	if (keep != p->leader) {
		set_leader(&e, keep, BASIS_LOSS_ACCEPTED);
		e.forgets_elr = true;
		e.begins_recovery = true;
	} else {
		image_ids_drop(&e.isr, p->conflict);
		e.lossy = p->conflict;
	}
	emit_election(r, &e, zprintf(r, "conflict resolved: the log of broker %d is kept", keep));
	return (struct kerr_why){ KERR_NONE, NULL };
}
