/* DescribeConfigs(32): topics and brokers, with the source of every value and what stands behind
 * it. A broker knows the options file of itself alone; the name "" asks for what all brokers are
 * told. ListConfigResources(74): what there is to describe. */
#include "broker/api/handlers.h"

#include "broker/api/admin/config_values.h"
#include "broker/api/admin/loggers.h"
#include "common/base/text.h"
#include "common/meta/config/balancer_conf.h"
#include "common/meta/config/client_metrics.h"
#include "common/meta/config/kafka_options.h"
#include "common/meta/config/tls_options.h"
#include "common/meta/topic_names.h"
#include "kafka/describe_configs.h"
#include "kafka/list_config_resources.h"

#define REPLY_BYTES_MAX ((size_t)64 << 20) /* of memory; a list of resources may repeat one */

enum { LOGGER = CONFIG_RESOURCE_LOGGER };
enum { TYPE_BOOLEAN = 1, TYPE_STRING, TYPE_INT, TYPE_LONG = 5, TYPE_DOUBLE, TYPE_LIST };

static void describe(struct req *, const struct describe_configs_request_resource *,
		     struct describe_configs_response_result *);
static void describe_topic(struct req *, const struct describe_configs_request_resource *,
			   struct describe_configs_response_result *);
static void describe_broker(struct req *, const struct describe_configs_request_resource *,
			    struct describe_configs_response_result *);
static void describe_cluster_default(struct req *, const struct describe_configs_request_resource *,
				     struct describe_configs_response_result *);
static void describe_group(struct req *, const struct describe_configs_request_resource *,
			   struct describe_configs_response_result *);
static void describe_subscription(struct req *, const struct describe_configs_request_resource *,
				  struct describe_configs_response_result *);
static void describe_unknown(struct req *, const struct describe_configs_request_resource *,
			     struct describe_configs_response_result *);
static void refuse(struct describe_configs_response_result *, enum kerr, struct str message);
static bool is_wanted(const struct describe_configs_request_resource *, struct str name);
static void add(struct req *, struct describe_configs_response_result *, const struct conf_row *,
		const struct config_level *, int n);
static int8_t wire_type(const struct conf_row *);

enum api_ret handle_describe_configs(struct req *q)
{
	const struct describe_configs_request *in = q->in;
	struct describe_configs_response *out = q->out;

	out->n_results = in->n_resources;
	out->results =
		schema_new(&describe_configs_response_result_schema, &q->arena, in->n_resources);
	for (int32_t i = 0; i < in->n_resources; i++)
		describe(q, &in->resources[i], &out->results[i]);
	return API_DONE;
}

/* Each resource is bounded by the same budget of memory, so a long list ends in a clear error. */
static void describe(struct req *q, const struct describe_configs_request_resource *in,
		     struct describe_configs_response_result *out)
{
	out->resource_type = in->resource_type;
	out->resource_name = in->resource_name;
	out->error_message = STR(""); /* as Kafka: some clients take null for a failure */
	if (q->arena.used_bytes > REPLY_BYTES_MAX)
		refuse(out, KERR_INVALID_REQUEST,
		       STR("The response would be too large: ask for fewer resources at once."));
	else if (in->resource_type == IMAGE_TOPIC)
		describe_topic(q, in, out);
	else if (in->resource_type == IMAGE_BROKER && in->resource_name.n == 0)
		describe_cluster_default(q, in, out);
	else if (in->resource_type == IMAGE_BROKER)
		describe_broker(q, in, out);
	else if (in->resource_type == IMAGE_GROUP)
		describe_group(q, in, out);
	else if (in->resource_type == IMAGE_CLIENT_METRICS)
		describe_subscription(q, in, out);
	else if (in->resource_type == LOGGER)
		loggers_describe(q, in, out);
	else
		refuse(out, KERR_INVALID_REQUEST,
		       arena_printf(
			       &q->arena,
			       "Resource type %d has no configs here; 2 is topic, 4 is broker, "
			       "8 is broker logger, 16 is client metrics, 32 is group.",
			       in->resource_type));
}

static void describe_topic(struct req *q, const struct describe_configs_request_resource *in,
			   struct describe_configs_response_result *out)
{
	const struct image_topic *t = api_topic(q, in->resource_name, (struct uuid){ { 0 } });
	struct config_level v[CONFIG_LEVELS_MAX];

