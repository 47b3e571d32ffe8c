#include "tests/sim/workload/share_consumer.h"

#include <stdio.h>

#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/find_coordinator.h"
#include "kafka/share_group_heartbeat.h"

#define FIND_VERSION 3
#define HEARTBEAT_VERSION 1
#define EPOCH_LEAVE (-1)
#define HEARTBEAT_TIMEOUT_US 8000000 /* a response may wait for an assignment */
#define WAIT_MS 300

static void send_heartbeat(void *consumer);

uint64_t sim_share_consumer_draw(struct sim_share_consumer *c, uint64_t below)
{
	return prng_below(&c->client.env->prng, below);
}

static void wake_sessions(void *consumer)
{
	struct sim_share_consumer *c = consumer;

	for (int b = 0; b < c->client.cluster->n_brokers; b++)
		sim_share_session_wake(&c->session[b]);
}

/* ---- the process ----------------------------------------------------------------------------- */

static void on_new_topic_id(void *consumer, int topic)
{
	struct sim_share_consumer *c = consumer;

	(void)topic;
	for (int b = 0; b < c->client.cluster->n_brokers; b++)
		sim_share_session_disconnect(&c->session[b]);
}

/* A fetch in flight may be the evidence that the ledger lacks for a record. */
static bool is_idle(const void *consumer, char *why, size_t cap)
{
	const struct sim_share_consumer *c = consumer;
	const struct sim_share_group *g = c->group;
	int64_t doubt_us = g->n_doubts > 0 ? g->doubts[g->n_doubts - 1].at_us : 0;
	bool is_settled = c->epoch > 0 && !c->is_leaving;

	for (int b = 0; b < SIM_BROKERS_MAX; b++)
		if (c->session[b].is_in_flight && c->session[b].request.sent_us <= doubt_us)
			is_settled = false;
	if (!is_settled)
		snprintf(why, cap, "s%d has the member epoch %d, or waits for a response",
			 c->number, c->epoch);
	return is_settled;
}

struct sim_share_consumer *sim_share_consumer_at(const struct cluster *cluster, int number)
{
	for (int i = 0; i < cluster->n_clients; i++)
		if (cluster->client[i]->is_idle == is_idle && number-- == 0)
			return cluster->client[i]->arg;
	return NULL;
}

struct sim_share_consumer *sim_share_consumer_find(const struct cluster *cluster,
						   const struct machine *m)
{
	struct sim_share_consumer *c;

	for (int i = 0; (c = sim_share_consumer_at(cluster, i)); i++)
		if (c->client.machine == m)
			break;
	return c;
}

struct sim_share_consumer *sim_share_consumer_new(struct sim_share_group *g, bool is_scripted)
{
	struct sim_share_consumer *c = mem_alloc(sizeof(*c));
	char name[16];

	while (sim_share_consumer_at(g->cluster, c->number))
		c->number++;
	snprintf(name, sizeof(name), "s%d", c->number);
	c->group = g;
	c->is_scripted = is_scripted;
	client_init(&c->client, g->cluster, name);
	c->client.arg = c;
	c->client.is_idle = is_idle;
	c->client.on_news = wake_sessions;
	c->client.on_topic = on_new_topic_id;
	c->client.patience_us = HEARTBEAT_TIMEOUT_US;
	machine_kill(c->client.machine);
	sim_share_consumer_start(c);
	return c;
}

static void draw_settings(struct sim_share_consumer *c)
{
	static const int32_t records[] = { 1, 7, 50, 500, 500 };

	snprintf(c->id, sizeof(c->id), "s%d-%016llx", c->number,
		 (unsigned long long)prng_u64(&c->client.env->prng));
	c->version = 1 + (int)sim_share_consumer_draw(c, 2);
	c->is_record_limit = c->version >= 2 && sim_share_consumer_draw(c, 2) == 0;
	c->records_max = records[sim_share_consumer_draw(c, ARRAY_LEN(records))];
	c->bytes_max = sim_share_consumer_draw(c, 4) == 0
			       ? 1 + (int32_t)sim_share_consumer_draw(c, 4096)
			       : INT32_MAX;
	c->pause_ms = 100 + (int32_t)sim_share_consumer_draw(c, 400);
	c->wait_ms = WAIT_MS;
}

static void on_start(void *consumer, void *unused)
{
	struct sim_share_consumer *c = consumer;

	(void)unused;
	client_start(&c->client);
	send_heartbeat(c);
}

void sim_share_consumer_start(struct sim_share_consumer *c)
{
	if (machine_runs(c->client.machine)) {
		c->restarts = c->is_leaving;
		return;
	}
	machine_start(c->client.machine);
	client_forget(&c->client);
	draw_settings(c);
	c->coordinator = -1;
	c->epoch = 0;
	c->is_asking = c->is_leaving = c->has_left = c->restarts = false;
	memset(c->assigned, 0, sizeof(c->assigned));
	timer_init(&c->heartbeat, send_heartbeat, c);
	for (int b = 0; b < SIM_BROKERS_MAX; b++)
		sim_share_session_init(&c->session[b], c, b);
	actor_do(&c->client.machine->actor[0], on_start, c, NULL);
}

void sim_share_consumer_kill(struct sim_share_consumer *c)
{
	if (!machine_runs(c->client.machine))
		return;
	for (int b = 0; b < SIM_BROKERS_MAX; b++)
		sim_share_session_abandon(&c->session[b]);
	machine_kill(c->client.machine);
}

static void exit_process(void *consumer, void *unused)
{
	struct sim_share_consumer *c = consumer;

	(void)unused;
	sim_share_consumer_kill(c);
	if (c->restarts)
		sim_share_consumer_start(c);
}

