/* FindCoordinator(10): the leader of the partition that a group's name, or a transactional id,
 * hashes to.
 *
 * Nearly every consumer begins here, so this is where the coordinators' topics are made; and who
 * lost its coordinator a moment ago waits for the controller's word on the next
 * (metadata_hold.h). */
#include "broker/api/group/find_coordinator.h"

#include "broker/api/handlers.h"
#include "broker/api/data/metadata_hold.h"
#include "broker/coord/txn/txns.h"
#include "common/base/log.h"
#include "kafka/find_coordinator.h"

#define CREATE_MS 10000
enum { KEY_GROUP, KEY_TRANSACTION, KEY_SHARE };

static void created(struct forward *);
static void add_config(struct req *, Weir__CreateTopic *, const char *name, struct str value);
static void go(struct req *);
static void fill(struct req *);
static void fill_one(struct req *, struct str key, struct find_coordinator_response_coordinator *);

/* Null: nobody coordinates that here. */
static struct str home_of(const struct req *q)
{
	const struct find_coordinator_request *in = q->in;

	switch (in->key_type) {
	case KEY_GROUP: return COORD_TOPIC;
	case KEY_TRANSACTION: return TXN_TOPIC;
	default: return (struct str){ 0 };
	}
}

enum api_ret handle_find_coordinator(struct req *q)
{
	struct str home = home_of(q);

	if (!str_null(home) && !api_topic(q, home, (struct uuid){ { 0 } }))
		return coordinator_topic_create(q, home, created);
	if (metadata_hold(q, go))
		return API_WAIT;
	fill(q);
	return API_DONE;
}

/* Several brokers may ask at once: the controller makes it once. */
enum api_ret coordinator_topic_create(struct req *q, struct str home,
				      void (*answer)(struct forward *))
{
	const struct broker_conf *conf = q->shard->broker->conf;
	bool is_txns = str_eq(home, TXN_TOPIC);
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_CREATE_TOPICS, CREATE_MS);
	Weir__CreateTopics *m = f->request->create_topics = ARENA_NEW(q, Weir__CreateTopics, 1);
	Weir__CreateTopic *t = ARENA_NEW(q, Weir__CreateTopic, 1);
	int32_t n_brokers = 0;

	for (int32_t i = 0; q->image && i < q->image->n_brokers; i++)
		n_brokers += !q->image->brokers[i]->is_fenced;
	weir__create_topics__init(m);
	weir__create_topic__init(t);
	t->name = forward_z(q, home);
	t->has_partitions = t->has_replication_factor = true;
	t->partitions = is_txns ? conf->txn_partitions : conf->offsets_partitions;
	t->replication_factor = i32_min(is_txns ? conf->txn_replicas : conf->offsets_replicas,
					i32_max(n_brokers, 1));
	t->configs = ARENA_NEW(q, Weir__Config *, 4);
	add_config(q, t, "cleanup.policy", STR("compact"));
	add_config(q, t, "compression.type", is_txns ? STR("uncompressed") : STR("producer"));
	add_config(q, t, "segment.bytes",
		   arena_printf(&q->arena, "%d",
				is_txns ? conf->txn_segment_bytes : conf->offsets_segment_bytes));
	if (is_txns && t->replication_factor >= conf->txn_min_isr)
		add_config(q, t, "min.insync.replicas",
			   arena_printf(&q->arena, "%d", conf->txn_min_isr));
	m->topics = ARENA_NEW(q, Weir__CreateTopic *, 1);
	m->topics[m->n_topics++] = t;
	m->has_timeout_ms = true;
	m->timeout_ms = f->wait_ms;
	f->call.is_look =
		true; /* the fetches behind it must not wait for a controller that is away */
	return forward_go(f, answer);
}

static void add_config(struct req *q, Weir__CreateTopic *t, const char *name, struct str value)
{
	Weir__Config *c = ARENA_NEW(q, Weir__Config, 1);

	weir__config__init(c);
	c->name = forward_z(q, str_of(name));
	c->value = forward_z(q, value);
	t->configs[t->n_configs++] = c;
}

void coordinator_topic_log_failure(struct forward *f, struct str home)
{
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_TOPICS);
	int32_t code = r && r->topics->n_topics > 0 ? r->topics->topics[0]->code : f->call.code;

	if (code != KERR_NONE && code != KERR_TOPIC_ALREADY_EXISTS)
		log_warn("group", "the coordinators' internal topic cannot be created",
			 F_STR("topic", home), F_Z("error", kerr_name(code)),
			 F_STR("message", f->call.message));
}

/* Whatever the controller said, the newest image tells whether the topic is there. */
static void created(struct forward *f)
{
	coordinator_topic_log_failure(f, home_of(f->q));
	fill(f->q);
}

static void go(struct req *q)
{
	fill(q);
	req_done(q);
}

/* Below version 4 one key, and its answer stands in the response itself. */
static void fill(struct req *q)
{
	const struct find_coordinator_request *in = q->in;
	struct find_coordinator_response *out = q->out;
	bool is_one = q->head.api_version < 4;
	int32_t n = is_one ? 1 : in->n_coordinator_keys;

	out->coordinators = schema_new(&find_coordinator_response_coordinator_schema, &q->arena, n);
	out->n_coordinators = n;
	for (int32_t i = 0; i < n; i++)
		fill_one(q, is_one ? in->key : in->coordinator_keys[i], &out->coordinators[i]);
	if (!is_one)
		return;
	out->error_code = out->coordinators[0].error_code;
	out->error_message = out->coordinators[0].error_message;
	out->node_id = out->coordinators[0].node_id;
	out->host = out->coordinators[0].host;
	out->port = out->coordinators[0].port;
}

static void fill_one(struct req *q, struct str key,
		     struct find_coordinator_response_coordinator *to)
{
	struct str home = home_of(q);
	const struct image_topic *t = api_topic(q, home, (struct uuid){ { 0 } });
	const struct image_endpoint *at = NULL;
	int32_t leader = -1;

	to->key = key;
	to->node_id = to->port = -1;
	if (str_null(home)) {
		to->error_code = KERR_UNSUPPORTED_VERSION;
		to->error_message = STR("This version of Weir has no share groups.");
		return;
	}
	if (t)
		leader = image_partition(t, coord_partition_of(key, t->n_partitions))->leader;
	if (leader >= 0)
		at = api_endpoint(q, image_broker(q->image, leader));
	if (!at) {
		to->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
		to->error_message = t ? STR("The partition of the coordinators' internal topic for "
					    "this key has no leader at the moment.")
				      : STR("The coordinators' internal topic could not be "
					    "created; the broker's log says why.");
		return;
	}
	to->node_id = leader;
	to->host = at->host;
	to->port = at->port;
}