	if (!topic_name_ok(in->resource_name)) {
		refuse(out, KERR_INVALID_TOPIC_EXCEPTION,
		       str_of(kerr_text(KERR_INVALID_TOPIC_EXCEPTION)));
		return;
	}
	if (!t) {
		refuse(out, KERR_UNKNOWN_TOPIC_OR_PARTITION,
		       arena_printf(&q->arena, "There is no topic '%.*s'.",
				    (int)in->resource_name.n, in->resource_name.at));
		return;
	}
	out->configs =
		schema_new(&describe_configs_response_config_schema, &q->arena, topic_conf_n_rows);
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const struct conf_row *row = &topic_conf_rows[i];
		if (config_is_told(t, row) && is_wanted(in, str_of(row->name)))
			add(q, out, row, v, config_topic_levels(q, t, row, v));
	}
}

/* The options file is known to its own broker only. */
static void describe_broker(struct req *q, const struct describe_configs_request_resource *in,
			    struct describe_configs_response_result *out)
{
	const struct broker *b = q->shard->broker;
	struct config_level v[CONFIG_LEVELS_MAX];
	int32_t id;

	if (parse_i32(in->resource_name, &id) || id != b->conf->node_id) {
		refuse(out, KERR_INVALID_REQUEST,
		       arena_printf(&q->arena,
				    "This is broker %d, which cannot describe the options of "
				    "broker '%.*s'; ask that broker.",
				    b->conf->node_id, (int)in->resource_name.n,
				    in->resource_name.at));
		return;
	}
	const struct image_broker *self = config_self(q);
	int32_t n_unknown =
		(self ? self->n_configs : 0) + (q->image ? q->image->n_broker_configs : 0);
	out->configs = schema_new(&describe_configs_response_config_schema, &q->arena,
				  b->n_rows + n_unknown);
	for (int32_t i = 0; i < b->n_rows; i++) {
		int n;

		if (config_is_internal(&b->rows[i]) || !is_wanted(in, str_of(b->rows[i].name)))
			continue;
		n = config_broker_levels(q, &b->rows[i], v);
		if (!dynamic_conf_is_unlimited(&b->rows[i], v[0].value))
			add(q, out, &b->rows[i], v, n);
	}
	describe_unknown(q, in, out);
}

/* Of any name: a group that nobody knows has the broker's values. */
static void describe_group(struct req *q, const struct describe_configs_request_resource *in,
			   struct describe_configs_response_result *out)
{
	struct config_level v[CONFIG_LEVELS_MAX];

	if (in->resource_name.n == 0) {
		refuse(out, KERR_INVALID_REQUEST, STR("The group id is empty."));
		return;
	}
	out->configs =
		schema_new(&describe_configs_response_config_schema, &q->arena, group_conf_n_rows);
	for (int i = 0; i < group_conf_n_rows; i++)
		if (is_wanted(in, str_of(group_conf_rows[i].name)))
			add(q, out, &group_conf_rows[i], v,
			    config_group_levels(q, in->resource_name, &group_conf_rows[i], v));
}

/* A subscription that does not exist has the defaults, as in Kafka. */
static void describe_subscription(struct req *q, const struct describe_configs_request_resource *in,
				  struct describe_configs_response_result *out)
{
	if (in->resource_name.n == 0) {
		refuse(out, KERR_INVALID_REQUEST, STR("The subscription's name is empty."));
		return;
	}
	out->configs = schema_new(&describe_configs_response_config_schema, &q->arena,
				  CLIENT_METRICS_CONFIGS);
	for (int i = 0; i < CLIENT_METRICS_CONFIGS; i++) {
		const struct conf_row *row = &client_metrics_rows[i];
		struct str name = str_of(row->name);
		struct config_level v[] = { { name, { 0 }, CONFIG_OF_SUBSCRIPTION },
					    { name, str_of(row->def), CONFIG_DEFAULT } };
		int n_set;

		if (q->image)
			v[0].value = image_subscription_config(q->image, in->resource_name, name);
		n_set = !str_null(v[0].value);
		if (is_wanted(in, name))
			add(q, out, row, &v[1 - n_set], 1 + n_set);
	}
}

/* Dynamic configs that this broker has no row for, such as a listener's: each once, with both
 * levels, so that they can be found and removed. */
