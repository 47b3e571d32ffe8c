/* authorizer.c - see authorizer.h.
 *
 * Rows are sorted by type and resource, so those that apply to "orders-eu" are found from behind:
 *
 *   orders, orders-, orders-eu, orders-us     the last row up to the name: "orders-eu"
 *                                             the one before it: "orders-", a prefix, too
 *   order-2                                   no prefix: what may follow begins with "order"
 *
 * Each step goes to a shorter name.  Below a name and its pattern the rows are sorted by
 * principal. */
#include "broker/core/authz/authorizer.h"

#include "common/base/text.h"

struct search {
	const struct meta_rows *acls;
	const struct authz_ask *ask;
	struct ip ip;
	bool has_ip;
	bool applies; /* some ACL does, whoever it is for */
	const struct acl *allows, *denies;
};

static bool is_super(const struct authz_rules *r, struct str principal)
{
	struct str rest = r->super_users, one;

	while (str_cut(&rest, ';', &one))
		if (one.n > 0 && str_eq(str_trim(one), principal))
			return true;
	return false;
}

static bool is_from(const struct search *s, const struct acl *a)
{
	return a->from == ACL_HOST_ANY ||
	       (a->from == ACL_HOST_RANGE && s->has_ip && ip_range_has(&a->range, &s->ip));
}

/* Who may read may know that it is there; who must not read may know it all the same. */
static bool implies(enum acl_op has, enum acl_op wants)
{
	if (wants == ACL_DESCRIBE)
		return has == ACL_READ || has == ACL_WRITE || has == ACL_DELETE || has == ACL_ALTER;
	return wants == ACL_DESCRIBE_CONFIGS && has == ACL_ALTER_CONFIGS;
}

static void take(struct search *s, const struct acl *a)
{
	enum acl_op op = (enum acl_op)a->op;
	bool is_same = op == ACL_ALL || op == s->ask->op;

	if (!is_from(s, a))
		return;
	if (a->permission == ACL_DENY && is_same)
		s->denies = a;
	else if (a->permission == ACL_ALLOW && !s->allows && (is_same || implies(op, s->ask->op)))
		s->allows = a;
}

static void take_principal(struct search *s, struct acl key, struct str principal)
{
	int32_t i;

	key.principal = principal;
	i = acls_find(s->acls, &key, ACL_BY_PRINCIPAL, false);
	for (; i < s->acls->n && !s->denies; i++) {
		const struct acl *a = acl_at(s->acls, i);

		if (a->type != key.type || a->pattern != key.pattern ||
		    !str_eq(a->principal, principal) || !str_eq(a->resource, key.resource))
			return;
		take(s, a);
	}
}

/* The rows of one resource and pattern. */
static void take_pattern(struct search *s, struct str resource, enum acl_pattern pattern)
{
	struct acl key = { .type = (uint8_t)s->ask->type,
			   .resource = resource,
			   .pattern = (uint8_t)pattern };
	int32_t i = acls_find(s->acls, &key, ACL_BY_PATTERN, false);
	const struct acl *a = i < s->acls->n ? acl_at(s->acls, i) : NULL;

	if (!a || a->type != key.type || a->pattern != key.pattern ||
	    !str_eq(a->resource, resource))
		return;
	s->applies = true;
	take_principal(s, key, s->ask->principal);
	if (!s->denies)
		take_principal(s, key, ACL_EVERYBODY);
}

static size_t common(struct str a, struct str b)
{
	size_t n = 0;

	while (n < a.n && n < b.n && a.at[n] == b.at[n])
		n++;
	return n;
}

static void take_prefixes(struct search *s)
{
	struct acl key = { .type = (uint8_t)s->ask->type, .resource = s->ask->name };
	bool behind = true;
	int32_t i;

	while (!s->denies && (i = acls_find(s->acls, &key, ACL_BY_RESOURCE, behind)) > 0) {
		const struct acl *a = acl_at(s->acls, i - 1);
		size_t n = common(a->resource, s->ask->name);

		if (a->type != key.type)
			return;
		behind = n < a->resource.n;
		if (!behind)
			take_pattern(s, a->resource, ACL_PREFIXED);
		key.resource = (struct str){ s->ask->name.at, n };
	}
}

static struct authz_verdict verdict_of(const struct authz_rules *r, const struct search *s)
{
	if (s->denies)
		return (struct authz_verdict){ false, AUTHZ_ACL, s->denies };
	if (s->allows)
		return (struct authz_verdict){ true, AUTHZ_ACL, s->allows };
	if (!s->applies && r->allow_everyone)
		return (struct authz_verdict){ true, AUTHZ_NO_ACLS, NULL };
	return (struct authz_verdict){ false, AUTHZ_NOTHING, NULL };
}

const char *authz_why_text(const struct authz_verdict *v)
{
	switch (v->why) {
	case AUTHZ_SUPER: return "the principal is a super user";
	case AUTHZ_NO_ACLS: return "no ACL applies, and allow.everyone.if.no.acl.found is true";
	case AUTHZ_ACL: return v->is_allowed ? "an ACL allows it" : "an ACL denies it";
	case AUTHZ_NOTHING: break;
	}
	return "no ACL allows it";
}

/* ---- any resource ---------------------------------------------------------------------------- */

static bool is_for(const struct search *s, const struct acl *a, enum acl_permission permission)
{
	return a->permission == permission && a->type == s->ask->type &&
	       (a->op == ACL_ALL || a->op == s->ask->op) && is_from(s, a) &&
	       (str_eq(a->principal, s->ask->principal) || str_eq(a->principal, ACL_EVERYBODY));
}

static bool is_for_all(const struct acl *a)
{
	return a->pattern == ACL_LITERAL && str_eq(a->resource, STR("*"));
}

/* Does an ACL that denies take all that this one allows? */
static const struct acl *covering(const struct search *s, const struct acl *allows)
{
	for (int32_t i = 0; i < s->acls->n; i++) {
		const struct acl *a = acl_at(s->acls, i);

		if (is_for(s, a, ACL_DENY) &&
		    (is_for_all(a) ||
		     (a->pattern == ACL_PREFIXED ? acl_applies(a, allows->resource)
						 : a->pattern == allows->pattern &&
							   str_eq(a->resource, allows->resource))))
			return a;
	}
	return NULL;
}

/* Asked once in a producer's life, so it may look at each ACL. */
static void find_any(struct search *s)
{
	const struct acl *denies = NULL;

	for (int32_t i = 0; i < s->acls->n && !s->allows; i++) {
		const struct acl *a = acl_at(s->acls, i);

		s->applies |= a->type == s->ask->type && is_for_all(a);
		if (!is_for(s, a, ACL_ALLOW))
			continue;
		denies = covering(s, a);
		if (!denies)
			s->allows = a;
	}
	if (!s->allows)
		s->denies = denies;
}

struct authz_verdict authz_judge(const struct authz_rules *r, const struct meta_rows *t,
				 const struct authz_ask *ask)
{
	struct search s = { .acls = t, .ask = ask };

	if (is_super(r, ask->principal))
		return (struct authz_verdict){ true, AUTHZ_SUPER, NULL };
	if (meta_rows_n(t) == 0)
		return verdict_of(r, &s);
	s.has_ip = ip_parse(ask->host, &s.ip);
	if (str_null(ask->name)) {
		find_any(&s);
		return verdict_of(r, &s);
	}
	take_pattern(&s, STR("*"), ACL_LITERAL);
	if (!s.denies)
		take_pattern(&s, ask->name, ACL_LITERAL);
	if (!s.denies)
		take_prefixes(&s);
	return verdict_of(r, &s);
}
