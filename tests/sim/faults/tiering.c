/* tiering.c - see tiering.h. */
#include "tests/sim/faults/tiering.h"

#include <stdio.h>

#include "common/wire/schema.h"
#include "kafka/incremental_alter_configs.h"
#include "tests/sim/check/check_tier.h"

#define SECOND INT64_C(1000000)
#define HOUR_MS INT64_C(3600000)
#define USUAL_STORE_US 20000
#define LATE_US_MAX (5 * SECOND)
#define CONFIGS_VERSION 1
#define RESOURCE_TOPIC 2
#define CHANGE_CONFIGS 4
#define DRAW(prng, choices) ((choices)[prng_below(prng, ARRAY_LEN(choices))])

static const char *const changes[][CHANGE_CONFIGS] = {
	{ "remote.storage.enable=true", "remote.log.copy.disable=false", "local.retention.ms=1" },
	{ "remote.storage.enable=true", "remote.log.copy.disable=false", "local.retention.ms=300" },
	{ "remote.storage.enable=true", "remote.log.copy.disable=false", "local.retention.ms=-2",
	  "local.retention.bytes=5000" },
	{ "remote.log.copy.disable=true", "local.retention.ms=-2", "local.retention.bytes=-2" },
	{ "remote.storage.enable=false", "remote.log.delete.on.disable=true" },
	{ "retention.bytes=30000" },
};

void tiering_add_store(struct cluster *c, int64_t task_ms, int64_t abandoned_ms, int64_t trash_ms)
{
	struct bucket *b = c->world->bucket = bucket_new(c->world);

	b->late_us = i64_min(abandoned_ms * 1000 / 4, LATE_US_MAX);
	b->on_write = check_bucket_write;
	b->arg = c;
	for (int i = 0; i < c->n_brokers; i++) {
		struct sim_node *n = c->broker[i];

		n->machine->store_us = USUAL_STORE_US;
		sim_node_option(n, "remote.log.storage.system.enable=true");
		sim_node_option(n, "remote.storage.url=" BUCKET_URL);
		sim_node_option(n, "remote.log.manager.task.interval.ms=%lld", (long long)task_ms);
		sim_node_option(n, "remote.log.abandoned.upload.ms=%lld", (long long)abandoned_ms);
		sim_node_option(n, "log.trash.retention.ms=%lld", (long long)trash_ms);
	}
}

void tiering_draw_swarm(struct swarm *s, uint64_t seed)
{
	static const int64_t every_us[] = { 0, 0, SECOND / 2, 2 * SECOND, 5 * SECOND };
	struct prng prng;

	prng_seed(&prng, seed ^ 0x71e2);
	for (int kind = FAULT_STORE_FAIL; kind <= FAULT_TIER_CONFIG; kind++)
		s->every_us[kind] = DRAW(&prng, every_us);
}

static void add_topic_config(struct cluster *c, const char *assignment)
{
	size_t name_bytes = strcspn(assignment, "=") + 1;

	for (int i = 0; i < SIM_CONF_MAX; i++) {
		if (!c->topic_conf[i])
			c->topic_conf[i] = assignment;
		if (strncmp(c->topic_conf[i], assignment, name_bytes) == 0)
			return;
	}
}

void tiering_set_up(const struct swarm *s, struct cluster *c)
{
	static const int64_t task_ms[] = { 20, 100, 300 }, trash_ms[] = { 0, 1000, 30000 };
	static const int cache_bytes[] = { 1, 5000, 100000, 1 << 30 };
	static const char *const limits[] = {
		"remote.log.reader.threads=1",
		"remote.log.manager.copier.thread.pool.size=1",
		"remote.log.manager.fetch.max.bytes.per.second=500000",
		"remote.log.manager.copy.max.bytes.per.second=100000",
	};
	static const char *const local[] = { "local.retention.ms=1", "local.retention.ms=300",
					     "local.retention.bytes=5000" };
	static const char *const interval[] = { "remote.copy.interval.ms=200",
						"remote.copy.interval.ms=2000" };
	struct prng prng, *p = &prng;
	int64_t drawn_task_ms;

	if (!s->is_tiered)
		return;
	prng_seed(p, s->seed ^ 0x71e25e7);
	drawn_task_ms = DRAW(p, task_ms);
	/* A majority of clocks may jump from half an hour behind to half an hour ahead. */
	tiering_add_store(c, drawn_task_ms, c->has_true_clocks ? 10000 : 2 * HOUR_MS,
			  DRAW(p, trash_ms));
	for (int i = 0; i < c->n_brokers; i++) {
		sim_node_option(c->broker[i], "remote.log.cache.bytes=%d", DRAW(p, cache_bytes));
		sim_node_option(c->broker[i], "%s", DRAW(p, limits));
	}
	if (s->every_us[FAULT_TIER_CONFIG] <= 0 || prng_chance(p, 3, 4))
		add_topic_config(c, "remote.storage.enable=true");
	add_topic_config(c, DRAW(p, local));
	add_topic_config(c, DRAW(p, interval));
	add_topic_config(c, "internal.segment.bytes=16384");
}