static void describe_unknown(struct req *q, const struct describe_configs_request_resource *in,
			     struct describe_configs_response_result *out)
{
	const struct broker *b = q->shard->broker;
	const struct image_broker *self = config_self(q);
	int32_t n_own = self ? self->n_configs : 0;
	int32_t n_all = n_own + (q->image ? q->image->n_broker_configs : 0);
	struct config_level v[CONFIG_LEVELS_MAX];

	for (int32_t i = 0; i < n_all; i++) {
		struct str name = i < n_own ? self->configs[i].name
					    : q->image->broker_configs[i - n_own].name;
		int n = config_dynamic_levels(q, name, v);

		if ((i < n_own || n == 1) && !conf_find(b->rows, b->n_rows, name) &&
		    is_wanted(in, name))
			add(q, out, NULL, v, n);
	}
}

static void describe_cluster_default(struct req *q,
				     const struct describe_configs_request_resource *in,
				     struct describe_configs_response_result *out)
{
	const struct broker *b = q->shard->broker;
	int32_t n = q->image ? q->image->n_broker_configs : 0;

	out->configs = schema_new(&describe_configs_response_config_schema, &q->arena, n);
	for (int32_t i = 0; i < n; i++) {
		struct config_level v = { q->image->broker_configs[i].name,
					  q->image->broker_configs[i].value, CONFIG_OF_CLUSTER };
		if (is_wanted(in, v.name))
			add(q, out, conf_find(b->rows, b->n_rows, v.name), &v, 1);
	}
}

static void refuse(struct describe_configs_response_result *out, enum kerr e, struct str message)
{
	out->error_code = (int16_t)e;
	out->error_message = message;
}

/* No list of names, or an empty one: all. */
static bool is_wanted(const struct describe_configs_request_resource *in, struct str name)
{
	for (int32_t i = 0; i < in->n_configuration_keys; i++)
		if (str_eq(in->configuration_keys[i], name))
			return true;
	return in->n_configuration_keys <= 0;
}

/* A stored value without effect is described and not read-only, or tools could not delete it. */
static void document(struct req *q, const struct conf_row *row, int8_t source,
		     struct describe_configs_response_config *c)
{
	const struct describe_configs_request *in = q->in;
	bool is_set = source == CONFIG_OF_BROKER || source == CONFIG_OF_CLUSTER, is_kept;
	const char *excuse = topic_conf_explain_idle(q->image, c->name, c->value);

	if (!excuse && source == CONFIG_OF_BROKER)
		excuse = kafka_option_refuse_for_broker(c->name);
	if (excuse && in->include_documentation) {
		c->documentation = arena_printf(&q->arena, "Kept, but without effect: %s.", excuse);
		return;
	}
	if (!row)
		row = dynamic_conf_row(c->name);  /* a listener's limit */
	if (tls_option_is_named(c->name) && !row) /* a listener's store */
		return;
	if (row && row->dynamic) {
		c->documentation = in->include_documentation ? str_of(row->doc) : c->documentation;
		return;
	}
	is_kept = dynamic_conf_is_kept(c->name, &excuse);
	c->read_only = row && !is_kept && !is_set && !tls_option_is_named(c->name);
	if (in->include_documentation && is_set)
		c->documentation = arena_printf(&q->arena, "Kept, but without effect: %s.", excuse);
	else if (in->include_documentation && row)
		c->documentation = str_of(row->doc);
}

/* A sensitive config is described with a null value. */
static struct str shown(const struct describe_configs_response_config *c, struct str value)
{
	return c->is_sensitive ? (struct str){ 0 } : value;
}

/* Kafka names a default only where its brokers have an option for it: throttles have none. */
static bool is_nameless(const struct conf_row *row, const struct config_level *v, bool is_topic)
{
	return row && v->source == CONFIG_DEFAULT &&
	       (is_topic ? !row->alias : dynamic_conf_is_unlimited(row, v->value));
}

