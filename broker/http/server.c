/* server.c - paths, who may ask for them, and who answers.
 *
 *   asked -> probes and the console's script and style: everybody's
 *         -> http_authn_check -> entered: the route's conditions -> its answer
 *
 *   /livez            asks one shard after the other (ask_next); answered when all were there
 *   /metrics          shard 0 has the groups' lag and the clients' metrics (find_groups),
 *                     the rest is read here
 *   /metrics/detail   the same, and every shard is asked for its partitions */
#include "broker/http/server.h"

#include "broker/client/client.h"
#include "broker/http/access.h"
#include "broker/http/actions.h"
#include "broker/http/cluster.h"
#include "broker/http/configs.h"
#include "broker/http/group.h"
#include "broker/http/metrics_clients.h"
#include "broker/http/metrics_detail.h"
#include "broker/http/metrics_mirrors.h"
#include "broker/http/metrics_tier.h"
#include "broker/http/http_authn.h"
#include "broker/http/groups.h"
#include "broker/http/metrics.h"
#include "broker/http/messages.h"
#include "broker/http/offset_reset.h"
#include "broker/http/offsets.h"
#include "broker/http/produce.h"
#include "broker/http/search.h"
#include "broker/http/mirror_list.h"
#include "broker/http/storage.h"
#include "broker/http/transactions.h"
#include "common/base/text.h"
#include "common/web/console.h"
#include "common/web/process.h"
#include "common/web/prom.h"

#define CLIENT_SERIES_AT_ONCE_MAX 1000 /* more are written by a job */

struct http_server {
	struct broker *broker;
	struct http *port;
	struct groups *groups;
	struct decoder *decoder;
	int64_t started_ms;
	_Atomic bool has_caught_up; /* since it was last seen out of service */
	struct http_authn authn[BROKER_SHARDS_MAX];
	struct loop_watch watches[BROKER_SHARDS_MAX];
};

static void asked(void *site, struct http_ask *);

enum err http_server_start(struct broker *b, struct decoder *decoder, struct http_server **out,
			   char *why, size_t cap)
{
	struct http_server *s = mem_alloc(sizeof(*s));
	struct env *env = b->shards[0]->env;
	enum err e;

	s->broker = b;
	s->decoder = decoder;
	s->started_ms = env_wall_ms(env);
	*out = NULL;
	e = http_open(env, b->n_shards, &b->conf->http, "http.listener", asked, s, &s->port, why,
		      cap);
	if (!s->port) {
		mem_free(s);
		return e;
	}
	if (b->conf->http_tls >= 0)
		http_secure(s->port, b->tls[b->conf->http_tls]);
	for (int i = 0; i < b->n_shards; i++)
		loop_watch_start(&s->watches[i], b->shards[i]->env);
	s->groups = groups_new(b);
	*out = s;
	return ERR_OK;
}

void http_server_stop(struct http_server *s)
{
	if (!s)
		return;
	http_close(s->port);
	groups_stop(s->groups);
}

void http_server_free(struct http_server *s)
{
	if (!s)
		return;
	http_free(s->port);
	for (int i = 0; i < s->broker->n_shards; i++)
		loop_watch_stop(&s->watches[i]);
	groups_free(s->groups);
	mem_free(s);
}

/* ---- probes ---------------------------------------------------------------------------------- */

/* Who restarts one broker after the other goes on when this one is ready, so it must be back in
 * sync.  A replica that falls behind later is no reason to keep clients away. */
static void answer_ready(struct http_server *site, struct http_ask *a, const struct shard *s)
{
	struct metrics_source of = { s->broker, s->image };
	const char *why = metrics_why_not_serving(&of);
	int32_t behind = why || atomic_load(&site->has_caught_up) ? 0 : metrics_behind(&of);

	atomic_store(&site->has_caught_up, !why && behind == 0);
	if (why)
		http_say(a, 503, "%s", why);
	else if (behind > 0)
		http_say(a, 503,
			 "this broker is catching up with %d of its partitions: weir isr list "
			 "--shrunk",
			 behind);
	else
		http_say(a, 200, "ok");
}

struct round {
	struct call call;
	struct http_ask *ask;
	int n_asked;
};

static void ask_next(struct call *call)
{
	struct round *r = CONTAINER_OF(call, struct round, call);
	const struct broker *b = call->from->broker;

	if (r->n_asked == b->n_shards) {
		http_say(r->ask, 200, "ok");
		return;
	}
	*call = (struct call){ .from = call->from,
			       .to = b->shards[r->n_asked++],
			       .work = call_return,
			       .done = ask_next };
	call_send(call);
}

static void answer_alive(struct http_ask *a, struct shard *s)
{
	struct round *r = arena_must(&a->mem, sizeof(*r));

	r->ask = a;
	r->call.from = s;
	ask_next(&r->call);
}