void sim_share_consumer_exit_if_done(struct sim_share_consumer *c)
{
	for (int b = 0; b < SIM_BROKERS_MAX; b++)
		if (c->session[b].is_in_flight || c->session[b].epoch != 0)
			return;
	if (c->has_left)
		machine_at(c->client.machine, 0, exit_process, c, NULL);
}

static void begin_leaving(void *consumer, void *unused)
{
	(void)unused;
	wake_sessions(consumer);
	send_heartbeat(consumer);
}

void sim_share_consumer_leave(struct sim_share_consumer *c)
{
	c->is_leaving = true;
	c->restarts = false;
	actor_do(&c->client.machine->actor[0], begin_leaving, c, NULL);
}

/* ---- its membership -------------------------------------------------------------------------- */

static void plan_heartbeat(struct sim_share_consumer *c, int64_t ms)
{
	c->is_asking = false;
	timer_after_ms(c->client.env, &c->heartbeat, c->is_leaving ? 0 : ms);
}

static void on_coordinator(void *consumer, enum err e, const void *reply)
{
	const struct find_coordinator_response *r = reply;
	struct sim_share_consumer *c = consumer;

	c->coordinator = !e && r->error_code == KERR_NONE ? r->node_id - 1 : -1;
	plan_heartbeat(c, c->coordinator < 0 ? RETRY_MS : 0);
}

static void find_coordinator(struct sim_share_consumer *c)
{
	int broker = (int)sim_share_consumer_draw(c, (uint64_t)c->client.cluster->n_brokers);
	struct find_coordinator_request q;

	schema_init(&find_coordinator_request_schema, &q);
	q.key = str_of(c->group->name);
	c->is_asking = true;
	client_ask(&c->client, broker, API_FIND_COORDINATOR, FIND_VERSION, &q, on_coordinator, c);
}

static void take_assignment(struct sim_share_consumer *c,
			    const struct share_group_heartbeat_response_assignment *a)
{
	memset(c->assigned, 0, sizeof(c->assigned));
	for (int32_t k = 0; k < a->n_topic_partitions; k++) {
		const struct share_group_heartbeat_response_topic_partition *t =
			&a->topic_partitions[k];

		for (int32_t i = 0; i < t->n_partitions; i++) {
			const struct sim_share_partition *p =
				sim_share_find(c->group, t->topic_id, t->partitions[i]);

			if (p)
				c->assigned[p->topic][p->number] = t->topic_id;
		}
	}
	client_refresh(&c->client);
	wake_sessions(c);
}

/* Java treats all other errors as fatal.  A deleted group is unknown to its former members. */
static void handle_heartbeat_error(struct sim_share_consumer *c, enum err e, int16_t code)
{
	c->sends_topics = true;
	if (e || code == KERR_NOT_COORDINATOR || code == KERR_COORDINATOR_NOT_AVAILABLE) {
		c->coordinator = -1;
	} else if (code == KERR_UNKNOWN_MEMBER_ID || code == KERR_FENCED_MEMBER_EPOCH ||
		   (code == KERR_GROUP_ID_NOT_FOUND && c->epoch > 0)) {
		c->epoch = 0;
		memset(c->assigned, 0, sizeof(c->assigned));
	} else if (code != KERR_COORDINATOR_LOAD_IN_PROGRESS) {
		story_fail(EXIT_SAFETY, "s%d: ShareGroupHeartbeat failed with %s", c->number,
			   kerr_name(code));
	}
	plan_heartbeat(c, RETRY_MS);
}

static void on_heartbeat(void *consumer, enum err e, const void *reply)
{
	const struct share_group_heartbeat_response *r = reply;
	struct sim_share_consumer *c = consumer;

	if (e || r->error_code != KERR_NONE) {
		handle_heartbeat_error(c, e, e ? KERR_NONE : r->error_code);
		return;
	}
	c->epoch = r->member_epoch;
	c->sends_topics = false;
	if (r->assignment)
		take_assignment(c, r->assignment);
	plan_heartbeat(c, r->heartbeat_interval_ms);
}

static void on_left(void *consumer, enum err e, const void *reply)
{
	struct sim_share_consumer *c = consumer;

	(void)e;
	(void)reply;
	c->has_left = true;
	sim_share_consumer_exit_if_done(c);
}

static void send_heartbeat(void *consumer)
{
	struct sim_share_consumer *c = consumer;
	const struct cluster *cluster = c->client.cluster;
	struct share_group_heartbeat_request q;
	struct str names[SIM_TOPICS_MAX];

	if (c->is_asking)
		return;
	if (c->is_leaving && c->coordinator < 0) {
		on_left(c, ERR_OK, NULL);
		return;
	}
	if (!c->group->is_configured) {
		plan_heartbeat(c, RETRY_MS);
		return;
	}
	if (c->coordinator < 0) {
		find_coordinator(c);
		return;
	}
	schema_init(&share_group_heartbeat_request_schema, &q);
	q.group_id = str_of(c->group->name);
	q.member_id = str_of(c->id);
	q.member_epoch = c->is_leaving ? EPOCH_LEAVE : c->epoch;
	if (c->epoch == 0 || c->sends_topics) {
		q.subscribed_topic_names = names;
		q.n_subscribed_topic_names = 0;
		for (int t = 0; t < cluster->n_topics; t++)
			if (!cluster->topic[t].is_internal)
				names[q.n_subscribed_topic_names++] =
					str_of(cluster->topic[t].name);
	}
	c->is_asking = true;
	client_ask(&c->client, SIM_BROKERS_MAX + c->coordinator, API_SHARE_GROUP_HEARTBEAT,
		   HEARTBEAT_VERSION, &q, c->is_leaving ? on_left : on_heartbeat, c);
}
