#include "broker/mirror/core/acl_rules.h"

#include <stdlib.h>

#include "common/base/arena.h"
#include "common/base/text.h"

/* One name, or all names with a prefix.  The wildcard is the empty prefix. */
struct name_range {
	enum acl_type type;
	struct str name;
	bool is_prefix;
};
struct range_list { /* sorted, so that the ranges inside a prefix follow it */
	struct name_range *v;
	int32_t n;
};
struct acl_plan {
	struct arena *arena;
	const struct mirror_acl_rules *rules;
	struct acl *source; /* the valid ones */
	int32_t n_source;
	struct range_list scope;
	struct range_list local, former; /* resources, by role */
	struct range_list clients;       /* principals with a right on a topic of the scope */
	bool has_all_topics, copies_cluster_acls;
	bool *is_at_source; /* by row of this cluster's ACLs */
	struct mirror_acl_report report;
	Weir__AlterAcls *out;
};

/* ---- regular expressions --------------------------------------------------------------------- */

static bool has_any_of(struct str text, const char *characters)
{
	for (size_t i = 0; i < text.n; i++)
		if (strchr(characters, text.at[i]))
			return true;
	return false;
}

static bool covers_by_alternative(struct str text, struct str prefix)
{
	if (!str_has_suffix(text, STR(".*")))
		return false;
	text.n -= 2;
	if (has_any_of(text, "*+?{^$"))
		return false;
	for (size_t i = 0, at = 0; i < text.n; i++, at++) {
		bool is_any = text.at[i] == '.';

		i += text.at[i] == '\\';
		if (i == text.n || at == prefix.n || (!is_any && text.at[i] != prefix.at[at]))
			return false;
	}
	return true;
}

bool mirror_pattern_covers_prefix(struct str pattern, struct str prefix)
{
	struct str alternative;

	/* Groups, classes and other escapes can change the meaning of a bar. */
	if (has_any_of(pattern, "(["))
		return false;
	for (size_t i = 1; i < pattern.n; i++)
		if (pattern.at[i - 1] == '\\' && pattern.at[i] != '.' && pattern.at[i] != '-')
			return false;
	while (str_cut(&pattern, '|', &alternative))
		if (covers_by_alternative(alternative, prefix))
			return true;
	return false;
}

/* ---- ranges of names ------------------------------------------------------------------------- */

static struct name_range get_range(const struct acl *a)
{
	if (a->pattern == ACL_LITERAL && str_eq(a->resource, STR("*")))
		return (struct name_range){ a->type, STR(""), true };
	return (struct name_range){ a->type, a->resource, a->pattern == ACL_PREFIXED };
}

static bool contains_range(struct name_range outer, struct name_range inner)
{
	return outer.type == inner.type &&
	       (outer.is_prefix ? str_has_prefix(inner.name, outer.name)
				: !inner.is_prefix && str_eq(inner.name, outer.name));
}

static int compare_ranges(const void *left, const void *right)
{
	const struct name_range *a = left, *b = right;
	int order = a->type != b->type ? (int)a->type - (int)b->type : str_cmp(a->name, b->name);

	return order ? order : b->is_prefix - a->is_prefix;
}

/* Sorts the list, and drops each range that lies inside another one. */
static void normalize_ranges(struct range_list *l)
{
	int32_t n = 0;

	qsort(l->v, (size_t)l->n, sizeof(*l->v), compare_ranges);
	for (int32_t i = 0; i < l->n; i++)
		if (n == 0 || !contains_range(l->v[n - 1], l->v[i]))
			l->v[n++] = l->v[i];
	l->n = n;
}

