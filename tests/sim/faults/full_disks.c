/* full_disks.c - see full_disks.h. */
#include "tests/sim/faults/full_disks.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/base/shard.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/check/group.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/workload/voters.h"

#define SECOND 1000000
#define WATCH_US 10000
#define JOINS_MAX 2 /* of one follower, without a record fetched in between */
#define WHY_BYTES 256

struct follower { /* as the watch saw it last */
	bool is_in_isr;
	int32_t leader_epoch;
	uint32_t life;
	int64_t log_end;
	int n_joins;
	int32_t partition_epoch;
};
struct watch {
	bool is_on; /* one fault of this kind at a time */
	bool may_lose[SIM_BROKERS_MAX];
	struct follower v[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX][SIM_BROKERS_MAX];
};

static struct watch *watch_of_run(void)
{
	static struct watch w;
	return &w;
}

void full_disks_draw(struct swarm *s, uint64_t seed)
{
	struct prng prng;

	prng_seed(&prng, seed ^ 0xf011d15c);
	if (prng_chance(&prng, 1, 5))
		s->every_us[FAULT_SPACE] = SECOND / 2 + (int64_t)prng_below(&prng, 3 * SECOND);
}

/* ---- rule 79 --------------------------------------------------------------------------------- */

static void check_dirs(const struct sim_node *n)
{
	const struct dirs *dirs = n->broker ? n->broker->broker.dirs : NULL;

	if (dirs && dirs_any_offline(dirs) && !disk_has_failed(n->machine->disk))
		rule_broken(79, "%s has an offline log directory", n->machine->name);
}

static void check_follower(const struct cluster *c, int topic, int number, int broker)
{
	const struct sim_topic *t = &c->topic[topic];
	const struct image_partition *d = cluster_decided(c, t, number);
	const struct partition *p = cluster_replica(c, broker, t, number), *leader;
	struct follower *f = &watch_of_run()->v[topic][number][broker], now;

	if (!d || !p || d->leader < 1 || !(leader = cluster_replica(c, d->leader - 1, t, number)))
		return;
	/* A restored controller replays ISR changes that were counted already. */
	if (d->partition_epoch < f->partition_epoch)
		return;
	now = (struct follower){ image_ids_has(&d->isr, broker + 1),
				 d->leader_epoch,
				 c->broker[broker]->machine->life,
				 p->replica.log_end,
				 0,
				 d->partition_epoch };
	if (now.leader_epoch == f->leader_epoch && now.life == f->life &&
	    now.log_end == f->log_end && now.log_end < leader->replica.log_end)
		now.n_joins = f->n_joins + (now.is_in_isr && !f->is_in_isr);
	*f = now;
	if (f->n_joins > JOINS_MAX)
		rule_broken(79, "b%d joined the ISR of %s-%d %d times at offset %lld", broker + 1,
			    t->name, number, f->n_joins, (long long)f->log_end);
}

static void note_offline(struct partition *p, void *found)
{
	*(bool *)found |= p->state == PARTITION_OFFLINE;
}

/* A truncation or a compaction that a full disk stopped half way leaves that one replica offline
 * until a restart, which its operator is told to make. */
static bool has_offline_replica(const struct sim_node *n)
{
	bool found = false;

	for (int i = 0; n->broker && i < n->broker->broker.n_shards; i++)
		pass_all(n->broker->broker.shards[i], note_offline, &found);
	return found;
}

/* Such a replica leaves the ISR and the ELR, like one that has lost records.  So do all replicas of
 * a broker that is killed before it could overwrite .weir_running with its new epoch. */
static void count_as_lost(struct nemesis *n, int broker)
{
	const struct cluster *c = n->cluster;
	const struct image_broker *b = c->decided ? image_broker(c->decided, broker + 1) : NULL;

	if (b && (watch_of_run()->may_lose[broker] || has_offline_replica(c->broker[broker])))
		n->lost_in[broker] = b->epoch;
}

static void watch_cluster(void *cluster, void *nemesis)
{
	struct cluster *c = cluster;

	if (!watch_of_run()->is_on)
		return;
	for (int b = 0; b < c->n_brokers; b++) {
		check_dirs(c->broker[b]);
		count_as_lost(nemesis, b);
		for (int t = 0; t < c->n_topics; t++)
			for (int i = 0; i < c->topic[t].n_partitions; i++)
				check_follower(c, t, i, b);
	}
	world_at(c->world, c->world->now_us + WATCH_US, watch_cluster, c, nemesis);
}

/* ---- the fault ------------------------------------------------------------------------------- */

