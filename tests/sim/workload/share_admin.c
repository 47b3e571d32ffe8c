#include "tests/sim/workload/share_admin.h"

#include <stdio.h>

#include "broker/shard/base/shard.h"
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/delete_groups.h"
#include "kafka/delete_share_group_offsets.h"
#include "kafka/incremental_alter_configs.h"
#include "kafka/update_features.h"
#include "tests/sim/check/group.h"
#include "tests/sim/check/rules.h"

#define SHARE_VERSION 2
#define RESOURCE_GROUP 32
#define REQUEST_MS 2000
#define NUMBER_BYTES 16

static void plan_next(struct sim_share_admin *a)
{
	a->is_asking = false;
	timer_after_ms(a->client.env, &a->next, RETRY_MS);
}

/* ---- the set-up ------------------------------------------------------------------------------ */

/* The next step reads the outcome from the metadata. */
static void on_changed(void *admin, enum err e, const void *reply)
{
	(void)e;
	(void)reply;
	plan_next(admin);
}

static int draw_broker(struct sim_share_admin *a)
{
	return (int)prng_below(&a->client.env->prng, (uint64_t)a->client.cluster->n_brokers);
}

static void raise_feature(struct sim_share_admin *a)
{
	struct update_features_request_feature_update update = { .feature = STR("share.version"),
								 .max_version_level = SHARE_VERSION,
								 .upgrade_type = 1 };
	struct update_features_request q = { .timeout_ms = REQUEST_MS,
					     .feature_updates = &update,
					     .n_feature_updates = 1 };

	client_ask(&a->client, draw_broker(a), API_UPDATE_FEATURES, 1, &q, on_changed, a);
}

static void set_configs(struct sim_share_admin *a, const struct sim_share_group *g)
{
	char lock[NUMBER_BYTES], deliveries[NUMBER_BYTES], locks[NUMBER_BYTES];
	const char *const rows[][2] = {
		{ "share.auto.offset.reset", g->o.starts_at_latest ? "latest" : "earliest" },
		{ "share.isolation.level",
		  g->o.is_read_committed ? "read_committed" : "read_uncommitted" },
		{ "share.record.lock.duration.ms", lock },
		{ "share.delivery.count.limit", deliveries },
		{ "share.partition.max.record.locks", locks },
		{ "errors.deadletterqueue.topic.name",
		  g->o.has_dead_letters ? SIM_DEAD_LETTER_TOPIC : "" },
		{ "errors.deadletterqueue.copy.record.enable",
		  g->o.copies_dead_records ? "true" : "false" },
	};
	struct incremental_alter_configs_request_config configs[ARRAY_LEN(rows)];
	struct incremental_alter_configs_request_resource resource = {
		.resource_type = RESOURCE_GROUP,
		.resource_name = str_of(g->name),
		.configs = configs,
		.n_configs = ARRAY_LEN(rows),
	};
	struct incremental_alter_configs_request q = { .resources = &resource, .n_resources = 1 };

	snprintf(lock, sizeof(lock), "%d", g->o.lock_ms);
	snprintf(deliveries, sizeof(deliveries), "%d", g->o.deliveries_max);
	snprintf(locks, sizeof(locks), "%d", g->o.locks_max);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		configs[i] = (struct incremental_alter_configs_request_config){
			.name = str_of(rows[i][0]), .value = str_of(rows[i][1])
		};
	client_ask(&a->client, draw_broker(a), API_INCREMENTAL_ALTER_CONFIGS, 1, &q, on_changed, a);
}

static bool has_configs(const struct image *image, const struct sim_share_group *g)
{
	return image &&
	       !str_null(image_group_config(image, str_of(g->name), STR("share.isolation.level")));
}

