/* cluster.c - see cluster.h.
 *
 * Name lookup, TLS and SASL all block, so concurrent requests use a thread for each broker.  A
 * thread touches only its own `struct broker_job`, and is joined before the call returns. */
#include "controller/cli/client/cluster.h"

#include "common/base/arena_merge.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/client/silent_brokers.h"

#include <pthread.h>
#include <stdio.h>

#define LOOKUP_MS 2000       /* at one address */
#define LOOKUP_PAUSE_MS 1000 /* so that a dead broker does not cause a lookup for each request */
#define RETRY_PAUSE_MS 100
#define SHARES_MAX 3 /* of the time left, when other addresses can still be tried */
#define JOBS_MAX 256 /* at a time */
/* Requests are sent without reading as long as the socket's buffer holds them: a broker stops
 * reading while many responses are unread.  Three always go together, as for offsets_fill. */
#define PIPELINE_BYTES (32 << 10)
#define PIPELINE_MIN 3

struct silence {
	int64_t waited_ms, until_ms;
};

struct cluster {
	const char *suffix;
	struct routes routes;
	struct image *image;        /* NULL: the command has no view */
	char listener[256];         /* the name of the bootstrap listener; empty: unknown */
	struct peer_addr preferred; /* for requests to any broker: it responded last */
	bool negotiates, has_addresses;
	int64_t next_lookup_ms;
	struct map silent;         /* broker id -> struct silence */
	struct peer_addr *skipped; /* see silent_brokers.h */
	int n_skipped;
};

static void load_addresses(struct cli *);

struct cluster *cluster_open(const char *suffix)
{
	struct cluster *c = mem_alloc(sizeof(*c));

	c->suffix = suffix;
	routes_init(&c->routes);
	map_init(&c->silent, 0);
	return c;
}

static void forget_image(struct cluster *c)
{
	MAP_FOR (slot, &c->silent)
		mem_free(slot->value);
	map_fini(&c->silent);
	image_put(c->image);
	c->image = NULL;
}

void cluster_close(struct cluster *c)
{
	forget_image(c);
	routes_fini(&c->routes);
	mem_free(c->skipped);
	mem_free(c);
}

const char *cluster_get_suffix(const struct cli *cli)
{
	return cli->cluster->suffix;
}

void cluster_negotiate_versions(struct cli *cli)
{
	cli->cluster->negotiates = true;
}

struct routes *cluster_get_routes(struct cli *cli)
{
	return &cli->cluster->routes;
}

/* ---- addresses ------------------------------------------------------------------------------- */

static bool is_same_address(struct addr a, const struct peer_addr *b)
{
	return a.port == b->port && strcmp(a.host, b->host) == 0;
}

static bool is_endpoint_at(const struct image_endpoint *e, const struct peer_addr *at)
{
	return e->port == at->port && str_eq(e->host, str_of(at->host));
}

static struct addr copy_address(struct cli *cli, const struct peer_addr *from)
{
	return (struct addr){ cli_z(cli, str_of(from->host)), from->port };
}

static void store_address(struct peer_addr *to, struct addr at)
{
	(void)snprintf(to->host, sizeof(to->host), "%s", at.host);
	to->port = at.port;
}

void cluster_set_bootstrap(struct cli *cli, const struct broker_addresses *given, int first)
{
	struct cluster *c = cli->cluster;
	bool is_same = given->n == c->routes.n_bootstrap;

	if (first < given->n)
		store_address(&c->preferred, given->at[first]);
	for (int i = 0; is_same && i < given->n; i++)
		is_same = is_same_address(given->at[i], &c->routes.v[i].address);
	if (is_same)
		return;
	routes_fini(&c->routes);
	routes_init(&c->routes);
	for (int i = 0; i < given->n; i++)
		routes_add_bootstrap(&c->routes, str_of(given->at[i].host), given->at[i].port);
	c->listener[0] = '\0';
	c->has_addresses = false;
	c->next_lookup_ms = 0;
}

static bool match_listener(struct cluster *c, const struct peer_addr *known)
{
	for (int32_t i = 0; i < c->image->n_brokers; i++)
		for (int32_t k = 0; k < c->image->brokers[i]->n_endpoints; k++) {
			const struct image_endpoint *e = &c->image->brokers[i]->endpoints[k];

			if (!is_endpoint_at(e, known))
				continue;
			(void)snprintf(c->listener, sizeof(c->listener), "%.*s", (int)e->name.n,
				       e->name.at);
			return true;
		}
	return false;
}

