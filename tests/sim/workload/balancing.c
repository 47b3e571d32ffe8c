/* balancing.c - see balancing.h. */
#include "tests/sim/workload/balancing.h"

#include <stdio.h>

#include "broker/shard/partition/partition.h"
#include "common/meta/config/balancer_conf.h"
#include "common/wire/schema.h"
#include "controller/server/balancer/balancer_priv.h"
#include "kafka/incremental_alter_configs.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/fuzz.h"
#include "tests/sim/world/disk.h"

#define SECOND INT64_C(1000000)
#define POLL_US (SECOND / 10)
#define CONFIGS_VERSION 1
#define RESOURCE_BROKER 4
#define VALUE_BYTES 24
#define WHY_BYTES 300
#define DISK_BYTES (INT64_C(256) << 20)
#define PLAN_AGE_MS_MAX 3000
#define SESSIONLESS_STALL_MS_MIN 3000
#define REST_US (6 * SECOND) /* longer than the intervals of forecasts and preferred elections */

static const struct {
	const char *name;
	int64_t choices[4];
} settings[] = {
	{ "balancer.interval.ms", { 50, 100, 200, 500 } },
	{ "balancer.settle.ms", { 0, 20, 50, 200 } },
	{ "balancer.broker.lost.ms", { 0, 100, 500, 2000 } },
	{ "balancer.move.stall.ms", { 300, 1000, 3000, 10000 } },
	{ "balancer.operator.hold.ms", { 0, 0, 500, 3600000 } },
	{ "balancer.moves.max", { 1, 1, 3, 10 } },
	{ "balancer.tolerance.percent", { 2, 10, 10, 30 } },
	{ "balancer.disk.max.percent", { 10, 50, 85, 85 } },
	{ "balancer.min.bytes", { 0, 1000, 1000, 10000 } },
	{ "balancer.min.bytes.per.second", { 100, 1000, 10000, 10000000 } },
};

struct configurer {
	struct client *client;
	struct timer retry;
	char values[ARRAY_LEN(settings)][VALUE_BYTES];
};

static void send_configs(void *configurer);

void balancing_set_up(const struct swarm *s, struct cluster *c)
{
	struct prng prng;
	bool do_sizes_differ;

	if (!s->has_balancer)
		return;
	prng_seed(&prng, s->seed ^ 0xba1a);
	do_sizes_differ = prng_chance(&prng, 1, 2);
	for (int i = 0; i < c->n_brokers; i++) {
		int64_t units = do_sizes_differ ? 1 + (int64_t)prng_below(&prng, 4) : 2;

		disk_set_size(c->broker[i]->machine->disk, units * DISK_BYTES);
	}
	for (int i = 0; i < s->topics; i++)
		c->topic[i].is_placed = prng_chance(&prng, 2, 3);
}

/* ---- the configs ----------------------------------------------------------------------------- */

static bool is_configured(const struct cluster *c)
{
	return c->decided && balancer_conf_of(c->decided).mode == BALANCER_AUTO;
}

static void on_configs_reply(void *configurer, enum err e, const void *reply)
{
	struct configurer *o = configurer;

	(void)e;
	(void)reply;
	if (!is_configured(o->client->cluster))
		timer_after_ms(o->client->env, &o->retry, RETRY_MS);
}

static void send_configs(void *configurer)
{
	struct configurer *o = configurer;
	struct incremental_alter_configs_request q;
	struct incremental_alter_configs_request_resource resource;
	struct incremental_alter_configs_request_config configs[ARRAY_LEN(settings) + 1];
	int broker =
		(int)prng_below(&o->client->env->prng, (uint64_t)o->client->cluster->n_brokers);

	for (size_t i = 0; i < ARRAY_LEN(configs); i++) {
		bool is_mode = i == ARRAY_LEN(settings);

		schema_init(&incremental_alter_configs_request_config_schema, &configs[i]);
		configs[i].name = str_of(is_mode ? "balancer.mode" : settings[i].name);
		configs[i].value = str_of(is_mode ? "auto" : o->values[i]);
	}
	schema_init(&incremental_alter_configs_request_resource_schema, &resource);
	resource.resource_type = RESOURCE_BROKER;
	resource.resource_name = STR("");
	resource.configs = configs;
	resource.n_configs = ARRAY_LEN(configs);
	schema_init(&incremental_alter_configs_request_schema, &q);
	q.resources = &resource;
	q.n_resources = 1;
	client_ask(o->client, broker, API_INCREMENTAL_ALTER_CONFIGS, CONFIGS_VERSION, &q,
		   on_configs_reply, o);
}

