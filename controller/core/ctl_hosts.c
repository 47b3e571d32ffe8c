/* ctl_hosts.c - admits and removes the hosts of `weir node`, and keeps their join tokens. */
#include "common/crypto/crypto.h"
#include "common/meta/security/hosts.h"
#include "controller/core/decide.h"

#define HOSTS_MAX 4000
#define TOKENS_MAX 1000
#define ID_BYTES_MAX 64
#define ISSUER_BYTES_MAX 2048
#define CONTROLLERS_DEFAULT 5 /* three voters and two spares */
#define CONTROLLERS_MAX 7
/* For so long after its expiry, a token gets a more exact error than an unknown one. */
#define TOKEN_KEPT_MS (INT64_C(7) * 86400000)
#define NEW_TOKEN "; run `weir node token create` on a host of the cluster"

static Weir__HostRecord *copy_host(struct ctl_result *r, const Weir__HostRecord *from)
{
	Weir__HostRecord *h = arena_must(r->arena, sizeof(*h));

	*h = *from;
	h->base = (ProtobufCMessage){ .descriptor = from->base.descriptor };
	h->name = zdup(r, str_of(from->name));
	h->client_name = zdup(r, str_of(from->client_name));
	h->issuer = zdup(r, str_of(from->issuer));
	h->key_id = zdup(r, str_of(from->key_id));
	return h;
}

