/* config_values.c - every level that says something about a config, the strongest first.
 *
 *   topic        this broker, dynamic   all brokers, dynamic   options file   default
 *
 * The same order decides in topic_conf_of (common/meta/config/topic_conf.c), which is what
 * partitions run on. */
#include "broker/api/admin/config_values.h"

#include "broker/shard/base/agreement.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/meta/remote_log.h"

static bool file_says(const struct req *, const struct conf_row *topic_row);
static int add_lenient(struct req *, const struct conf_row *topic_row, struct config_level *v,
		       int n);
static void add(struct config_level *v, int *n, struct str name, struct str value,
		enum config_source);

int config_topic_levels(struct req *q, const struct image_topic *t, const struct conf_row *row,
			struct config_level v[CONFIG_LEVELS_MAX])
{
	const struct broker_conf *c = q->shard->broker->conf;
	struct str name = str_of(row->name), alias = row->alias ? str_of(row->alias) : name;
	char tmp[64];
	int n = 0;

	if (t)
		add(v, &n, name, image_topic_config(t, name), CONFIG_OF_TOPIC);
	if (row->alias)
		n += config_dynamic_levels(q, alias, v + n);
	if (file_says(q, row))
		add(v, &n, alias,
		    arena_str(&q->arena, topic_conf_text(&c->topic, row, tmp, sizeof(tmp))),
		    CONFIG_OF_FILE);
	if (t && !str_null(image_topic_default(t, name)))
		add(v, &n, alias, image_topic_default(t, name), CONFIG_DEFAULT);
	else
		add(v, &n, alias, str_of(row->def ? row->def : ""), CONFIG_DEFAULT);
	if (v[0].source == CONFIG_OF_TOPIC)
		return n;
	n = add_lenient(q, row, v, n);
	/* A tool that copies a tiered topic must not apply a default that is ignored here. */
	if (t && str_eq(name, STR("cleanup.policy")) && remote_logs_have_open(q->image, t->id))
		v[0].value = topic_conf_drop_compaction(v[0].value);
	return n;
}

/* Three options have a value that leaves the choice to the cluster or the machine.  Tools compute
 * with them, so the chosen number is reported.  Null: the row has no such value. */
static struct str resolve_automatic(struct req *q, const struct conf_row *row)
{
	const struct broker *b = q->shard->broker;
	int32_t n;

	if (row->at == offsetof(struct broker_conf, shards) && b->conf->shards == 0) {
		n = b->n_shards;
	} else if (row->at == offsetof(struct broker_conf, num_partitions) &&
		   b->conf->num_partitions < 0) {
		n = i32_max(atomic_load(&b->default_partitions), 1);
	} else if (row->at == offsetof(struct broker_conf, default_replication_factor) &&
		   b->conf->default_replication_factor < 0) {
		n = atomic_load(&b->default_replication_factor);
		if (n <= 0)
			n = q->image ? i32_max(i32_min(q->image->n_brokers, 3), 1) : 1;
	} else {
		return (struct str){ 0 };
	}
	return arena_printf(&q->arena, "%d", n);
}

int config_broker_levels(struct req *q, const struct conf_row *row,
			 struct config_level v[CONFIG_LEVELS_MAX])
{
	const struct conf_store *store = q->shard->broker->store;
	struct str automatic = resolve_automatic(q, row);
	int n = config_dynamic_levels(q, str_of(row->name), v);

	if (!str_null(automatic)) {
		add(v, &n, str_of(row->name), automatic, CONFIG_DEFAULT);
		return n;
	}
	if (conf_is_set(store, row) && !topic_conf_is_shared(row))
		add(v, &n, str_of(row->name),
		    redact_option(row->name, row->alias, conf_value(store, row)), CONFIG_OF_FILE);
	/* The controller gives each topic the default that fits its replicas; this is the usual
	 * one. */
	add(v, &n, str_of(row->name),
	    str_of(topic_conf_is_shared(row) ? TOPIC_CONF_SAFE_MIN_ISR : row->def), CONFIG_DEFAULT);
	if (n == 0)
		v[n++] = (struct config_level){ str_of(row->name), { NULL, 0 }, CONFIG_DEFAULT };
	return n;
}

