/* Metadata(3): the cluster as this connection's listener shows it.  Answered from the shard's
 * image without leaving the shard, unless a topic has to be created first. */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "broker/client/quota/charge.h"
#include "broker/api/data/metadata_hold.h"
#include "broker/client/authz.h"
#include "broker/client/request_audit.h"
#include "broker/shard/base/ctl.h"
#include "common/base/map.h"
#include "common/meta/replica_dirs.h"
#include "common/meta/topic_names.h"
#include "kafka/metadata.h"

/* The same request may ask for topics that are there: a cluster without a controller must not keep
 * their clients waiting.  Who is answered too early asks again. */
#define CREATE_WAIT_MS 1000

static void answer(struct req *);
static void fill(struct req *);
static void fill_brokers(struct req *, struct metadata_response *);
static void fill_asked(struct req *, const struct metadata_request *, struct metadata_response *);
static void fill_all(struct req *, struct metadata_response *);
static void fill_topic(struct req *, const struct image_topic *, struct metadata_response_topic *);
static void fill_partition(struct req *, const struct image_partition *,
			   struct metadata_response_partition *);
static bool create_missing(struct req *);
static void created(struct ctl_call *);

static bool is_by_id(const struct metadata_request_topic *t)
{
	return str_null(t->name) || !uuid_is_zero(t->topic_id);
}

/* As in Kafka.  Otherwise a small request could need any amount of memory, and the controller would
 * refuse to create a repeated topic. */
static void drop_repeated_topics(struct req *q)
{
	struct metadata_request *in = q->in;
	struct strmap names, ids;
	int32_t n = 0;

	if (in->n_topics < 2)
		return;
	strmap_init(&names, q->shard->partitions.seed);
	strmap_init(&ids, names.seed);
	for (int32_t i = 0; i < in->n_topics; i++) {
		struct metadata_request_topic *t = &in->topics[n];
		struct strmap *seen = &names;
		struct str key = in->topics[i].name;

		*t = in->topics[i];
		if (is_by_id(t)) {
			seen = &ids;
			key = (struct str){ (const char *)t->topic_id.b, sizeof(t->topic_id.b) };
		}
		if (strmap_find(seen, key))
			continue;
		strmap_put(seen, key, t);
		n++;
	}
	in->n_topics = n;
	strmap_fini(&names);
	strmap_fini(&ids);
}

enum api_ret handle_metadata(struct req *q)
{
	drop_repeated_topics(q);
	if (create_missing(q) || metadata_hold(q, answer))
		return API_WAIT;
	fill(q);
	return API_DONE;
}

static void answer(struct req *q)
{
	fill(q);
	req_done(q);
}

static void fill(struct req *q)
{
	const struct metadata_request *in = q->in;
	struct metadata_response *out = q->out;

	out->cluster_id = str_of(q->shard->broker->cluster_id);
	if (!q->image)
		return;
	fill_brokers(q, out);
	if (in->include_cluster_authorized_operations)
		out->cluster_authorized_operations =
			authz_operations(q, ACL_CLUSTER, ACL_THE_CLUSTER);
	if (in->n_topics < 0 || (in->n_topics == 0 && q->head.api_version == 0))
		fill_all(q, out);
	else
		fill_asked(q, in, out);
}

/* Only those that can be reached by the listener this client came in by, and are not fenced. */
static void fill_brokers(struct req *q, struct metadata_response *out)
{
	const struct image *im = q->image;

	out->brokers = schema_new(&metadata_response_broker_schema, &q->arena, im->n_brokers);
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_endpoint *at = api_endpoint(q, im->brokers[i]);
		if (at)
			out->brokers[out->n_brokers++] =
				(struct metadata_response_broker){ im->brokers[i]->id, at->host,
								   at->port, im->brokers[i]->rack };
	}
	/* Any broker forwards to the controller, so the "controller" is one of us: Kafka picks at
	 * random. */
	if (out->n_brokers > 0)
		out->controller_id =
			out->brokers[prng_below(&q->shard->env->prng, (uint64_t)out->n_brokers)]
				.node_id;
}