/* Metadata omits fenced brokers, and does not name its listener.  The image has both.  Bootstrap
 * addresses are matched last, because a port may be forwarded. */
static void identify_listener(struct cluster *c)
{
	c->listener[0] = '\0';
	for (int32_t i = c->routes.n - 1; c->image && i >= 0; i--)
		if ((i < c->routes.n_bootstrap || c->routes.v[i].is_listed) &&
		    match_listener(c, &c->routes.v[i].address))
			return;
}

static const struct image_endpoint *find_listener(const struct cluster *c,
						  const struct image_broker *b)
{
	for (int32_t i = 0; i < b->n_endpoints; i++)
		if (str_same(b->endpoints[i].name, str_of(c->listener)))
			return &b->endpoints[i];
	return NULL;
}

void cluster_set_image(struct cli *cli, const struct image *image)
{
	struct cluster *c = cli->cluster;

	forget_image(c);
	routes_forget_leaders(&c->routes);
	/* A clone, because commands apply planned changes to their view. */
	c->image = image_clone((struct image *)(uintptr_t)image);
	identify_listener(c);
	c->has_addresses &= c->listener[0] != '\0';
	for (int32_t i = 0; i < image->n_brokers; i++) {
		const struct image_endpoint *e = find_listener(c, image->brokers[i]);

		if (e)
			routes_learn_broker(&c->routes, image->brokers[i]->id, e->host, e->port);
	}
}

static struct addr choose_endpoint(struct cli *cli, const struct image_broker *b)
{
	const struct image_endpoint *e = find_listener(cli->cluster, b);
	struct str protocol = client_conf_get(cli, "security.protocol");

	for (int32_t i = 0; !e && i < b->n_endpoints; i++)
		if (str_same(b->endpoints[i].protocol, protocol.n ? protocol : STR("PLAINTEXT")))
			e = &b->endpoints[i];
	e = e ? e : &b->endpoints[0];
	return (struct addr){ cli_z(cli, e->host), e->port };
}

static struct addr get_address(struct cli *cli, int32_t broker)
{
	const struct cluster *c = cli->cluster;
	const struct image_broker *b = c->image ? image_broker(c->image, broker) : NULL;
	const struct peer_addr *known = routes_find_broker(&c->routes, broker);

	if (known)
		return copy_address(cli, known);
	return b && b->n_endpoints > 0 ? choose_endpoint(cli, b) : (struct addr){ "", 0 };
}

struct addr cluster_find_address(struct cli *cli, int32_t broker)
{
	load_addresses(cli);
	return get_address(cli, broker);
}

/* ---- one connection -------------------------------------------------------------------------- */

void cluster_fail_part(struct cluster_part *p, struct kafka *k, enum err e)
{
	p->err = e;
	p->problem = kafka_refusal(k);
	p->is_rejected = p->problem != NULL;
	if (!p->problem)
		p->problem =
			arena_printf(&k->cli->mem, "%s:%d: %s", k->to.host, k->to.port, err_text(e))
				.at;
	kafka_close(k);
}

static bool is_silent(const struct cluster *c, const struct cluster_part *p, int64_t timeout_ms)
{
	const struct silence *s = map_find(&c->silent, (uint32_t)p->broker);

	return s && routes_is_repeatable(p->call.key) && timeout_ms <= s->waited_ms &&
	       cli_now_ms() < s->until_ms;
}

static bool is_skipped(const struct cluster *c, struct addr at)
{
	for (int i = 0; c && i < c->n_skipped; i++)
		if (is_same_address(at, &c->skipped[i]))
			return true;
	return false;
}

