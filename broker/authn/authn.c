/* authn.c - see authn.h.  sasl_server.h, oauth_check.h and sasl_provider.h verify credentials. */
#include "broker/authn/authn.h"

#include "broker/authn/kerberos_listener.h"
#include "broker/authn/oauth_check.h"
#include "broker/authn/core/sasl_server.h"
#include "broker/client/request_audit.h"
#include "common/base/log.h"
#include "kafka/apis.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

#define AUTHN_MS_MAX 30000     /* from the connection to the end of the login */
#define AUTHN_PENDING_MAX 4096 /* under way on a shard: of more the oldest go */
#define AGAIN_MS_MIN 1000      /* between two logins of a connection */

enum authn_state { AUTHN_ASKED, AUTHN_CHOSEN, AUTHN_DONE, AUTHN_FAILED };
struct authn {
	struct client *client;
	const struct sasl_conf *conf;
	enum authn_state state;
	bool is_bare, is_again, is_peer, is_stored;
	bool has_failed; /* the reason is in the log; a rejected token's final message may be due */
	struct arena arena; /* of the tokens; empty when it is done */
	struct sasl_server in;
	struct sasl_exchange *kerberos; /* during GSSAPI */
	struct list node;               /* clients->logins, while it is not done */
	struct timer deadline;
	int64_t user_created_ms;    /* with is_stored */
	int64_t begun_ms, ends_ms;  /* of the session; 0: it has no end */
	int64_t token_ms;           /* that a token has left; 0: there is none */
	char delegation[UUID_TEXT]; /* of a caller who is_delegated: the id of his token */
	int64_t delegation_ends_ms; /* as it was at the login, by the wall clock */
};

static void on_deadline(void *arg);

/* ---- a connection ---------------------------------------------------------------------------- */

/* Whoever holds connections open without a login must not keep others out. */
static void make_room(struct clients *a)
{
	struct authn *oldest = LIST_FIRST(&a->authenticating, struct authn, node);

	if (a->n_authenticating < AUTHN_PENDING_MAX || !oldest)
		return;
	log_warn("client", "too many unauthenticated connections, closing the oldest",
		 F_I64("connections", a->n_authenticating),
		 F_STR("address", oldest->client->caller->who.host));
	client_close(oldest->client);
}

struct authn *authn_new(struct client *c)
{
	const struct sasl_conf *conf = &c->home->shard->broker->conf->listener[c->listener].sasl;
	struct authn *l;

	if (!conf->is_on)
		return NULL;
	make_room(c->home);
	l = mem_alloc(sizeof(*l));
	l->client = c;
	l->conf = conf;
	arena_init(&l->arena, SASL_SERVER_ARENA_BYTES);
	list_push_back(&c->home->authenticating, &l->node);
	c->home->n_authenticating++;
	timer_init(&l->deadline, on_deadline, l);
	timer_after_ms(c->home->shard->env, &l->deadline, AUTHN_MS_MAX);
	return l;
}

/* It is no stranger any more, or gone. */
static void settle(struct authn *l)
{
	if (list_empty(&l->node))
		return;
	list_remove(&l->node);
	l->client->home->n_authenticating--;
	timer_clear(l->client->home->shard->env, &l->deadline);
}

static void end_kerberos(struct authn *l)
{
	if (l->kerberos)
		l->kerberos->ops->end(l->kerberos);
	l->kerberos = NULL;
}

void authn_free(struct authn *l)
{
	if (!l)
		return;
	settle(l);
	end_kerberos(l);
	arena_fini(&l->arena);
	mem_free(l);
}

static void on_deadline(void *arg)
{
	struct authn *l = arg;

	if (!l->has_failed)
		log_warn("client", "a client did not authenticate in time, connection closed",
			 F_STR("address", l->client->caller->who.host),
			 F_I64("after_ms", AUTHN_MS_MAX));
	client_close(l->client);
}

uint32_t authn_frame_max(const struct client *c)
{
	const struct authn *l = c->authn;

	return (uint32_t)(l && l->state != AUTHN_DONE
				  ? l->conf->by[0].frame_bytes
				  : c->home->shard->broker->conf->request_bytes_max);
}

