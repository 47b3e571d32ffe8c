/* share_metadata.c - a share consumer's brokers, partitions and leaders, and its coordinator.
 *
 * Any broker may have stale metadata, so the leader with the highest epoch counts. */
#include "controller/cli/client/share/share_consumer_priv.h"

#define FIND_VERSION 4
#define MISSING_MS 3000     /* a broker that has just started may not know a topic yet */
#define LOOKUP_STAY_MS 1000 /* with one broker, because a new connection may cost a login */

int32_t share_metadata_find_topic(const struct share_consumer *c, struct uuid id)
{
	for (int32_t i = 0; i < c->conf.n_topics && !uuid_is_zero(id); i++)
		if (uuid_eq(c->topics[i].id, id))
			return i;
	return -1;
}

struct subscribed_partition *share_metadata_find_partition(const struct share_consumer *c,
							   int32_t topic, int32_t partition)
{
	if (topic < 0 || partition < 0 || partition >= c->topics[topic].n_partitions)
		return NULL;
	return &c->topics[topic].partitions[partition];
}

/* ---- responses ------------------------------------------------------------------------------- */

static void apply_broker(struct share_consumer *c, const struct routes_broker *from)
{
	int i = 0;

	while (i < c->n_brokers && c->brokers[i]->id != from->id)
		i++;
	if (i == SHARE_BROKERS_MAX)
		return;
	if (i == c->n_brokers) {
		struct share_broker *b = c->brokers[c->n_brokers++] = mem_alloc(sizeof(*b));

		b->link = (struct share_link){ .conn.fd = -1, .on_lost = share_broker_on_lost };
		b->id = from->id;
		b->session = ++c->n_sessions;
		map_init(&b->led, 1);
	}
	if (c->brokers[i]->link.conn.fd < 0)
		c->brokers[i]->link.address = from->address;
}

static void add_partitions(struct subscribed_topic *t, int32_t n)
{
	if (n <= t->n_partitions)
		return;
	t->partitions = mem_grow(t->partitions, (size_t)n * sizeof(*t->partitions));
	while (t->n_partitions < n)
		t->partitions[t->n_partitions++] = (struct subscribed_partition){
			.leader = -1, .leader_epoch = -1, .backlog = { -1, -1 }
		};
}

static void note_missing_topic(struct share_consumer *c, int32_t topic)
{
	struct subscribed_topic *t = &c->topics[topic];
	bool is_new = uuid_is_zero(t->id);

	if (!t->missing_ms)
		t->missing_ms = cli_now_ms();
	share_note_error(c, is_new || cli_now_ms() - t->missing_ms >= MISSING_MS,
			 c->conf.topics[topic], KERR_UNKNOWN_TOPIC_OR_PARTITION,
			 is_new ? STR("there is no such topic; see weir topics list")
				: STR("it was deleted"),
			 "read topic");
}

static void apply_topic(struct share_consumer *c, int32_t topic,
			const struct metadata_response_topic *from)
{
	struct subscribed_topic *t = &c->topics[topic];

	if (from->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
	    (!from->error_code && !uuid_is_zero(t->id) && !uuid_eq(t->id, from->topic_id))) {
		note_missing_topic(c, topic);
		return;
	}
	if (from->error_code) {
		share_note_error(c, !kerr_retriable(from->error_code), c->conf.topics[topic],
				 from->error_code, STR(""), "look up topic");
		return;
	}
	t->id = from->topic_id;
	t->missing_ms = 0;
	add_partitions(t, from->n_partitions);
	for (int32_t i = 0; i < from->n_partitions; i++) {
		const struct metadata_response_partition *told = &from->partitions[i];
		struct subscribed_partition *p =
			share_metadata_find_partition(c, topic, told->partition_index);

		if (!p || told->leader_epoch < p->leader_epoch)
			continue;
		p->is_empty &= p->leader == told->leader_id;
		p->leader = told->leader_id;
		p->leader_epoch = told->leader_epoch;
		if (p->is_assigned && p->leader < 0) {
			share_note_problem(c, "%s-%d has no leader", c->conf.topics[topic],
					   told->partition_index);
			share_metadata_refresh_soon(c);
		}
	}
}