static void free_disks(void *cluster, void *nemesis)
{
	struct cluster *c = cluster;

	watch_of_run()->is_on = false;
	story_tell(c->world, "---- the disks have space again ----");
	for (int i = 0; i < c->n_brokers; i++) {
		struct sim_node *n = c->broker[i];

		check_dirs(n);
		count_as_lost(nemesis, i);
		disk_fill(n->machine->disk, FILL_NONE);
		/* A paused broker is restarted too: it would resume with the replica offline. */
		if (!sim_node_runs(n) || n->is_stopping || !has_offline_replica(n))
			continue;
		nemesis_tell(n->machine, "has an offline replica, and is restarted");
		sim_node_kill(n);
		nemesis_bring_up(n, NULL);
	}
}

static enum disk_fill get_fill(const struct fault *f)
{
	return (enum disk_fill)(FILL_RESERVE + f->n % 4);
}

bool full_disks_need_copying(const struct schedule *faults)
{
	for (int i = 0; i < faults->n; i++)
		if (faults->v[i].kind == FAULT_SPACE && get_fill(&faults->v[i]) >= FILL_COPYING)
			return true;
	return false;
}

/* old.c writes logs without meta.properties, which a real cluster of that age would have. */
static bool awaits_identity(const struct swarm *s, const struct sim_node *n)
{
	return s->past.record > 0 && !disk_has(n->machine->disk, "/data/meta.properties");
}

bool full_disks_strike(struct strike *k)
{
	static const char *const says[FILLS] = {
		[FILL_RESERVE] = "has a disk that is down to the reserve",
		[FILL_LAST_BYTE] = "has a disk without a free byte",
		[FILL_COPYING] = "has a full copy-on-write disk",
		[FILL_FROZEN] = "has a full copy-on-write disk that cannot unlink",
	};
	struct cluster *c = k->nemesis->cluster;

	if (watch_of_run()->is_on || k->fault->n < 0)
		return false;
	*watch_of_run() = (struct watch){ .is_on = true };
	for (int i = 0; i < c->n_brokers; i++) {
		enum disk_fill fill = get_fill(k->fault);

		if (!(k->fault->n / 4 >> i & 1) || awaits_identity(k->nemesis->swarm, c->broker[i]))
			continue;
		/* As for failing disks: see break_it in nemesis.c. */
		if (fill >= FILL_COPYING && k->nemesis->swarm->min_isr > 1 &&
		    !nemesis_may_lose(k->nemesis, c->broker[i]))
			fill = FILL_LAST_BYTE;
		watch_of_run()->may_lose[i] = fill >= FILL_COPYING;
		nemesis_tell(c->broker[i]->machine, says[fill]);
		disk_fill(c->broker[i]->machine->disk, fill);
	}
	watch_cluster(c, k->nemesis);
	nemesis_after(k, free_disks, c, k->nemesis);
	return true;
}

/* ---- rule 80 --------------------------------------------------------------------------------- */

static bool is_stable(const struct cluster *c, const struct sim_topic *t, int i, char *why)
{
	const struct image_partition *d = cluster_decided(c, t, i);
	const struct partition *p =
		d && d->leader >= 1 ? cluster_replica(c, d->leader - 1, t, i) : NULL;

	if (!p || partition_last_stable(p) == p->replica.log_end)
		return true;
	snprintf(why, WHY_BYTES, "%s-%d is stable up to %lld of %lld", t->name, i,
		 (long long)partition_last_stable(p), (long long)p->replica.log_end);
	return false;
}

static bool is_settled(const struct cluster *c, char *why)
{
	if (!cluster_is_whole(c, why, WHY_BYTES))
		return false;
	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < c->topic[t].n_partitions; i++)
			if (!is_stable(c, &c->topic[t], i, why))
				return false;
	for (int i = 0; i < c->n_groups; i++)
		if (!sim_group_is_done(c->group[i], why, WHY_BYTES))
			return false;
	return true;
}

void full_disks_settle(const struct swarm *s, struct cluster *c)
{
	char why[WHY_BYTES] = "";
	int64_t until_us;

	while (watch_of_run()->is_on)
		world_run(c->world, WATCH_US); /* it ends by itself */
	if (s->every_us[FAULT_SPACE] <= 0)
		return;
	story_tell(c->world, "---- all brokers' disks are down to the reserve ----");
	for (int i = 0; i < c->n_brokers; i++)
		disk_fill(c->broker[i]->machine->disk, FILL_RESERVE);
	world_run(c->world, 2 * SECOND); /* every broker has noticed */
	for (until_us = c->world->now_us + s->liveness_us; !is_settled(c, why);) {
		if (c->world->now_us >= until_us)
			rule_broken(80, "%s", why);
		voters_mend(c);
		world_run(c->world, SECOND / 10);
	}
	for (int i = 0; i < c->n_brokers; i++)
		disk_fill(c->broker[i]->machine->disk, FILL_NONE);
}
