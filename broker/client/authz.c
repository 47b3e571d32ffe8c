/* authz.c - see authz.h. */
#include "broker/client/authz.h"

#include "broker/client/request_audit.h"
#include "common/base/log.h"
#include "kafka/apis.h"

/* Denials of one request that get a log line and a message of their own.  Both repeat the
 * principal, so a million of them could exhaust the request's memory. */
#define EXPLAINED_MAX 1000

static struct authz_ask ask_of(const struct req *q, enum acl_op op, enum acl_type type,
			       struct str name)
{
	return (struct authz_ask){ q->caller->who.principal, q->caller->who.host, op, type, name };
}

struct authz_verdict authz_decide(const struct req *q, const struct authz_ask *ask)
{
	const struct broker_conf *c = q->shard->broker->conf;
	/* Before the first metadata nobody knows what no ACL speaks of. */
	struct authz_rules rules = { c->super_users, c->allow_everyone && q->image };

	return authz_judge(&rules, q->image ? q->image->acls : NULL, ask);
}

/* ---- the way out ----------------------------------------------------------------------------- */

static bool is_plain(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       strchr("._-:/@+,", c);
}

/* One word for a shell, whatever somebody called his topic. */
static void add_word(struct text *t, const char *kind, struct str name)
{
	bool quotes = name.n == 0;

	for (size_t i = 0; i < name.n; i++)
		quotes |= !name.at[i] || !is_plain(name.at[i]);
	text_printf(t, quotes ? " '%s" : " %s", kind);
	for (size_t i = 0; i < name.n; i++)
		if (name.at[i] == '\'')
			text_str(t, STR("'\\''"));
		else
			text_str(t, (struct str){ name.at + i, 1 });
	text_printf(t, quotes ? "'" : "");
}

struct str authz_remedy(struct arena *a, const struct authz_ask *ask)
{
	size_t cap = 4 * (ask->principal.n + ask->name.n) + 128;
	struct str name = str_null(ask->name) ? STR("*") : ask->name;
	struct text t;
	char op[32];
	size_t n = 0;

	for (const char *c = acl_op_name((int)ask->op); *c && n < sizeof(op) - 1; c++)
		op[n++] = *c == '_' ? '-' : (char)(*c | 0x20);
	op[n] = '\0';
	text_init(&t, arena_must(a, cap), cap);
	text_printf(&t, "weir acls allow");
	add_word(&t, "", ask->principal);
	text_printf(&t, " %s", op);
	if (ask->type == ACL_CLUSTER)
		text_printf(&t, " cluster");
	else
		add_word(&t, acl_kind(ask->type), name);
	if (!str_null(ask->name) && name.n > 0 && name.at[name.n - 1] == '*')
		text_printf(&t, " --literal");
	return (struct str){ t.at, t.n };
}

/* ---- asking ---------------------------------------------------------------------------------- */

static void tell(struct req *q, const struct authz_ask *ask, const struct authz_verdict *v)
{
	bool only_tells = q->shard->broker->conf->authz_report_only;

	log_warn("rights", only_tells ? "would be refused" : "refused",
		 F_STR("principal", ask->principal), F_STR("address", ask->host),
		 F_Z("operation", acl_op_name((int)ask->op)),
		 F_Z("resource", acl_type_name((int)ask->type)), F_STR("name", ask->name),
		 F_Z("api", q->wire->name), F_STR("client_id", q->head.client_id),
		 F_Z("why", authz_why_text(v)),
		 v->why == AUTHZ_ACL
			 ? F_Z("see", "weir acls list") /* a denial overrides any grant */
			 : F_STR("allow", authz_remedy(&q->arena, ask)));
}

bool authz_authorize(struct req *q, enum acl_op op, enum acl_type type, struct str name)
{
	struct authz_ask ask = ask_of(q, op, type, name);
	struct authz_verdict v;

	if (!authz_applies(q))
		return true;
	v = authz_decide(q, &ask);
	if (v.is_allowed) {
		request_audit_note_grant(q, &v);
		return true;
	}
	if (++q->n_denied_checks <= EXPLAINED_MAX)
		tell(q, &ask, &v);
	request_audit_record_denial(q, &ask, &v);
	return q->shard->broker->conf->authz_report_only;
}

bool authz_authorize_cluster(struct req *q, enum acl_op op)
{
	return authz_authorize(q, op, ACL_CLUSTER, ACL_THE_CLUSTER);
}

bool authz_allows(const struct req *q, enum acl_op op, enum acl_type type, struct str name)
{
	struct authz_ask ask = ask_of(q, op, type, name);
	struct authz_verdict v;

	if (!authz_applies(q) || q->shard->broker->conf->authz_report_only)
		return true;
	v = authz_decide(q, &ask);
	/* These replace the permissions on the topics, so they decide the request. */
	if (v.is_allowed && type == ACL_CLUSTER &&
	    (op == ACL_CREATE || op == ACL_DELETE || op == ACL_ALTER))
		request_audit_note_grant(q, &v);
	return v.is_allowed;
}

struct refusal authz_refusal(struct req *q, enum acl_op op, enum acl_type type, struct str name)
{
	static const int16_t errors[] = {
		[ACL_TOPIC] = KERR_TOPIC_AUTHORIZATION_FAILED,
		[ACL_GROUP] = KERR_GROUP_AUTHORIZATION_FAILED,
		[ACL_CLUSTER] = KERR_CLUSTER_AUTHORIZATION_FAILED,
		[ACL_TRANSACTIONAL_ID] = KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
		[ACL_TOKEN] = KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
		[ACL_USER] = KERR_CLUSTER_AUTHORIZATION_FAILED,
	};
	struct str who = q->caller->who.principal;
	struct str what = str_null(name) ? STR("that you name by its id") : name;

	if (q->n_denied_checks > EXPLAINED_MAX)
		return (struct refusal){ errors[type], str_of(kerr_text(errors[type])) };
	return (struct refusal){ errors[type],
				 arena_printf(&q->arena, "%.*s may not %s %s %.*s.", (int)who.n,
					      who.at, acl_op_name((int)op),
					      acl_type_name((int)type), (int)what.n, what.at) };
}

int32_t authz_operations(const struct req *q, enum acl_type type, struct str name)
{
	int32_t all = acl_ops_of(type), bits = 0;

	if (!authz_applies(q))
		return all;
	for (int op = ACL_READ; op < ACL_OPS_END; op++)
		if (all & 1 << op && authz_allows(q, (enum acl_op)op, type, name))
			bits |= 1 << op;
	/* Who may not look at the cluster is told nothing of it, as in Kafka. */
	return type == ACL_CLUSTER && !(bits & 1 << ACL_DESCRIBE) ? 0 : bits;
}
