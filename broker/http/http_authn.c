/* http_authn.c - see http_authn.h. */
#include "broker/http/http_authn.h"

#include "broker/authn/core/sasl_server.h"
#include "broker/client/request_audit.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/address.h"

#define CHECKING_MAX 8
#define REFUSAL_MS 250 /* what it costs to be wrong */

struct knock {
	struct http_authn *authn;
	struct web_request *visit;
	void (*then)(void *arg, struct web_request *);
	void *arg;
	struct sasl_server in;
	uint8_t digest[HASH_SIZE_MAX];
	bool is_right;
	struct job job;
	struct timer refusal;
};

static bool wants_to_know(const struct broker_conf *c)
{
	for (const struct broker_listener *l = c->listener; l < c->listener + c->n_listeners; l++)
		if (l->sasl.is_on ||
		    (address_has_tls(l->protocol) && l->tls.client_auth != TLS_AUTH_NONE))
			return true;
	return false;
}

bool http_authn_is_open(const struct broker_conf *c)
{
	return !wants_to_know(c) && c->authorizer.n == 0;
}

/* Users who stand in the options: those of the first listener that has any. */
static struct str plain_users(const struct broker_conf *c)
{
	for (const struct broker_listener *l = c->listener; l < c->listener + c->n_listeners; l++)
		if (l->sasl.is_on && l->sasl.has[SASL_PLAIN] && l->sasl.by[SASL_PLAIN].jaas.n > 0)
			return l->sasl.by[SASL_PLAIN].jaas;
	return STR("");
}

static void challenge(struct web_request *v)
{
	http_say(v->ask, 401,
		 "Authenticate with the name and password of one of the cluster's users.");
}

static void accept_user(struct knock *k)
{
	web_request_is(k->visit, k->in.user);
	k->then(k->arg, k->visit);
}

static void refuse_now(void *arg)
{
	struct knock *k = arg;

	k->authn->n_checking--;
	challenge(k->visit);
}

static void forget(struct web_request *v)
{
	timer_clear(v->ask->env, &((struct knock *)v->work)->refusal);
}

static void check(struct job *job)
{
	struct knock *k = CONTAINER_OF(job, struct knock, job);

	k->is_right = sasl_server_check(k->in.password, &k->in.keys);
}

static void checked(struct job *job)
{
	struct knock *k = CONTAINER_OF(job, struct knock, job);
	struct web_request *v = k->visit;
	struct http_authn *d = k->authn;

	if (k->is_right) {
		memcpy(d->known[d->next++ % HTTP_AUTHN_KNOWN_MAX], k->digest, sizeof(d->known[0]));
		d->n_checking--;
		accept_user(k);
		return;
	}
	log_warn("http", "authentication failed", F_STR("user", k->in.user),
		 F_STR("address", v->q->caller->who.host),
		 F_Z("why", k->in.why ? k->in.why : SCRAM_WRONG));
	metric_add(&v->shard->counts.authn_failures, 1);
	request_audit_record_login(v->q, STR("HTTP"), k->in.user,
				   k->in.why ? k->in.why : SCRAM_WRONG);
	v->work = k;
	v->end = forget;
	timer_init(&k->refusal, refuse_now, k);
	timer_after_ms(v->ask->env, &k->refusal, REFUSAL_MS);
}

static bool is_known(struct knock *k)
{
	struct str key = { (const char *)k->in.keys.stored, hash_size(k->in.keys.hash) };
	bool is = false;

	hmac_of(HASH_SHA256, key, k->in.password, k->digest);
	for (int i = 0; i < HTTP_AUTHN_KNOWN_MAX; i++)
		is |= same_secret(k->authn->known[i], k->digest, sizeof(k->authn->known[i]));
	return is;
}

/* When too many are being checked, right passwords are turned away too: else that answer would
 * let somebody guess without waiting. */
static void take_password(struct knock *k)
{
	struct web_request *v = k->visit;
	struct str token = http_plain_token(&v->ask->mem, v->ask->request.authorization);
	enum sasl_server_next next;

	if (k->authn->n_checking >= CHECKING_MAX) {
		http_say(v->ask, 429,
			 "too many passwords are being checked: try again in a moment");
		return;
	}
	k->in = (struct sasl_server){ .mechanism = SASL_PLAIN,
				      .jaas = plain_users(v->shard->broker->conf),
				      .arena = &v->ask->mem };
	next = str_null(token) ? SASL_SERVER_REFUSED
			       : sasl_server_step(&k->in, v->q->image->users, token, STR(""));
	if (next == SASL_SERVER_DONE || (next == SASL_SERVER_SLOW && is_known(k))) {
		accept_user(k);
	} else if (next == SASL_SERVER_SLOW) {
		k->authn->n_checking++;
		k->job = (struct job){ .work = check, .done = checked };
		env_submit(v->ask->env, &k->job);
	} else {
		challenge(v);
	}
}

void http_authn_check(struct http_authn *d, struct web_request *v,
		      void (*then)(void *arg, struct web_request *), void *arg)
{
	const struct broker_conf *c = v->shard->broker->conf;
	struct knock *k = WEB_REQUEST_NEW(v, struct knock);
	struct http_ask *a = v->ask;

	*k = (struct knock){ .authn = d, .visit = v, .then = then, .arg = arg };
	/* As for its clients: where a listener has SASL, a certificate is no login. */
	if (c->http_tls >= 0 && !c->listener[c->http_tls].sasl.is_on)
		k->in.user = a->env->peers->tls->peer_name(a->conn);
	if (!wants_to_know(c))
		then(arg, v);
	else if (!str_null(k->in.user))
		accept_user(k);
	else if (c->http_tls < 0 && !a->is_local)
		http_say(a, 403,
			 "This path requires authentication, and passwords are not accepted "
			 "without TLS: set http.tls.listener.name, or connect to 127.0.0.1. For "
			 "/metrics there is http.metrics.public.");
	else
		take_password(k);
}