static void add(struct req *q, struct describe_configs_response_result *out,
		const struct conf_row *row, const struct config_level *v, int n)
{
	const struct describe_configs_request *in = q->in;
	struct describe_configs_response_config *c = &out->configs[out->n_configs++];
	bool is_topic = out->resource_type == IMAGE_TOPIC;
	bool is_group = out->resource_type == IMAGE_GROUP;

	if (!row)
		row = balancer_conf_row(v[0].name);
	c->name = row ? str_of(row->name) : v[0].name;
	c->is_sensitive = row ? row->is_secret : kafka_option_is_hidden(c->name);
	c->value = shown(c, v[0].value);
	c->config_source = v[0].source;
	c->is_default = is_topic   ? v[0].source != CONFIG_OF_TOPIC
			: is_group ? v[0].source != CONFIG_OF_GROUP
				   : v[0].source == CONFIG_DEFAULT;
	c->config_type = row ? wire_type(row) : TYPE_STRING;
	document(q, row, v[0].source, c);
	if (is_topic)
		c->read_only = topic_conf_is_extension(row);
	n -= is_nameless(row, &v[n - 1], is_topic);
	if (!in->include_synonyms || n == 0 || (n == 1 && str_null(v[0].value)))
		return;
	c->synonyms = schema_new(&describe_configs_response_synonym_schema, &q->arena, n);
	for (; c->n_synonyms < n; c->n_synonyms++)
		c->synonyms[c->n_synonyms] = (struct describe_configs_response_synonym){
			v[c->n_synonyms].name, shown(c, v[c->n_synonyms].value),
			v[c->n_synonyms].source
		};
}

/* Kafka's numbers.  What Kafka keeps in 32 bits is an INT, however wide the field is here. */
static int8_t wire_type(const struct conf_row *row)
{
	switch (row->type) {
	case CONF_BOOL: return TYPE_BOOLEAN;
	case CONF_I32: return TYPE_INT;
	case CONF_I64:
		return row->max == INT32_MAX || strcmp(row->name, "producer.id.expiration.ms") == 0
			       ? TYPE_INT
			       : TYPE_LONG;
	case CONF_F64: return TYPE_DOUBLE;
	case CONF_ENUM:
	case CONF_STR: return TYPE_STRING;
	case CONF_LIST:
	case CONF_PATHS: return TYPE_LIST;
	}
	UNREACHABLE();
}

/* ---- ListConfigResources --------------------------------------------------------------------- */

static bool is_asked(const struct list_config_resources_request *in, int8_t type)
{
	for (int32_t i = 0; i < in->n_resource_types; i++)
		if (in->resource_types[i] == type)
			return true;
	return in->n_resource_types <= 0;
}

static void list(struct list_config_resources_response *out, struct str name, int8_t type)
{
	out->config_resources[out->n_config_resources++] =
		(struct list_config_resources_response_config_resource){ name, type };
}

/* Version 0 lists only the client metrics subscriptions. */
enum api_ret handle_list_config_resources(struct req *q)
{
	const struct list_config_resources_request *in = q->in;
	struct list_config_resources_response *out = q->out;
	const struct image *im = q->image;

	for (int32_t i = 0; i < in->n_resource_types; i++) {
		int8_t t = in->resource_types[i];
		if (t != IMAGE_TOPIC && t != IMAGE_BROKER && t != LOGGER &&
		    t != IMAGE_CLIENT_METRICS && t != IMAGE_GROUP) {
			out->error_code = KERR_UNSUPPORTED_VERSION;
			return API_DONE;
		}
	}
	if (!im)
		return API_DONE;
	out->config_resources =
		schema_new(&list_config_resources_response_config_resource_schema, &q->arena,
			   im->n_topics + 2 * im->n_brokers + im->n_groups + im->n_subscriptions);
	if (is_asked(in, IMAGE_CLIENT_METRICS))
		for (int32_t i = 0; i < im->n_subscriptions; i++)
			list(out, image_subscription_at(im, i)->name, IMAGE_CLIENT_METRICS);
	if (q->head.api_version == 0)
		return API_DONE;
	if (is_asked(in, IMAGE_TOPIC))
		for (int32_t i = 0; i < im->n_topics; i++)
			list(out, image_topic_at(im, i)->name, IMAGE_TOPIC);
	if (is_asked(in, IMAGE_BROKER))
		for (int32_t i = 0; i < im->n_brokers; i++)
			list(out, arena_printf(&q->arena, "%d", im->brokers[i]->id), IMAGE_BROKER);
	if (is_asked(in, LOGGER))
		for (int32_t i = 0; i < im->n_brokers; i++)
			list(out, arena_printf(&q->arena, "%d", im->brokers[i]->id), LOGGER);
	if (is_asked(in, IMAGE_GROUP))
		for (int32_t i = 0; i < im->n_groups; i++)
			list(out, image_group_at(im, i)->name, IMAGE_GROUP);
	return API_DONE;
}
