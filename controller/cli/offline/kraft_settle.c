/* kraft_settle.c - copies Kafka's last state into Weir's first one, record by record. */
#include "common/base/text.h"
#include "common/meta/health/census.h"
#include "common/meta/config/client_metrics.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/features.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/config/kafka_options.h"
#include "common/meta/config/topic_conf.h"
#include "controller/cli/offline/kraft.h"
#include "common/meta/topic_names.h"

#include <stdio.h>

#define MIN_ISR "min.insync.replicas"

struct copying {
	struct kraft *k;
	const struct image *from;
	struct image *to;
	bool has_min_isr; /* the cluster has */
};

/* ---- partitions ------------------------------------------------------------------------------ */

static void add_replicas(struct image_ids *to, const struct image_ids *from,
			 const struct image_partition *p)
{
	for (int32_t i = 0; i < from->n; i++)
		if (image_ids_has(&p->replicas, from->v[i]) && !image_ids_has(to, from->v[i]))
			to->v[to->n++] = from->v[i];
}

static bool are_replicas(const struct image_ids *ids, const struct image_partition *p)
{
	struct image_ids found = { .n = 0 };

	add_replicas(&found, ids, p);
	return found.n == ids->n;
}

/* As if all brokers had been fenced at once.  One that was killed cannot vouch for its logs and
 * leaves the ELR when it registers; if all do, the last leader leads (election.c). */
static bool settle_partition(struct image_partition *p)
{
	struct image_ids elr = { .n = 0 }, last = { .n = 0 };

	add_replicas(&elr, &p->isr, p);
	add_replicas(&elr, &p->elr, p);
	add_replicas(&last, &(struct image_ids){ { p->leader }, 1 }, p);
	add_replicas(&last, &p->isr, p);
	add_replicas(&last, &p->last_known_elr, p);
	last.n = i32_min(last.n, 1);
	p->elr = elr;
	p->last_known_elr = last;
	p->isr.n = 0;
	p->leader = -1;
	return p->replicas.n > 0 && are_replicas(&p->replicas, p) && are_replicas(&p->adding, p) &&
	       are_replicas(&p->removing, p);
}

/* Its name will be a directory's. */
static bool settle_topic(struct image *im, int32_t place)
{
	const struct image_topic *t = image_topic_at(im, place);
	bool ok = t->n_partitions > 0 && topic_name_ok(t->name);

	for (int32_t i = 0, n = t->n_partitions; ok && i < n; i++) {
		struct image_partition p = *image_partition(image_topic_at(im, place), i);

		ok = settle_partition(&p);
		image_set_partition(im, place, i, &p);
	}
	return ok;
}

/* ---- configs --------------------------------------------------------------------------------- */

/* All or nothing: without its `match`, a subscription would apply to every client. */
static enum err check_subscription(const struct image_group *s, char *why, size_t cap)
{
	enum err e = ERR_OK;

	for (int32_t i = 0; !e && i < s->n_configs; i++)
		e = client_metrics_check(s->configs[i].name, s->configs[i].value, why, cap);
	return e;
}

static enum err check_config(const struct image *from, const Weir__ConfigRecord *c, char *why,
			     size_t cap)
{
	struct str name = str_of(c->name), value = str_of(c->value);
	const char *excuse;

	if (c->resource_type == IMAGE_TOPIC)
		return topic_conf_check(name, value, why, cap);
	if (c->resource_type == IMAGE_GROUP)
		return group_conf_check(name, value, why, cap);
	if (c->resource_type == IMAGE_CLIENT_METRICS)
		return check_subscription(image_subscription(from, str_of(c->resource)), why, cap);
	if (c->resource[0] && (excuse = kafka_option_refuse_for_broker(name))) {
		snprintf(why, cap, "%s", excuse);
		return ERR_INVALID;
	}
	if (dynamic_conf_row(name))
		return dynamic_conf_check(dynamic_conf_row(name), value, why, cap);
	for (int i = 0; i < topic_conf_n_rows; i++)
		if (str_eq(str_of(topic_conf_rows[i].alias), name) &&
		    !(c->resource[0] && topic_conf_is_shared(&topic_conf_rows[i])))
			return topic_conf_check_default(name, value, why, cap);
	snprintf(why, cap, "%s",
		 dynamic_conf_is_kept(name, &excuse) ? excuse
						     : "it cannot be set dynamically on a broker");
	return ERR_INVALID;
}