bool authn_has_principal(const struct authn *l)
{
	return l->state == AUTHN_DONE || l->is_again;
}

bool authn_is_peer(const struct authn *l)
{
	return l->state == AUTHN_DONE && l->is_peer;
}

/* ---- users who are removed ------------------------------------------------------------------- */

#define USER_TYPE "User:"

/* A broker that was behind may see a removal and a new user of that name as one change. */
static bool is_user_removed(const struct image *im, struct str name, int64_t created_ms)
{
	int64_t now_created_ms = users_get_created_ms(im->users, name);

	return !users_has(im->users, name) || (now_created_ms != 0 && now_created_ms != created_ms);
}

/* While it moves between shards nobody looks, so it is looked at when it arrives, too. */
bool authn_is_over(const struct client *c)
{
	const struct image *im = c->home->shard->image;
	const struct authn *l = c->authn;
	const Weir__DelegationRecord *d;

	if (!im || !l || l->state != AUTHN_DONE)
		return false;
	if (!c->caller->is_delegated)
		return l->is_stored &&
		       is_user_removed(im, caller_user(c->caller), l->user_created_ms);
	d = delegation_find(im->delegations, str_of(l->delegation));
	return !d || d->expires_ms < l->delegation_ends_ms;
}

void authn_review(struct shard *s)
{
	LIST_FOR (c, &s->clients->all, struct client, node) {
		if (!authn_is_over(c))
			continue;
		log_info("client",
			 c->caller->is_delegated ? "a delegation token was removed or its lifetime "
						   "shortened, connection closed"
						 : "a user was removed, connection closed",
			 F_STR("principal", c->caller->who.principal),
			 F_STR("address", c->caller->who.host));
		client_end(c); /* it may be he who asked for that */
	}
}

/* ---- what may be asked ----------------------------------------------------------------------- */

static const char *out_of_turn(const struct authn *l, int16_t key, int64_t now_ms)
{
	if (key == API_SASL_HANDSHAKE)
		return NULL;
	if (l->state == AUTHN_DONE)
		return l->ends_ms == 0 || now_ms < l->ends_ms
			       ? NULL
			       : "a SASL session expired and the client did not re-authenticate, "
				 "connection closed: its library may be too old for "
				 "connections.max.reauth.ms";
	return key == API_API_VERSIONS || key == API_SASL_AUTHENTICATE
		       ? NULL
		       : "a client sent a request without authenticating, connection closed: it "
			 "needs security.protocol=SASL_PLAINTEXT or SASL_SSL, to match the "
			 "listener";
}

bool authn_admits(struct req *q)
{
	const struct client *c = q->client;
	const struct kafka_api *wire = api_find(q->head.api_key);
	const char *why =
		c->authn ? out_of_turn(c->authn, q->head.api_key, env_mono_ms(q->shard->env))
			 : NULL;

	if (why && !c->authn->has_failed)
		log_warn("client", why, F_STR("client_id", q->head.client_id),
			 F_STR("address", q->caller->who.host),
			 F_STR("principal", q->caller->who.principal),
			 F_Z("api", wire ? wire->name : "unknown"));
	if (why && !c->authn->has_failed)
		request_audit_record_login(q, STR("SASL"), STR(""), why);
	return !why;
}

/* ---- tokens without headers ------------------------------------------------------------------ */

bool authn_is_bare(const struct authn *l)
{
	return l && l->state == AUTHN_CHOSEN && l->is_bare;
}

enum err authn_read_bare(struct req *q)
{
	struct sasl_authenticate_request *in;

	q->answer = ANSWER_BARE;
	q->head = (struct request_header){ .api_key = API_SASL_AUTHENTICATE };
	q->api = q->client->home->table->row(API_SASL_AUTHENTICATE);
	q->wire = api_find(API_SASL_AUTHENTICATE);
	in = q->in = schema_new(q->wire->request, &q->arena, 1);
	q->out = schema_new(q->wire->response, &q->arena, 1);
	in->auth_bytes = (struct str){ (const char *)q->frame->at, q->frame->len };
	return ERR_OK;
}