/* ---- /metrics -------------------------------------------------------------------------------- */

struct scrape {
	struct call call;
	struct http_server *site;
	struct web_request *visit;
	bool is_detailed;
	struct buf *groups; /* with a reference */
	struct detail *detail;
	struct mirror_summaries *mirrors; /* owned; NULL: there are none */
	struct store_metrics tier;
	struct telemetry_report clients;
	struct arena clients_mem; /* the store's limits bound it */
};

static void fill_metrics(void *arg, struct writer *w)
{
	const struct scrape *s = arg;
	const struct http_server *site = s->site;

	metrics_write(w, &(struct metrics_source){ site->broker, s->visit->q->image });
	process_metrics(w, s->visit->ask->env, site->started_ms);
	loop_watch_metrics(w, site->watches, site->broker->n_shards);
	if (s->mirrors)
		metrics_write_mirrors(w, s->mirrors);
	if (site->broker->object_store)
		metrics_write_tier(w, &s->tier);
	metrics_write_clients(w, &s->clients);
	if (s->groups)
		writer_raw(w, s->groups->at, s->groups->len);
}

static void fill_detail(void *arg, struct writer *w)
{
	const struct scrape *s = arg;

	detail_metrics(w, s->detail);
	groups_detail(w, s->groups);
}

static void detailed(void *arg)
{
	struct scrape *s = arg;

	http_reply_long(s->visit->ask, PROM_TYPE, fill_detail, s);
}

static void find_groups(struct call *call)
{
	struct scrape *s = CONTAINER_OF(call, struct scrape, call);
	const struct mirror_summaries *mirrors = mirror_monitor_get(call->to);

	s->groups = groups_last(s->site->groups, s->is_detailed);
	store_monitor_get_metrics(call->to->broker, &s->tier);
	if (mirrors)
		s->mirrors = memcpy(mem_alloc(sizeof(*mirrors)), mirrors, sizeof(*mirrors));
	if (!s->is_detailed)
		telemetry_copy_report(call->to->broker->telemetry, NULL, &s->clients_mem,
				      &s->clients);
	call_return(call);
}

static void found_groups(struct call *call)
{
	struct scrape *s = CONTAINER_OF(call, struct scrape, call);

	if (s->is_detailed)
		detail_begin(&s->visit->ask->mem, s->visit->shard, &s->detail, detailed, s);
	else if (s->clients.n_series > CLIENT_SERIES_AT_ONCE_MAX)
		http_reply_long(s->visit->ask, PROM_TYPE, fill_metrics, s);
	else
		web_request_reply(s->visit, PROM_TYPE, fill_metrics, s);
}

static void end_scrape(struct web_request *v)
{
	struct scrape *s = v->work;

	buf_put(s->groups);
	mem_free(s->mirrors);
	arena_fini(&s->clients_mem);
	if (s->detail)
		detail_end(s->detail);
}

static void answer_metrics(struct http_server *site, struct web_request *v)
{
	struct scrape *s = v->work = WEB_REQUEST_NEW(v, struct scrape);

	v->end = end_scrape;
	arena_init(&s->clients_mem, SIZE_MAX);
	s->site = site;
	s->visit = v;
	s->is_detailed = !str_eq(v->ask->request.path, STR("/metrics"));
	s->call = (struct call){ .from = v->shard,
				 .to = site->broker->shards[0],
				 .work = find_groups,
				 .done = found_groups };
	call_send(&s->call);
}

/* ---- who answers ----------------------------------------------------------------------------- */

/* It holds no secret, but here a browser asks for the password, once. */
static void answer_page(struct web_request *v)
{
	(void)console_answer(v->ask);
}

