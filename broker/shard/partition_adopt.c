/* partition_adopt.c - applies the metadata to a partition: its role, its peers and its settings. */
#include <stdatomic.h>

#include "broker/shard/partition/flushing.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/balance/disk_choices.h"
#include "broker/shard/dirs/dir_assignments.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/replication/follow.h"
#include "broker/shard/replication/reconcile.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/partition_open.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/replication/succession.h"
#include "broker/shard/tier/tier_task.h"
#include "broker/shard/tier/local_log.h"
#include "common/meta/demotion.h"

static void adopt(struct partition *, const struct image_topic *);
static void follow(struct partition *);
static void take_conf(struct partition *, const struct image_topic *);
static void resolve_throttles(struct partition *, const struct image_topic *);
static int32_t known_peers(const struct partition *, const struct image_partition *,
			   struct replica_peer *);

/* While it is opening nothing is done: partition_opened takes the newest image then. */
void partition_assign(struct shard *s, const struct image_topic *t, int32_t number)
{
	struct partition *p = partition_find(s, t->id, number);

	if (p)
		suspects_add(p);
	if (!p)
		partition_open_start(s, t, number);
	else if (p->is_missing && p->dir < 0)
		partition_open_missing(p, t);
	else if (p->state == PARTITION_OPEN)
		adopt(p, t);
}

/* The log is open: take up the role that the newest image gives. */
void partition_opened(struct partition *p)
{
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	ASSERT(p->state == PARTITION_OPEN && t);
	growth_skip(&p->growth, 0, i64_max(env_mono_ms(p->shard->env), 1));
	adopt(p, t);
	move_resume(p);
	disk_choices_apply(p);
}

static void assign_role(struct partition *p, const struct image_partition *ip, int32_t leader)
{
	struct replica_peer known[REPLICAS_MAX];
	int32_t n = known_peers(p, ip, known);

	reconcile_adopt_loss(p);
	partition_step(
		p, &(struct replica_event){ .kind = REPLICA_EV_ASSIGNED,
					    .now_ms = env_mono_ms(p->shard->env),
					    .assigned = { .leader = leader,
							  .leader_epoch = ip->leader_epoch,
							  .partition_epoch = ip->partition_epoch,
							  .replicas = ip->replicas.v,
							  .isr = ip->isr.v,
							  .n_replicas = n,
							  .n_isr = ip->isr.n,
							  .is_recovering = ip->is_recovering,
							  .min_isr = p->conf.min_insync_replicas,
							  .known = known } });
	follow(p);
}

/* A role is taken with the log's end and its producers, so it waits while a job changes them. */
static bool postpone_adoption(struct partition *p, const struct image_topic *t)
{
	struct discarding *d = &p->discarding;

	d->is_adoption_due = d->is_cutting || (d->is_adoption_due && p->rebuilding.is_pending);
	if (!d->is_adoption_due)
		return false;
	take_conf(p, t);
	copy_state_notify(p); /* its mirror may be gone */
	return true;
}

void partition_resume_adoption(struct partition *p)
{
	if (p->discarding.is_adoption_due && p->state == PARTITION_OPEN && !p->shard->is_stopping)
		adopt(p, image_topic_by_id(p->shard->image, p->topic_id));
}

/* Every image is given to the replica, which ignores what it knows already.  Until it has carried
 * out a mirror's truncation order, or restarted at its remote log's end, it has no leader;
 * maintenance.c retries. */
static void adopt(struct partition *p, const struct image_topic *t)
{
	const struct image_partition *ip = image_partition(t, p->number);
	bool has_resigned = ip->leader_epoch > 0 && ip->leader_epoch == p->reconcile.resigned_epoch;
	bool is_elected = ip->leader == p->replica.self && !has_resigned &&
			  (!partition_is_leader(p) || ip->leader_epoch > p->replica.leader_epoch);

	atomic_fetch_add_explicit(&p->shard->broker->n_changes, 1, memory_order_relaxed);
	dir_assignments_check(p, ip);
	succession_note(p, ip);
	if (postpone_adoption(p, t))
		return;
	copy_pacing_adopt(p, ip);
	take_conf(p, t);
	copy_state_adopt(p, t);
	if (copy_state_has_order(p)) {
		assign_role(p, ip, -1);
		copy_state_carry_out_order(p);
		return;
	}
	if (ip->leader_epoch > p->replica.leader_epoch && p->rebuilding.is_pending) {
		assign_role(p, ip, -1);
		p->discarding.is_adoption_due = true;
		return;
	}
	p->discarding.awaits_restart = is_elected && !local_log_continues_remote(p);
	if (p->discarding.awaits_restart) {
		assign_role(p, ip, -1);
		local_log_restart(p);
		return;
	}
	if (is_elected) {
		local_log_commit_uploaded(p);
		reconcile_restore_high_watermark(p);
	}
	assign_role(p, ip, has_resigned ? -1 : ip->leader);
	copy_state_notify(p);
	discard_second_copies(p);
}