static int32_t find_lower_bound(const struct range_list *l, struct name_range r)
{
	int32_t lo = 0, hi = l->n;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (compare_ranges(&l->v[mid], &r) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/* Returns the list's first range inside r, or NULL. */
static const struct name_range *find_inside(const struct range_list *l, struct name_range r)
{
	int32_t i = find_lower_bound(l, r);

	return i < l->n && contains_range(r, l->v[i]) ? &l->v[i] : NULL;
}

static bool covers_range(const struct range_list *l, struct name_range r)
{
	int32_t i = find_lower_bound(l, r);

	return (i < l->n && contains_range(l->v[i], r)) ||
	       (i > 0 && contains_range(l->v[i - 1], r));
}

/* ---- the scope ------------------------------------------------------------------------------- */

/* A zero byte would make another name of it, so the name becomes an invalid one. */
static struct str copy_name(struct arena *a, struct str s)
{
	char *z = arena_must(a, s.n + 1);

	if (s.n > 0 && !memchr(s.at, 0, s.n))
		memcpy(z, s.at, s.n);
	return str_of(z);
}

static void read_source(struct acl_plan *p, const struct describe_acls_response *in)
{
	for (int32_t i = 0; i < in->n_resources; i++)
		p->report.n_checked += in->resources[i].n_acls;
	p->source = arena_must(p->arena, sizeof(*p->source) * ((size_t)p->report.n_checked + 1));
	for (int32_t i = 0; i < in->n_resources; i++) {
		const struct describe_acls_response_resource *r = &in->resources[i];

		for (int32_t j = 0; j < r->n_acls; j++) {
			Weir__AclRecord record = acl_record(&(struct acl){
				.type = (uint8_t)r->resource_type,
				.pattern = (uint8_t)r->pattern_type,
				.op = (uint8_t)r->acls[j].operation,
				.permission = (uint8_t)r->acls[j].permission_type,
				.resource = copy_name(p->arena, r->resource_name),
				.principal = copy_name(p->arena, r->acls[j].principal),
				.host = copy_name(p->arena, r->acls[j].host),
			});
			struct acl acl = acl_of(&record);

			if (acl_refuse(&acl))
				p->report.n_skipped++;
			else
				p->source[p->n_source++] = acl;
		}
	}
}

static void read_resources(struct acl_plan *p)
{
	struct range_list *lists[] = { [MIRROR_ROLE_COPY] = &p->scope,
				       [MIRROR_ROLE_FORMER_COPY] = &p->former,
				       [MIRROR_ROLE_LOCAL] = &p->local,
				       &p->clients };
	size_t cap = (size_t)p->rules->n_resources + (size_t)p->n_source + 1;

	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		lists[i]->v = arena_must(p->arena, sizeof(struct name_range) * cap);
	for (int32_t i = 0; i < p->rules->n_resources; i++) {
		const struct mirror_resource *r = &p->rules->resources[i];
		struct range_list *l = lists[r->role];

		/* An ACL for a group with the name "*" would apply to all groups. */
		if (l != &p->scope || !str_eq(r->name, STR("*")))
			l->v[l->n++] = (struct name_range){ r->type, r->name, false };
	}
	normalize_ranges(&p->former);
	normalize_ranges(&p->local);
	p->report.n_checked += p->rules->n_resources;
}

static bool belongs_to_mirror(const struct acl_plan *p, struct name_range r)
{
	return !find_inside(&p->local, r) && !find_inside(&p->former, r) &&
	       p->rules->selects(p->rules->arg, r.type, r.name, r.is_prefix);
}

static bool is_for_coordinator(const struct acl *a)
{
	return a->type == ACL_GROUP || a->type == ACL_TRANSACTIONAL_ID;
}

static struct name_range get_principals(const struct acl *a)
{
	bool is_all = str_eq(a->principal, ACL_EVERYBODY);

	return (struct name_range){ ACL_USER, is_all ? STR("") : a->principal, is_all };
}

static bool allows_client(const struct acl_plan *p, const struct acl *a)
{
	return a->permission == ACL_ALLOW && (covers_range(&p->clients, get_principals(a)) ||
					      find_inside(&p->clients, get_principals(a)));
}

static void find_scope(struct acl_plan *p)
{
	const struct acl *end = p->source + p->n_source;

	p->has_all_topics = belongs_to_mirror(p, (struct name_range){ ACL_TOPIC, STR(""), true });
	for (const struct acl *a = p->source; a < end; a++)
		if (a->type == ACL_TOPIC && belongs_to_mirror(p, get_range(a)))
			p->scope.v[p->scope.n++] = get_range(a);
	normalize_ranges(&p->scope);
	for (const struct acl *a = p->source; a < end; a++)
		if (a->type == ACL_TOPIC && a->permission == ACL_ALLOW &&
		    (covers_range(&p->scope, get_range(a)) || find_inside(&p->scope, get_range(a))))
			p->clients.v[p->clients.n++] = get_principals(a);
	normalize_ranges(&p->clients);
	for (const struct acl *a = p->source; a < end; a++)
		if (is_for_coordinator(a) && belongs_to_mirror(p, get_range(a)) &&
		    (p->has_all_topics || (get_range(a).name.n > 0 && allows_client(p, a))))
			p->scope.v[p->scope.n++] = get_range(a);
	normalize_ranges(&p->scope);
}

/* ---- the plan -------------------------------------------------------------------------------- */

static bool note_if_here(struct acl_plan *p, const struct acl *acl)
{
	if (!acls_has(p->rules->acls, acl))
		return false;
	p->is_at_source[acls_find(p->rules->acls, acl, ACL_BY_ALL, false)] = true;
	return true;
}

static void add_acl(struct acl_plan *p, struct acl acl)
{
	Weir__AclRecord r;

	if (note_if_here(p, &acl) || p->out->n_create == MIRROR_ACLS_MAX)
		return;
	acl.resource = copy_name(p->arena, acl.resource);
	if (acl_refuse(&acl))
		return;
	r = acl_record(&acl);
	p->out->create[p->out->n_create++] = memcpy(arena_must(p->arena, sizeof(r)), &r, sizeof(r));
}

/* Clients need these two operations.  The others would appoint or lock out administrators. */
static void plan_cluster_acl(struct acl_plan *p, struct acl acl)
{
	static const uint8_t ops[] = { ACL_CREATE, ACL_IDEMPOTENT_WRITE };
	uint8_t op = acl.op;

	p->report.n_skipped += !p->copies_cluster_acls || !memchr(ops, op, sizeof(ops));
	for (size_t i = 0; p->copies_cluster_acls && i < sizeof(ops); i++) {
		acl.op = ops[i];
		if (op == ACL_ALL || op == ops[i])
			add_acl(p, acl);
	}
}

/* Former copies get nothing new, but their ACLs do not count as deleted at the source. */
static void narrow_acl(struct acl_plan *p, struct acl acl, const struct range_list *to)
{
	struct name_range whole = get_range(&acl);

	for (int32_t i = find_lower_bound(to, whole); i < to->n && contains_range(whole, to->v[i]);
	     i++) {
		acl.resource = to->v[i].name;
		acl.pattern = to->v[i].is_prefix ? ACL_PREFIXED : ACL_LITERAL;
		p->report.n_checked += p->report.n_checked < INT32_MAX;
		if (to == &p->scope)
			add_acl(p, acl);
		else
			(void)note_if_here(p, &acl);
	}
}

static void plan_acl(struct acl_plan *p, const struct acl *acl)
{
	struct name_range range = get_range(acl);
	const struct name_range *local = find_inside(&p->local, range);

	if (note_if_here(p, acl)) {
		if (local && acl->type == ACL_TOPIC && acl->permission == ACL_ALLOW) {
			p->report.too_wide = acl;
			p->report.opened_topic = local->name;
		}
	} else if (acl->type == ACL_CLUSTER) {
		plan_cluster_acl(p, *acl);
	} else if (acl->type != ACL_TOPIC && !is_for_coordinator(acl)) {
		p->report.n_skipped++;
	} else if (acl->type != ACL_TOPIC && p->rules->has_only_topics) {
		return;
	} else if (covers_range(&p->scope, range)) {
		add_acl(p, *acl);
	} else {
		narrow_acl(p, *acl, &p->scope);
		narrow_acl(p, *acl, &p->former);
		p->report.n_narrowed += find_inside(&p->scope, range) != NULL;
		if (is_for_coordinator(acl) && allows_client(p, acl))
			p->report.withheld = acl;
	}
}

struct mirror_acl_report mirror_plan_acls(struct arena *a, const struct mirror_acl_rules *rules,
					  const struct describe_acls_response *in,
					  Weir__AlterAcls *out)
{
	int32_t n_here = meta_rows_n(rules->acls);
	struct acl_plan p = { .arena = a, .rules = rules, .out = out };
	bool is_cluster_open = rules->allows_everyone;

	p.is_at_source = arena_must(a, (size_t)n_here + 1);
	out->create =
		(Weir__AclRecord **)arena_must(a, sizeof(Weir__AclRecord *) * MIRROR_ACLS_MAX);
	read_source(&p, in);
	read_resources(&p);
	find_scope(&p);
	/* The first ACL on an open cluster would shut out all other users, even the brokers. */
	for (int32_t i = 0; i < n_here; i++)
		is_cluster_open &= acl_at(rules->acls, i)->type != ACL_CLUSTER;
	p.copies_cluster_acls = p.has_all_topics && !is_cluster_open;
	/* Denials first: a request that is cut short must not allow more than the source does. */
	for (int permission = ACL_DENY; permission <= ACL_ALLOW; permission++)
		for (int32_t i = 0; i < p.n_source; i++)
			if (p.source[i].permission == permission)
				plan_acl(&p, &p.source[i]);
	for (int32_t i = 0; i < n_here; i++)
		p.report.n_only_here +=
			!p.is_at_source[i] && acl_at(rules->acls, i)->type != ACL_CLUSTER;
	return p.report;
}
