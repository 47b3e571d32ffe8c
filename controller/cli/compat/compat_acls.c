/* compat_acls.c - kafka-acls: lists, adds and removes ACLs. */
#include "common/base/text.h"
#include "controller/cli/model/acls.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/client/view.h"

#include <stdio.h>

const struct flag compat_acls_flags[COMPAT_ACLS_FLAGS] = {
	{ "add", 0, NULL, "add ACLs" },
	{ "remove", 0, NULL, "remove ACLs" },
	{ "list", 0, NULL, "list the ACLs of all resources, or of the named ones" },
	{ "topic", 0, "NAME", "the topic, or * for all topics" },
	{ "group", 0, "NAME", "the consumer group" },
	{ "transactional-id", 0, "ID", "the transactional id" },
	{ "delegation-token", 0, "TOKEN", "the delegation token" },
	{ "user-principal", 0, "USER", "the user whose delegation tokens the ACLs cover" },
	{ "cluster", 0, NULL, "the cluster" },
	{ "resource-pattern-type", 0, "TYPE",
	  "literal or prefixed; with --list and --remove also any or match" },
	{ "allow-principal", 0, "PRINCIPAL", "the principal to allow: User:NAME" },
	{ "deny-principal", 0, "PRINCIPAL", "the principal to deny" },
	{ "principal", 0, "PRINCIPAL", "list only the ACLs of this principal" },
	{ "allow-host", 0, "HOST", "the host from which the principals are allowed" },
	{ "deny-host", 0, "HOST", "the host from which the principals are denied" },
	{ "operation", 0, "OPERATION", "Read, Write, ..., All" },
	{ "producer", 0, NULL, "the ACLs that a producer needs" },
	{ "consumer", 0, NULL, "the ACLs that a consumer needs" },
	{ "idempotent", 0, NULL, "with --producer: also IdempotentWrite on the cluster" },
	{ "force", 0, NULL, "do not ask for confirmation" },
};

#define ROWS_MAX 512

struct wish {
	struct cli *cli;
	Weir__AclRecord rows[ROWS_MAX];
	int n;
	int pattern;
};

struct resource_flag {
	const char *flag;
	enum acl_type type;
};
static const struct resource_flag resources[] = {
	{ "topic", ACL_TOPIC },
	{ "group", ACL_GROUP },
	{ "transactional-id", ACL_TRANSACTIONAL_ID },
	{ "delegation-token", ACL_TOKEN },
	{ "user-principal", ACL_USER },
	{ "cluster", ACL_CLUSTER },
};

static const char *name_of(const struct cli *cli, const struct resource_flag *r, int i)
{
	const char *name = cli_flag_at(cli, r->flag, i);

	return name && r->type == ACL_CLUSTER ? "kafka-cluster" : name;
}

static int read_pattern(struct cli *cli, int *out)
{
	const char *text = cli_flag(cli, "resource-pattern-type");

	for (*out = text ? ACL_PREFIXED : ACL_LITERAL; text && *out > 0; (*out)--)
		if (str_same(str_of(text), str_of(acl_pattern_name(*out))))
			return CLI_OK;
	return text ? compat_usage(cli, "Invalid pattern type %s", text) : CLI_OK;
}

/* ---- what is asked for ----------------------------------------------------------------------- */

static void wish(struct wish *w, enum acl_type type, const char *name, int op,
		 const char *principal, const char *host, enum acl_permission permission)
{
	struct acl a = { .type = (uint8_t)type,
			 .resource = str_of(name),
			 .pattern = (uint8_t)(type == ACL_CLUSTER ? ACL_LITERAL : w->pattern),
			 .principal = str_of(principal),
			 .host = str_of(host),
			 .op = (uint8_t)op,
			 .permission = (uint8_t)permission };

	if (w->n < ROWS_MAX)
		w->rows[w->n++] = acl_record(&a);
}

/* For everybody who is named, from wherever is named. */
static void wish_all(struct wish *w, enum acl_type type, const char *name, int op)
{
	static const struct {
		const char *principal, *host;
		enum acl_permission permission;
	} sides[] = { { "allow-principal", "allow-host", ACL_ALLOW },
		      { "deny-principal", "deny-host", ACL_DENY } };
	const char *who, *host;

	for (size_t s = 0; s < ARRAY_LEN(sides); s++)
		for (int i = 0; (who = cli_flag_at(w->cli, sides[s].principal, i)); i++) {
			if (!cli_flag(w->cli, sides[s].host))
				wish(w, type, name, op, who, "*", sides[s].permission);
			for (int k = 0; (host = cli_flag_at(w->cli, sides[s].host, k)); k++)
				wish(w, type, name, op, who, host, sides[s].permission);
		}
}