/* What the group says, then what its broker's file and defaults say of all groups. */
int config_group_levels(struct req *q, struct str group, const struct conf_row *row,
			struct config_level v[CONFIG_LEVELS_MAX])
{
	const struct broker *b = q->shard->broker;
	const struct conf_row *of_all =
		row->alias ? conf_find(b->rows, b->n_rows, str_of(row->alias)) : row;
	const struct image_group *g = q->image ? image_group(q->image, group) : NULL;
	int n = 0;

	for (int32_t i = 0; g && i < g->n_configs; i++)
		if (str_eq(g->configs[i].name, str_of(row->name)))
			add(v, &n, str_of(row->name), g->configs[i].value, CONFIG_OF_GROUP);
	if (row->alias && conf_is_set(b->store, of_all))
		add(v, &n, str_of(row->alias), conf_value(b->store, of_all), CONFIG_OF_FILE);
	add(v, &n, str_of(of_all->name), str_of(of_all->def), CONFIG_DEFAULT);
	return n;
}

const struct image_broker *config_self(const struct req *q)
{
	return q->image ? image_broker(q->image, q->shard->broker->conf->node_id) : NULL;
}

bool config_is_internal(const struct conf_row *row)
{
	return strncmp(row->name, "internal.", 9) == 0;
}

bool config_is_told(const struct image_topic *t, const struct conf_row *row)
{
	bool is_optional = config_is_internal(row) || strcmp(row->name, TOPIC_CONF_PINNED) == 0 ||
			   strcmp(row->name, "remote.copy.interval.ms") == 0;

	return !is_optional || !str_null(image_topic_config(t, str_of(row->name)));
}

/* Both dynamic levels know a config by its broker name. */
int config_dynamic_levels(struct req *q, struct str name, struct config_level *v)
{
	const struct image_broker *self = config_self(q);
	int n = 0;

	for (int32_t i = 0; self && i < self->n_configs; i++)
		if (str_eq(self->configs[i].name, name))
			add(v, &n, name, self->configs[i].value, CONFIG_OF_BROKER);
	for (int32_t i = 0; q->image && i < q->image->n_broker_configs; i++)
		if (str_eq(q->image->broker_configs[i].name, name))
			add(v, &n, name, q->image->broker_configs[i].value, CONFIG_OF_CLUSTER);
	return n;
}

/* Where another broker keeps more than this one would, that broker's value goes in front. */
static int add_lenient(struct req *q, const struct conf_row *topic_row, struct config_level *v,
		       int n)
{
	enum retention_option k = topic_conf_retention_option(topic_row);
	struct retention_conf own = agreement_own_retention(q->shard->broker);
	int8_t source = CONFIG_OF_FILE;
	int64_t effective, value;
	char tmp[32];

	if (k == RETENTION_OPTIONS || !config_self(q))
		return n;
	effective = retention_conf_effective(&own, q->image, config_self(q)->id).v[k];
	if (retention_of_broker(q->image, config_self(q), k, &value) == RETENTION_UNKNOWN)
		value = own.v[k];
	if (value == effective)
		return n;
	for (int32_t i = 0; i < q->image->n_brokers; i++)
		if (retention_of_broker(q->image, q->image->brokers[i], k, &value) ==
			    RETENTION_DYNAMIC &&
		    value == effective)
			source = CONFIG_OF_BROKER;
	memmove(v + 1, v, (size_t)n * sizeof(*v));
	v[0] = (struct config_level){
		str_of(topic_row->alias),
		arena_str(&q->arena, retention_value_text(k, effective, tmp, sizeof(tmp))), source
	};
	return n + 1;
}

static bool file_says(const struct req *q, const struct conf_row *topic_row)
{
	const struct broker *b = q->shard->broker;

	return topic_row->alias &&
	       conf_is_set(b->store, conf_find(b->rows, b->n_rows, str_of(topic_row->alias)));
}

static void add(struct config_level *v, int *n, struct str name, struct str value,
		enum config_source source)
{
	if (!str_null(value))
		v[(*n)++] = (struct config_level){ name, value, (int8_t)source };
}