static void fill_all(struct req *q, struct metadata_response *out)
{
	const struct image *im = q->image;

	out->topics = schema_new(&metadata_response_topic_schema, &q->arena, im->n_topics);
	for (int32_t i = 0; i < im->n_topics; i++)
		if (authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, image_topic_at(im, i)->name))
			fill_topic(q, image_topic_at(im, i), &out->topics[out->n_topics++]);
}

static bool may_make(struct req *q, struct str name)
{
	return authz_allows(q, ACL_CREATE, ACL_CLUSTER, ACL_THE_CLUSTER) ||
	       authz_authorize(q, ACL_CREATE, ACL_TOPIC, name);
}

static bool makes_topics(const struct req *q)
{
	const struct metadata_request *in = q->in;

	return q->shard->broker->conf->auto_create_topics && in->allow_auto_topic_creation;
}

/* Whether the topic is there is not told either. */
static bool is_refused(struct req *q, const struct image_topic *topic, struct str asked)
{
	struct str name = topic ? topic->name : asked;

	if (!authz_applies(q) || str_null(name))
		return false;
	return !authz_authorize(q, ACL_DESCRIBE, ACL_TOPIC, name) ||
	       (!topic && makes_topics(q) && !may_make(q, name));
}

/* By name or, from version 12, by id, which counts when both are there; an unknown one is answered,
 * never left out. */
static void fill_asked(struct req *q, const struct metadata_request *in,
		       struct metadata_response *out)
{
	out->n_topics = in->n_topics;
	out->topics = schema_new(&metadata_response_topic_schema, &q->arena, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct metadata_request_topic *ask = &in->topics[i];
		struct metadata_response_topic *t = &out->topics[i];
		bool by_id = is_by_id(ask);
		const struct image_topic *topic = api_topic(q, ask->name, ask->topic_id);
		if (by_id && q->head.api_version < 12) {
			t->name = ask->name;
			t->error_code = KERR_INVALID_REQUEST;
			continue;
		}
		/* Java sends an empty name beside an id. */
		if ((topic || !by_id) && is_refused(q, topic, ask->name)) {
			t->name = ask->name;
			t->topic_id = ask->topic_id;
			t->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
			continue;
		}
		if (topic) {
			fill_topic(q, topic, t);
			continue;
		}
		t->name = ask->name;
		t->topic_id = ask->topic_id;
		t->error_code = by_id                      ? KERR_UNKNOWN_TOPIC_ID
				: topic_name_ok(ask->name) ? KERR_UNKNOWN_TOPIC_OR_PARTITION
							   : KERR_INVALID_TOPIC_EXCEPTION;
	}
}

static void fill_topic(struct req *q, const struct image_topic *topic,
		       struct metadata_response_topic *t)
{
	t->name = topic->name;
	t->topic_id = topic->id;
	if (((const struct metadata_request *)q->in)->include_topic_authorized_operations)
		t->topic_authorized_operations = authz_operations(q, ACL_TOPIC, topic->name);
	t->is_internal = topic_name_internal(topic->name);
	t->n_partitions = topic->n_partitions;
	t->partitions =
		schema_new(&metadata_response_partition_schema, &q->arena, topic->n_partitions);
	for (int32_t i = 0; i < topic->n_partitions; i++) {
		t->partitions[i].partition_index = i;
		fill_partition(q, image_partition(topic, i), &t->partitions[i]);
	}
}

static int32_t *alive_of(struct req *q, const struct image_ids *ids, int32_t *n)
{
	int32_t *v = ARENA_NEW(q, int32_t, ids->n);

	for (int32_t i = 0; i < ids->n; i++)
		if (api_endpoint(q, image_broker(q->image, ids->v[i])))
			v[(*n)++] = ids->v[i];
	return v;
}

/* Readers of version 0 look up every broker that a partition names among those of the reply. */
static void fill_alive(struct req *q, const struct image_partition *ip,
		       struct metadata_response_partition *p)
{
	p->replica_nodes = alive_of(q, &ip->replicas, &p->n_replica_nodes);
	p->isr_nodes = alive_of(q, &ip->isr, &p->n_isr_nodes);
	if (p->error_code == KERR_NONE &&
	    (p->n_replica_nodes < ip->replicas.n || p->n_isr_nodes < ip->isr.n))
		p->error_code = KERR_REPLICA_NOT_AVAILABLE;
}

