/* retention.c - see retention.h. */
#include "tests/sim/faults/retention.h"

#include <stdio.h>

#include "broker/shard/base/shard.h"

#define SECOND 1000000
#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define STRICT_MS 300
/* FAULT_CLOCK shifts any number of clocks by half an hour, so also a majority. */
#define SHIFTED_MAJORITY_MS (32 * MINUTE_MS)

void retention_draw_swarm(struct swarm *s, uint64_t seed)
{
	struct prng prng, *p = &prng;

	prng_seed(p, seed ^ 0xc10c);
	s->have_files_differing = prng_chance(p, 1, 8);
	if (!prng_chance(p, 1, 6))
		return;
	s->every_us[FAULT_WRONG_CLOCK] = prng_chance(p, 1, 2) ? SECOND / 2 : 3 * SECOND;
	if (s->retention_ms < 0 && s->keys == 0)
		s->retention_ms = HOUR_MS;
}

/* One broker's file has the run's retention, all others a much shorter one. */
void retention_set_up(const struct swarm *s, struct cluster *c)
{
	for (int i = 0; i < c->n_brokers; i++) {
		bool is_lenient = (uint64_t)i == s->seed % (uint64_t)c->n_brokers;

		if (s->every_us[FAULT_WRONG_CLOCK] > 0)
			sim_node_option(c->broker[i], "offsets.retention.check.interval.ms=500");
		if (s->have_files_differing)
			sim_node_option(c->broker[i], "log.retention.ms=%lld",
					(long long)(is_lenient ? s->retention_ms : STRICT_MS));
	}
	/* A broker that is unregistered takes its file out of the count. */
	for (int i = 0; i < s->topics; i++)
		c->topic[i].is_retained_by_files =
			s->have_files_differing && s->every_us[FAULT_UNREGISTER] <= 0;
}

static bool do_brokers_know_each_other(const struct cluster *c)
{
	for (int i = 0; i < c->n_brokers; i++) {
		const struct boot *b = c->broker[i]->broker;

		for (int k = 0; b && k < b->broker.n_shards; k++)
			if (!b->broker.shards[k]->image ||
			    b->broker.shards[k]->image->n_brokers < c->n_brokers)
				return false;
	}
	return true;
}

/* The operator trims topics and changes their retention, which this rule does not follow. */
void retention_begin(const struct swarm *s, struct cluster *c)
{
	c->watches_retention =
		s->operate_us <= 0 && (!s->have_files_differing || do_brokers_know_each_other(c));
	c->retention_slack_ms = s->every_us[FAULT_CLOCK] > 0 ? SHIFTED_MAJORITY_MS : 0;
}

/* Always the same node of a run: two wrong clocks that agree may be a majority. */
void retention_draw_wrong_clock(struct fault *f, const struct swarm *s, struct prng *p)
{
	static const int64_t most_ms[] = { HOUR_MS, 10 * DAY_MS, 5 * 365 * DAY_MS };
	int node = (int)(s->seed / 7 % (uint64_t)(s->brokers + s->controllers));

	if (node < s->controllers)
		snprintf(f->node, sizeof(f->node), "c%d", 100 + node);
	else
		snprintf(f->node, sizeof(f->node), "b%d", node - s->controllers + 1);
	f->for_us = 1 + (int64_t)prng_below(p, 8 * SECOND);
	f->n = most_ms[prng_below(p, ARRAY_LEN(most_ms))];
	f->n = 2 * MINUTE_MS + (int64_t)prng_below(p, (uint64_t)f->n);
	if (prng_chance(p, 1, 2))
		f->n = -f->n;
}