/* A broker that is down reads the metadata before it leads again. */
static bool do_brokers_have_configs(const struct cluster *c, const struct sim_share_group *g)
{
	for (int i = 0; i < c->n_brokers; i++) {
		const struct boot *b = c->broker[i]->broker;

		for (int k = 0; b && k < b->broker.n_shards; k++)
			if (!has_configs(b->broker.shards[k]->image, g))
				return false;
	}
	return true;
}

static void set_up_group(struct sim_share_admin *a, struct sim_share_group *g)
{
	const struct cluster *c = a->client.cluster;
	const struct sim_topic *dead_letters = cluster_find_topic(c, STR(SIM_DEAD_LETTER_TOPIC));

	if (c->decided && image_feature(c->decided, STR("share.version")) < SHARE_VERSION) {
		raise_feature(a);
	} else if (dead_letters && uuid_is_zero(dead_letters->id)) {
		admin_create(&a->client, dead_letters, -1, on_changed, a);
	} else if (c->decided && !has_configs(c->decided, g)) {
		set_configs(a, g);
	} else {
		g->is_configured = c->decided && do_brokers_have_configs(c, g);
		plan_next(a);
	}
}

/* ---- resets ---------------------------------------------------------------------------------- */

/* Tells the ledger how many more resets each affected partition may see. */
static void allow_resets(const struct sim_reset *r, int n)
{
	const struct cluster *c = r->group->cluster;

	for (int t = 0; t < c->n_topics; t++)
		for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
			struct sim_share_partition *p = sim_share_find(r->group, c->topic[t].id, i);

			if (p && (r->kind == RESET_DELETE_GROUP || t == r->topic) &&
			    (r->kind != RESET_OFFSET || i == r->partition))
				p->n_resets = i32_max(0, p->n_resets + n);
		}
}

static void check_reset(const struct sim_share_admin *a)
{
	const struct sim_reset *r = &a->reset;
	const struct cluster *c = a->client.cluster;
	const struct sim_topic *t = &c->topic[r->topic];
	const struct sim_share_partition *p = sim_share_find(r->group, t->id, r->partition);

	if (r->kind == RESET_OFFSET && !a->has_lost_reset && !t->may_go && p->first != r->offset &&
	    !sim_share_may_lag(c, SIM_SHARE_STATE_TOPIC))
		rule_broken(84, "%s: a reset of %s-%d to %lld is confirmed, and not stored",
			    r->group->name, t->name, r->partition, (long long)r->offset);
}

static void finish_reset(struct sim_share_admin *a, int16_t code)
{
	story_tell(a->client.cluster->world, "---- %s: reset %d of t%d-%d to %lld: %s ----",
		   a->reset.group->name, a->reset.kind, a->reset.topic, a->reset.partition,
		   (long long)a->reset.offset, kerr_name(code));
	if (code == KERR_NONE) {
		check_reset(a);
		a->n_resets++;
		a->reset.group = NULL;
	} else if (code == KERR_NON_EMPTY_GROUP || code == KERR_GROUP_ID_NOT_FOUND) {
		allow_resets(&a->reset, -1);
	} else {
		a->has_lost_reset = true;
	}
	plan_next(a);
}

static void on_offset_altered(void *admin, enum err e, const void *reply)
{
	const struct alter_share_group_offsets_response *r = reply;

	if (e || r->error_code != KERR_NONE)
		finish_reset(admin, e ? KERR_NETWORK_EXCEPTION : r->error_code);
	else
		finish_reset(admin, r->responses[0].partitions[0].error_code);
}

static void on_offsets_deleted(void *admin, enum err e, const void *reply)
{
	const struct delete_share_group_offsets_response *r = reply;

	if (e || r->error_code != KERR_NONE)
		finish_reset(admin, e ? KERR_NETWORK_EXCEPTION : r->error_code);
	else
		finish_reset(admin, r->responses[0].error_code);
}

static void on_group_deleted(void *admin, enum err e, const void *reply)
{
	const struct delete_groups_response *r = reply;

	finish_reset(admin, e ? KERR_NETWORK_EXCEPTION : r->results[0].error_code);
}