/* Sets p->to.  False: the part has failed already. */
static bool route_part(struct cli *cli, struct cluster_part *p, int64_t timeout_ms)
{
	bool is_by_id = p->is_routed || !p->to.host;
	struct addr to = is_by_id ? cluster_find_address(cli, p->broker) : p->to;
	struct kafka none = { .cli = cli, .fd = -1, .to = to };

	*p = (struct cluster_part){
		.broker = p->broker, .to = to, .call = p->call, .is_routed = is_by_id
	};
	if (to.port == 0) {
		p->err = ERR_NOT_FOUND;
		p->problem = "no address is known";
	} else if ((is_by_id || p->broker == CLUSTER_ANY_BROKER) && cli_flag(cli, "saved")) {
		cluster_fail_part(p, &none, ERR_REFUSED);
	} else if (is_skipped(cli->cluster, to) ||
		   (is_by_id && is_silent(cli->cluster, p, timeout_ms))) {
		cluster_fail_part(p, &none, ERR_TIMEOUT);
	}
	return !p->err;
}

static void learn_from_metadata(struct cluster *c, const struct metadata_response *m)
{
	if (!routes_learn_brokers(&c->routes, m))
		return;
	(void)routes_learn_leaders(&c->routes, m);
	identify_listener(c);
	c->has_addresses = true;
	c->next_lookup_ms = cli_now_ms() + LOOKUP_PAUSE_MS;
}

static void learn_from_response(struct cluster *c, const struct kafka_call *call)
{
	if (call->key == API_METADATA)
		learn_from_metadata(c, call->out);
}

void cluster_prefer_broker(struct cli *cli, struct addr at, const struct metadata_response *m)
{
	store_address(&cli->cluster->preferred, at);
	learn_from_metadata(cli->cluster, m);
}

static void learn_from_part(struct cluster *c, const struct cluster_part *p, int64_t timeout_ms)
{
	struct silence *s;

	if (!p->is_routed)
		return;
	mem_free(map_remove(&c->silent, (uint32_t)p->broker));
	if (!p->err)
		learn_from_response(c, &p->call);
	else if (!p->is_sent)
		c->has_addresses = false; /* the broker may have moved */
	if (p->err != ERR_TIMEOUT)
		return;
	/* Otherwise two silent brokers would each outlast the memory of the other. */
	MAP_FOR (slot, &c->silent) {
		s = slot->value;
		s->until_ms = i64_min(s->until_ms + timeout_ms, cli_now_ms() + s->waited_ms);
	}
	s = mem_alloc(sizeof(*s));
	*s = (struct silence){ timeout_ms, cli_now_ms() + timeout_ms };
	map_put(&c->silent, (uint32_t)p->broker, s);
}

/* Opens the connection if it is closed, and settles the call's version. */
static enum err prepare_connection(struct cli *cli, struct cluster_part *p, struct kafka *k,
				   int64_t deadline_ms)
{
	enum err e = k->fd >= 0 ? ERR_OK : kafka_open(k, cli, p->to, deadline_ms);
	struct kafka_call *call = &p->call;

	/* Weir does not advertise its own APIs. */
	if (e || !call->in || !cli->cluster || !cli->cluster->negotiates ||
	    call->key >= API_WEIR_CONTROL || call->key == API_API_VERSIONS)
		return e;
	return kafka_choose_version(
		k, call->key,
		(struct version_range){ api_find(call->key)->min, (int16_t)call->version },
		deadline_ms, &call->version);
}

static void exchange_part(struct cli *cli, struct cluster_part *p, struct kafka *k,
			  int64_t timeout_ms)
{
	int64_t deadline_ms = cli_now_ms() + timeout_ms;
	/* The broker may close an idle connection while the request is on its way. */
	bool may_repeat = k->fd >= 0 && routes_is_repeatable(p->call.key);
	enum err e;

	for (;; may_repeat = false) {
		if (!(e = prepare_connection(cli, p, k, deadline_ms))) {
			p->is_sent = true;
			e = kafka_exchange(k, &p->call, deadline_ms);
		}
		if (e != ERR_CLOSED || !may_repeat)
			break;
		kafka_close(k);
	}
	if (e)
		cluster_fail_part(p, k, e);
}

enum err cluster_connect(struct cli *cli, struct cluster_part *p, struct kafka *k,
			 int64_t timeout_ms)
{
	enum err e;

	*k = (struct kafka){ .cli = cli, .fd = -1 };
	timeout_ms = i64_min(timeout_ms, cli->timeout_ms);
	if (!route_part(cli, p, timeout_ms))
		return p->err;
	connection_pool_take_idle(k, cli, p->to);
	if ((e = prepare_connection(cli, p, k, cli_now_ms() + timeout_ms))) {
		cluster_fail_part(p, k, e);
		learn_from_part(cli->cluster, p, timeout_ms);
	}
	return e;
}

