/* sites.c - see sites.h. */
#include "tests/sim/mirror/sites.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/wire/schema.h"
#include "kafka/find_coordinator.h"

#define SESSION_MS 1500
#define POLL_US (100 * MS)
#define PATIENCE_US (120 * SECOND) /* after the last fault */
#define HOUR_MS 3600000
#define WHY_BYTES 300

/* ---- the clusters ---------------------------------------------------------------------------- */

static struct sim_node *add_node(struct site *s, int32_t id, bool is_controller)
{
	struct sim_node *n = sim_node_add(s->sites->world, id, is_controller,
					  is_controller ? 1 : s->sites->options.shards);

	snprintf(n->machine->name, sizeof(n->machine->name), "%c%d", s->letter, id);
	sim_node_option(n, "listeners=%s://%s:%d", is_controller ? "CONTROLLER" : "PLAINTEXT",
			n->machine->name, is_controller ? CONTROLLER_PORT : KAFKA_PORT);
	sim_node_option(n, "broker.session.timeout.ms=%d", SESSION_MS);
	sim_node_option(n, "min.insync.replicas=2");
	sim_node_option(n, "default.replication.factor=%d", SITE_BROKERS);
	return n;
}

static void add_controllers(struct site *s)
{
	struct cluster *c = s->cluster;

	c->n_controllers = s->sites->options.controllers == 3 ? 3 : 1;
	for (int i = 0; i < c->n_controllers; i++) {
		struct sim_node *n = c->controllers[i] = add_node(s, 100 + i, true);

		sim_node_option(n, "leader.imbalance.check.interval.seconds=5");
		sim_node_option(n, "unclean.leader.election.interval.ms=500");
		if (c->n_controllers > 1)
			sim_node_option(n,
					"controller.quorum.voters=100@%c100:9093,101@%c101:9093,"
					"102@%c102:9093",
					s->letter, s->letter, s->letter);
	}
}

static void add_broker(struct site *s)
{
	const struct site_options *o = &s->sites->options;
	struct cluster *c = s->cluster;
	struct sim_node *n = c->broker[c->n_brokers] = add_node(s, c->n_brokers + 1, false);

	c->n_brokers++;
	cluster_tell_controllers(c, n);
	sim_node_option(n, "broker.heartbeat.interval.ms=200");
	sim_node_option(n, "replica.lag.time.max.ms=1000");
	sim_node_option(n, "replica.high.watermark.checkpoint.interval.ms=1000");
	sim_node_option(n, "log.roll.ms=1000");
	sim_node_option(n, "log.retention.check.interval.ms=1000");
	sim_node_option(n, "log.cleaner.backoff.ms=500");
	sim_node_option(n, "log.cleaner.min.cleanable.ratio=0.1");
	sim_node_option(n, "offsets.topic.num.partitions=1");
	sim_node_option(n, "transaction.state.log.num.partitions=1");
	if (o->is_synced)
		sim_node_option(n, "log.flush.ack=fsync");
	sim_node_option(n, "log.journal.bytes=65536"); /* so that it wraps */
}

static void add_topics(struct site *s)
{
	for (int kind = 0; kind < SITE_TOPICS; kind++)
		(void)cluster_topic(s->cluster, SITE_PARTITIONS, SITE_BROKERS,
				    kind == UNCLEAN ? 1 : 2, kind == UNCLEAN);
	(void)cluster_offsets_topic(s->cluster, 1, 2);
	for (int i = 0; i < SITE_LOGS; i++) {
		struct site_log *l = &s->log[i];

		*l = (struct site_log){ .site = s,
					.kind = i / SITE_PARTITIONS,
					.partition = i % SITE_PARTITIONS,
					.index = i };
		l->topic = &s->cluster->topic[l->kind];
		snprintf(l->name, sizeof(l->name), "t%d-%d at %c", (uint8_t)l->kind,
			 (uint8_t)l->partition, s->letter);
	}
}