static bool comes_along(struct copying *to, const Weir__ConfigRecord *c)
{
	struct arena *a = &to->k->scratch;
	const char *kind = census_config_kind(c->resource_type);
	char why[512];

	if (strcmp(c->name, "remote.storage.enable") == 0 &&
	    str_same(str_trim(str_of(c->value)), STR("true"))) {
		snprintf(why, sizeof(why),
			 "neither are the records that exist only in tiered storage");
	} else if (check_config(to->from, c, why, sizeof(why)) == ERR_OK) {
		to->has_min_isr |= !c->resource[0] && strcmp(c->name, MIN_ISR) == 0;
		return true;
	}
	kraft_leave(to->k, arena_printf(a, "%s of %s/%s", c->name, kind, c->resource),
		    arena_printf(a, "not adopted: %s", why).at);
	arena_reset(a);
	return false;
}

static void copy_record(void *arg, const Weir__MetadataRecord *m)
{
	struct copying *to = arg;

	if (m->body_case != WEIR__METADATA_RECORD__BODY_CONFIG || comes_along(to, m->config))
		ASSERT(image_apply(to->to, m) == ERR_OK);
}

/* What Kafka's brokers had of it in their files is not known here, and ours do not read it there:
 * so what a new topic would get, not the 1 that would be left. */
static void give_min_isr(struct kraft *k, const struct image_topic *t)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord c = WEIR__CONFIG_RECORD__INIT;
	char name[] = MIN_ISR, value[] = TOPIC_CONF_SAFE_MIN_ISR;

	if (!str_null(image_topic_config(t, STR(MIN_ISR))))
		return;
	kraft_leave(k, STR(MIN_ISR " in the brokers' files"),
		    "not adopted: topics that do not set it get 2 with three or more replicas, "
		    "otherwise 1; weir configs set brokers/ " MIN_ISR "=N changes that");
	if (image_factor(t) < 3)
		return;
	c.resource_type = IMAGE_TOPIC;
	c.resource = (char *)(uintptr_t)t->name.at;
	c.name = name;
	c.value = value;
	c.has_is_default = c.is_default = true;
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &c;
	ASSERT(image_apply(k->image, &m) == ERR_OK);
}

static void mark_key_hash(struct image *im, const struct image_topic *t)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord c = WEIR__CONFIG_RECORD__INIT;
	char name[] = TOPIC_KEY_HASH_CONFIG, value[] = "kafka";

	if (!topic_name_internal(t->name))
		return;
	c.resource_type = IMAGE_TOPIC;
	c.resource = (char *)(uintptr_t)t->name.at;
	c.name = name;
	c.value = value;
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &c;
	ASSERT(image_apply(im, &m) == ERR_OK);
}

/* The controller would withhold it: it takes Kafka's registrations for those of old brokers. */
static void give_share_version(struct image *im)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__FeatureRecord f = WEIR__FEATURE_RECORD__INIT;
	char name[] = "share.version";

	if (image_feature(im, str_of(name)) > 0)
		return;
	f.name = name;
	f.level = feature_named(str_of(name))->first;
	m.body_case = WEIR__METADATA_RECORD__BODY_FEATURE;
	m.feature = &f;
	ASSERT(image_apply(im, &m) == ERR_OK);
}

static void give_secret(struct image *im, struct str secret)
{
	Weir__UserRecord u = WEIR__USER_RECORD__INIT;
	char nobody[] = "";

	u.name = nobody;
	u.has_salt = true;
	u.salt = (ProtobufCBinaryData){ secret.n, (uint8_t *)(uintptr_t)secret.at };
	ASSERT(users_apply(&im->users, &u) == ERR_OK);
}

const char *kraft_settle(struct kraft *k, struct str secret)
{
	struct copying c = { .k = k, .from = k->before ? k->before : k->image, .to = image_new() };

	image_dump(c.from, copy_record, &c);
	image_put(k->image);
	k->image = c.to;
	k->image->offset = k->end;
	for (int32_t i = 0; i < c.to->n_topics; i++) {
		if (!settle_topic(c.to, i))
			return arena_printf(&k->mem,
					    "the name or the partitions of topic %s are invalid",
					    image_topic_at(c.to, i)->name.at)
				.at;
		if (!c.has_min_isr)
			give_min_isr(k, image_topic_at(c.to, i));
		mark_key_hash(c.to, image_topic_at(c.to, i));
	}
	if (c.to->users && c.to->users->n > 0)
		give_secret(c.to, secret);
	give_share_version(c.to);
	return NULL;
}
