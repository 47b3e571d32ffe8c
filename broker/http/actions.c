/* actions.c - see actions.h. */
#include "broker/http/actions.h"

#include "broker/api/forward.h"
#include "broker/client/authz.h"
#include "kafka/apis.h"
#include "kafka/create_topics.h"

#define CREATE_VERSION 7
#define APPLIED_MS 10000 /* for all brokers to know of it */

static void refuse(struct web_request *v, int32_t code, const char *message)
{
	web_request_refuse(v, code, str_of(message));
}

static void tell_elections(struct web_request *v, const Weir__ElectResults *m)
{
	const Weir__ElectResult *failed = NULL;
	int moved = 0, stayed = 0;

	for (size_t i = 0; i < m->n_partitions; i++) {
		int32_t code = m->partitions[i]->code;

		moved += code == KERR_NONE;
		if (code != KERR_NONE && code != KERR_ELECTION_NOT_NEEDED) {
			failed = m->partitions[i];
			stayed++;
		}
	}
	if (failed && moved == 0)
		refuse(v, failed->code, failed->message);
	else if (failed)
		http_say(v->ask, 200, "Leaders moved: %d; could not move: %d.", moved, stayed);
	else
		http_say(v->ask, 200, "Leaders moved: %d.", moved);
}

static void decided(struct web_request *v, const struct ctl_call *call)
{
	const Weir__Response *m = call->response;

	if (!m)
		http_say(v->ask, 503,
			 "No controller has responded: check whether the action took effect.");
	else if (call->code != KERR_NONE)
		refuse(v, call->code, m->status->message);
	else if (m->body_case == WEIR__RESPONSE__BODY_ELECTIONS)
		tell_elections(v, m->elections);
	else if (m->body_case == WEIR__RESPONSE__BODY_CONFIGS && m->configs->n_resources > 0 &&
		 m->configs->resources[0]->code != KERR_NONE)
		refuse(v, m->configs->resources[0]->code, m->configs->resources[0]->message);
	else
		http_say(v->ask, 200, "Done.");
}

/* NULL: all. */
static void elect(struct web_request *v, Weir__ElectPartition *one)
{
	Weir__ElectLeaders *e = WEB_REQUEST_NEW(v, Weir__ElectLeaders);
	Weir__Request m = WEIR__REQUEST__INIT;

	if (!web_request_may(v, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER))
		return;
	weir__elect_leaders__init(e);
	e->has_all = e->all = !one;
	e->n_partitions = one != NULL;
	e->partitions = WEB_REQUEST_NEW(v, Weir__ElectPartition *);
	e->partitions[0] = one;
	e->has_timeout_ms = true;
	e->timeout_ms = APPLIED_MS;
	m.body_case = WEIR__REQUEST__BODY_ELECT_LEADERS;
	m.elect_leaders = e;
	web_query_controller(v, &m, false, decided);
}

void action_elect(struct web_request *v)
{
	Weir__ElectPartition *one = WEB_REQUEST_NEW(v, Weir__ElectPartition);
	const struct image_topic *t;

	weir__elect_partition__init(one);
	if (!(t = web_request_partition(v, ACL_DESCRIBE, &one->partition)))
		return;
	one->topic = forward_z(v->q, t->name);
	elect(v, one);
}

void action_balance(struct web_request *v)
{
	elect(v, NULL);
}

void action_unfence(struct web_request *v)
{
	int64_t id = http_number(v->ask->request.query, "broker", -1);
	Weir__Request m = WEIR__REQUEST__INIT;

	if (id < 0 || id > INT32_MAX) {
		http_say(v->ask, 400, "the request must name a broker: ?broker=ID");
		return;
	}
	if (!web_request_may(v, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER))
		return;
	m.body_case = WEIR__REQUEST__BODY_HOLD_BROKER;
	m.hold_broker = WEB_REQUEST_NEW(v, Weir__HoldBroker);
	weir__hold_broker__init(m.hold_broker);
	m.hold_broker->id = (int32_t)id;
	web_query_controller(v, &m, false, decided);
}

static char *said(struct web_request *v, const char *name)
{
	return forward_z(v->q, http_text(&v->ask->mem, v->ask->request.query, name));
}

