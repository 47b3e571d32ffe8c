/* ctl_bypass.c - see ctl_bypass.h. */
#include "controller/core/ctl_bypass.h"

#include "common/base/mark.h"
#include "controller/core/decide.h"

static bool has_id(const int32_t *ids, int32_t n, int32_t id)
{
	for (int32_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

bool ctl_is_unreachable(const struct ctl_cmd *cmd, int32_t broker)
{
	return has_id(cmd->unreachable, cmd->n_unreachable, broker);
}

/* If the leader has already shrunk the ISR to itself, the successor comes from the ELR. */
static void bypass_replica(struct ctl_result *r, const struct image_topic *t, int32_t partition,
			   const char *reason)
{
	const struct bypass *b = r->cmd->bypass;
	const struct image_partition *p = image_partition(t, partition);
	bool is_leader = p->leader == b->broker;
	struct election e;
	struct elected x;

	if (!is_leader && (!b->is_cut_off || !image_ids_has(&p->isr, b->broker)))
		return;
	e = election_of(r, r->ctl->image, t, partition);
	e.kind = ELECT_ONLINE;
	e.leaving = b->broker;
	image_ids_drop(&e.isr, b->broker);
	if (!is_leader && e.isr.n < e.min_isr)
		return;
	x = elect(&e);
	if (x.is_unclean || !has_id(b->reached, b->n_reached, x.to.leader))
		return;
	MARK(unreachable_broker_bypassed);
	emit_elected(r, &e, &x, reason);
}

void decide_bypass(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const struct image *im = r->ctl->image;
	const char *reason = zprintf(r, "no other broker reaches broker %d", cmd->bypass->broker);

	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++)
			bypass_replica(r, image_topic_at(im, i), p, reason);
}
