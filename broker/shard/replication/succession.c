/* succession.c - what a shard knows of the brokers that led before. */
#include "broker/shard/replication/succession.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

static void note(struct partition *, int32_t id);
static enum former_state state_of(const struct partition *, const struct former *);

/* The first image of a process, or one that comes after a pause, does not tell who led: it may have
 * been any replica.
 *
 * An operator who accepts a loss would rather lose the batches in flight than wait for them.  Other
 * elections are unclean because the last leader came back without proof that it has everything.
 * Most often it has, and a batch behind a gap is only early.
 *
 * Images do not tell whether a leader lost its power.  Who has asked to outlive that assumes it. */
void succession_note(struct partition *p, const struct image_partition *next)
{
	const struct replica *r = &p->replica;

	if (next->leader_epoch <= r->leader_epoch)
		return;
	if (next->leader_epoch == r->leader_epoch + 1)
		note(p, r->leader);
	else
		for (int32_t i = 0; i < next->replicas.n; i++)
			note(p, next->replicas.v[i]);
	if (next->leader_epoch > 0 && p->conf.flush_ack == TOPIC_ACK_SYNCED)
		handover_doubt(&p->handover, env_mono_ms(p->shard->env));
	if (next->is_recovering &&
	    (p->conf.unclean_election || next->loss_epoch == next->leader_epoch))
		handover_give_up(&p->handover, env_mono_ms(p->shard->env));
	if (next->is_recovering)
		p->lost_epoch = next->leader_epoch;
}

/* The end of the epochs before it. */
int64_t succession_lost_from(const struct partition *p)
{
	return p->lost_epoch == 0
		       ? -1
		       : epoch_cache_end_of(&p->epochs, p->lost_epoch - 1, p->replica.log_end)
				 .start_offset;
}

/* What we had ourselves was answered when we ceased to lead. */
static void note(struct partition *p, int32_t id)
{
	const struct image_broker *b = image_broker(p->shard->image, id);
	struct former f = { .id = id, .until_ms = env_mono_ms(p->shard->env) };

	if (!b || id == p->replica.self)
		return;
	f.broker_epoch = b->epoch;
	handover_note(&p->handover, &f);
}

bool succession_waits(struct partition *p)
{
	enum former_state state[HANDOVER_MAX];

	for (int32_t i = 0; i < p->handover.n; i++)
		state[i] = state_of(p, &p->handover.v[i]);
	return handover_waits(&p->handover, state, env_mono_ms(p->shard->env));
}

/* A fetch in our leader epoch comes from a partition that has heard of it. */
static enum former_state state_of(const struct partition *p, const struct former *f)
{
	const struct image_broker *b = image_broker(p->shard->image, f->id);
	const struct replica_peer *peer = replica_peer_of(&p->replica, f->id);

	if (!b || b->epoch != f->broker_epoch)
		return FORMER_OVER;
	if (b->in_controlled_shutdown)
		return b->is_fenced ? FORMER_OVER : FORMER_PASSES_ON;
	return peer && peer->began_ms != TIME_NEVER ? FORMER_OVER : FORMER_SILENT;
}
