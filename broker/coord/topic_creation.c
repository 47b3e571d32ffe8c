#include "broker/coord/topic_creation.h"

#include <stdio.h>

#include "broker/coord/kinds.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/wire/kerr.h"

#define CONFIGS_MAX 8
#define TIMEOUT_MS 10000
#define PAUSE_MS 500
#define ARENA_BYTES_MAX ((size_t)16 << 20)

Weir__CreateTopics *topic_creation_build(struct arena *a, struct str name, int32_t partitions,
					 int32_t replicas)
{
	Weir__CreateTopics *m = arena_must(a, sizeof(*m));
	Weir__CreateTopic *t = arena_must(a, sizeof(*t));

	weir__create_topics__init(m);
	weir__create_topic__init(t);
	t->name = arena_c_string(a, name);
	t->has_partitions = t->has_replication_factor = true;
	t->partitions = partitions;
	t->replication_factor = replicas;
	t->configs = arena_must(a, CONFIGS_MAX * sizeof(void *));
	m->topics = arena_must(a, sizeof(void *));
	m->topics[m->n_topics++] = t;
	m->has_timeout_ms = true;
	m->timeout_ms = TIMEOUT_MS;
	return m;
}

void topic_creation_add_config(struct arena *a, Weir__CreateTopics *m, const char *name,
			       struct str value)
{
	Weir__CreateTopic *t = m->topics[0];
	Weir__Config *c = arena_must(a, sizeof(*c));

	ASSERT(t->n_configs < CONFIGS_MAX);
	weir__config__init(c);
	c->name = arena_c_string(a, str_of(name));
	c->value = arena_c_string(a, value);
	t->configs[t->n_configs++] = c;
}

struct layout {
	int32_t partitions, replicas, segment_bytes;
	int32_t min_isr; /* 0: the cluster's default */
	const char *policy, *compression;
};

static struct layout get_layout(const struct broker_conf *c, struct str name)
{
	if (str_eq(name, TXN_TOPIC))
		return (struct layout){ c->txn_partitions, c->txn_replicas, c->txn_segment_bytes,
					c->txn_min_isr,    "compact",       "uncompressed" };
	if (str_eq(name, SHARE_TOPIC))
		return (struct layout){
			c->share_partitions, c->share_replicas, c->share_segment_bytes,
			c->share_min_isr,    "delete",          "producer"
		};
	return (struct layout){ c->offsets_partitions,
				c->offsets_replicas,
				c->offsets_segment_bytes,
				0,
				"compact",
				"producer" };
}

/* The controller adds the configs without which the topic would lose state. */
Weir__CreateTopics *topic_creation_of_coordinators(struct arena *a, const struct shard *s,
						   struct str name)
{
	struct layout l = get_layout(s->broker->conf, name);
	Weir__CreateTopics *m;
	int32_t n_brokers = 0;

	for (int32_t i = 0; s->image && i < s->image->n_brokers; i++)
		n_brokers += !s->image->brokers[i]->is_fenced;
	l.replicas = i32_min(l.replicas, i32_max(n_brokers, 1));
	m = topic_creation_build(a, name, l.partitions, l.replicas);
	topic_creation_add_config(a, m, "cleanup.policy", str_of(l.policy));
	topic_creation_add_config(a, m, "compression.type", str_of(l.compression));
	topic_creation_add_config(a, m, "segment.bytes", arena_printf(a, "%d", l.segment_bytes));
	if (l.min_isr > 0 && l.replicas >= l.min_isr)
		topic_creation_add_config(a, m, "min.insync.replicas",
					  arena_printf(a, "%d", l.min_isr));
	return m;
}

/* ---- in the background ----------------------------------------------------------------------- */

void topic_creation_init(struct topic_creation *c)
{
	*c = (struct topic_creation){ 0 };
	arena_init(&c->arena, ARENA_BYTES_MAX);
}

void topic_creation_fini(struct topic_creation *c)
{
	arena_fini(&c->arena);
}

bool topic_creation_begin(struct topic_creation *c, struct shard *s)
{
	if (c->is_running || s->is_stopping || env_mono_ms(s->env) < c->next_ms)
		return false;
	c->shard = s;
	c->is_running = true;
	return true;
}

static void on_response(struct ctl_call *call)
{
	struct topic_creation *c = CONTAINER_OF(call, struct topic_creation, call);
	const char *name = call->request->create_topics->topics[0]->name;
	const Weir__Response *r = call->response;
	struct str why = call->message;
	int32_t code = call->code;

	if (r && r->body_case == WEIR__RESPONSE__BODY_TOPICS && r->topics->n_topics > 0) {
		code = r->topics->topics[0]->code;
		why = str_of(r->topics->topics[0]->message);
	}
	if (why.n == 0)
		why = str_of(kerr_text(code));
	if (code == KERR_NONE || code == KERR_TOPIC_ALREADY_EXISTS) {
		c->refused[0] = '\0';
	} else {
		if (strcmp(c->refused, name) != 0 || !str_has_prefix(why, str_of(c->why)))
			log_warn_if(code != KERR_NOT_CONTROLLER, "share",
				    "a topic cannot be created; the broker retries",
				    F_Z("topic", name), F_Z("error", kerr_name(code)),
				    F_STR("message", why));
		(void)snprintf(c->refused, sizeof(c->refused), "%s", name);
		(void)snprintf(c->why, sizeof(c->why), "%.*s", (int)why.n, why.at);
	}
	arena_reset(&c->arena);
	c->is_running = false;
	c->next_ms = env_mono_ms(c->shard->env) + PAUSE_MS;
}

void topic_creation_send(struct topic_creation *c, Weir__CreateTopics *m)
{
	c->call = (struct ctl_call){ .request = arena_must(&c->arena, sizeof(Weir__Request)),
				     .timeout_ms = 2LL * TIMEOUT_MS,
				     .is_look = true,
				     .arena = &c->arena,
				     .done = on_response };
	weir__request__init(c->call.request);
	c->call.request->body_case = WEIR__REQUEST__BODY_CREATE_TOPICS;
	c->call.request->create_topics = m;
	ctl_ask(c->shard, &c->call);
}
