/* actions.c - see actions.h. */
#include "broker/http/actions.h"

#include "broker/api/forward.h"

#define APPLIED_MS 10000 /* for all brokers to know of it */

static void refuse(struct web_request *v, int32_t code, const char *message)
{
	http_say(v->ask, 409, "%s", message && message[0] ? message : kerr_text(code));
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