void authn_reply_bare(struct req *q)
{
	const struct sasl_authenticate_response *out = q->out;
	struct env *env = q->shard->env;
	struct buf *b = buf_new(env->bufs, out->auth_bytes.n);

	if (out->auth_bytes.n > 0)
		memcpy(b->at, out->auth_bytes.at, out->auth_bytes.n);
	b->len = (uint32_t)out->auth_bytes.n;
	env->peers->send(q->client->conn, &(struct span){ .buf = b, .n = b->len }, 1);
}

/* ---- refusals -------------------------------------------------------------------------------- */

struct refusal {
	struct timer timer;
	struct req *q;
};

static void answer_late(void *arg)
{
	struct refusal *r = arg;

	req_done(r->q);
}

/* Of a client that is gone nobody waits for an answer. */
static void hurry_refusal(struct req *q)
{
	struct refusal *r = q->work;

	if (q->client) {
		q->hurry = hurry_refusal;
		return;
	}
	timer_clear(q->shard->env, &r->timer);
	req_done(q);
}

/* Logs and counts a failed authentication, once. */
static void record_failure(struct req *q, const char *why)
{
	struct authn *l = q->client->authn;

	if (l->has_failed)
		return;
	l->has_failed = true;
	log_warn("client", "authentication failed", F_STR("user", l->in.user),
		 F_STR("address", q->caller->who.host),
		 F_STR("mechanism", sasl_name(l->in.mechanism)), F_Z("why", why),
		 F_STR("client_id", q->head.client_id));
	metric_add(&q->shard->counts.authn_failures, 1);
	request_audit_record_login(q, sasl_name(l->in.mechanism), l->in.user, why ? why : "");
}

/* The client is told nothing that it did not know; the log has who, from where, why. */
static enum api_ret refuse(struct req *q, const char *why)
{
	struct sasl_authenticate_response *out = q->out;
	struct authn *l = q->client->authn;
	struct refusal *r = q->work = ARENA_NEW(q, struct refusal, 1);
	struct str mechanism = sasl_name(l->in.mechanism);

	record_failure(q, why);
	out->error_code = KERR_SASL_AUTHENTICATION_FAILED;
	out->error_message = arena_printf(&q->arena,
					  "Authentication failed: invalid credentials with SASL "
					  "mechanism %.*s",
					  (int)mechanism.n, mechanism.at);
	if (q->answer == ANSWER_BARE)
		q->answer = ANSWER_BY_CLOSING;
	l->state = AUTHN_FAILED;
	if (q->client->state < CLIENT_ENDING)
		client_turn(q->client, CLIENT_ENDING);
	r->q = q;
	q->hurry = hurry_refusal;
	q->timing.idle_max_us = INT64_MAX;
	timer_init(&r->timer, answer_late, r);
	timer_after_ms(q->shard->env, &r->timer, l->conf->by[l->in.mechanism].refusal_ms);
	return API_WAIT;
}

/* ---- the handshake --------------------------------------------------------------------------- */

static void list_mechanisms(struct req *q, const struct authn *l,
			    struct sasl_handshake_response *out)
{
	out->mechanisms = ARENA_NEW(q, struct str, SASL_MECHANISMS);
	for (int m = 0; l && m < SASL_MECHANISMS; m++)
		if (l->conf->has[m])
			out->mechanisms[out->n_mechanisms++] = sasl_name((enum sasl_mechanism)m);
}

/* Only where brokers come does their user count, and only if it has a password. */
static const struct sasl_peer *peer_of(const struct client *c)
{
	const struct shard *s = c->home->shard;
	const struct sasl_peer *peer = s->env->as_peer;

	if (c->listener != s->broker->conf->inter_broker || !peer)
		return NULL;
	return sasl_uses_password(peer->mechanism) ? peer : NULL;
}

static bool may_begin(const struct authn *l, int64_t now_ms)
{
	return l && (l->state == AUTHN_ASKED || (l->state == AUTHN_DONE && l->ends_ms > 0 &&
						 now_ms - l->begun_ms >= AGAIN_MS_MIN));
}