/* A leader that this client cannot reach is no leader to it. */
static void fill_partition(struct req *q, const struct image_partition *ip,
			   struct metadata_response_partition *p)
{
	const struct image_broker *leader =
		ip->leader >= 0 ? image_broker(q->image, ip->leader) : NULL;

	p->leader_id = ip->leader;
	p->leader_epoch = ip->leader_epoch;
	if (!leader || !api_endpoint(q, leader)) {
		p->error_code = KERR_LEADER_NOT_AVAILABLE;
		p->leader_id = -1;
	}
	if (q->head.api_version == 0) {
		fill_alive(q, ip, p);
		return;
	}
	/* The image keeps still while the request holds it, so its lists serve as they are. */
	p->replica_nodes = (int32_t *)(uintptr_t)ip->replicas.v;
	p->n_replica_nodes = ip->replicas.n;
	p->isr_nodes = (int32_t *)(uintptr_t)ip->isr.v;
	p->n_isr_nodes = ip->isr.n;
	for (int32_t i = 0; i < ip->replicas.n; i++) {
		const struct image_broker *b = image_broker(q->image, ip->replicas.v[i]);
		if (b && !b->is_fenced && !image_ids_has(&ip->offline, ip->replicas.v[i]) &&
		    !replica_dirs_is_missing(q->image, ip, b->id))
			continue;
		if (!p->offline_replicas)
			p->offline_replicas = ARENA_NEW(q, int32_t, ip->replicas.n);
		p->offline_replicas[p->n_offline_replicas++] = ip->replicas.v[i];
	}
}

/* ---- auto.create.topics.enable --------------------------------------------------------------- */

/* Names only, and only if the client and this broker both want it; the reply then tells the
 * leaders, because the controller answers when every broker has the topic.  Internal topics are
 * their coordinators' to make. */
static bool create_missing(struct req *q)
{
	const struct metadata_request *in = q->in;
	Weir__CreateTopics *create;
	struct ctl_call *ctl;

	if (!makes_topics(q) || !q->image || in->n_topics <= 0)
		return false;
	create = ARENA_NEW(q, Weir__CreateTopics, 1);
	weir__create_topics__init(create);
	create->topics = ARENA_NEW(q, Weir__CreateTopic *, in->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		struct str name = in->topics[i].name;
		if (str_null(name) || !topic_name_ok(name) || topic_name_internal(name) ||
		    image_topic_named(q->image, name) || is_refused(q, NULL, name) ||
		    !charge_partitions(q, q->shard->broker->conf->num_partitions, true))
			continue;
		Weir__CreateTopic *t = create->topics[create->n_topics++] =
			ARENA_NEW(q, Weir__CreateTopic, 1);
		weir__create_topic__init(t);
		t->name =
			(char *)(uintptr_t)arena_printf(&q->arena, "%.*s", (int)name.n, name.at).at;
		t->has_partitions = t->has_replication_factor = true;
		t->partitions = q->shard->broker->conf->num_partitions;
		t->replication_factor = q->shard->broker->conf->default_replication_factor;
	}
	q->has_partitions = false; /* no pause: records of other topics come the same way */
	if (create->n_topics == 0)
		return false;
	ctl = ARENA_NEW(q, struct ctl_call, 1);
	ctl->request = ARENA_NEW(q, Weir__Request, 1);
	weir__request__init(ctl->request);
	ctl->request->body_case = WEIR__REQUEST__BODY_CREATE_TOPICS;
	ctl->request->create_topics = create;
	ctl->request->caller = forward_caller(q);
	ctl->timeout_ms = CREATE_WAIT_MS;
	ctl->is_look = true; /* made twice is made, and without a controller nobody waits */
	ctl->arena = &q->arena;
	ctl->done = created;
	ctl->arg = q;
	request_audit_begin_creation(q, ctl->request);
	ctl_ask(q->shard, ctl);
	return true;
}

/* The controller answers when every broker knows the topic, this one included; if it refused, the
 * topic is still unknown and that is what the reply says. */
static void created(struct ctl_call *ctl)
{
	struct req *q = ctl->arg;

	request_audit_end_creation(q, ctl->response);
	req_new_image(q);
	fill(q);
	req_done(q);
}