static enum err send_to_one(struct cli *cli, struct cluster_part *p, int64_t timeout_ms)
{
	struct kafka k;

	if (!route_part(cli, p, timeout_ms))
		return p->err;
	connection_pool_take_idle(&k, cli, p->to);
	exchange_part(cli, p, &k, timeout_ms);
	connection_pool_return(&k);
	learn_from_part(cli->cluster, p, timeout_ms);
	return p->err;
}

/* ---- any broker ------------------------------------------------------------------------------ */

static struct cluster_parts list_brokers_in_service(struct cli *cli)
{
	const struct cluster *c = cli->cluster;
	int32_t n = c->image ? c->image->n_brokers : c->routes.n;
	struct cluster_parts all = { .v = arena_must(&cli->mem, sizeof(*all.v) * ((size_t)n + 1)) };

	for (int32_t i = 0; i < n; i++) {
		if (c->image && !c->image->brokers[i]->is_fenced)
			all.v[all.n++].broker = c->image->brokers[i]->id;
		else if (!c->image && c->routes.v[i].is_listed)
			all.v[all.n++].broker = c->routes.v[i].id;
	}
	return all;
}

struct candidates {
	struct addr *v;
	int n, first;
};

static void add_candidate(const struct cluster *c, struct candidates *to, struct addr at)
{
	for (int i = 0; i < to->n; i++)
		if (to->v[i].port == at.port && strcmp(to->v[i].host, at.host) == 0)
			return;
	if (is_same_address(at, &c->preferred))
		to->first = to->n;
	to->v[to->n++] = at;
}

static bool is_fenced_address(const struct cluster *c, const struct peer_addr *at)
{
	for (int32_t i = 0; c->image && i < c->image->n_brokers; i++) {
		const struct image_broker *b = c->image->brokers[i];
		const struct image_endpoint *e = b->is_fenced ? find_listener(c, b) : NULL;

		if (e && is_endpoint_at(e, at))
			return true;
	}
	return false;
}

/* Metadata from a guessed address could move the command to another listener, and a fenced broker
 * may have stale metadata. */
static struct candidates list_candidates(struct cli *cli, int api_key)
{
	const struct cluster *c = cli->cluster;
	bool may_guess = api_key != API_METADATA || c->routes.n_bootstrap == 0;
	struct cluster_parts brokers = list_brokers_in_service(cli);
	size_t capacity = (size_t)c->routes.n_bootstrap + (size_t)brokers.n + 1;
	struct candidates all = { .v = arena_must(&cli->mem, sizeof(*all.v) * capacity) };

	for (int32_t i = 0; i < c->routes.n_bootstrap; i++)
		if (brokers.n == 0 || !is_fenced_address(c, &c->routes.v[i].address))
			add_candidate(c, &all, copy_address(cli, &c->routes.v[i].address));
	for (int i = 0; i < brokers.n; i++)
		if (may_guess || routes_find_broker(&c->routes, brokers.v[i].broker))
			add_candidate(c, &all, get_address(cli, brokers.v[i].broker));
	return all;
}

static enum err send_to_any(struct cli *cli, struct cluster_part *p, int64_t each_ms,
			    int64_t total_ms)
{
	struct candidates all = list_candidates(cli, p->call.key);
	bool is_repeatable = routes_is_repeatable(p->call.key);
	int64_t deadline_ms = cli_now_ms() + total_ms;
	struct kafka_call call = p->call;
	const char *problems = NULL;

	p->err = ERR_NOT_FOUND;
	for (int i = 0; i < all.n && (i == 0 || cli_now_ms() < deadline_ms); i++) {
		int shares = is_repeatable ? i32_min(all.n - i, SHARES_MAX) : 1;

		*p = (struct cluster_part){ .broker = CLUSTER_ANY_BROKER,
					    .to = all.v[(all.first + i) % all.n],
					    .call = call };
		store_address(&cli->cluster->preferred, p->to);
		if (!send_to_one(cli, p, i64_min(each_ms, (deadline_ms - cli_now_ms()) / shares))) {
			learn_from_response(cli->cluster, &p->call);
			break;
		}
		store_address(&cli->cluster->preferred, all.v[(all.first + i + 1) % all.n]);
		problems = problems ? arena_printf(&cli->mem, "%s; %s", problems, p->problem).at
				    : p->problem;
		if (p->err == ERR_DENIED || (p->is_sent && !is_repeatable))
			break;
	}
	p->is_routed = true;
	p->problem = problems ? problems : "no broker is in service";
	return p->err;
}

