/* configs.c - see configs.h. */
#include "broker/http/configs.h"

#include "broker/api/admin/config_values.h"
#include "common/web/json_write.h"
#include "kafka/apis.h"
#include "kafka/describe_configs.h"

#define VERSION 4

static struct str name_source(int8_t source)
{
	switch (source) {
	case CONFIG_OF_TOPIC: return STR("topic");
	case CONFIG_OF_BROKER: return STR("broker");
	case CONFIG_OF_CLUSTER: return STR("cluster");
	case CONFIG_OF_FILE: return STR("file");
	default: return STR("default");
	}
}

static void put_config(struct json *j, const struct describe_configs_response_config *c)
{
	json_object(j, NULL);
	json_str(j, "name", c->name);
	json_str(j, "value", c->value);
	json_str(j, "source", name_source(c->config_source));
	json_bool(j, "secret", c->is_sensitive);
	json_str(j, "doc", c->documentation);
	json_array(j, "levels"); /* the effective one first, then those that it overrides */
	for (int32_t i = 0; i < c->n_synonyms; i++) {
		json_object(j, NULL);
		json_str(j, "name", c->synonyms[i].name);
		json_str(j, "value", c->synonyms[i].value);
		json_str(j, "source", name_source(c->synonyms[i].source));
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void fill_configs(void *arg, struct writer *w)
{
	const struct describe_configs_response_result *result = arg;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_array(&j, "configs");
	for (int32_t i = 0; i < result->n_configs; i++)
		put_config(&j, &result->configs[i]);
	json_close(&j);
	json_close(&j);
}

static void on_described(struct web_request *v)
{
	const struct web_call *call = v->work;
	const struct describe_configs_response *out = call->response;

	if (!out || out->n_results != 1)
		http_say(v->ask, 503, "Broker %d does not respond.", call->broker);
	else if (out->results->error_code != KERR_NONE)
		http_say(v->ask, 503, "%s", kerr_text(out->results->error_code));
	else
		web_request_reply(v, JSON_TYPE, fill_configs, out->results);
}

static void describe_resource(struct web_request *v, int32_t broker, int8_t type, struct str name)
{
	struct describe_configs_request *in = WEB_SCHEMA_NEW(v, describe_configs_request, 1);

	in->include_synonyms = in->include_documentation = true;
	in->resources = WEB_SCHEMA_NEW(v, describe_configs_request_resource, 1);
	in->n_resources = 1;
	in->resources->resource_type = type;
	in->resources->resource_name = name;
	v->work = web_call_broker(v, broker, API_DESCRIBE_CONFIGS, VERSION, in);
	web_await_calls(v, on_described);
}

void configs_get(struct web_request *v)
{
	struct http_ask *a = v->ask;
	int64_t id = http_number(a->request.query, "broker", -1);
	const struct image_topic *t;

	if (http_text(&a->mem, a->request.query, "topic").n > 0) {
		if ((t = web_request_topic(v, ACL_DESCRIBE_CONFIGS)))
			describe_resource(v, v->shard->broker->conf->node_id, IMAGE_TOPIC, t->name);
	} else if (id < 0 || id > INT32_MAX) {
		http_say(a, 400,
			 "the request must name a topic or a broker: ?topic=NAME or ?broker=ID");
	} else if (web_request_may(v, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_THE_CLUSTER)) {
		if (image_broker(v->q->image, (int32_t)id))
			describe_resource(v, (int32_t)id, IMAGE_BROKER,
					  arena_printf(&a->mem, "%d", (int)id));
		else
			http_say(a, 404, "There is no such broker.");
	}
}