static void wish_for_clients(struct wish *w)
{
	static const struct {
		const char *of, *flag;
		enum acl_type type;
		int op;
	} rows[] = {
		{ "producer", "topic", ACL_TOPIC, ACL_WRITE },
		{ "producer", "topic", ACL_TOPIC, ACL_DESCRIBE },
		{ "producer", "topic", ACL_TOPIC, ACL_CREATE },
		{ "producer", "transactional-id", ACL_TRANSACTIONAL_ID, ACL_WRITE },
		{ "producer", "transactional-id", ACL_TRANSACTIONAL_ID, ACL_DESCRIBE },
		{ "consumer", "topic", ACL_TOPIC, ACL_READ },
		{ "consumer", "topic", ACL_TOPIC, ACL_DESCRIBE },
		{ "consumer", "group", ACL_GROUP, ACL_READ },
	};
	const char *name;

	for (size_t r = 0; r < ARRAY_LEN(rows); r++)
		for (int i = 0; cli_switch(w->cli, rows[r].of) &&
				(name = cli_flag_at(w->cli, rows[r].flag, i));
		     i++)
			wish_all(w, rows[r].type, name, rows[r].op);
	if (cli_switch(w->cli, "producer") && cli_switch(w->cli, "idempotent"))
		wish_all(w, ACL_CLUSTER, "kafka-cluster", ACL_IDEMPOTENT_WRITE);
}

static int wish_for_operations(struct wish *w)
{
	const char *text = cli_flag_at(w->cli, "operation", 0), *name;

	for (int i = 0; text; text = cli_flag_at(w->cli, "operation", ++i)) {
		int op = acl_op_named(str_of(text));

		for (size_t r = 0; r < ARRAY_LEN(resources); r++)
			for (int k = 0; (name = name_of(w->cli, &resources[r], k)); k++) {
				if (op != ACL_ALL && !(acl_ops_of(resources[r].type) & 1 << op))
					return compat_usage(
						w->cli, "ResourceType %s does not support %s",
						acl_type_name((int)resources[r].type), text);
				wish_all(w, resources[r].type, name, op);
			}
	}
	if (!cli_flag(w->cli, "operation"))
		for (size_t r = 0; r < ARRAY_LEN(resources); r++)
			for (int k = 0; (name = name_of(w->cli, &resources[r], k)); k++)
				wish_all(w, resources[r].type, name, ACL_ALL);
	return CLI_OK;
}

static int read_wish(struct cli *cli, struct wish *w)
{
	w->cli = cli;
	if (cli_switch(cli, "producer") || cli_switch(cli, "consumer")) {
		wish_for_clients(w);
		return CLI_OK;
	}
	return wish_for_operations(w);
}

/* ---- told ------------------------------------------------------------------------------------ */

#define PATTERN "ResourcePattern(resourceType=%s, name=%s, patternType=%s)"
#define PATTERN_ARGS(r)                                                                            \
	acl_type_name((r)->resource_type), (r)->resource, acl_pattern_name((r)->pattern)
#define ENTRY "(principal=%s, host=%s, operation=%s, permissionType=%s)"
#define ENTRY_ARGS(r)                                                                              \
	(r)->principal, (r)->host, acl_op_name((r)->operation),                                    \
		(r)->permission == ACL_DENY ? "DENY" : "ALLOW"

static bool is_same(const Weir__AclRecord *a, const Weir__AclRecord *b)
{
	return a->resource_type == b->resource_type && a->pattern == b->pattern &&
	       strcmp(a->resource, b->resource) == 0;
}

/* Those of one resource together, in the order of its first. */
static void print_rows(const char *what, const char *mark, const Weir__AclRecord *v, int n)
{
	for (int i = 0; i < n; i++) {
		bool was_told = false;

		for (int k = 0; k < i; k++)
			was_told |= is_same(&v[i], &v[k]);
		if (was_told)
			continue;
		printf("%s `" PATTERN "`:%s", what, PATTERN_ARGS(&v[i]), mark);
		for (int k = i; k < n; k++)
			if (is_same(&v[i], &v[k]))
				printf("\t" ENTRY "\n", ENTRY_ARGS(&v[k]));
		printf("\n");
	}
}

static bool is_of_them(const struct cli *cli, const struct acl *a, int pattern)
{
	const char *name;
	bool any = false;

	for (size_t r = 0; r < ARRAY_LEN(resources); r++)
		for (int i = 0; (name = name_of(cli, &resources[r], i)); i++) {
			struct acl f = { .type = (uint8_t)resources[r].type,
					 .resource = str_of(name),
					 .pattern = (uint8_t)pattern,
					 .op = ACL_ANY,
					 .permission = ACL_ANY };
			any = true;
			if (acl_matches(&f, a))
				return true;
		}
	return !any;
}

static void print_of(struct cli *cli, const struct image *im, int pattern, const char *principal)
{
	int32_t all = meta_rows_n(im->acls), n = 0;
	Weir__AclRecord *v = arena_must(&cli->mem, (size_t)(all + 1) * sizeof(*v));

	for (int32_t i = 0; i < all; i++) {
		const struct acl *a = acl_at(im->acls, i);

		if (is_of_them(cli, a, pattern) &&
		    (!principal || str_eq(a->principal, str_of(principal))))
			v[n++] = acl_record(a);
	}
	if (principal)
		printf("ACLs for principal `%s`\n", principal);
	print_rows("Current ACLs for resource", "\n", v, n);
}