/* After a failure the addresses of the image are used. */
static void load_addresses(struct cli *cli)
{
	struct cluster *c = cli->cluster;
	struct cluster_part p = { 0 };
	struct metadata_response out;

	if (c->has_addresses || c->routes.n_bootstrap == 0 || cli_now_ms() < c->next_lookup_ms)
		return;
	p.call = requests_build_metadata(&cli->mem, NULL, 0, false, &out);
	(void)send_to_any(cli, &p, LOOKUP_MS,
			  i64_min(cli->timeout_ms, (int64_t)SHARES_MAX * LOOKUP_MS));
	c->next_lookup_ms =
		cli_now_ms() + (p.err == ERR_TIMEOUT ? CLUSTER_REQUEST_MS : LOOKUP_PAUSE_MS);
}

enum err cluster_send(struct cli *cli, struct cluster_part *p, int64_t timeout_ms)
{
	if (p->broker != CLUSTER_ANY_BROKER || (p->to.host && !p->is_routed))
		return send_to_one(cli, p, i64_min(timeout_ms, cli->timeout_ms));
	if (p->call.key != API_METADATA && cli->cluster->image)
		load_addresses(cli);
	return send_to_any(cli, p, timeout_ms, cli->timeout_ms);
}

enum err cluster_request(struct cli *cli, int32_t broker, struct kafka_call call,
			 int64_t timeout_ms)
{
	return cluster_send(cli, &(struct cluster_part){ .broker = broker, .call = call },
			    timeout_ms);
}

enum err cluster_request_at(struct cli *cli, struct addr at, struct kafka_call call,
			    int64_t timeout_ms)
{
	return cluster_send(cli, &(struct cluster_part){ .to = at, .call = call }, timeout_ms);
}

enum err kafka_knock(struct cli *cli, struct addr at, int64_t deadline_ms)
{
	struct metadata_response out;

	return cluster_request_at(cli, at, requests_build_metadata(&cli->mem, NULL, 0, false, &out),
				  deadline_ms - cli_now_ms());
}

/* ---- several brokers ------------------------------------------------------------------------- */

struct broker_job {
	struct cli cli; /* the command's, with its own memory */
	struct kafka connection;
	struct cluster_part **parts;
	int n;
	int64_t timeout_ms;
	pthread_t thread;
	bool has_thread;
};

/* Other requests can change their result if another one waits behind them, as a fetch does. */
static bool can_pipeline(int api_key)
{
	switch (api_key) {
	case API_CONSUMER_GROUP_DESCRIBE:
	case API_DELETE_GROUPS:
	case API_DESCRIBE_GROUPS:
	case API_DESCRIBE_SHARE_GROUP_OFFSETS:
	case API_FIND_COORDINATOR:
	case API_LIST_OFFSETS:
	case API_OFFSET_COMMIT:
	case API_OFFSET_FETCH:
	case API_SHARE_GROUP_DESCRIBE: return true;
	default: return false;
	}
}

/* Sends parts of one API in one round trip.  Returns how many have an outcome, which is none if
 * the broker had closed an idle connection. */
static int pipeline_parts(struct broker_job *job, struct cluster_part **v, int n)
{
	int64_t deadline_ms = cli_now_ms() + job->timeout_ms;
	struct kafka *k = &job->connection;
	bool may_repeat = k->fd >= 0 && routes_is_repeatable(v[0]->call.key);
	int n_sent = 0, n_done = 0;
	size_t bytes = 0;
	enum err e = ERR_OK;

	while (!e && n_sent < n && v[n_sent]->call.key == v[0]->call.key &&
	       (n_sent < PIPELINE_MIN || bytes < PIPELINE_BYTES)) {
		struct cluster_part *p = v[n_sent++];

		e = prepare_connection(&job->cli, p, k, deadline_ms);
		p->is_sent = !e;
		e = e ? e : kafka_send(k, &p->call, deadline_ms);
		bytes += k->last_request_bytes;
	}
	while (!e && n_done < n_sent && !(e = kafka_receive(k, &v[n_done]->call, deadline_ms))) {
		n_done++;
		deadline_ms = cli_now_ms() + job->timeout_ms; /* the broker serves them in turn */
	}
	if (e == ERR_CLOSED && may_repeat)
		kafka_close(k); /* the rest is sent again */
	else if (e)
		cluster_fail_part(v[n_done++], k, e);
	return n_done;
}