static Weir__HostRecord *emit_host(struct ctl_result *r, const Weir__HostRecord *from)
{
	Weir__HostRecord *h = copy_host(r, from);

	emit(r, WEIR__METADATA_RECORD__BODY_HOST)->host = h;
	return h;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static Weir__JoinTokenRecord *emit_token(struct ctl_result *r, const Weir__JoinTokenRecord *from)
{
	Weir__JoinTokenRecord *t = arena_must(r->arena, sizeof(*t));

	*t = (Weir__JoinTokenRecord)WEIR__JOIN_TOKEN_RECORD__INIT;
	t->id = zdup(r, str_of(from->id));
	t->hash = bytes_dup(r, from->hash);
	t->expires_ms = from->expires_ms;
	emit(r, WEIR__METADATA_RECORD__BODY_JOIN_TOKEN)->join_token = t;
	return t;
}

static bool is_token_live(const struct ctl_result *r, const Weir__JoinTokenRecord *t)
{
	return !t->revoked && t->expires_ms > r->cmd->wall_ms;
}

static void add_token(struct ctl_result *r, const Weir__JoinTokenRecord *token)
{
	const struct meta_rows *all = r->ctl->image->join_tokens;
	bool is_full = meta_rows_n(all) >= TOKENS_MAX;

	if (token->hash.len != JOIN_HASH_BYTES || strlen(token->id) > ID_BYTES_MAX) {
		refuse(r, KERR_INVALID_REQUEST, "the token is malformed");
		return;
	}
	if (join_tokens_find(all, token->id))
		return;
	for (int32_t i = 0; i < meta_rows_n(all); i++) {
		const Weir__JoinTokenRecord *t = join_tokens_get(all, i);

		if (t->expires_ms < r->cmd->wall_ms - TOKEN_KEPT_MS ||
		    (is_full && !is_token_live(r, t))) {
			Weir__JoinTokenRecord *removal = emit_token(r, t);

			removal->has_removed = removal->removed = true;
		}
	}
	if (is_full && r->n_records == 0)
		refuse(r, KERR_POLICY_VIOLATION,
		       "the cluster has %d valid join tokens, which is the limit; revoke some",
		       TOKENS_MAX);
	else
		(void)emit_token(r, token);
}

static void revoke_token(struct ctl_result *r, const char *id)
{
	const Weir__JoinTokenRecord *t = join_tokens_find(r->ctl->image->join_tokens, id);

	if (!t)
		refuse(r, KERR_RESOURCE_NOT_FOUND,
		       "there is no such token; see `weir node token list`");
	else if (!t->revoked)
		emit_token(r, t)->revoked = zdup(r, STR("by an administrator"));
}

/* Only the holder of the secret learns the token's state. */
static bool authenticate_join(struct ctl_result *r, const Weir__JoinCredential *c)
{
	const Weir__JoinTokenRecord *t = join_tokens_find(r->ctl->image->join_tokens, c->id);
	enum kerr code = KERR_CLUSTER_AUTHORIZATION_FAILED;
	uint8_t hash[JOIN_HASH_BYTES];

	hash_of(HASH_SHA256, str_of(c->secret), hash);
	if (!t || t->hash.len != sizeof(hash) || !same_secret(hash, t->hash.data, sizeof(hash)))
		refuse(r, code, "the token is wrong, or expired long ago" NEW_TOKEN);
	else if (t->revoked)
		refuse(r, code, "the token was revoked %s" NEW_TOKEN, t->revoked);
	else if (!is_token_live(r, t))
		refuse(r, code, "the token has expired" NEW_TOKEN);
	return r->status.code == KERR_NONE;
}

/* ---- hosts ----------------------------------------------------------------------------------- */

static bool is_voter(const struct image *im, int32_t id)
{
	for (int32_t i = 0; i < im->n_voters; i++)
		if (im->voters[i].id == id)
			return true;
	return false;
}

/* The host may know any token, and could join again with it. */
static void emit_removal(struct ctl_result *r, const Weir__HostRecord *host, const char *kept_token)
{
	const struct meta_rows *tokens = r->ctl->image->join_tokens;
	Weir__HostRecord *h = emit_host(r, host);

	h->has_left = true;
	h->issuer[0] = '\0';
	for (int32_t i = 0; i < meta_rows_n(tokens); i++) {
		const Weir__JoinTokenRecord *t = join_tokens_get(tokens, i);

		if (is_token_live(r, t) && (!kept_token || strcmp(t->id, kept_token) != 0))
			emit_token(r, t)->revoked = zprintf(r, "when %s left", h->name);
	}
}

static void remove_host(struct ctl_result *r, int32_t number)
{
	const Weir__HostRecord *h = hosts_get(r->ctl->image->hosts, number);

	if (!h)
		refuse(r, KERR_RESOURCE_NOT_FOUND, "there is no such host");
	else if (!h->has_left && is_voter(r->ctl->image, h->controller))
		refuse(r, KERR_POLICY_VIOLATION,
		       "controller %d of %s still votes; run the command again", h->controller,
		       h->name);
	else if (!h->has_left)
		emit_removal(r, h, NULL);
}

static void take_report(struct ctl_result *r, const Weir__HostReport *m)
{
	const Weir__HostRecord *old = hosts_get(r->ctl->image->hosts, m->number);
	Weir__HostRecord *h;

	if (!old || old->has_left ||
	    (old->applied == m->generation && (old->has_voted || !m->has_voted)))
		return;
	h = emit_host(r, old);
	h->applied = m->generation;
	h->has_voted |= m->has_voted;
}

static bool check_host(struct ctl_result *r, const Weir__HostRecord *h)
{
	if (!host_is_valid_name(h->name) || !host_is_valid_name(h->client_name) || h->port < 1 ||
	    h->port > UINT16_MAX - HOST_PORTS || (h->broker < 0 && h->controller < 0) ||
	    strlen(h->issuer) > ISSUER_BYTES_MAX || strlen(h->key_id) > ID_BYTES_MAX) {
		refuse(r, KERR_INVALID_REQUEST, "the host has an invalid name, port, role or key");
		return false;
	}
	return !refuse_too_many(r, (size_t)meta_rows_n(r->ctl->image->hosts) + 1, HOSTS_MAX,
				"hosts");
}

static Weir__HostRecord *emit_new_host(struct ctl_result *r, const Weir__HostRecord *from)
{
	int32_t generation = hosts_count_generation(view(r)->hosts) + 1;
	Weir__HostRecord *h = emit_host(r, from);

	h->number = meta_rows_n(r->ctl->image->hosts) + 1;
	h->joined = generation;
	h->applied = 0;
	h->has_left = h->has_voted = false;
	return h;
}

/* Other nodes may run a release that cannot read host records. */
static void add_first_host(struct ctl_result *r, const Weir__HostRecord *host)
{
	const struct image *im = r->ctl->image;
	const Weir__HostRecord *first = hosts_get(im->hosts, 1);

	if (first && strcmp(first->key_id, host->key_id) == 0)
		return;
	if (first || im->n_voters > 1 || im->n_brokers > 1)
		refuse(r, KERR_POLICY_VIOLATION, "the cluster has other hosts already");
	else if (check_host(r, host))
		(void)emit_new_host(r, host);
}

static bool is_id_used(const struct image *im, int32_t id)
{
	HOSTS_FOR (h, im->hosts)
		if (h->broker == id || h->controller == id)
			return true;
	return image_broker(im, id) || is_voter(im, id);
}

static int32_t choose_id(const struct image *im, int32_t id, int32_t taken)
{
	while (id == taken || is_id_used(im, id))
		id++;
	return id;
}

/* A partition without a leader may have its newest records only on that broker. */
static bool check_loss(struct ctl_result *r, const Weir__HostRecord *old)
{
	const struct image *im = r->ctl->image;

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);

			if (p->leader >= 0 || !image_ids_has(&p->replicas, old->broker))
				continue;
			refuse(r, KERR_POLICY_VIOLATION,
			       "%.*s-%d has no leader, so %s may have the only copy of its "
			       "records; "
			       "start the hosts that are down, or add --accept-loss",
			       (int)t->name.n, t->name.at, k, old->name);
			return false;
		}
	}
	return true;
}

