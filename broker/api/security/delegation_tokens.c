/* delegation_tokens.c - the delegation token APIs (38 to 41).  The controller stores tokens; their
 * HMACs are computed and checked here.  The responses have no error message field, so the reason
 * for a rejection is logged. */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "broker/client/authz.h"
#include "common/base/log.h"
#include "common/base/map.h"
#include "kafka/apis.h"
#include "kafka/create_delegation_token.h"
#include "kafka/describe_delegation_token.h"
#include "kafka/expire_delegation_token.h"
#include "kafka/renew_delegation_token.h"

#define WAIT_MS 10000 /* the requests carry no timeout */
#define USER STR("User")

static enum api_ret refuse(struct req *q, int32_t code, struct str why)
{
	log_warn("client", "a delegation token request was rejected",
		 F_STR("principal", q->caller->who.principal),
		 F_STR("address", q->caller->who.host), F_Z("api", q->wire->name),
		 F_STR("why", why));
	(void)schema_refuse(q->wire->response, q->head.api_version, q->out,
			    &(struct refusal){ (int16_t)code, why });
	return API_DONE;
}

/* Who came with a token could otherwise stay for ever, from one token to the next. */
static bool may_ask(struct req *q)
{
	if (q->caller->is_delegated || str_eq(q->caller->who.principal, CALLER_ANONYMOUS))
		(void)refuse(q, KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
			     STR("the client must authenticate with a certificate or SASL, and not "
				 "with a delegation token"));
	else if (q->shard->broker->conf->delegation_secret.n == 0)
		(void)refuse(q, KERR_DELEGATION_TOKEN_AUTH_DISABLED,
			     STR("set delegation.token.secret.key, the same on every broker"));
	else
		return true;
	return false;
}

static struct str hmac_for(struct req *q, const Weir__DelegationRecord *d)
{
	uint8_t *at = ARENA_NEW(q, uint8_t, DELEGATION_HMAC_BYTES);

	delegation_hmac(q->shard->broker->conf->delegation_secret, str_of(d->id), at);
	return (struct str){ (char *)at, DELEGATION_HMAC_BYTES };
}

/* As ACLs name a user who is a resource. */
static struct str owner_of(struct req *q, const Weir__DelegationRecord *d)
{
	return arena_printf(&q->arena, "User:%s", d->owner);
}

/* Who names no period gets the longest. */
static int64_t within(int64_t asked_ms, int64_t max_ms)
{
	return asked_ms > 0 ? i64_min(asked_ms, max_ms) : max_ms;
}

static struct forward *question(struct req *q)
{
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ALTER_DELEGATION, WAIT_MS);
	Weir__AlterDelegation *m = ARENA_NEW(q, Weir__AlterDelegation, 1);

	weir__alter_delegation__init(m);
	m->now_ms = env_wall_ms(q->shard->env);
	m->timeout_ms = f->wait_ms;
	f->request->alter_delegation = m;
	return f;
}

/* NULL: refused, and the reply says so. */
static const Weir__DelegationRecord *decided(struct forward *f)
{
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_DELEGATION);

	if (!r)
		(void)refuse(f->q, f->call.code, f->call.message);
	return r ? r->delegation : NULL;
}

/* ---- a new one ------------------------------------------------------------------------------- */

static void created(struct forward *f)
{
	struct create_delegation_token_response *out = f->q->out;
	const Weir__DelegationRecord *d = decided(f);

	if (!d)
		return;
	out->principal_type = out->token_requester_principal_type = USER;
	out->principal_name = str_of(d->owner);
	out->token_requester_principal_name = str_of(d->requester);
	out->issue_timestamp_ms = d->issued_ms;
	out->expiry_timestamp_ms = d->expires_ms;
	out->max_timestamp_ms = d->max_ms;
	out->token_id = str_of(d->id);
	out->hmac = hmac_for(f->q, d);
}

/* False: one of them is no user. */
static bool take_names(struct req *q, Weir__DelegationRecord *d)
{
	const struct create_delegation_token_request *in = q->in;
	bool has_owner = in->owner_principal_name.n > 0;

	d->requester = forward_z(q, caller_user(q->caller));
	d->owner = has_owner ? forward_z(q, in->owner_principal_name) : d->requester;
	d->renewers = ARENA_NEW(q, char *, in->n_renewers);
	for (int32_t i = 0; i < in->n_renewers; i++) {
		if (!str_eq(in->renewers[i].principal_type, USER))
			return false;
		d->renewers[d->n_renewers++] = forward_z(q, in->renewers[i].principal_name);
	}
	return !has_owner || str_eq(in->owner_principal_type, USER);
}

enum api_ret handle_create_delegation(struct req *q)
{
	const struct create_delegation_token_request *in = q->in;
	struct create_delegation_token_response *out = q->out;
	const struct broker_conf *c = q->shard->broker->conf;
	Weir__DelegationRecord *d = ARENA_NEW(q, Weir__DelegationRecord, 1);
	struct forward *f;

	if (!may_ask(q))
		return API_DONE;
	weir__delegation_record__init(d);
	if (!take_names(q, d))
		return refuse(q, KERR_INVALID_PRINCIPAL_TYPE,
			      STR("owners and renewers are written User:NAME"));
	if (!str_eq(str_of(d->owner), caller_user(q->caller)) &&
	    !authz_authorize(q, ACL_CREATE_TOKENS, ACL_USER, owner_of(q, d))) {
		out->error_code = KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
		return API_DONE;
	}
	f = question(q);
	f->request->alter_delegation->create = d;
	d->id = forward_z(q, STR(""));
	d->issued_ms = f->request->alter_delegation->now_ms;
	d->max_ms = d->issued_ms + within(in->max_lifetime_ms, c->delegation_life_ms);
	d->expires_ms = i64_min(d->issued_ms + c->delegation_renew_ms, d->max_ms);
	return forward_go(f, created);
}