static void *run_job(void *arg)
{
	struct broker_job *job = arg;
	struct cluster_part **v = job->parts;

	job->cli.bufs = bufpool_new(0);
	for (int i = 0; i < job->n;) {
		if (i > 0 && v[i - 1]->err) {
			v[i]->err = v[i - 1]->err;
			v[i]->problem = v[i - 1]->problem;
			v[i]->is_rejected = v[i - 1]->is_rejected;
			i++;
		} else if (i + 1 < job->n && can_pipeline(v[i]->call.key)) {
			i += pipeline_parts(job, v + i, job->n - i);
		} else {
			exchange_part(&job->cli, v[i++], &job->connection, job->timeout_ms);
		}
	}
	bufpool_free(job->cli.bufs);
	return NULL;
}

/* Takes the parts with the address of the first one out of `waiting`. */
static struct broker_job *start_job(struct cli *cli, struct cluster_part **waiting, int *n_waiting,
				    int64_t timeout_ms)
{
	struct broker_job *job = mem_alloc(sizeof(*job));
	struct addr to = waiting[0]->to;
	int n = *n_waiting;

	job->cli = *cli;
	arena_init(&job->cli.mem, cli->mem.max_bytes - cli->mem.used_bytes);
	job->timeout_ms = timeout_ms;
	job->parts = mem_alloc(sizeof(*job->parts) * (size_t)n);
	*n_waiting = 0;
	for (int i = 0; i < n; i++) {
		if (waiting[i]->to.port == to.port && strcmp(waiting[i]->to.host, to.host) == 0)
			job->parts[job->n++] = waiting[i];
		else
			waiting[(*n_waiting)++] = waiting[i];
	}
	connection_pool_take_idle(&job->connection, &job->cli, to);
	/* This thread runs the last job, and any for which the system has no thread. */
	job->has_thread = *n_waiting > 0 && pthread_create(&job->thread, NULL, run_job, job) == 0;
	if (!job->has_thread)
		(void)run_job(job);
	return job;
}

static void finish_job(struct cli *cli, struct broker_job *job)
{
	if (job->has_thread)
		(void)pthread_join(job->thread, NULL);
	connection_pool_return(&job->connection);
	arena_merge(&cli->mem, &job->cli.mem);
	for (int i = 0; i < job->n; i++)
		learn_from_part(cli->cluster, job->parts[i], job->timeout_ms);
	mem_free(job->parts);
	mem_free(job);
}

void cluster_add_part(struct cli *cli, struct cluster_parts *all, int32_t broker,
		      struct kafka_call call)
{
	call.out = schema_new(call.out_schema, &cli->mem, 1);
	all->v = cli_grow_array(cli, all->v, all->n, sizeof(*all->v));
	all->v[all->n++] = (struct cluster_part){ .broker = broker, .call = call };
}

void cluster_send_each(struct cli *cli, struct cluster_parts *all, int64_t timeout_ms)
{
	struct cluster_part **waiting = mem_alloc(sizeof(*waiting) * (size_t)all->n);
	int n_waiting = 0;

	timeout_ms = i64_min(timeout_ms, cli->timeout_ms);
	for (int i = 0; i < all->n; i++)
		if (route_part(cli, &all->v[i], timeout_ms))
			waiting[n_waiting++] = &all->v[i];
	while (n_waiting > 0) {
		struct broker_job *jobs[JOBS_MAX];
		int n_jobs = 0;

		while (n_waiting > 0 && n_jobs < JOBS_MAX)
			jobs[n_jobs++] = start_job(cli, waiting, &n_waiting, timeout_ms);
		for (int i = 0; i < n_jobs; i++)
			finish_job(cli, jobs[i]);
	}
	mem_free(waiting);
	all->n_failed = 0;
	for (int i = 0; i < all->n; i++)
		all->n_failed += all->v[i].err != ERR_OK;
}

