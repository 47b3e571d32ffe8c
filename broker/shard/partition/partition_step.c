/* partition_step.c - feeds events to the replica's state machine and carries out its effects.
 *
 *   metadata   partition_adopt.c -> partition_step(ASSIGNED) -> follow_start or _stop
 *   append     append.c, follow_apply.c -> partition_step(APPENDED)
 *   fetch      read.c -> partition_step(FETCHED_BY)      moves the high watermark
 *   answer     isr.c -> partition_step(ISR_ANSWER)
 *
 *   became_leader        become_leader: the epoch cache gets our epoch, except in a copy
 *   lost_leadership      leave_leadership: parked requests are told NOT_LEADER_OR_FOLLOWER
 *   hw_moved             high_watermark_moved: delayed_produce_wake (acks=all), read_wake (fetches)
 *   isr_changed          isr_changed: below min.insync.replicas parked produces end
 *   propose_isr          isr_propose: AlterPartition */
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/serve/delayed_produce.h"
#include "common/base/log.h"
#include "common/base/text.h"

static void isr_changed(struct partition *);
static void follow_log_start(struct partition *, int64_t offset);
static void become_leader(struct partition *);
static void leave_leadership(struct partition *);
static void high_watermark_moved(struct partition *);

/* Effects in this order: roles first, so that nobody is woken into the old one. */
void partition_step(struct partition *p, const struct replica_event *ev)
{
	struct replica_effects fx = { 0 };
	bool is_nested = p->is_stepping;

	ASSERT(p->state == PARTITION_OPEN);
	p->laggard = partition_find_laggard(p, ev->now_ms);
	p->is_stepping = true;
	replica_step(&p->replica, ev, &fx);
	if (ev->kind == REPLICA_EV_FLUSHED)
		delayed_produce_note_sync(p);
	if (ev->kind == REPLICA_EV_APPENDED)
		stream_note_append(p);
	if (fx.became_leader)
		become_leader(p);
	if (fx.became_follower || fx.lost_leadership)
		leave_leadership(p);
	if (fx.isr_changed)
		isr_changed(p);
	if (fx.trim_to > 0)
		follow_log_start(p, fx.trim_to);
	if (fx.hw_moved)
		high_watermark_moved(p);
	if (fx.propose_isr)
		isr_propose(p, fx.isr, fx.proposal);
	if (!list_empty(&p->deletes))
		PARTITION_NOTIFY(peers_changed, p);
	p->is_stepping = is_nested;
}

static void isr_text(const struct partition *p, char *out, size_t cap)
{
	struct text t;

	text_init(&t, out, cap);
	for (int32_t i = 0; i < p->replica.n_peers; i++)
		if (p->replica.isr & (1u << i))
			text_printf(&t, "%s%d", t.n ? "," : "", replica_peers(&p->replica)[i].id);
}

static void isr_changed(struct partition *p)
{
	char isr[REPLICAS_MAX * 12];

	if (!partition_is_leader(p))
		return;
	isr_text(p, isr, sizeof(isr));
	log_info("partition", "isr", F_Z("partition", p->dir_name), F_Z("isr", isr),
		 F_I64("partition_epoch", p->replica.partition_epoch));
	/* What waits here can no longer be promised to min.insync.replicas (KIP-966: the high
	 * watermark stands still); better told now than after its timeout. */
	if (!replica_has_enough(&p->replica))
		delayed_produce_fail(p, KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
}

static void follow_log_start(struct partition *p, int64_t offset)
{
	struct discard why = { DISCARD_LEADER_LOG_START, EVIDENCE_LEADER_LOG_START };

	if (discard_log_start(p, offset, why))
		partition_fail(p, ERR_IO);
}

/* From here on appends carry our epoch; parked fetches look again, as followers' questions may now
 * be answered differently. */
static void become_leader(struct partition *p)
{
	PARTITION_NOTIFY(becoming_leader, p);
	if (!p->mirroring.is_copy)
		persist_begin_epoch(p);
	persist_epochs(p);
	read_wake(p, READ_LOST);
	log_info("partition", "leader", F_Z("partition", p->dir_name),
		 F_I64("leader_epoch", p->replica.leader_epoch),
		 F_I64("log_end", p->replica.log_end),
		 F_I64("high_watermark", p->replica.high_watermark));
	PARTITION_NOTIFY(became_leader, p);
}

static void leave_leadership(struct partition *p)
{
	PARTITION_NOTIFY(lost_leadership, p, KERR_NOT_LEADER_OR_FOLLOWER);
	log_info("partition", "follower", F_Z("partition", p->dir_name),
		 F_I64("leader", p->replica.leader), F_I64("leader_epoch", p->replica.leader_epoch),
		 F_I64("log_end", p->replica.log_end),
		 F_I64("high_watermark", p->replica.high_watermark));
}

/* Parked followers need not hear of every step: they are told together within HW_NEWS_MS. */
static void high_watermark_moved(struct partition *p)
{
	unstable_committed(&p->producers.unstable, p->replica.high_watermark);
	delayed_produce_wake(p);
	if (p->coord)
		p->shard->coord_hooks->committed(p);
	if (p->share)
		p->shard->share_hooks->moved(p);
	read_wake(p, READ_MOVED);
	stream_note_commit(p);
}

void partition_learn_committed(struct partition *p, int64_t end)
{
	if (end > p->replica.high_watermark)
		partition_step(
			p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						    .now_ms = env_mono_ms(p->shard->env),
						    .appended = { p->replica.log_end, end, -1 } });
}
