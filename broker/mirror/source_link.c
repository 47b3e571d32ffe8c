/* source_link.c - the connection to one broker of a source on one lane, and its calls.
 *
 *   no peer -> dialling -> setting up -> ready        (a failure leads back, after a pause)
 *                              ^-----------' the SASL session is about to expire
 *
 * A connection is only made for a call.  The link of SOURCE_ANY_BROKER tries the bootstrap
 * addresses and the known brokers in turn.  A failed call is reported by its own timer, so a
 * callback that frees the source is always the last thing that happens here. */
#include "broker/mirror/source_priv.h"

#include "common/base/log.h"
#include "common/wire/header.h"

#include <stdio.h>

#define SETUP_MS 10000
#define PAUSE_MIN_MS 20
#define PAUSE_MAX_MS 5000
#define PAUSE_REFUSED_MS 1000 /* at least, after the source has rejected us: it logs each attempt */
#define THROTTLE_MAX_MS 300000
#define ATTEMPTS_MAX 16 /* addresses that one call to any broker waits for */
#define WARN_EVERY_US (INT64_C(3600) * 1000000)
#define NO_PATIENCE_MS INT32_MAX /* the calls' timeouts find a dead connection */

struct source_link {
	struct source *source;
	int32_t broker;
	struct peer_addr address;
	struct peer_client *peer; /* NULL: not connected */
	struct setup setup;
	struct setup_session session;
	struct peer_call setup_call;
	bool is_ready;
	struct list waiting, sent, failed; /* of struct source_pending */
	struct timer wake, setup_deadline;
	int64_t pause_ms;
	int64_t paused_until_us, throttled_until_us;
	uint32_t turn; /* for routes_get_candidate */
	int32_t n_attempts;
	bool is_failure_logged;
	char why[SOURCE_WHY_MAX]; /* of the last failure; empty after a response */
};

struct source_pending {
	struct source_link *link;
	struct source_call *call;
	struct list node;
	struct peer_call peer_call;
	struct timer timer;
	enum err failure;
	char why[SOURCE_WHY_MAX];
};

static void advance_link(void *link);

/* Starts a sentence about the link's broker. */
static struct text begin_sentence(const struct source_link *l, char why[SOURCE_WHY_MAX])
{
	struct text text;

	text_init(&text, why, SOURCE_WHY_MAX);
	if (l->broker < 0)
		text_printf(&text, "the source at ");
	else
		text_printf(&text, "broker %d of the source at ", l->broker);
	text_shown(&text, str_of(l->address.host));
	text_printf(&text, ":%d ", l->address.port);
	return text;
}

/* ---- the end of a call ----------------------------------------------------------------------- */

static void free_pending(struct source_pending *p)
{
	peer_cancel(&p->peer_call);
	timer_clear(p->link->source->env, &p->timer);
	list_remove(&p->node);
	p->call->pending = NULL;
	mem_free(p);
}

void source_cancel(struct source_call *call)
{
	if (call->pending)
		free_pending(call->pending);
}

static void finish_call(struct source_pending *p, enum err e, const void *response)
{
	struct source_call *call = p->call;

	(void)snprintf(p->link->source->problem, SOURCE_WHY_MAX, "%s", e ? p->why : "");
	call->frame = e ? NULL : p->peer_call.answer;
	free_pending(p);
	call->done(call, e, response);
}

/* p->why is written. */
static void fail_call(struct source_pending *p, enum err e)
{
	p->failure = e;
	peer_cancel(&p->peer_call);
	list_remove(&p->node);
	list_push_back(&p->link->failed, &p->node);
	timer_after_ms(p->link->source->env, &p->timer, 0);
}

static void fail_calls(struct list *calls, enum err e, const char *why)
{
	LIST_FOR (p, calls, struct source_pending, node) {
		(void)snprintf(p->why, sizeof(p->why), "%s", why);
		fail_call(p, e);
	}
}

/* ---- the end of a connection ----------------------------------------------------------------- */

int64_t source_count_disconnects(const struct source *s)
{
	return s->n_disconnects;
}