static void send_reset(struct sim_share_admin *a, int broker)
{
	const struct sim_reset *r = &a->reset;
	struct str group = str_of(r->group->name);
	struct str topic = str_of(a->client.cluster->topic[r->topic].name);

	allow_resets(r, 1);
	if (r->kind == RESET_OFFSET) {
		struct alter_share_group_offsets_request_partition p = { r->partition, r->offset };
		struct alter_share_group_offsets_request_topic t = { topic, &p, 1 };
		struct alter_share_group_offsets_request q = { group, &t, 1 };

		client_ask(&a->client, broker, API_ALTER_SHARE_GROUP_OFFSETS, 0, &q,
			   on_offset_altered, a);
	} else if (r->kind == RESET_DELETE_OFFSETS) {
		struct delete_share_group_offsets_request_topic t = { topic };
		struct delete_share_group_offsets_request q = { group, &t, 1 };

		client_ask(&a->client, broker, API_DELETE_SHARE_GROUP_OFFSETS, 0, &q,
			   on_offsets_deleted, a);
	} else {
		struct delete_groups_request q = { &group, 1 };

		client_ask(&a->client, broker, API_DELETE_GROUPS, 2, &q, on_group_deleted, a);
	}
}

static void try_reset(struct sim_share_admin *a)
{
	const struct cluster *c = a->client.cluster;

	if (c->is_quiet || c->world->now_us >= a->reset.until_us) {
		a->reset.group = NULL;
		a->is_asking = false;
		return;
	}
	for (int b = 0; b < c->n_brokers; b++)
		if (sim_coordinator_partition(c, a->reset.group->name, b)) {
			send_reset(a, b);
			return;
		}
	plan_next(a);
}

/* ---- the process ----------------------------------------------------------------------------- */

static void take_step(void *admin)
{
	struct sim_share_admin *a = admin;
	const struct cluster *c = a->client.cluster;

	if (a->is_asking)
		return;
	for (int i = 0; i < c->n_share_groups; i++)
		if (!c->share_group[i]->is_configured) {
			a->is_asking = true;
			set_up_group(a, c->share_group[i]);
			return;
		}
	a->is_asking = a->reset.group != NULL;
	if (a->reset.group)
		try_reset(a);
}

static void wake_admin(void *admin, void *unused)
{
	(void)unused;
	take_step(admin);
}

static void on_start(void *admin, void *unused)
{
	struct sim_share_admin *a = admin;

	client_start(&a->client);
	wake_admin(a, unused);
}

static bool is_idle(const void *admin, char *why, size_t cap)
{
	const struct sim_share_admin *a = admin;
	const struct cluster *c = a->client.cluster;

	for (int i = 0; i < c->n_share_groups; i++)
		if (!sim_share_is_done(c->share_group[i], why, cap))
			return false;
	if (a->is_asking)
		snprintf(why, cap, "the reset of a share group has no response");
	return !a->is_asking;
}

struct sim_share_admin *sim_share_admin_new(struct cluster *c)
{
	struct sim_share_admin *a = mem_alloc(sizeof(*a));

	client_init(&a->client, c, "share-admin");
	a->client.arg = a;
	a->client.is_idle = is_idle;
	timer_init(&a->next, take_step, a);
	actor_do(&a->client.machine->actor[0], on_start, a, NULL);
	return a;
}

struct sim_share_admin *sim_share_admin_find(const struct cluster *c)
{
	for (int i = 0; i < c->n_clients; i++)
		if (c->client[i]->is_idle == is_idle)
			return c->client[i]->arg;
	return NULL;
}

bool sim_share_admin_reset(struct sim_share_admin *a, const struct sim_reset *r)
{
	if (a->reset.group)
		return false;
	a->reset = *r;
	actor_do(&a->client.machine->actor[0], wake_admin, a, NULL);
	return true;
}
