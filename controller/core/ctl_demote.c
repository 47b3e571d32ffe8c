/* ctl_demote.c - see ctl_demote.h.
 *
 * A slow replica only loses its leadership here.  Its new leader takes it out of the ISR, because
 * the leader is the one that enforces min.insync.replicas. */
#include "controller/core/ctl_demote.h"

#include "common/meta/demotion.h"

static void emit_demotion(struct ctl_result *r, const struct image_broker *b, uint32_t demoted_dirs,
			  uint32_t hung_dirs, const char *reason)
{
	Weir__BrokerChangeRecord *m = emit_broker_change(r, b, reason);

	m->has_demoted_dirs = m->has_hung_dirs = true;
	m->demoted_dirs = demoted_dirs;
	m->hung_dirs = hung_dirs;
}

void decide_demote_dirs(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image_broker *b = image_broker(r->ctl->image, cmd->demote.broker);

	if (b != NULL)
		emit_demotion(r, b, cmd->demote.demoted_dirs, cmd->demote.hung_dirs,
			      cmd->demote.reason);
}

static void emit_full_dirs(struct ctl_result *r, const struct image_broker *b, uint32_t full_dirs,
			   const char *reason)
{
	Weir__BrokerChangeRecord *m = emit_broker_change(r, b, reason);

	m->has_full_dirs = true;
	m->full_dirs = full_dirs;
}

void decide_mark_full_dirs(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image_broker *b = image_broker(r->ctl->image, cmd->full.broker);

	if (b != NULL)
		emit_full_dirs(r, b, cmd->full.dirs, cmd->full.reason);
}

void renew_demotions(struct ctl_result *r)
{
	for (int32_t i = 0; i < r->ctl->image->n_brokers; i++) {
		const struct image_broker *b = r->ctl->image->brokers[i];

		if (b->demoted_dirs != 0)
			emit_demotion(r, b, b->demoted_dirs, b->hung_dirs,
				      "renewed by a new controller");
		if (b->full_dirs != 0)
			emit_full_dirs(r, b, b->full_dirs, "renewed by a new controller");
	}
}

/* True: without loss, the partition has a leader on a better disk than this broker's. */
static bool relieve_replica(struct ctl_result *r, const struct image_topic *t, int32_t partition,
			    int32_t broker)
{
	const struct image *im = r->ctl->image;
	const struct image_partition *p = image_partition(t, partition);
	enum demotion state = demotion_of_replica(im, p, broker);
	struct election e;
	struct elected x;

	if (state == DEMOTION_NONE || (state == DEMOTION_SLOW && p->leader != broker))
		return false;
	e = election_of(r, im, t, partition);
	e.kind = ELECT_ONLINE;
	e.leaving = broker;
	if (state == DEMOTION_HUNG)
		image_ids_drop(&e.isr, broker);
	x = elect(&e);
	if (x.to.leader < 0 || x.is_unclean || demotion_of_replica(im, p, x.to.leader) >= state)
		return false;
	if (state == DEMOTION_SLOW && demotion_find_obstacle(im, p, x.to.leader))
		return false;
	emit_elected(r, &e, &x,
		     zprintf(r, "broker %d: its disk %s", broker,
			     state == DEMOTION_HUNG ? "hangs" : "is slow"));
	return true;
}

/* One change for each partition; the next pass makes any further one. */
void decide_relieve_demoted(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	(void)cmd;
	for (int32_t i = 0; i < r->ctl->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(r->ctl->image, i);

		for (int32_t n = 0; n < t->n_partitions; n++) {
			const struct image_partition *p = image_partition(t, n);

			for (int32_t k = 0; !p->is_recovering && k < p->isr.n; k++)
				if (relieve_replica(r, t, n, p->isr.v[k]))
					break;
		}
	}
}