enum api_ret handle_sasl_handshake(struct req *q)
{
	const struct sasl_handshake_request *in = q->in;
	struct sasl_handshake_response *out = q->out;
	struct authn *l = q->client->authn;
	int64_t now_ms = env_mono_ms(q->shard->env);
	enum sasl_mechanism m;

	list_mechanisms(q, l, out);
	if (!may_begin(l, now_ms)) {
		out->error_code = KERR_ILLEGAL_SASL_STATE;
		return API_DONE;
	}
	if (!sasl_find(in->mechanism, &m) || !l->conf->has[m]) {
		log_warn("client", "a client requested a SASL mechanism that is not enabled",
			 F_STR("mechanism", in->mechanism), F_STR("address", q->caller->who.host),
			 F_STR("client_id", q->head.client_id),
			 F_STR("sasl.enabled.mechanisms", l->conf->by[0].mechanisms));
		request_audit_record_login(q, STR("SASL"), STR(""), "the mechanism is not enabled");
		out->error_code = KERR_UNSUPPORTED_SASL_MECHANISM;
		client_turn(q->client, CLIENT_ENDING);
		return API_DONE;
	}
	l->is_again = l->state == AUTHN_DONE;
	l->is_bare = q->head.api_version == 0;
	l->begun_ms = now_ms;
	l->token_ms = 0;
	l->state = AUTHN_CHOSEN;
	l->in = (struct sasl_server){ .mechanism = m,
				      .jaas = l->conf->by[m].jaas,
				      .peer = peer_of(q->client),
				      .delegation_secret =
					      q->shard->broker->conf->delegation_secret,
				      .arena = &l->arena };
	return API_DONE;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

/* Who came with a token must have a new one when it ends. */
static int64_t session_of(const struct authn *l)
{
	int64_t ms = l->conf->by[l->in.mechanism].session_ms;

	if (l->token_ms == 0 || (ms > 0 && ms < l->token_ms))
		return ms;
	return l->token_ms;
}

static bool is_other_broker(const struct authn *l, const struct broker_conf *conf)
{
	if (l->kerberos)
		return kerberos_listener_is_peer(l->conf->kerberos, l->kerberos->principal,
						 l->in.user, conf->super_users);
	return l->in.peer && str_eq(l->in.user, l->in.peer->user);
}

static enum api_ret accept_user(struct req *q)
{
	struct sasl_authenticate_response *out = q->out;
	struct client *c = q->client;
	struct authn *l = c->authn;
	/* Another broker would only say the same again. */
	bool is_peer = is_other_broker(l, q->shard->broker->conf);
	int64_t session_ms = is_peer ? 0 : session_of(l);
	struct who who = { arena_printf(&q->arena, USER_TYPE "%.*s", (int)l->in.user.n,
					l->in.user.at),
			   c->caller->who.host };
	struct caller *was = c->caller;

	if (l->is_again && !str_eq(who.principal, was->who.principal))
		return refuse(q, "re-authentication cannot change the connection's user");
	if (l->in.is_stored && is_user_removed(q->shard->image, l->in.user, l->in.created_ms))
		return refuse(q, "the user was removed during authentication");
	request_audit_record_login(q, sasl_name(l->in.mechanism), l->in.user, NULL);
	c->caller = caller_new(who);
	c->caller->is_broker = is_peer;
	c->caller->is_delegated = l->in.scram.is_delegated;
	caller_put(was);
	out->session_lifetime_ms = session_ms;
	l->ends_ms = session_ms > 0 ? env_mono_ms(q->shard->env) + session_ms : 0;
	l->state = AUTHN_DONE;
	l->is_peer = is_peer;
	l->is_stored = l->in.is_stored && !is_peer;
	l->user_created_ms = l->in.created_ms;
	l->in = (struct sasl_server){ .mechanism = l->in.mechanism };
	end_kerberos(l);
	arena_reset(&l->arena);
	settle(l);
	client_bind(c);
	metric_add(&q->shard->counts.authn_successes, 1);
	return API_DONE;
}

/* No token makes anybody a broker, whoever owns it. */
static enum api_ret accept_delegate(struct req *q)
{
	struct authn *l = q->client->authn;
	const Weir__DelegationRecord *d = delegation_find(q->shard->image->delegations, l->in.user);
	int64_t now_ms = env_wall_ms(q->shard->env);

