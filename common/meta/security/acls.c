/* acls.c - see acls.h.  A row and its text are one piece of memory. */
#include "common/meta/security/acls.h"

#include "common/base/text.h"

static const char *const types[] = { [ACL_ANY] = "ANY",
				     [ACL_TOPIC] = "TOPIC",
				     [ACL_GROUP] = "GROUP",
				     [ACL_CLUSTER] = "CLUSTER",
				     [ACL_TRANSACTIONAL_ID] = "TRANSACTIONAL_ID",
				     [ACL_TOKEN] = "DELEGATION_TOKEN",
				     [ACL_USER] = "USER" };
static const char *const patterns[] = { [ACL_ANY] = "ANY",
					[ACL_MATCH] = "MATCH",
					[ACL_LITERAL] = "LITERAL",
					[ACL_PREFIXED] = "PREFIXED" };
static const char *const ops[] = { [ACL_ANY] = "ANY",
				   [ACL_ALL] = "ALL",
				   [ACL_READ] = "READ",
				   [ACL_WRITE] = "WRITE",
				   [ACL_CREATE] = "CREATE",
				   [ACL_DELETE] = "DELETE",
				   [ACL_ALTER] = "ALTER",
				   [ACL_DESCRIBE] = "DESCRIBE",
				   [ACL_CLUSTER_ACTION] = "CLUSTER_ACTION",
				   [ACL_DESCRIBE_CONFIGS] = "DESCRIBE_CONFIGS",
				   [ACL_ALTER_CONFIGS] = "ALTER_CONFIGS",
				   [ACL_IDEMPOTENT_WRITE] = "IDEMPOTENT_WRITE",
				   [ACL_CREATE_TOKENS] = "CREATE_TOKENS",
				   [ACL_DESCRIBE_TOKENS] = "DESCRIBE_TOKENS",
				   [ACL_TWO_PHASE_COMMIT] = "TWO_PHASE_COMMIT" };

/* ---- names ----------------------------------------------------------------------------------- */

static const char *name_of(const char *const *names, size_t n, int code)
{
	return code > 0 && (size_t)code < n && names[code] ? names[code] : "?";
}

const char *acl_type_name(int type)
{
	return name_of(types, ARRAY_LEN(types), type);
}

const char *acl_kind(enum acl_type type)
{
	static const char *const kinds[] = {
		[ACL_TOPIC] = "topics/",    [ACL_GROUP] = "groups/",
		[ACL_CLUSTER] = "cluster/", [ACL_TRANSACTIONAL_ID] = "transactions/",
		[ACL_TOKEN] = "tokens/",    [ACL_USER] = "users/",
	};

	return kinds[type];
}

const char *acl_op_name(int op)
{
	return name_of(ops, ARRAY_LEN(ops), op);
}

const char *acl_pattern_name(int pattern)
{
	return name_of(patterns, ARRAY_LEN(patterns), pattern);
}

static bool is_link(char c)
{
	return c == '_' || c == '-';
}

static bool is_named(const char *name, struct str s)
{
	size_t at = 0;

	for (; *name; name++) {
		if (is_link(*name))
			continue;
		while (at < s.n && is_link(s.at[at]))
			at++;
		if (at == s.n || !str_same((struct str){ name, 1 }, (struct str){ s.at + at, 1 }))
			return false;
		at++;
	}
	return at == s.n;
}

static int code_of(const char *const *names, size_t n, struct str s)
{
	for (size_t i = 0; i < n; i++)
		if (names[i] && is_named(names[i], s))
			return (int)i;
	return 0;
}

int acl_op_named(struct str s)
{
	return code_of(ops, ARRAY_LEN(ops), s);
}