struct cluster_parts cluster_request_all(struct cli *cli, struct kafka_call call,
					 int64_t timeout_ms)
{
	struct cluster_parts all;

	load_addresses(cli);
	all = list_brokers_in_service(cli);
	for (int i = 0; i < all.n; i++) {
		all.v[i].call = call;
		all.v[i].call.out = schema_new(call.out_schema, &cli->mem, 1);
	}
	cluster_send_each(cli, &all, timeout_ms);
	return all;
}

void silent_brokers_detect(struct cli *cli, enum broker_set set, int64_t timeout_ms)
{
	struct cluster *c = cli->cluster;
	struct cluster_parts all = { 0 };

	if (cli_flag(cli, "saved"))
		return;
	for (int32_t i = 0; i < c->image->n_brokers; i++) {
		const struct image_broker *b = c->image->brokers[i];
		/* By address, so that no routes are learned from a fenced broker. */
		struct cluster_part p = { .broker = b->id, .to = cluster_find_address(cli, b->id) };

		if (!(set & (b->is_fenced ? BROKERS_FENCED : BROKERS_IN_SERVICE)) ||
		    is_skipped(c, p.to))
			continue;
		p.call = requests_build_metadata(&cli->mem, NULL, 0, false, NULL);
		p.call.out = schema_new(p.call.out_schema, &cli->mem, 1);
		all.v = cli_grow_array(cli, all.v, all.n, sizeof(*all.v));
		all.v[all.n++] = p;
	}
	cluster_send_each(cli, &all, timeout_ms);
	for (int i = 0; all.v && i < all.n; i++) {
		if (all.v[i].err != ERR_TIMEOUT)
			continue;
		c->skipped = mem_grow(c->skipped, sizeof(*c->skipped) * ((size_t)c->n_skipped + 1));
		store_address(&c->skipped[c->n_skipped++], all.v[i].to);
	}
}

void silent_brokers_forget(struct cli *cli)
{
	cli->cluster->n_skipped = 0;
}

const char *cluster_name_failed(struct cli *cli, const struct cluster_parts *all)
{
	int32_t *ids = arena_must(&cli->mem, sizeof(*ids) * ((size_t)all->n + 1)), n = 0;

	for (int i = 0; i < all->n; i++) {
		int32_t k = 0;

		while (k < n && ids[k] != all->v[i].broker)
			k++;
		if (all->v[i].err && k == n)
			ids[n++] = all->v[i].broker;
	}
	return arena_printf(&cli->mem, "broker%s %s", n == 1 ? "" : "s", text_of_ids(cli, ids, n))
		.at;
}

/* ---- leaders --------------------------------------------------------------------------------- */

int32_t cluster_find_leader(struct cli *cli, struct str topic, int32_t partition)
{
	const struct cluster *c = cli->cluster;
	const struct image_topic *t = c->image ? image_topic_named(c->image, topic) : NULL;
	const struct image_partition *p = t ? image_partition(t, partition) : NULL;
	int32_t leader = routes_find_leader(&c->routes, topic, partition);

	return leader == ROUTES_NO_BROKER && p ? p->leader : leader;
}

struct cluster_part cluster_load_metadata(struct cli *cli, const char *const *topics, int32_t n,
					  int64_t timeout_ms)
{
	struct metadata_response *out = schema_new(&metadata_response_schema, &cli->mem, 1);
	struct cluster_part p = { .call = requests_build_metadata(&cli->mem, topics, n, false,
								  out) };

	(void)send_to_any(cli, &p, timeout_ms, cli->timeout_ms);
	return p;
}

bool cluster_await_retry(int api_key, int error_code, int64_t deadline_ms)
{
	enum routes_action action = routes_classify_error(api_key, error_code);

	if (action == ROUTES_DONE || action == ROUTES_FAIL ||
	    cli_now_ms() + RETRY_PAUSE_MS >= deadline_ms)
		return false;
	cli_sleep_ms(RETRY_PAUSE_MS);
	return true;
}