static void close_link(struct source_link *l)
{
	/* An address that was only tried says nothing about the brokers that are in use. */
	l->source->n_disconnects += l->peer && (l->is_ready || l->broker >= SOURCE_ANY_BROKER);
	peer_client_free(l->peer);
	l->peer = NULL;
	l->is_ready = false;
	l->throttled_until_us = 0;
	l->session = (struct setup_session){ 0 };
	setup_fini(&l->setup);
	timer_clear(l->source->env, &l->setup_deadline);
}

/* One warning an hour for the whole source, however long it is away. */
static void log_failure(struct source_link *l)
{
	struct source *s = l->source;
	int64_t now_us = env_mono_us(s->env);

	if (now_us < s->warn_after_us)
		return;
	s->warn_after_us = now_us + WARN_EVERY_US;
	l->is_failure_logged = true;
	log_warn("mirror", "cannot use a broker of the source, retrying", F_Z("mirror", s->name),
		 F_Z("why", l->why));
}

static void log_recovery(struct source_link *l)
{
	if (!l->is_failure_logged)
		return;
	l->is_failure_logged = false;
	l->source->warn_after_us = env_mono_us(l->source->env) + WARN_EVERY_US / 60;
	log_info("mirror", "the source responds again", F_Z("mirror", l->source->name),
		 F_Z("host", l->address.host), F_I64("port", l->address.port));
}

/* l->why is written. */
static void fail_link(struct source_link *l, enum err e)
{
	struct source *s = l->source;
	bool was_ready = l->is_ready;

	close_link(l);
	l->turn++;
	fail_calls(&l->sent, e, l->why);
	timer_after_ms(s->env, &l->wake, 0);
	if (!was_ready && l->broker == SOURCE_ANY_BROKER && e != ERR_DENIED &&
	    ++l->n_attempts < i32_min(s->routes.n, ATTEMPTS_MAX))
		return;
	l->n_attempts = 0;
	if (!was_ready) {
		fail_calls(&l->waiting, e, l->why);
		log_failure(l);
	}
	l->pause_ms = i64_max(2 * l->pause_ms, e == ERR_DENIED ? PAUSE_REFUSED_MS : PAUSE_MIN_MS);
	l->pause_ms = i64_min(l->pause_ms, PAUSE_MAX_MS);
	l->paused_until_us = env_mono_us(s->env) + l->pause_ms * 1000;
}

static void explain_unreachable(const struct source_link *l, enum err e, struct text *why)
{
	const char *cause = e == ERR_REFUSED     ? "refuses the connection"
			    : e == ERR_NOT_FOUND ? "has a host name that does not resolve"
			    : e == ERR_TIMEOUT   ? "does not respond"
						 : "cannot be reached";

	if (setup_get_awaited(&l->setup)) {
		text_printf(why,
			    "needs a login, but %s does not respond: check that Weir's brokers can "
			    "reach it",
			    setup_get_awaited(&l->setup));
		return;
	}
	text_printf(why, "%s: check that it is running, and that Weir's brokers can reach %s",
		    cause, l->broker < 0 ? "this address" : "the source's advertised.listeners");
}

static void on_down(void *arg, enum err e, bool is_lost)
{
	struct source_link *l = arg;
	const char *refusal = peer_get_tls_refusal(l->peer);
	struct text why;

	if (l->is_ready && is_lost && list_empty(&l->sent)) { /* it was idle for too long */
		close_link(l);
		timer_after_ms(l->source->env, &l->wake, PAUSE_MIN_MS);
		return;
	}
	why = begin_sentence(l, l->why);
	if (refusal)
		text_printf(&why, "fails the TLS handshake: %s (in --source-config)", refusal);
	else if (e == ERR_CORRUPT)
		text_printf(&why, "sent a response that is not in Kafka's protocol");
	else if (l->is_ready && e == ERR_LIMIT)
		text_printf(&why, "sent a response of more than %u MiB", CONN_FRAME_MAX >> 20);
	else if (l->is_ready)
		text_printf(&why, "closed the connection (%s)", err_text(e));
	else if (l->setup.request)
		setup_explain_close(&l->setup, l->source->options.has_tls, &why);
	else if (l->source->tls && e == ERR_CLOSED)
		text_printf(&why, "closed the connection in the TLS handshake: if this port is "
				  "plaintext, correct security.protocol in --source-config");
	else
		explain_unreachable(l, e, &why);
	fail_link(l, refusal ? ERR_DENIED : e);
}