int32_t acl_ops_of(enum acl_type type)
{
	enum {
		CONFIGS = 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS,
		BOTH = CONFIGS | 1 << ACL_CREATE | 1 << ACL_ALTER | 1 << ACL_DESCRIBE,
	};
	static const int32_t known[] = {
		[ACL_TOPIC] = BOTH | 1 << ACL_READ | 1 << ACL_WRITE | 1 << ACL_DELETE,
		[ACL_GROUP] = CONFIGS | 1 << ACL_READ | 1 << ACL_DELETE | 1 << ACL_DESCRIBE,
		[ACL_CLUSTER] = BOTH | 1 << ACL_CLUSTER_ACTION | 1 << ACL_IDEMPOTENT_WRITE,
		[ACL_TRANSACTIONAL_ID] =
			1 << ACL_WRITE | 1 << ACL_DESCRIBE | 1 << ACL_TWO_PHASE_COMMIT,
		[ACL_TOKEN] = 1 << ACL_DESCRIBE,
		[ACL_USER] = 1 << ACL_CREATE_TOKENS | 1 << ACL_DESCRIBE_TOKENS,
	};

	return known[type];
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* 0, which is nothing, for what is out of range. */
static uint8_t code(int32_t value)
{
	return value > 0 && value <= UINT8_MAX ? (uint8_t)value : 0;
}

struct acl acl_filter_of(const Weir__AclFilter *f)
{
	return (struct acl){ .type = code(f->resource_type),
			     .pattern = code(f->pattern),
			     .op = code(f->operation),
			     .permission = code(f->permission),
			     .resource = str_of(f->resource),
			     .principal = str_of(f->principal),
			     .host = str_of(f->host) };
}

struct acl acl_of(const Weir__AclRecord *r)
{
	struct acl a = { .type = code(r->resource_type),
			 .pattern = code(r->pattern),
			 .op = code(r->operation),
			 .permission = code(r->permission),
			 .resource = str_of(r->resource),
			 .principal = str_of(r->principal),
			 .host = str_of(r->host) };

	a.from = str_eq(a.host, STR("*"))           ? ACL_HOST_ANY
		 : ip_range_parse(a.host, &a.range) ? ACL_HOST_RANGE
						    : ACL_HOST_NONE;
	return a;
}

Weir__AclRecord acl_record(const struct acl *a)
{
	Weir__AclRecord r = WEIR__ACL_RECORD__INIT;

	r.resource_type = a->type;
	r.resource = (char *)(uintptr_t)a->resource.at;
	r.pattern = a->pattern;
	r.principal = (char *)(uintptr_t)a->principal.at;
	r.host = (char *)(uintptr_t)a->host.at;
	r.operation = a->op;
	r.permission = a->permission;
	return r;
}

static struct str copy_to(char **at, struct str s)
{
	struct str copy = { *at, s.n };

	memcpy(*at, s.at, s.n);
	*at += s.n + 1;
	return copy;
}

static struct acl *acl_new(const struct acl *from)
{
	struct acl *a =
		meta_row_new(sizeof(*a) + from->resource.n + from->principal.n + from->host.n + 3);
	char *at = (char *)(a + 1);

	a->type = from->type;
	a->pattern = from->pattern;
	a->op = from->op;
	a->permission = from->permission;
	a->from = from->from;
	a->range = from->range;
	a->resource = copy_to(&at, from->resource);
	a->principal = copy_to(&at, from->principal);
	a->host = copy_to(&at, from->host);
	return a;
}

static int cmp(const struct acl *a, const struct acl *b, enum acl_key key)
{
	int order = a->type - b->type;

	if (order == 0)
		order = str_cmp(a->resource, b->resource);
	if (order == 0 && key >= ACL_BY_PATTERN)
		order = a->pattern - b->pattern;
	if (order == 0 && key >= ACL_BY_PRINCIPAL)
		order = str_cmp(a->principal, b->principal);
	if (order != 0 || key < ACL_BY_ALL)
		return order;
	order = str_cmp(a->host, b->host);
	return order != 0 ? order : a->op != b->op ? a->op - b->op : a->permission - b->permission;
}

struct bound {
	const struct acl *acl;
	enum acl_key key;
	bool behind;
};

/* A bound lies between two rows, so it equals none. */
static int compare_with_bound(const void *row, const void *arg)
{
	const struct bound *b = arg;
	int order = cmp(row, b->acl, b->key);

	if (order != 0)
		return order;
	return b->behind ? -1 : 1;
}

int32_t acls_find(const struct meta_rows *t, const struct acl *a, enum acl_key key, bool behind)
{
	int32_t at;

	(void)meta_rows_find(t, compare_with_bound, &(struct bound){ a, key, behind }, &at);
	return at;
}

bool acls_has(const struct meta_rows *t, const struct acl *a)
{
	int32_t i = t ? acls_find(t, a, ACL_BY_ALL, false) : 0;

	return t && i < t->n && cmp(acl_at(t, i), a, ACL_BY_ALL) == 0;
}

/* ---- tables ---------------------------------------------------------------------------------- */

enum err acls_apply(struct meta_rows **at, const Weir__AclRecord *r)
{
	struct acl a = acl_of(r);
	bool goes = r->has_removed && r->removed;
	int32_t i;

	if (acl_refuse(&a))
		return ERR_INVALID;
	if (goes != acls_has(*at, &a))
		return goes ? ERR_NOT_FOUND : ERR_OK;
	i = *at ? acls_find(*at, &a, ACL_BY_ALL, false) : 0;
	if (goes)
		meta_rows_remove(at, i);
	else
		meta_rows_insert(at, i, &acl_new(&a)->row);
	return ERR_OK;
}

/* ---- rules ----------------------------------------------------------------------------------- */

static bool is_op(int op)
{
	return op >= ACL_ALL && op < ACL_OPS_END;
}

const char *acl_refuse(const struct acl *a)
{
	if (a->type < ACL_TOPIC || a->type > ACL_USER)
		return "The resource type is invalid.";
	if (a->pattern != ACL_LITERAL && a->pattern != ACL_PREFIXED)
		return "The pattern type must be LITERAL or PREFIXED.";
	if (!is_op(a->op))
		return "The operation is invalid.";
	if (a->permission != ACL_DENY && a->permission != ACL_ALLOW)
		return "The permission must be ALLOW or DENY.";
	if (a->resource.n == 0)
		return "The resource has no name: write * for all.";
	if (a->type == ACL_CLUSTER && !str_eq(a->resource, ACL_THE_CLUSTER))
		return "The only valid name for the CLUSTER resource is kafka-cluster.";
	if (a->principal.n == 0 || !memchr(a->principal.at, ':', a->principal.n))
		return "The principal has no type before a colon: write User:NAME.";
	if (a->host.n == 0)
		return "The host is empty: write * for all.";
	if (memchr(a->host.at, '/', a->host.n) && a->from != ACL_HOST_RANGE)
		return "The host is not a valid address range: write it as 10.0.0.0/8.";
	return NULL;
}

bool acl_applies(const struct acl *a, struct str name)
{
	if (a->pattern == ACL_PREFIXED)
		return a->resource.n <= name.n &&
		       memcmp(a->resource.at, name.at, a->resource.n) == 0;
	return str_eq(a->resource, name) || str_eq(a->resource, STR("*"));
}

static bool text_fits(struct str filter, struct str text)
{
	return str_null(filter) || str_eq(filter, text);
}

static bool code_fits(int filter, int code)
{
	return filter == ACL_ANY || filter == code;
}

bool acl_matches(const struct acl *f, const struct acl *a)
{
	bool is_name = f->pattern == ACL_MATCH && !str_null(f->resource)
			       ? acl_applies(a, f->resource)
			       : text_fits(f->resource, a->resource);

	return is_name && code_fits(f->type, a->type) && code_fits(f->op, a->op) &&
	       code_fits(f->permission, a->permission) &&
	       (f->pattern == ACL_MATCH || code_fits(f->pattern, a->pattern)) &&
	       text_fits(f->principal, a->principal) && text_fits(f->host, a->host);
}