static void init_site(struct sites *all, int i, struct cluster *c)
{
	struct site *s = &all->site[i];

	*s = (struct site){ .sites = all,
			    .other = &all->site[1 - i],
			    .cluster = c,
			    .letter = (char)('a' + i),
			    .lossy = -1 };
	add_controllers(s);
	for (int b = 0; b < SITE_BROKERS; b++)
		add_broker(s);
	site_add_client(s, &s->operator, "operator");
}

static void set_link_latency(struct sites *all)
{
	struct world *w = all->world;

	for (int a = 0; a < w->n_machines; a++)
		for (int b = 0; b < w->n_machines; b++)
			if (w->machine[a]->name[0] != w->machine[b]->name[0])
				w->route[a][b] =
					(struct route){ .latency_us = 50 + all->options.link_us,
							.jitter_us = all->options.link_us / 4 };
}

struct sites *sites_open(struct cluster *first, const struct site_options *options)
{
	struct sites *all = mem_alloc(sizeof(*all));
	struct cluster *second = mem_alloc(sizeof(*second));
	char why[WHY_BYTES];

	all->world = second->world = first->world;
	all->options = *options;
	all->options.shards = i32_max(options->shards, 1);
	all->source = &all->site[0];
	all->copy = &all->site[1];
	prng_seed(&all->chance, prng_u64(&first->chance));
	init_site(all, 0, first);
	init_site(all, 1, second);
	set_link_latency(all);
	cluster_start_all(first);
	cluster_start_all(second);
	while (!cluster_is_whole(first, why, sizeof(why)) ||
	       !cluster_is_whole(second, why, sizeof(why)))
		sites_wait(all, 0, why);
	add_topics(all->source);
	add_topics(all->copy);
	all->world->after = ledger_check_event;
	all->world->arg = all;
	for (int kind = 0; kind < SITE_TOPICS; kind++) {
		all->source->may_write[kind] = true;
		site_create_topic(all->source, kind);
	}
	for (struct site *s = all->site; s < all->site + 2; s++) {
		site_writers_start(s);
		site_group_start(s);
		site_reader_start(s);
	}
	return all;
}

/* Like the memory of killed processes, the second cluster is left to the end of the run's own. */
void sites_close(struct sites *all)
{
	all->world->after = NULL;
	for (int i = 0; i < SITE_LOGS; i++)
		ledger_free(&all->ledger[i]);
	mem_free(all->commits);
	mem_free(all);
}

int64_t sites_draw(struct sites *all, int64_t low, int64_t high)
{
	return low + (int64_t)prng_below(&all->chance, (uint64_t)(high - low + 1));
}

void sites_wait(struct sites *all, int64_t since_us, const char *what)
{
	if (all->world->now_us > i64_max(since_us, all->faults_until_us) + PATIENCE_US)
		story_fail(EXIT_LIVENESS, "after %d s without faults: %s", PATIENCE_US / SECOND,
			   what);
	world_run(all->world, POLL_US);
}

/* ---- partitions ------------------------------------------------------------------------------ */

bool site_is_writable(const struct site *s, int kind)
{
	const struct image *im = s->cluster->decided;
	const struct image_topic *t = im ? image_topic_by_id(im, s->cluster->topic[kind].id) : NULL;

	return t && !mirror_topic_is_read_only(t);
}

const struct image_partition *site_log_decided(const struct site_log *l)
{
	const struct image *im = l->site->cluster->decided;
	const struct image_topic *t = im ? image_topic_by_id(im, l->topic->id) : NULL;

	return t ? image_partition(t, l->partition) : NULL;
}

struct partition *site_log_leader(const struct site_log *l)
{
	const struct image_partition *d = site_log_decided(l);
	struct partition *p = d && d->leader > 0 ? cluster_replica(l->site->cluster, d->leader - 1,
								   l->topic, l->partition)
						 : NULL;

	return p && partition_is_leader(p) && p->replica.leader_epoch == d->leader_epoch ? p : NULL;
}