	if (!d || d->expires_ms <= now_ms)
		return refuse(q, "the delegation token has expired, or was removed");
	memcpy(l->delegation, d->id, UUID_TEXT);
	l->delegation_ends_ms = d->expires_ms;
	l->token_ms = d->expires_ms - now_ms;
	l->in.user = arena_str(&l->arena, str_of(d->owner));
	l->in.peer = NULL;
	return accept_user(q);
}

/* The request outlives the connection, so what the job reads is the request's. */
struct check {
	struct job job;
	struct req *q;
	struct str password;
	struct scram_keys keys;
	bool is_right;
};

static void check(struct job *j)
{
	struct check *c = CONTAINER_OF(j, struct check, job);

	c->is_right = sasl_server_check(c->password, &c->keys);
}

static void checked(struct job *j)
{
	struct check *c = CONTAINER_OF(j, struct check, job);
	struct req *q = c->q;
	const char *why = q->client ? q->client->authn->in.why : NULL;

	if (!q->client ||
	    (c->is_right ? accept_user(q) : refuse(q, why ? why : SCRAM_WRONG)) == API_DONE)
		req_done(q);
}

static void make_keys(struct job *j)
{
	struct check *c = CONTAINER_OF(j, struct check, job);

	scram_keys_of(&c->keys, c->password);
}

static void keys_made(struct job *j)
{
	struct check *c = CONTAINER_OF(j, struct check, job);

	if (c->q->client) {
		struct sasl_server *in = &c->q->client->authn->in;

		c->keys.salt = in->keys.salt;
		in->scram.keys = c->keys;
	}
	req_done(c->q);
}

static enum api_ret slowly(struct req *q, void (*work)(struct job *), void (*done)(struct job *))
{
	const struct sasl_server *in = &q->client->authn->in;
	struct check *c = ARENA_NEW(q, struct check, 1);

	c->job = (struct job){ .work = work, .done = done };
	c->q = q;
	c->password = arena_str(&q->arena, in->password);
	c->keys = in->keys;
	c->keys.salt = arena_str(&q->arena, in->keys.salt);
	env_submit(q->shard->env, &c->job);
	return API_WAIT;
}

/* ---- tokens of others ------------------------------------------------------------------------ */

/* Reports the rejected token as a JSON error challenge.  The client should then send one final
 * message (RFC 7628, 3.2.3), but many just disconnect: the reason is logged now. */
static void refuse_token(struct req *q, const char *why)
{
	struct sasl_authenticate_response *out = q->out;
	struct authn *l = q->client->authn;

	out->auth_bytes = STR("{\"status\":\"invalid_token\"}");
	l->in.is_challenged = true;
	l->in.why = arena_str(&l->arena, str_of(why)).at; /* it may be in the request's memory */
	record_failure(q, why);
}

struct token_authn {
	struct oauth_check check;
	struct str authzid;
	struct req *q;
};

/* No provider of tokens can name one who is another broker. */
static void token_checked(struct oauth_check *t)
{
	struct token_authn *of = CONTAINER_OF(t, struct token_authn, check);
	struct req *q = of->q;
	enum api_ret done = API_DONE;

	if (t->is_unsure) { /* clients give up after a refusal, and try again after this */
		q->answer = ANSWER_BY_CLOSING;
	} else if (q->client && t->why) {
		refuse_token(q, t->why);
	} else if (q->client) {
		struct authn *l = q->client->authn;

		l->in.user = arena_str(&l->arena, t->is.user);
		l->in.peer = NULL;
		l->token_ms = i64_max(t->is.ends_ms - t->now_ms, 1);
		done = sasl_authzid_fits(of->authzid, l->in.user)
			       ? accept_user(q)
			       : refuse(q, "the authorization id differs from the token's subject");
	}
	oauth_check_end(t);
	if (done == API_DONE)
		req_done(q);
}

static enum api_ret take_token(struct req *q, struct str message)
{
	struct authn *l = q->client->authn;
	struct token_authn *of;
	const char *why;