static bool check_replacement(struct ctl_result *r, const Weir__JoinHost *m,
			      const Weir__HostRecord *old)
{
	const struct image_broker *broker = old ? image_broker(r->ctl->image, old->broker) : NULL;

	if (!old) {
		refuse(r, KERR_RESOURCE_NOT_FOUND, "there is no host %.253s; see `weir node list`",
		       m->replaces);
		return false;
	}
	HOSTS_FOR (h, r->ctl->image->hosts)
		if (h->number > old->number && h->broker >= 0 && h->broker == old->broker) {
			refuse(r, KERR_POLICY_VIOLATION, "%s has replaced %s already", h->name,
			       old->name);
			return false;
		}
	if (r->cmd->hosts.is_replaced_up)
		refuse(r, KERR_POLICY_VIOLATION,
		       "%s is running; join without --replace, then run `weir node leave` there. "
		       "If "
		       "one of its nodes has failed for good, stop the other, and replace it",
		       old->name);
	else if (r->cmd->hosts.is_replaced_needed)
		refuse(r, KERR_POLICY_VIOLATION,
		       "without %s the controllers would have no majority; start the voters that "
		       "are "
		       "down first",
		       old->name);
	else if (broker && broker->is_held)
		refuse(r, KERR_POLICY_VIOLATION,
		       "an operator has fenced broker %d, so its replacement could not serve; make "
		       "sure that %s is stopped, and run `weir brokers unfence %d`",
		       old->broker, old->name, old->broker);
	else if (old->broker >= 0 && m->host->broker < 0)
		refuse(r, KERR_POLICY_VIOLATION,
		       "%s has a broker, so its replacement needs one too", old->name);
	return r->status.code == KERR_NONE && (m->accept_loss || check_loss(r, old));
}

static Weir__HostRecord *resume_join(struct ctl_result *r, const Weir__JoinHost *m,
				     const Weir__HostRecord *h)
{
	const Weir__HostRecord *wanted = m->host;
	bool has_replaced = false;

	HOSTS_FOR (old, r->ctl->image->hosts)
		has_replaced |= m->replaces && host_was_replaced(old, m->replaces, h->broker);
	if (h->has_left)
		refuse(r, KERR_POLICY_VIOLATION,
		       "this host was removed from the cluster; run `weir node reset` first");
	else if (strcmp(h->name, wanted->name) != 0 || h->port != wanted->port ||
		 strcmp(h->client_name, wanted->client_name) != 0 ||
		 (h->broker < 0) != (wanted->broker < 0) ||
		 (h->controller >= 0 && wanted->controller < 0))
		refuse(r, KERR_POLICY_VIOLATION,
		       "this host began to join with other names, ports or roles; repeat those, or "
		       "run `weir node leave %s` on another host and `weir node reset` here",
		       h->name);
	else if (m->replaces && !has_replaced)
		refuse(r, KERR_POLICY_VIOLATION,
		       "this host began to join without replacing %.253s; finish without "
		       "--replace, or "
		       "run `weir node leave %s` on another host and `weir node reset` here",
		       m->replaces, h->name);
	return copy_host(r, h);
}