/* ---- another end ----------------------------------------------------------------------------- */

static void changed(struct forward *f)
{
	const Weir__DelegationRecord *d = decided(f);
	int64_t *expires_ms = f->q->work;

	if (d)
		*expires_ms = d->expires_ms;
}

/* after_ms < 0: it goes now.  `told` is the reply's. */
static enum api_ret change(struct req *q, struct str hmac, int64_t after_ms, int64_t *told)
{
	char *id = ARENA_NEW(q, char, UUID_TEXT);
	Weir__AlterDelegation *m;
	struct forward *f;

	*told = -1;
	if (!may_ask(q))
		return API_DONE;
	if (!delegation_id_of(q->shard->broker->conf->delegation_secret, hmac, id))
		return refuse(q, KERR_DELEGATION_TOKEN_NOT_FOUND,
			      STR("the HMAC was not created with this broker's "
				  "delegation.token.secret.key"));
	f = question(q);
	m = f->request->alter_delegation;
	m->id = id;
	m->user = forward_z(q, caller_user(q->caller));
	m->has_expires_ms = after_ms >= 0;
	m->expires_ms = m->now_ms + i64_min(after_ms, INT64_MAX - m->now_ms);
	q->work = told;
	return forward_go(f, changed);
}

enum api_ret handle_renew_delegation(struct req *q)
{
	const struct renew_delegation_token_request *in = q->in;
	struct renew_delegation_token_response *out = q->out;
	int64_t ms = within(in->renew_period_ms, q->shard->broker->conf->delegation_renew_ms);

	return change(q, in->hmac, ms, &out->expiry_timestamp_ms);
}

enum api_ret handle_expire_delegation(struct req *q)
{
	const struct expire_delegation_token_request *in = q->in;
	struct expire_delegation_token_response *out = q->out;

	return change(q, in->hmac, in->expiry_time_period_ms, &out->expiry_timestamp_ms);
}

/* ---- looking --------------------------------------------------------------------------------- */

/* As in Kafka, "owners" are also those who asked for a token or may renew it. */
static bool is_asked_for(const struct strmap *owners, const Weir__DelegationRecord *d)
{
	for (size_t i = 0; i < d->n_renewers; i++)
		if (strmap_find(owners, str_of(d->renewers[i])))
			return true;
	return strmap_find(owners, str_of(d->owner)) || strmap_find(owners, str_of(d->requester));
}

static bool is_shown(struct req *q, const Weir__DelegationRecord *d)
{
	struct str user = caller_user(q->caller);

	return delegation_may_renew(d, user) || str_eq(str_of(d->requester), user) ||
	       authz_allows(q, ACL_DESCRIBE, ACL_TOKEN, str_of(d->id)) ||
	       authz_allows(q, ACL_DESCRIBE_TOKENS, ACL_USER, owner_of(q, d));
}

static void describe(struct req *q, const Weir__DelegationRecord *d,
		     struct describe_delegation_token_response_token *to)
{
	to->principal_type = to->token_requester_principal_type = USER;
	to->principal_name = str_of(d->owner);
	to->token_requester_principal_name = str_of(d->requester);
	to->issue_timestamp = d->issued_ms;
	to->expiry_timestamp = d->expires_ms;
	to->max_timestamp = d->max_ms;
	to->token_id = str_of(d->id);
	to->hmac = hmac_for(q, d);
	to->n_renewers = (int32_t)d->n_renewers;
	to->renewers = schema_new(&describe_delegation_token_response_renewer_schema, &q->arena,
				  to->n_renewers);
	for (int32_t i = 0; i < to->n_renewers; i++) {
		to->renewers[i].principal_type = USER;
		to->renewers[i].principal_name = str_of(d->renewers[i]);
	}
}

enum api_ret handle_describe_delegations(struct req *q)
{
	const struct describe_delegation_token_request *in = q->in;
	struct describe_delegation_token_response *out = q->out;
	const struct meta_rows *t = q->image->delegations;
	int64_t now_ms = env_wall_ms(q->shard->env);
	struct strmap owners;

	if (!may_ask(q))
		return API_DONE;
	strmap_init(&owners, prng_u64(&q->shard->env->prng));
	for (int32_t i = 0; i < in->n_owners; i++)
		if (str_eq(in->owners[i].principal_type, USER) &&
		    !strmap_find(&owners, in->owners[i].principal_name))
			strmap_put(&owners, in->owners[i].principal_name, &in->owners[i]);
	out->tokens = schema_new(&describe_delegation_token_response_token_schema, &q->arena,
				 meta_rows_n(t));
	for (int32_t i = 0; i < meta_rows_n(t); i++) {
		const Weir__DelegationRecord *d = delegation_at(t, i);

		if (d->expires_ms > now_ms && (in->n_owners < 0 || is_asked_for(&owners, d)) &&
		    is_shown(q, d))
			describe(q, d, &out->tokens[out->n_tokens++]);
	}
	strmap_fini(&owners);
	return API_DONE;
}