void action_configure(struct web_request *v)
{
	struct setting {
		Weir__AlterConfigs all;
		Weir__AlterConfigsResource topic, *topics;
		Weir__AlterConfig one, *ones;
	} *s = WEB_REQUEST_NEW(v, struct setting);
	Weir__Request m = WEIR__REQUEST__INIT;

	*s = (struct setting){ WEIR__ALTER_CONFIGS__INIT, WEIR__ALTER_CONFIGS_RESOURCE__INIT,
			       &s->topic, WEIR__ALTER_CONFIG__INIT, &s->one };
	s->topic.name = said(v, "topic");
	s->one.name = said(v, "name");
	s->one.value = said(v, "value");
	if (!s->topic.name || !s->one.name || !s->one.value) {
		http_say(v->ask, 400,
			 "the request must name the topic and the config: "
			 "?topic=NAME&name=KEY&value=VALUE");
		return;
	}
	if (!web_request_may(v, ACL_ALTER_CONFIGS, ACL_TOPIC, str_of(s->topic.name)))
		return;
	s->one.op = WEIR__CONFIG_OP__CONFIG_SET;
	s->topic.type = IMAGE_TOPIC;
	s->topic.configs = &s->ones;
	s->all.resources = &s->topics;
	s->all.n_resources = s->topic.n_configs = 1;
	s->all.has_timeout_ms = true;
	s->all.timeout_ms = APPLIED_MS;
	m.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
	m.alter_configs = &s->all;
	web_query_controller(v, &m, false, decided);
}

static void on_topic_created(struct web_request *v)
{
	const struct web_call *call = v->work;
	const struct create_topics_response *out = call->response;

	if (!out || out->n_topics != 1 || out->topics->error_code == KERR_REQUEST_TIMED_OUT)
		http_say(v->ask, 503,
			 "No controller has confirmed the topic: check whether it exists.");
	else if (out->topics->error_code != KERR_NONE)
		web_request_refuse(v, out->topics->error_code, out->topics->error_message);
	else
		http_say(v->ask, 200, "The topic was created.");
}

static bool is_short_text(const struct json_value *v)
{
	return v && v->kind == JSON_TEXT && v->text.n <= INT16_MAX;
}

/* False if a value does not fit its field.  The handler checks the rest. */
static bool read_new_topic(struct web_request *v, const struct json_value *body,
			   struct create_topics_request_topic *t)
{
	const struct json_value *configs = json_member(body, "configs");
	int64_t partitions = http_number(v->ask->request.query, "partitions", -1);
	int64_t replicas = http_number(v->ask->request.query, "replicas", -1);

	t->name = http_text(&v->ask->mem, v->ask->request.query, "topic");
	t->num_partitions = (int32_t)partitions;
	t->replication_factor = (int16_t)replicas;
	if (body->n != (configs && configs->kind == JSON_LIST))
		return false;
	t->configs = WEB_SCHEMA_NEW(v, create_topics_request_config, configs ? configs->n : 0);
	for (const struct json_value *c = configs ? configs->first : NULL; c; c = c->next) {
		const struct json_value *key = json_member(c, "key"),
					*value = json_member(c, "value");

		if (!is_short_text(key) || !is_short_text(value))
			return false;
		t->configs[t->n_configs].name = key->text;
		t->configs[t->n_configs++].value = value->text;
	}
	return t->name.n > 0 && t->num_partitions == partitions &&
	       t->replication_factor == replicas;
}

void action_create_topic(struct web_request *v)
{
	static const char *const numbers[] = { "partitions", "replicas", NULL };
	struct create_topics_request *in = WEB_SCHEMA_NEW(v, create_topics_request, 1);
	const struct json_value *body;

	if (http_refuses_numbers(v->ask, numbers) || !(body = web_request_read_json(v)))
		return;
	in->timeout_ms = WEB_HANDLER_TIMEOUT_MS;
	in->topics = WEB_SCHEMA_NEW(v, create_topics_request_topic, 1);
	in->n_topics = 1;
	if (!read_new_topic(v, body, in->topics)) {
		http_say(v->ask, 400,
			 "The request must have ?topic=NAME, counts that are not too large, and "
			 "in its body only \"configs\": [{\"key\": STRING, \"value\": STRING}].");
		return;
	}
	if (!authz_allows(v->q, ACL_CREATE, ACL_CLUSTER, ACL_THE_CLUSTER) &&
	    !web_request_may(v, ACL_CREATE, ACL_TOPIC, in->topics->name))
		return;
	v->work = web_call_broker(v, v->shard->broker->conf->node_id, API_CREATE_TOPICS,
				  CREATE_VERSION, in);
	web_await_calls(v, on_topic_created);
}
