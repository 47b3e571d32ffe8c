#include "tests/sim/faults/share_faults.h"

#include <stdio.h>

#include "tests/sim/workload/share_admin.h"
#include "tests/sim/workload/share_consumer.h"

#define SECOND 1000000
#define AWAY_US_MAX 2500000
#define RESET_RECORDS_MAX 100 /* below the end of the log */

static int draw_between(struct prng *p, int low, int high)
{
	return low + (int)prng_below(p, (uint64_t)high - (uint64_t)low + 1);
}

static int64_t draw_rate(struct prng *p)
{
	return prng_chance(p, 1, 2) ? 0 : (int64_t)draw_between(p, 1, 6) * SECOND;
}

/* ---- the set-up ------------------------------------------------------------------------------ */

void share_faults_draw_swarm(struct swarm *s, uint64_t seed)
{
	struct prng prng, *p = &prng;

	prng_seed(p, seed ^ 0x54a2e);
	s->share_consumers = draw_between(p, 1, SIM_SHARE_CONSUMERS_MAX - 1);
	s->share_groups = s->share_consumers > 2 && prng_chance(p, 1, 3) ? 2 : 1;
	s->has_dead_letters = prng_chance(p, 1, 2);
	s->share_lock_ms = draw_between(p, 400, 2500);
	s->share_deliveries = draw_between(p, 2, 5);
	for (int k = FAULT_SHARE_KILL; k <= FAULT_SHARE_RESET; k++)
		s->every_us[k] = draw_rate(p);
	if (!prng_chance(p, 1, 5))
		s->share_consumers = 0;
}

static int count_state_partitions(const struct swarm *s)
{
	return 1 + (int)(s->seed / 3 % 2);
}

/* All brokers get the same values. */
void share_faults_set_up_broker(const struct swarm *s, struct sim_node *n)
{
	struct prng prng, *p = &prng;
	int session_ms;

	if (s->share_consumers == 0)
		return;
	prng_seed(p, s->seed ^ 0x54a2e0);
	session_ms = draw_between(p, 1500, 4000);
	sim_node_option(n, "group.share.session.timeout.ms=%d", session_ms);
	sim_node_option(n, "group.share.heartbeat.interval.ms=%d", session_ms / 3);
	sim_node_option(n, "group.share.min.record.lock.duration.ms=100");
	sim_node_option(n, "group.share.min.partition.max.record.locks=10");
	sim_node_option(n, "share.coordinator.state.topic.num.partitions=%d",
			count_state_partitions(s));
	sim_node_option(n, "share.coordinator.state.topic.min.isr=%d", s->min_isr);
	sim_node_option(n, "share.coordinator.write.timeout.ms=%d", draw_between(p, 100, 2500));
	if (prng_chance(p, 1, 3))
		return;
	sim_node_option(n, "share.coordinator.snapshot.update.records.per.snapshot=%d",
			draw_between(p, 0, 20));
	sim_node_option(n, "share.coordinator.state.topic.prune.interval.ms=1000");
	sim_node_option(n, "share.coordinator.cold.partition.snapshot.interval.ms=2000");
}

void share_faults_add_topics(const struct swarm *s, struct cluster *c)
{
	if (s->share_consumers == 0)
		return;
	if (s->has_dead_letters)
		(void)sim_share_add_dead_letter_topic(c, 1 + (s->seed % 3 == 0), s->rf, s->min_isr);
	(void)sim_share_add_state_topic(c, count_state_partitions(s), s->min_isr);
}