void share_metadata_apply(struct share_consumer *c, const struct metadata_response *m)
{
	routes_learn_brokers(&c->routes, m);
	for (int32_t i = c->routes.n_bootstrap; i < c->routes.n; i++)
		apply_broker(c, &c->routes.v[i]);
	for (int32_t i = 0; i < m->n_topics; i++)
		for (int32_t topic = 0; topic < c->conf.n_topics; topic++)
			if (str_eq(m->topics[i].name, str_of(c->conf.topics[topic])))
				apply_topic(c, topic, &m->topics[i]);
}

static void on_metadata(struct share_consumer *c, struct share_link *l, const void *response)
{
	(void)l;
	c->metadata_at_ms = cli_now_ms() + c->conf.metadata_ms;
	share_metadata_apply(c, response);
}

static void on_coordinator(struct share_consumer *c, struct share_link *l, const void *response)
{
	const struct find_coordinator_response *out = response;
	const struct find_coordinator_response_coordinator *found = out->coordinators;
	const struct peer_addr *address;

	(void)l;
	c->find_at_ms = cli_now_ms() + SHARE_RETRY_MS;
	if (out->n_coordinators != 1)
		return;
	routes_learn_coordinators(&c->routes, FIND_VERSION, out);
	if (found->error_code)
		share_note_error(c, !kerr_retriable(found->error_code), NULL, found->error_code,
				 found->error_message, "find the coordinator of share group");
	else if ((address = routes_find_broker(&c->routes, found->node_id)))
		c->coordinator.address = *address;
	c->doubts_lookup |= found->error_code != KERR_NONE;
}

/* ---- requests -------------------------------------------------------------------------------- */

void share_metadata_request(struct share_consumer *c, struct share_link *l, int64_t timeout_ms,
			    share_handler *on_response)
{
	struct kafka_call call =
		requests_build_metadata(&c->cli.mem, c->conf.topics, c->conf.n_topics, false, NULL);

	share_link_send(c, l, call, timeout_ms, on_response);
}

static void request_coordinator(struct share_consumer *c)
{
	struct str group = str_of(c->conf.group);
	struct find_coordinator_request in = { .coordinator_keys = &group,
					       .n_coordinator_keys = 1 };

	share_link_send(c, &c->lookup,
			requests_make_call(API_FIND_COORDINATOR, FIND_VERSION, &in, NULL),
			share_link_get_short_timeout(c, &c->lookup), on_coordinator);
}

void share_metadata_refresh_soon(struct share_consumer *c)
{
	c->metadata_at_ms = i64_min(c->metadata_at_ms, cli_now_ms() + SHARE_RETRY_MS);
	c->doubts_lookup = true;
}

void share_metadata_advance(struct share_consumer *c)
{
	struct share_link *l = &c->lookup;
	int64_t now_ms = cli_now_ms();
	bool needs_metadata = now_ms >= c->metadata_at_ms && !c->is_closing;
	bool needs_coordinator = !c->coordinator.address.port && now_ms >= c->find_at_ms;

	if (c->failure || !share_link_is_ready(l) || (!needs_metadata && !needs_coordinator))
		return;
	if (l->conn.fd < 0 || (c->doubts_lookup && now_ms - l->conn.opened_ms >= LOOKUP_STAY_MS)) {
		kafka_close(&l->conn);
		l->address = *routes_get_candidate(&c->routes, c->lookup_turn++);
		c->doubts_lookup = false;
	}
	/* Metadata comes first, so that a mistyped topic creates no group. */
	if (needs_coordinator && c->n_brokers)
		request_coordinator(c);
	else if (needs_metadata)
		share_metadata_request(c, l, share_link_get_short_timeout(c, l), on_metadata);
}