	if (l->in.is_challenged)
		return refuse(q, l->in.why);
	of = ARENA_NEW(q, struct token_authn, 1);
	of->q = q;
	of->check.conf = &l->conf->by[SASL_BEARER].bearer;
	of->check.done = token_checked;
	if ((why = sasl_read_bearer(message, &of->authzid, &of->check.token))) {
		refuse_token(q, why);
		return API_DONE;
	}
	oauth_check_begin(&of->check, q);
	return API_WAIT;
}

/* ---- Kerberos -------------------------------------------------------------------------------- */

static enum api_ret answer_kerberos(struct req *q)
{
	struct sasl_authenticate_response *out = q->out;
	struct authn *l = q->client->authn;
	const struct kerberos_listener *k = l->conf->kerberos;
	const struct sasl_exchange *x = l->kerberos;
	char user[KERBEROS_NAME_BYTES];
	const char *why;

	l->in.user = x->principal;
	if (x->why.n > 0)
		return refuse(q, x->why.at);
	out->auth_bytes = arena_str(&q->arena, x->out);
	if (!x->is_done)
		return API_DONE;
	if ((why = kerberos_rules_map(k->rules, k->acceptor->realm, x->principal, user)))
		return refuse(q, why);
	l->in.user = arena_str(&l->arena, str_of(user));
	return accept_user(q);
}

static void on_kerberos_step(void *arg)
{
	struct req *q = arg;

	q->hurry = NULL;
	if (answer_kerberos(q) == API_DONE)
		req_done(q);
}

/* When the client is gone, authn_free cancels the step. */
static void hurry_kerberos(struct req *q)
{
	if (q->client)
		q->hurry = hurry_kerberos;
	else
		req_done(q);
}

static enum api_ret take_kerberos_token(struct req *q, struct str token)
{
	struct authn *l = q->client->authn;
	struct sasl_provider *acceptor = l->conf->kerberos->acceptor;

	if (!l->kerberos)
		l->kerberos = acceptor->ops->begin(acceptor, NULL);
	acceptor->ops->submit(l->kerberos, token, q->shard->env, on_kerberos_step, q);
	q->hurry = hurry_kerberos;
	return API_WAIT;
}

/* ---- all mechanisms -------------------------------------------------------------------------- */

enum api_ret handle_sasl_authenticate(struct req *q)
{
	const struct sasl_authenticate_request *in = q->in;
	struct sasl_authenticate_response *out = q->out;
	struct authn *l = q->client->authn;
	enum sasl_server_next next;

	if (!l || l->state != AUTHN_CHOSEN) {
		out->error_code = KERR_ILLEGAL_SASL_STATE;
		if (l && l->state != AUTHN_DONE && q->client->state < CLIENT_ENDING)
			client_turn(q->client, CLIENT_ENDING);
		return API_DONE;
	}
	if (l->in.mechanism == SASL_BEARER)
		return take_token(q, in->auth_bytes);
	if (l->in.mechanism == SASL_GSSAPI)
		return take_kerberos_token(q, in->auth_bytes);
	next = sasl_server_step(&l->in, q->image->users, in->auth_bytes,
				sasl_nonce(&q->arena, &q->shard->env->prng));
	out->auth_bytes = arena_str(&q->arena, l->in.out);
	switch (next) {
	case SASL_SERVER_MORE: return API_DONE;
	case SASL_SERVER_DONE:
		return l->in.scram.is_delegated ? accept_delegate(q) : accept_user(q);
	case SASL_SERVER_REFUSED: return refuse(q, l->in.why);
	case SASL_SERVER_SLOW: return slowly(q, check, checked);
	case SASL_SERVER_KEYS: return slowly(q, make_keys, keys_made);
	}
	UNREACHABLE();
}