static void on_setup_deadline(void *arg)
{
	struct source_link *l = arg;
	struct text why;

	if (!list_empty(&l->sent)) { /* a re-authentication waits behind them */
		timer_after_ms(l->source->env, &l->setup_deadline, SETUP_MS);
		return;
	}
	why = begin_sentence(l, l->why);
	explain_unreachable(l, ERR_TIMEOUT, &why);
	fail_link(l, ERR_TIMEOUT);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static void send_setup_request(void *link)
{
	struct source_link *l = link;

	timer_after_ms(l->source->env, &l->setup_deadline, SETUP_MS);
	peer_send(l->peer, &l->setup_call, l->setup.key, l->setup.version, l->setup.request);
}

static void on_setup_response(struct peer_call *c, enum err e, struct reader *r)
{
	struct source_link *l = CONTAINER_OF(c, struct source_link, setup_call);
	struct env *env = l->source->env;
	char sentence[SOURCE_WHY_MAX];
	struct text why = begin_sentence(l, sentence);

	if (e) /* on_down follows */
		return;
	e = setup_take_response(&l->setup, r, env_mono_us(env), &why);
	if (!e && l->setup.metadata && !source_accept_metadata(l->source, l->setup.metadata, &why))
		e = ERR_INVALID;
	if (e) {
		memcpy(l->why, sentence, why.n + 1);
		fail_link(l, e);
		return;
	}
	if (l->setup.request) {
		send_setup_request(l);
		return;
	}
	setup_fini(&l->setup);
	timer_clear(env, &l->setup_deadline);
	l->is_ready = true;
	l->n_attempts = 0;
	advance_link(l);
}

static void begin_setup(struct source_link *l, unsigned steps)
{
	const struct source_options *o = &l->source->options;
	struct setup_conf conf = { .software = "weir-mirror",
				   .provider = l->source->provider,
				   .host = l->address.host,
				   .subject = "the mirror",
				   .origin = "--source-config" };

	if (o->has_sasl)
		conf.login =
			(struct setup_login){ o->mechanism, o->user, o->password, o->is_delegated };
	setup_begin(&l->setup, conf, &l->session, &l->source->env->prng, steps);
	l->is_ready = false;
	if (conf.provider)
		timer_after_ms(l->source->env, &l->setup_deadline, SETUP_MS);
	setup_fetch_credentials(&l->setup, l->source->env, send_setup_request, l);
}

static void on_up(void *link)
{
	begin_setup(link, SETUP_VERSIONS | SETUP_SASL | SETUP_METADATA);
}

static bool get_address(void *arg, struct peer_addr *out)
{
	*out = ((struct source_link *)arg)->address;
	return true;
}

static const struct peer_addr *choose_address(const struct source_link *l)
{
	const struct routes *routes = &l->source->routes;

	if (l->broker >= 0)
		return routes_find_broker(routes, l->broker);
	if (l->broker == SOURCE_ANY_BROKER)
		return routes_get_candidate(routes, l->turn);
	return routes_get_candidate(routes, (uint32_t)(SOURCE_ADDRESS(0) - l->broker));
}

static void connect_link(struct source_link *l)
{
	struct source *s = l->source;
	const struct peer_addr *address = choose_address(l);
	struct peer_conf conf = { .broker = l->broker,
				  .area = "mirror",
				  .name = s->client_id,
				  .patience_ms = NO_PATIENCE_MS,
				  .is_foreign = true,
				  .tls = s->tls,
				  .find = get_address,
				  .up = on_up,
				  .down = on_down };

	if (!address) {
		(void)snprintf(l->why, sizeof(l->why),
			       "the source has not advertised a usable address for its broker %d",
			       l->broker);
		fail_calls(&l->waiting, ERR_NOT_FOUND, l->why);
		l->paused_until_us = env_mono_us(s->env) + PAUSE_MIN_MS * 1000;
		return;
	}
	l->address = *address;
	l->peer = peer_client_new(s->env, &conf, l);
	timer_after_ms(s->env, &l->setup_deadline, SETUP_MS);
}

/* ---- calls ----------------------------------------------------------------------------------- */

static int64_t read_throttle_ms(const struct schema *schema, const void *response)
{
	int32_t ms = 0;

	for (int i = 0; i < schema->n_rows; i++)
		if (strcmp(schema->rows[i].name, "throttle_time_ms") == 0)
			memcpy(&ms, (const char *)response + schema->rows[i].at, sizeof(ms));
	return i64_min(ms, THROTTLE_MAX_MS);
}

static enum err take_response(struct source_pending *p, struct reader *r, void **out)
{
	const struct source_call *call = p->call;
	const struct kafka_api *api = api_find(call->key);
	struct source_link *l = p->link;
	struct text why = begin_sentence(l, p->why);
	int64_t throttle_ms;
	enum err e;

	*out = arena_alloc(call->arena, api->response->size);
	e = *out ? schema_decode(api->response, call->version, r, call->arena, *out) : ERR_LIMIT;
	if (e) {
		text_printf(&why, "sent a %s response that is %s", api->name,
			    e == ERR_LIMIT ? "too large" : "malformed");
		return e;
	}
	if (call->key == API_METADATA && !source_accept_metadata(l->source, *out, &why))
		return ERR_INVALID;
	if (call->key == API_FIND_COORDINATOR)
		routes_learn_coordinators(&l->source->routes, call->version, *out);
	if ((throttle_ms = read_throttle_ms(api->response, *out)) > 0)
		l->throttled_until_us = env_mono_us(l->source->env) + throttle_ms * 1000;
	return ERR_OK;
}

static void on_response(struct peer_call *c, enum err e, struct reader *r)
{
	struct source_pending *p = CONTAINER_OF(c, struct source_pending, peer_call);
	struct source_link *l = p->link;
	void *response;

	if (e && !peer_is_up(l->peer)) /* on_down follows */
		return;
	if (e) {
		(void)snprintf(p->why, sizeof(p->why), "a request to the source is too large");
		fail_call(p, e);
	} else if ((e = take_response(p, r, &response))) {
		memcpy(l->why, p->why, sizeof(l->why));
		fail_link(l, e);
	} else {
		l->pause_ms = 0;
		l->why[0] = '\0';
		log_recovery(l);
		finish_call(p, ERR_OK, response);
	}
}

static void send_call(struct source_pending *p)
{
	struct source_call *call = p->call;
	struct version_range wanted = { call->version_min, call->version_max };
	struct text why = begin_sentence(p->link, p->why);
	struct metadata_request metadata;
	const void *request;

	if (call->key == API_METADATA) /* older versions always create the topics */
		wanted.min = (int16_t)i32_max(wanted.min, 4);
	call->version = setup_choose_version(&p->link->session, call->key, wanted);
	if (call->version < 0) {
		setup_explain_no_version(call->key, &why);
		fail_call(p, ERR_UNSUPPORTED);
		timer_after_ms(p->link->source->env, &p->timer, PAUSE_MIN_MS);
		return;
	}
	request = call->build(call, call->version);
	if (call->key == API_METADATA) {
		metadata = *(const struct metadata_request *)request;
		metadata.allow_auto_topic_creation = false;
		request = &metadata;
	}
	list_remove(&p->node);
	list_push_back(&p->link->sent, &p->node);
	/* The time spent waiting for the connection is not the connection's fault. */
	timer_after_ms(p->link->source->env, &p->timer, call->timeout_ms);
	peer_send(p->link->peer, &p->peer_call, call->key, call->version, request);
}

static bool has_moved(const struct source_link *l)
{
	const struct peer_addr *now = routes_find_broker(&l->source->routes, l->broker);

	return now && !routes_is_same_address(now, &l->address);
}

/* Does the next thing that the waiting calls need. */
static void advance_link(void *link)
{
	struct source_link *l = link;
	struct env *env = l->source->env;
	int64_t now_us = env_mono_us(env), until_us;

	if (list_empty(&l->waiting))
		return;
	if (has_moved(l) && list_empty(&l->sent)) {
		close_link(l);
		l->paused_until_us = 0;
	}
	until_us = l->peer ? l->throttled_until_us : l->paused_until_us;
	if (setup_is_expiring(&l->session, now_us))
		until_us = i64_max(until_us, l->session.renewable_at_us);
	if (now_us < until_us) {
		env->ops->timer_set(env, &l->wake, until_us);
	} else if (!l->peer) {
		connect_link(l);
	} else if (l->is_ready && setup_is_expiring(&l->session, now_us)) {
		begin_setup(l, SETUP_SASL);
	} else if (l->is_ready) {
		LIST_FOR (p, &l->waiting, struct source_pending, node)
			send_call(p);
	}
}

static void on_call_timer(void *arg)
{
	struct source_pending *p = arg;
	struct source_link *l = p->link;
	struct env *env = l->source->env;
	bool is_sent = p->peer_call.remote != NULL;
	int64_t active_us =
		i64_max(l->throttled_until_us, is_sent ? peer_get_heard_us(l->peer) : 0);
	int64_t deadline_us = active_us + p->call->timeout_ms * 1000;
	struct text why;

	if (p->failure) {
		finish_call(p, p->failure, NULL);
	} else if (active_us > 0 && env_mono_us(env) < deadline_us) {
		env->ops->timer_set(env, &p->timer, deadline_us);
	} else if (is_sent) {
		why = begin_sentence(l, l->why);
		text_printf(&why,
			    "did not answer %s within %lld ms: check its load and the network",
			    api_find(p->call->key)->name, (long long)p->call->timeout_ms);
		fail_link(l, ERR_TIMEOUT);
	} else {
		why = begin_sentence(l, p->why);
		explain_unreachable(l, ERR_TIMEOUT, &why);
		if (l->why[0])
			memcpy(p->why, l->why, sizeof(p->why));
		finish_call(p, ERR_TIMEOUT, NULL);
	}
}

static struct source_link *get_link(struct source *s, int32_t broker, int lane)
{
	uint64_t key = (uint64_t)(uint32_t)broker * SOURCE_LANES + (uint64_t)lane;
	struct source_link *l = map_find(&s->links, key);

	if (l)
		return l;
	l = mem_alloc(sizeof(*l));
	l->source = s;
	l->broker = broker;
	l->setup_call.done = on_setup_response;
	list_init(&l->waiting);
	list_init(&l->sent);
	list_init(&l->failed);
	timer_init(&l->wake, advance_link, l);
	timer_init(&l->setup_deadline, on_setup_deadline, l);
	map_put(&s->links, key, l);
	return l;
}

void source_send(struct source *s, struct source_call *call)
{
	struct source_pending *p = mem_alloc(sizeof(*p));

	ASSERT(!call->pending && call->timeout_ms > 0);
	ASSERT(call->lane >= 0 && call->lane < SOURCE_LANES);
	call->pending = p;
	p->call = call;
	p->link = get_link(s, call->broker, call->lane);
	p->peer_call.done = on_response;
	timer_init(&p->timer, on_call_timer, p);
	list_push_back(&p->link->waiting, &p->node);
	if (s->flaw) {
		(void)snprintf(p->why, sizeof(p->why), "the mirror's source cannot be used: %s",
			       s->flaw);
		fail_call(p, ERR_INVALID);
		timer_after_ms(s->env, &p->timer, i64_min(PAUSE_REFUSED_MS, call->timeout_ms));
		return;
	}
	timer_after_ms(s->env, &p->timer, call->timeout_ms);
	advance_link(p->link);
}

void source_free_links(struct source *s)
{
	MAP_FOR (slot, &s->links) {
		struct source_link *l = slot->value;
		struct list *lists[] = { &l->waiting, &l->sent, &l->failed };

		for (size_t i = 0; i < ARRAY_LEN(lists); i++)
			LIST_FOR (p, lists[i], struct source_pending, node)
				free_pending(p);
		close_link(l);
		timer_clear(s->env, &l->wake);
		mem_free(l);
	}
}