/* ---- faults --------------------------------------------------------------------------------- */

void tiering_draw_fault(struct fault *f, const struct swarm *s, struct prng *p)
{
	snprintf(f->node, sizeof(f->node), "b%d", 1 + (int)prng_below(p, (uint64_t)s->brokers));
	f->for_us = 1 + (int64_t)prng_below(p, 3 * SECOND);
	f->n = 1 + (int64_t)prng_below(p, SECOND);
}

bool tiering_fail_store(struct strike *k)
{
	struct world *w = k->machine->world;
	bool is_for_all = k->fault->n & 1;
	uint32_t odds = k->fault->n & 2 ? 1 : 3;

	if (!w->bucket)
		return false;
	story_tell(w, "---- the store fails one call in %u of %s ----", odds,
		   is_for_all ? "all brokers" : k->machine->name);
	bucket_fail(w->bucket, is_for_all ? NULL : k->machine, odds, k->fault->for_us);
	return true;
}

static void end_delay(void *machine, void *unused)
{
	(void)unused;
	((struct machine *)machine)->store_us = USUAL_STORE_US;
}

bool tiering_slow_store(struct strike *k)
{
	nemesis_tell(k->machine, "has a slow store");
	k->machine->store_us = k->fault->n;
	nemesis_after(k, end_delay, k->machine, NULL);
	return true;
}

static void kill_writer(void *nemesis, void *machine)
{
	struct cluster *c = ((struct nemesis *)nemesis)->cluster;
	int64_t down_us = (int64_t)world_chance(c->world, STREAM_FAULT, 2 * SECOND);

	for (int i = 0; i < c->n_brokers; i++)
		if (c->broker[i]->machine == machine) {
			nemesis_tell(machine, "is killed after a write to the store");
			sim_node_kill(c->broker[i]);
			world_at(c->world, c->world->now_us + down_us, nemesis_bring_up,
				 c->broker[i], NULL);
		}
}

bool tiering_crash_writer(struct strike *k)
{
	struct bucket *b = k->machine->world->bucket;

	if (!b)
		return false;
	b->writes_to_crash = 1 + (int)(k->fault->n % 3);
	b->crash = kill_writer;
	b->crash_arg = k->nemesis;
	return true;
}

/* The checks follow the committed configs, so a refusal needs no retry. */
static void ignore_response(void *unused, enum err e, const void *response)
{
	(void)unused;
	(void)e;
	(void)response;
}

static void send_change(void *client, void *strike)
{
	const struct strike *k = strike;
	const struct cluster *c = k->nemesis->cluster;
	size_t n = (size_t)k->fault->n;
	const char *const *change = changes[n % ARRAY_LEN(changes)];
	const char *topic =
		c->topic[n / ARRAY_LEN(changes) % (size_t)k->nemesis->swarm->topics].name;
	struct incremental_alter_configs_request q;
	struct incremental_alter_configs_request_resource resource;
	struct incremental_alter_configs_request_config configs[CHANGE_CONFIGS];

	schema_init(&incremental_alter_configs_request_resource_schema, &resource);
	for (int i = 0; i < CHANGE_CONFIGS && change[i]; i++) {
		story_tell(c->world, "---- %s: %s ----", topic, change[i]);
		schema_init(&incremental_alter_configs_request_config_schema, &configs[i]);
		configs[i].value = str_of(change[i]);
		(void)str_cut(&configs[i].value, '=', &configs[i].name);
		resource.n_configs = i + 1;
	}
	resource.resource_type = RESOURCE_TOPIC;
	resource.resource_name = str_of(topic);
	resource.configs = configs;
	schema_init(&incremental_alter_configs_request_schema, &q);
	q.resources = &resource;
	q.n_resources = 1;
	client_ask(client, k->node->id - 1, API_INCREMENTAL_ALTER_CONFIGS, CONFIGS_VERSION, &q,
		   ignore_response, NULL);
}

bool tiering_change_configs(struct strike *k)
{
	struct client *admin = k->nemesis->cluster->client[0];

	if (!k->machine->world->bucket || !k->node || k->node->is_controller)
		return false;
	actor_run(&admin->machine->actor[0], send_change, admin, k);
	return true;
}

void tiering_heal(struct cluster *c)
{
	if (!c->world->bucket)
		return;
	bucket_fail(c->world->bucket, NULL, 1, 0);
	c->world->bucket->writes_to_crash = 0;
	for (int i = 0; i < c->n_brokers; i++)
		end_delay(c->broker[i]->machine, NULL);
}