static int list(struct cli *cli, int pattern)
{
	const char *who = cli_flag_at(cli, "principal", 0);
	struct view view;
	int code = view_load_complete(cli, &view);

	if (code)
		return code;
	if (!who)
		print_of(cli, view.image, pattern, NULL);
	for (int i = 0; who; who = cli_flag_at(cli, "principal", ++i))
		print_of(cli, view.image, pattern, who);
	view_fini(&view);
	return CLI_OK;
}

/* ---- changed --------------------------------------------------------------------------------- */

/* Leaves those that are not there yet. */
static int drop_known(struct cli *cli, struct wish *w)
{
	struct view view;
	int code = view_load_for_change(cli, &view), left = 0;

	if (code)
		return code;
	for (int i = 0; i < w->n; i++) {
		struct acl a = acl_of(&w->rows[i]);

		if (acls_has(view.image->acls, &a))
			printf("Acl (pattern=" PATTERN ", entry=" ENTRY ") already exists.\n",
			       PATTERN_ARGS(&w->rows[i]), ENTRY_ARGS(&w->rows[i]));
		else
			w->rows[left++] = w->rows[i];
	}
	w->n = left;
	view_fini(&view);
	return CLI_OK;
}

static int add(struct cli *cli, struct wish *w)
{
	Weir__AclRecord *list_of[ROWS_MAX];
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	Weir__AclResults *said;
	int code;

	if (w->n == 0)
		return compat_usage(cli, "You must specify one of: --allow-principal, "
					 "--deny-principal when trying to add ACLs.");
	if ((code = drop_known(cli, w)) || w->n == 0)
		return code;
	print_rows("Adding ACLs for resource", " \n ", w->rows, w->n);
	for (int i = 0; i < w->n; i++)
		list_of[i] = &w->rows[i];
	m.create = list_of;
	m.n_create = (size_t)w->n;
	return acls_change(cli, &m, "Error while executing ACL command", &said);
}

static bool agrees(const struct cli *cli)
{
	char answer[16] = "";

	if (cli_switch(cli, "force"))
		return true;
	printf("Are you sure you want to remove ACLs? (y/n)\n");
	fflush(stdout);
	return fgets(answer, sizeof(answer), stdin) && (answer[0] | 0x20) == 'y';
}

static void filter_of(const Weir__AclRecord *r, Weir__AclFilter *f)
{
	weir__acl_filter__init(f);
	f->has_resource_type = f->has_pattern = f->has_operation = f->has_permission = true;
	f->resource_type = r->resource_type;
	f->resource = r->resource;
	f->pattern = r->pattern;
	f->principal = r->principal;
	f->host = r->host;
	f->operation = r->operation;
	f->permission = r->permission;
}

/* Without a principal all that a resource has. */
static void wish_whole(struct wish *w)
{
	const char *name;

	for (size_t r = 0; r < ARRAY_LEN(resources); r++)
		for (int i = 0; (name = name_of(w->cli, &resources[r], i)); i++) {
			wish(w, resources[r].type, name, ACL_ANY, NULL, NULL, ACL_DENY);
			w->rows[w->n - 1].permission = ACL_ANY;
		}
}

static int remove_them(struct cli *cli, struct wish *w)
{
	Weir__AclFilter filters[ROWS_MAX], *list_of[ROWS_MAX];
	Weir__AlterAcls m = WEIR__ALTER_ACLS__INIT;
	Weir__AclResults *said;

	if (w->n == 0)
		wish_whole(w);
	if (w->n == 0)
		return compat_usage(cli,
				    "You must specify at least one resource: --topic <topic> or "
				    "--cluster or --group <group>");
	if (!agrees(cli))
		return CLI_OK;
	for (int i = 0; i < w->n; i++) {
		filter_of(&w->rows[i], &filters[i]);
		list_of[i] = &filters[i];
	}
	m.remove = list_of;
	m.n_remove = (size_t)w->n;
	return acls_change(cli, &m, "Error while executing ACL command", &said);
}

int compat_acls(struct cli *cli)
{
	static const char *const actions[] = { "add", "remove", "list" };
	struct wish *w = arena_must(&cli->mem, sizeof(*w));
	int code;

	if (compat_count(cli, actions, ARRAY_LEN(actions)) != 1)
		return compat_usage(cli, "Command must include exactly one action: --list, --add, "
					 "--remove. ");
	if ((code = read_pattern(cli, &w->pattern)))
		return code;
	if (cli_switch(cli, "list"))
		return list(cli, w->pattern);
	if ((code = read_wish(cli, w)))
		return code;
	return cli_switch(cli, "add") ? add(cli, w) : remove_them(cli, w);
}
