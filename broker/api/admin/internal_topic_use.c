/* internal_topic_use.c - asks one broker at a time, for one topic at a time. */
#include "broker/api/admin/internal_topic_use.h"

#include "broker/client/authz.h"
#include "broker/coord/connections.h"
#include "common/base/uuid_pb.h"
#include "kafka/list_groups.h"
#include "kafka/list_transactions.h"

#define LIST_TIMEOUT_MS 5000
#define LIST_GROUPS_VERSION 5
#define LIST_TRANSACTIONS_VERSION 0
#define EMPTY_LIST_BYTES_MAX 65536 /* decoded; a longer response is not empty either */

static const struct internal_topic {
	const char *name;
	const char *listed_by;  /* the topic whose leaders know the users */
	const char *group_type; /* NULL: any */
	bool has_transactions;
} internal_topics[] = {
	{ "__consumer_offsets", "__consumer_offsets", NULL, false },
	{ "__share_group_state", "__consumer_offsets", "share", false },
	{ "__transaction_state", "__transaction_state", NULL, true },
};

struct use_check {
	struct peer_call call;
	struct forward *forward;
	void (*respond)(struct forward *);
	struct connections *connections;
	size_t topic;   /* index in internal_topics */
	int32_t broker; /* index in the request's image */
};

/* NULL: the request does not name the topic, or needs no check for it. */
static Weir__DeleteTopic *find_deletion(const struct use_check *c)
{
	const Weir__DeleteTopics *m = get_topic_deletions(c->forward->request);
	const struct image_topic *t =
		image_topic_named(c->forward->q->image, str_of(internal_topics[c->topic].name));

	for (size_t i = 0; t && i < m->n_topics; i++) {
		Weir__DeleteTopic *d = m->topics[i];
		struct uuid id;

		if (d->name ? str_eq(str_of(d->name), t->name)
			    : uuid_of(&d->id, &id) && uuid_eq(id, t->id))
			return d->may_delete_internal ? NULL : d;
	}
	return NULL;
}

/* Empty lists prove nothing for a partition that had no leader, or changed it meanwhile. */
static bool are_coordinators_steady(const struct use_check *c)
{
	const struct req *q = c->forward->q;
	struct str name = str_of(internal_topics[c->topic].listed_by);
	const struct image_topic *before = image_topic_named(q->image, name);
	const struct image_topic *now = image_topic_named(q->shard->image, name);

	for (int32_t i = 0; now && i < now->n_partitions; i++) {
		const struct image_partition *p = before ? image_partition(before, i) : NULL;

		if (!p || p->leader < 0 || p->leader_epoch != image_partition(now, i)->leader_epoch)
			return false;
	}
	return true;
}

/* False: every broker in service has been asked. */
static bool ask_next_broker(struct use_check *c)
{
	const struct internal_topic *t = &internal_topics[c->topic];
	const struct image *image = c->forward->q->image;
	struct str type = str_of(t->group_type);
	struct list_groups_request groups = { .types_filter = &type,
					      .n_types_filter = t->group_type != NULL };
	struct list_transactions_request transactions = { .duration_filter = -1 };
	struct peer_client *peer;

	while (c->broker < image->n_brokers && image->brokers[c->broker]->is_fenced)
		c->broker++;
	if (c->broker == image->n_brokers)
		return false;
	peer = connections_get(c->connections, image->brokers[c->broker++]->id, LINE_OF_QUESTIONS);
	if (t->has_transactions)
		peer_send(peer, &c->call, API_LIST_TRANSACTIONS, LIST_TRANSACTIONS_VERSION,
			  &transactions);
	else
		peer_send(peer, &c->call, API_LIST_GROUPS, LIST_GROUPS_VERSION, &groups);
	return true;
}

static void go_to_next_topic(struct use_check *c)
{
	c->topic++;
	c->broker = 0;
}

static enum api_ret continue_check(struct use_check *c)
{
	for (; c->topic < ARRAY_LEN(internal_topics); go_to_next_topic(c)) {
		Weir__DeleteTopic *d = find_deletion(c);

		if (d && ask_next_broker(c))
			return API_WAIT;
		if (d)
			d->has_may_delete_internal = d->may_delete_internal =
				are_coordinators_steady(c);
	}
	connections_free(c->connections);
	c->forward->q->hurry = NULL;
	return forward_go(c->forward, c->respond);
}

static bool is_list_empty(const struct internal_topic *t, struct reader *r)
{
	struct list_transactions_response transactions;
	struct list_groups_response groups;
	struct arena arena;
	bool is_empty;

	arena_init(&arena, EMPTY_LIST_BYTES_MAX);
	if (t->has_transactions)
		is_empty = !schema_decode(&list_transactions_response_schema,
					  LIST_TRANSACTIONS_VERSION, r, &arena, &transactions) &&
			   !transactions.error_code && transactions.n_transaction_states == 0;
	else
		is_empty = !schema_decode(&list_groups_response_schema, LIST_GROUPS_VERSION, r,
					  &arena, &groups) &&
			   !groups.error_code && groups.n_groups == 0;
	arena_fini(&arena);
	return is_empty;
}

static void on_list_response(struct peer_call *call, enum err e, struct reader *r)
{
	struct use_check *c = CONTAINER_OF(call, struct use_check, call);
	struct req *q = c->forward->q;

	if (e || !is_list_empty(&internal_topics[c->topic], r))
		go_to_next_topic(c);
	if (continue_check(c) == API_DONE)
		req_done(q);
}

/* The broker may be stopping, so a request whose client is gone ends at once. */
static void on_hurry(struct req *q)
{
	struct use_check *c = q->work;

	if (q->client)
		return;
	connections_free(c->connections);
	req_done(q);
}

enum api_ret forward_topic_deletion(struct forward *f, void (*respond)(struct forward *))
{
	struct req *q = f->q;
	struct use_check *c;

	/* ACLs may hide groups from a broker that does not authenticate with SASL. */
	if (has_authorizer(q) && !q->shard->env->as_peer)
		return forward_go(f, respond);
	c = q->work = ARENA_NEW(q, struct use_check, 1);
	*c = (struct use_check){
		.call = { .done = on_list_response, .timeout_ms = LIST_TIMEOUT_MS },
		.forward = f,
		.respond = respond,
		.connections = connections_new(q->shard, "group", LIST_TIMEOUT_MS),
	};
	q->hurry = on_hurry;
	return continue_check(c);
}