enum kind {
	METRICS,    /* needs describe on the cluster */
	OF_CLUSTER, /* the same */
	FILTERED,   /* the same, unless the query has visible=true */
	PAGE,
	OF_RESOURCE, /* from here on the route checks the ACLs */
	SENSITIVE,   /* from here on it is guarded against DNS rebinding */
	ACTION,
};
static const struct route {
	const char *path;
	enum kind kind;
	void (*answer)(struct web_request *);
} routes[] = {
	{ "/metrics", METRICS, NULL },
	{ "/metrics/detail", METRICS, NULL },
	{ "/", PAGE, answer_page },
	{ "/console", PAGE, answer_page },
	{ "/v1/cluster", FILTERED, cluster_answer },
	{ "/v1/partitions", OF_CLUSTER, cluster_answer_partitions },
	{ "/v1/events", OF_CLUSTER, cluster_answer_events },
	{ "/v1/groups", FILTERED, groups_answer },
	{ "/v1/brokers", OF_CLUSTER, storage_get_brokers },
	{ "/v1/mirrors", OF_CLUSTER, mirror_list_get },
	{ "/v1/topics", OF_RESOURCE, storage_get_topics },
	{ "/v1/topic", OF_RESOURCE, storage_get_topic },
	{ "/v1/offsets", OF_RESOURCE, offsets_get },
	{ "/v1/epochs", OF_RESOURCE, messages_get_epochs },
	{ "/v1/group", OF_RESOURCE, group_get },
	{ "/v1/reset-preview", OF_RESOURCE, offset_reset_preview },
	{ "/v1/transactions", OF_RESOURCE, transactions_get },
	{ "/v1/messages", SENSITIVE, messages_get },
	{ "/v1/search", SENSITIVE, search_get },
	{ "/v1/configs", SENSITIVE, configs_get },
	{ "/v1/users", SENSITIVE, access_get_users },
	{ "/v1/acls", SENSITIVE, access_get_acls },
	{ "/v1/quotas", SENSITIVE, access_get_quotas },
	{ "/v1/actions/elect", ACTION, action_elect },
	{ "/v1/actions/balance", ACTION, action_balance },
	{ "/v1/actions/unfence", ACTION, action_unfence },
	{ "/v1/actions/configure", ACTION, action_configure },
	{ "/v1/actions/create-topic", ACTION, action_create_topic },
	{ "/v1/actions/produce", ACTION, action_produce },
	{ "/v1/actions/reset-offsets", ACTION, offset_reset_commit },
};

static const struct route *route_of(const struct http_ask *a)
{
	for (size_t i = 0; i < ARRAY_LEN(routes); i++)
		if (str_eq(a->request.path, str_of(routes[i].path)))
			return &routes[i];
	return NULL;
}

/* See http_host_is_plain. */
static bool is_our_name(const struct broker_conf *c, struct str host)
{
	for (int32_t i = 0; i < c->n_listeners; i++)
		if (str_same(host, str_of(c->listener[i].advertised.host)))
			return true;
	return http_host_is_plain(host) || str_same(host, str_of(c->http.host));
}

static void entered(void *site, struct web_request *v)
{
	const struct broker_conf *c = v->shard->broker->conf;
	const struct route *r = route_of(v->ask);
	struct http_ask *a = v->ask;

	v->decoder = ((struct http_server *)site)->decoder;
	if (v->shard->clients->is_stopping)
		http_say(a, 503, "this broker is shutting down");
	else if (r->kind >= SENSITIVE && !v->is_known && !is_our_name(c, a->request.host))
		http_say(a, 403,
			 "Without authentication, this path is served only at the broker's "
			 "address, or at a name of its advertised.listeners.");
	else if (r->kind == ACTION && !c->http_actions)
		http_say(a, 403, "This console is read-only: http.actions.enable is false.");
	else if (r->kind == ACTION &&
		 (a->request.method != HTTP_POST || str_null(a->request.intent)))
		http_say(a, 400, "an action requires a POST with the header X-Weir-Action: 1");
	else if (r->kind <= FILTERED && !(r->kind == FILTERED && web_request_wants_visible(v)) &&
		 !web_request_may(v, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER))
		return;
	else if (r->kind == METRICS)
		answer_metrics(site, v);
	else
		r->answer(v);
}

static void asked(void *arg, struct http_ask *a)
{
	struct http_server *site = arg;
	struct shard *s = site->broker->shards[a->env->id];
	const struct broker_conf *c = site->broker->conf;
	const struct route *r = route_of(a);

	if (a->request.method == HTTP_POST && (!r || r->kind != ACTION))
		http_say(a, 405, "POST is allowed only for actions");
	else if (str_eq(a->request.path, STR("/livez")))
		answer_alive(a, s);
	else if (s->clients->is_stopping)
		http_say(a, 503, "this broker is shutting down");
	else if ((!r || http_authn_is_open(c)) && console_answer(a))
		return;
	else if (r && r->kind == METRICS && (c->http_public_metrics || http_authn_is_open(c)))
		answer_metrics(site, web_request_new(a, s));
	else if (str_eq(a->request.path, STR("/readyz")) || (r && !s->image))
		answer_ready(site, a, s);
	else if (!r)
		http_say(a, 404,
			 "unknown path; the paths are " CONSOLE_PATHS
			 ", /metrics/detail, /v1/brokers, /v1/topics, /v1/topic, /v1/offsets, "
			 "/v1/epochs, /v1/mirrors, "
			 "/v1/messages, /v1/search, /v1/groups, /v1/group, /v1/reset-preview, "
			 "/v1/transactions, /v1/configs, /v1/users, /v1/acls and /v1/quotas");
	else
		http_authn_check(&site->authn[s->id], web_request_new(a, s), entered, site);
}