/* Returns how many other hosts have a controller; -1 after a refusal. */
static int32_t check_other_hosts(struct ctl_result *r, const Weir__JoinHost *m,
				 const Weir__HostRecord *replaced)
{
	int32_t n_controllers = 0;

	HOSTS_FOR (h, r->ctl->image->hosts) {
		if (h->has_left || h == replaced)
			continue;
		n_controllers += h->controller >= 0;
		if (strcmp(h->name, m->host->name) == 0)
			refuse(r, KERR_POLICY_VIOLATION,
			       "the cluster has a host %s already; choose another --name, or add "
			       "--replace %s if that host is dead",
			       h->name, h->name);
		else if (h->broker >= 0 && m->host->broker >= 0 && h->port == m->host->port &&
			 strcmp(h->client_name, m->host->client_name) == 0)
			refuse(r, KERR_POLICY_VIOLATION,
			       "%s advertises %s already; clients need an address for each broker",
			       h->name, h->client_name);
	}
	if (m->host->controller >= 0 && !m->is_controller_optional &&
	    n_controllers >= CONTROLLERS_MAX)
		refuse(r, KERR_POLICY_VIOLATION,
		       "the cluster has %d controllers, which is the limit; use --roles broker",
		       n_controllers);
	return r->status.code == KERR_NONE ? n_controllers : -1;
}

/* A `weir node leave` that did not finish has left the mark. */
static void end_drain(struct ctl_result *r, const struct image_broker *b)
{
	Weir__BrokerChangeRecord *m;

	if (!b || !b->is_drained)
		return;
	m = emit_broker_change(r, b, "its host was replaced");
	m->has_drained = true;
	m->drained = false;
}

/* A replacement takes over the broker's id, and with it the replicas.  Its controller gets a new
 * id, because the old one remains a voter until an agent removes it. */
static Weir__HostRecord *join_host(struct ctl_result *r, const Weir__JoinHost *m)
{
	const struct image *im = r->ctl->image;
	const Weir__HostRecord *old = m->replaces ? hosts_find(im->hosts, m->replaces) : NULL;
	Weir__HostRecord host = *m->host;
	int32_t n_controllers;

	if (!authenticate_join(r, m->token) || !check_host(r, &host))
		return NULL;
	HOSTS_FOR (h, im->hosts)
		if (strcmp(h->key_id, host.key_id) == 0)
			return resume_join(r, m, h);
	if (m->replaces && !check_replacement(r, m, old))
		return NULL;
	n_controllers = check_other_hosts(r, m, old);
	if (n_controllers < 0)
		return NULL;
	if (m->is_controller_optional && n_controllers >= CONTROLLERS_DEFAULT)
		host.controller = -1;
	if (old && old->broker >= 0)
		host.broker = old->broker;
	else if (host.broker >= 0)
		host.broker = choose_id(im, HOST_FIRST_BROKER, -1);
	if (host.controller >= 0)
		host.controller = choose_id(im, HOST_FIRST_CONTROLLER, host.broker);
	if (old && !old->has_left)
		emit_removal(r, old, m->token->id);
	if (old)
		end_drain(r, image_broker(im, old->broker));
	return emit_new_host(r, &host);
}

void decide_alter_hosts(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterHosts *m = cmd->hosts.m;

	if (m->action_case != WEIR__ALTER_HOSTS__ACTION_ADD_FIRST && !r->ctl->image->hosts) {
		refuse(r, KERR_POLICY_VIOLATION,
		       "this cluster was not created by `weir node init`");
		return;
	}
	switch ((int)m->action_case) {
	case WEIR__ALTER_HOSTS__ACTION_ADD_FIRST: add_first_host(r, m->add_first); break;
	case WEIR__ALTER_HOSTS__ACTION_REPORT: take_report(r, m->report); break;
	case WEIR__ALTER_HOSTS__ACTION_REMOVE: remove_host(r, m->remove); break;
	case WEIR__ALTER_HOSTS__ACTION_ADD_TOKEN: add_token(r, m->add_token); break;
	case WEIR__ALTER_HOSTS__ACTION_REVOKE_TOKEN: revoke_token(r, m->revoke_token); break;
	case WEIR__ALTER_HOSTS__ACTION_JOIN:
		r->reply.host = join_host(r, m->join);
		if (r->status.code == KERR_NONE)
			r->reply.body_case = WEIR__RESPONSE__BODY_HOST;
		break;
	default: refuse(r, KERR_INVALID_REQUEST, "this controller does not know the action");
	}
}