struct site_log *site_log_other(const struct site_log *l)
{
	return &l->site->other->log[l->index];
}

void site_log_fail(const struct site_log *l, const char *fmt, ...)
{
	char text[WHY_BYTES];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	story_fail(EXIT_SAFETY, "%s: %s", l->name, text);
}

/* ---- clients --------------------------------------------------------------------------------- */

static bool is_idle(const void *arg, char *why, size_t cap)
{
	(void)arg;
	(void)why;
	(void)cap;
	return true;
}

void site_add_client(struct site *s, struct client *c, const char *name)
{
	char machine[16];

	snprintf(machine, sizeof(machine), "%c-%s", s->letter, name);
	client_init(c, s->cluster, machine);
	c->is_idle = is_idle;
	client_start(c);
}

struct waited_call {
	struct client *client;
	int broker, version;
	enum api_key key;
	const void *request;
	void (*take)(void *arg, const void *response);
	void *arg;
	bool is_over, has_response;
};

static void on_response(void *arg, enum err e, const void *response)
{
	struct waited_call *c = arg;

	c->is_over = true;
	c->has_response = !e;
	if (!e && c->take)
		c->take(c->arg, response);
}

static void send_call(void *arg, void *unused)
{
	struct waited_call *c = arg;

	(void)unused;
	client_ask(c->client, c->broker, c->key, c->version, c->request, on_response, c);
}

/* The client's timeout bounds the wait. */
static void wait_for_call(struct site *s, happen *send, struct waited_call *c)
{
	actor_run(&s->operator.machine->actor[0], send, c, NULL);
	while (!c->is_over)
		(void)world_step(s->sites->world, INT64_MAX);
}

bool site_call(struct site *s, int broker, enum api_key key, int version, const void *request,
	       void (*take)(void *arg, const void *response), void *arg)
{
	struct waited_call c = { &s->operator, broker, version, key, request, take, arg, 0, 0 };

	if (broker < 0)
		c.broker = (int)sites_draw(s->sites, 0, SITE_BROKERS - 1);
	wait_for_call(s, send_call, &c);
	return c.has_response;
}

static void send_creation(void *arg, void *unused)
{
	struct waited_call *c = arg;

	(void)unused;
	admin_create(c->client, c->request, -1, on_response, c);
}

void site_create_topic(struct site *s, int kind)
{
	int64_t since_us = s->sites->world->now_us, tombstone_ms = s->sites->options.tombstone_ms;
	struct cluster *c = s->cluster;
	char retention[48];

	snprintf(retention, sizeof(retention), "delete.retention.ms=%lld",
		 (long long)(tombstone_ms ? tombstone_ms : HOUR_MS));
	c->topic_conf[0] = kind == COMPACTED ? "cleanup.policy=compact" : NULL;
	c->topic_conf[1] = retention;
	while (!site_is_writable(s, kind)) {
		struct waited_call call = { .client = &s->operator, .request = & c->topic[kind] };

		wait_for_call(s, send_creation, &call);
		sites_wait(s->sites, since_us, "a topic is not created");
	}
	c->topic_conf[0] = c->topic_conf[1] = NULL;
}

static void on_coordinator(void *arg, enum err e, const void *response)
{
	const struct find_coordinator_response *r = response;
	struct coordinator_search *s = arg;

	s->broker = !e && r->error_code == KERR_NONE ? r->node_id - 1 : -1;
	timer_after_ms(s->client->env, s->then, s->broker < 0 ? 4 * RETRY_MS : 1);
}

void site_find_coordinator(struct coordinator_search *s, const char *key, bool is_transaction)
{
	struct find_coordinator_request q;

	schema_init(&find_coordinator_request_schema, &q);
	q.key = str_of(key);
	q.key_type = (int8_t)is_transaction;
	client_ask(s->client, (int)prng_below(&s->client->env->prng, SITE_BROKERS),
		   API_FIND_COORDINATOR, 3, &q, on_coordinator, s);
}