static void follow(struct partition *p)
{
	if (p->replica.role == REPLICA_FOLLOWER && p->replica.leader >= 0)
		follow_start(p, p->replica.leader);
	else
		follow_stop(p);
}

/* What the image knows of the assignment's brokers: may they join, and with which epoch. */
static int32_t known_peers(const struct partition *p, const struct image_partition *ip,
			   struct replica_peer *out)
{
	const struct image *im = p->shard->image;
	const struct image_ids *ids = &ip->replicas;

	ASSERT(ids->n <= REPLICAS_MAX);
	for (int32_t i = 0; i < ids->n; i++) {
		const struct image_broker *b = image_broker(im, ids->v[i]);
		enum demotion demotion = demotion_of_replica(im, ip, ids->v[i]);

		out[i] = (struct replica_peer){ .id = ids->v[i],
						.broker_epoch = -1,
						.log_end = -1,
						.log_start = -1,
						.leader_end_at_fetch = -1,
						.eligible = image_broker_active(im, ids->v[i]) &&
							    demotion != DEMOTION_HUNG,
						.is_demoted = demotion == DEMOTION_SLOW,
						.alive_epoch = b ? b->epoch : -1 };
	}
	return ids->n;
}

void partition_refresh_brokers(struct partition *p)
{
	struct replica_peer known[REPLICAS_MAX];
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);

	if (!t)
		return;
	int32_t n = known_peers(p, image_partition(t, p->number), known);
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_BROKERS,
						   .now_ms = env_mono_ms(p->shard->env),
						   .brokers = { known, n } });
}

/* Its assignment is as it was. */
void partition_refresh_conf(struct partition *p, const struct image_topic *t)
{
	int32_t was = p->replica.min_isr;

	if (postpone_adoption(p, t))
		return;
	take_conf(p, t);
	if (p->conf.min_insync_replicas != was)
		partition_step(p,
			       &(struct replica_event){ .kind = REPLICA_EV_MIN_ISR,
							.now_ms = env_mono_ms(p->shard->env),
							.min_isr = p->conf.min_insync_replicas });
	follow(p);
	copy_state_notify(p);
}

/* Log settings take effect with the next append, min.insync.replicas with the next step. */
static void take_conf(struct partition *p, const struct image_topic *t)
{
	struct plog_config c;

	partition_resolve_conf(p, t);
	former_retention_note(p);
	resolve_throttles(p, t);
	c = partition_log_config(p);
	plog_set_config(p->log, &c);
	flushing_note_config(p);
	tier_task_refresh(p);
}

/* As in Kafka, the list names the leader.  An entry for a follower limits that one only. */
static uint32_t find_throttled(const struct partition *p, const struct image_ids *all,
			       struct str list)
{
	uint32_t mask = 0;

	if (topic_conf_throttles(list, p->number, p->shard->broker->conf->node_id))
		return UINT32_MAX;
	for (int32_t i = 0; i < all->n; i++)
		if (topic_conf_throttles(list, p->number, all->v[i]))
			mask |= 1u << i;
	return mask;
}

/* A move's throttle is for its copies: it must not keep a restarted follower out of the ISR. */
static void resolve_throttles(struct partition *p, const struct image_topic *t)
{
	struct str name = STR("leader.replication.throttled.replicas");
	struct str follower = image_topic_config(t, STR("follower.replication.throttled.replicas"));
	const struct image_partition *ip = image_partition(t, p->number);
	int32_t self = p->shard->broker->conf->node_id;
	uint32_t adding = image_mask_adding(ip);

	p->slow = find_throttled(p, &ip->replicas, image_topic_lasting_config(t, name));
	if (adding)
		p->slow |= adding & find_throttled(p, &ip->replicas, image_topic_config(t, name));
	p->is_slow = topic_conf_throttles(follower, p->number, self);
}