void share_faults_add_clients(const struct swarm *s, struct cluster *c)
{
	static const int32_t locks[] = { 30, 200, 2000, 2000 };
	int n_groups = i32_min(s->share_groups, s->share_consumers);
	struct prng prng, *p = &prng;

	if (n_groups == 0)
		return;
	prng_seed(p, s->seed ^ 0x54a2e1);
	for (int i = 0; i < n_groups; i++) {
		struct sim_share_options o = { .lock_ms = (int32_t)s->share_lock_ms,
					       .deliveries_max = s->share_deliveries,
					       .has_dead_letters = s->has_dead_letters };

		o.locks_max = locks[prng_below(p, ARRAY_LEN(locks))];
		o.is_read_committed = prng_chance(p, s->writers > 0 ? 3 : 1, 4);
		o.starts_at_latest = prng_chance(p, 1, 4);
		o.copies_dead_records = prng_chance(p, 2, 3);
		(void)sim_share_group_new(c, &o);
	}
	(void)sim_share_admin_new(c);
	for (int i = 0; i < s->share_consumers; i++)
		(void)sim_share_consumer_new(c->share_group[i % n_groups], false);
}

/* ---- the faults ------------------------------------------------------------------------------ */

void share_faults_draw(struct fault *f, const struct swarm *s, struct prng *p)
{
	bool is_long = f->kind == FAULT_SHARE_RESET || prng_chance(p, 1, 2);

	snprintf(f->node, sizeof(f->node), "s%d", draw_between(p, 0, s->share_consumers - 1));
	f->for_us = draw_between(p, 1, is_long ? AWAY_US_MAX : 100000);
	f->n = f->kind == FAULT_SHARE_RESET ? draw_between(p, 1, 1000000) : 0;
}

static void bring_back(void *consumer, void *unused)
{
	(void)unused;
	sim_share_consumer_start(consumer);
}

bool share_faults_kill(struct strike *k)
{
	if (!k->share_consumer || k->machine->state != MACHINE_UP)
		return false;
	nemesis_tell(k->machine, "is killed");
	sim_share_consumer_kill(k->share_consumer);
	nemesis_after(k, bring_back, k->share_consumer, NULL);
	return true;
}

static bool dismiss_consumer(const struct strike *k, struct sim_share_consumer *c)
{
	if (!c || c->client.machine->state != MACHINE_UP)
		return false;
	nemesis_tell(c->client.machine, "leaves its share group");
	sim_share_consumer_leave(c);
	nemesis_after(k, bring_back, c, NULL);
	return true;
}

bool share_faults_dismiss(struct strike *k)
{
	return dismiss_consumer(k, k->share_consumer);
}

/* The members of the consumer's group leave, and come back whether the reset is done or not. */
bool share_faults_reset(struct strike *k)
{
	static const enum sim_reset_kind kinds[] = { RESET_OFFSET, RESET_OFFSET, RESET_OFFSET,
						     RESET_DELETE_OFFSETS, RESET_DELETE_GROUP };
	const struct cluster *c = k->nemesis->cluster;
	struct sim_share_consumer *member;
	const struct truth *truth;
	struct prng prng, *p = &prng;
	struct sim_reset r;

	if (!k->share_consumer || !k->share_consumer->group->is_configured)
		return false;
	prng_seed(p, (uint64_t)k->fault->n);
	r = (struct sim_reset){ .group = k->share_consumer->group,
				.until_us = c->world->now_us + k->fault->for_us };
	r.kind = kinds[prng_below(p, ARRAY_LEN(kinds))];
	r.topic = draw_between(p, 0, k->nemesis->swarm->topics - 1);
	r.partition = draw_between(p, 0, c->topic[r.topic].n_partitions - 1);
	truth = &c->topic[r.topic].truth[r.partition];
	r.offset = i64_max(truth->base, truth->n - draw_between(p, 0, RESET_RECORDS_MAX));
	if (uuid_is_zero(c->topic[r.topic].id) ||
	    !sim_share_admin_reset(sim_share_admin_find(c), &r))
		return false;
	for (int i = 0; (member = sim_share_consumer_at(c, i)); i++)
		if (member->group == r.group)
			(void)dismiss_consumer(k, member);
	return true;
}

void share_faults_heal(struct cluster *c)
{
	struct sim_share_consumer *member;

	for (int i = 0; (member = sim_share_consumer_at(c, i)); i++) {
		if (member->client.machine->state == MACHINE_PAUSED)
			machine_resume(member->client.machine);
		sim_share_consumer_start(member);
	}
}