static void on_start(void *configurer, void *unused)
{
	(void)unused;
	send_configs(configurer);
}

/* Without a fetch session, each step of a new replica waits for the end of a long poll.  The manual
 * asks for a stall time well above that. */
static int64_t get_stall_ms_min(const struct swarm *s)
{
	for (int i = 0; fuzz_at(s, "broker", i); i++)
		if (str_has_prefix(str_of(fuzz_at(s, "broker", i)),
				   STR("max.incremental.fetch.session.cache.slots=")))
			return SESSIONLESS_STALL_MS_MIN;
	return 0;
}

void balancing_begin(const struct swarm *s, struct cluster *c)
{
	static struct configurer o;
	struct prng prng;

	if (!s->has_balancer)
		return;
	prng_seed(&prng, s->seed ^ 0xba1c0f);
	o = (struct configurer){ .client = c->client[0] };
	for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
		uint64_t choice = prng_below(&prng, ARRAY_LEN(settings[i].choices));
		int64_t value = settings[i].choices[choice];

		if (strcmp(settings[i].name, "balancer.move.stall.ms") == 0)
			value = i64_max(value, get_stall_ms_min(s));
		snprintf(o.values[i], VALUE_BYTES, "%lld", (long long)value);
		story_tell(c->world, "---- %s=%s ----", settings[i].name, o.values[i]);
	}
	timer_init(&o.retry, send_configs, &o);
	actor_do(&o.client->machine->actor[0], on_start, &o, NULL);
}

/* ---- rule 90 --------------------------------------------------------------------------------- */

/* Changes with every reassignment, every election and every move between log directories. */
static uint64_t hash_placement(const struct cluster *c)
{
	uint64_t hash = 0;

	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < c->topic[t].n_partitions; i++) {
			const struct image_partition *d = cluster_decided(c, &c->topic[t], i);

			hash = hash * 31 + (d ? (uint64_t)d->partition_epoch : 0);
			for (int b = 0; b < c->n_brokers; b++) {
				const struct partition *p = cluster_replica(c, b, &c->topic[t], i);

				hash = hash * 31 + (p ? (uint64_t)p->dir + 1 : 0);
			}
		}
	return hash;
}

/* An empty plan shows that the balancer rests because it is done, and not because it is stuck. */
static bool is_idle(struct cluster *c, char *why)
{
	const struct balancer *b;

	if (!cluster_is_whole(c, why, WHY_BYTES) || cluster_waits(c, why, WHY_BYTES))
		return false;
	b = cluster_active(c)->controller->node->balancer;
	if (!is_configured(c) || !b || !b->last || b->last->generation != b->generation)
		snprintf(why, WHY_BYTES, "it has no plan, or is not in auto mode");
	else if (env_mono_ms(b->node->env) - b->planned_ms > PLAN_AGE_MS_MAX)
		snprintf(why, WHY_BYTES, "it no longer plans");
	else if (b->last->agenda.plan.n_moves > 0 || b->executor.n_tasks > 0)
		snprintf(why, WHY_BYTES, "%d moves are planned and %d in progress; %s",
			 b->last->agenda.plan.n_moves, b->executor.n_tasks,
			 b->waits_for ? b->waits_for : "it gives no reason");
	else
		return true;
	return false;
}

void balancing_await_rest(const struct swarm *s, struct cluster *c)
{
	int64_t until_us = c->world->now_us + s->liveness_us, busy_us = c->world->now_us;
	uint64_t placement = hash_placement(c);

	while (s->has_balancer && c->world->now_us < busy_us + REST_US) {
		char why[WHY_BYTES] = "replicas or leaders still move";

		world_run(c->world, POLL_US);
		if (hash_placement(c) == placement && is_idle(c, why))
			continue;
		placement = hash_placement(c);
		busy_us = c->world->now_us;
		if (busy_us >= until_us)
			rule_broken(90, "%s", why);
	}
}
