/* cmd_audit.c - weir audit: searches the audit logs of all nodes, and merges them by time. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/text.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/audit_log.h"

#define DEFAULT_LIMIT 100
#define LIMIT_MAX 100000
#define CATEGORIES "login|denial|admin|read|write|gap|node"
#define KINDS "topics|groups|transactions|users|tokens|mirrors|brokers|client-metrics"
#define OUTCOMES "ok|denied|failed|partial|unknown"

static bool is_choice(const char *value, const char *choices)
{
	struct str rest = str_of(choices), one;

	while (str_cut(&rest, '|', &one))
		if (str_eq(one, str_of(value)))
			return true;
	return false;
}

static int read_filters(struct cli *cli, Weir__SearchAudit *q)
{
	static const struct {
		const char *flag, *key, *choices;
		/* A value without one of these characters gets the prefix. */
		const char *marks, *prefix;
	} filters[] = {
		{ "principal", "principal", .marks = ":", .prefix = "User:" },
		{ "resource", "resources", .marks = "/", .prefix = "topics/" },
		{ "address", .key = "address" },
		{ "action", .key = "action" },
		{ "category", "category", .choices = CATEGORIES },
		{ "outcome", "outcome", .choices = OUTCOMES },
	};

	q->filters = (Weir__Config **)arena_must(&cli->mem, ARRAY_LEN(filters) * sizeof(void *));
	for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
		const char *value = cli_flag(cli, filters[i].flag);
		Weir__Config *f;

		if (!value)
			continue;
		if (filters[i].choices && !is_choice(value, filters[i].choices))
			return cli_fail(cli, CLI_USAGE, "--%s %s: write one of %s", filters[i].flag,
					value, filters[i].choices);
		if (filters[i].prefix && !strpbrk(value, filters[i].marks) &&
		    !is_choice(value, "cluster|*"))
			value = arena_printf(&cli->mem, "%s%s", filters[i].prefix, value).at;
		f = q->filters[q->n_filters++] = arena_must(&cli->mem, sizeof(*f));
		weir__config__init(f);
		f->name = arena_c_string(&cli->mem, str_of(filters[i].key));
		f->value = arena_c_string(&cli->mem, str_of(value));
	}
	return CLI_OK;
}

/* A misspelled kind would look like a resource that nobody has touched. */
static int check_resource_kind(struct cli *cli)
{
	struct str name = str_of(cli_flag(cli, "resource")), kind;

	if (!str_cut(&name, '/', &kind) || str_null(name) || is_choice(cli_z(cli, kind), KINDS))
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE, "--resource: before the slash, write one of " KINDS);
}

static int read_query(struct cli *cli, Weir__SearchAudit *q)
{
	int64_t limit;

	if (check_resource_kind(cli) || !cli_number(cli, "limit", DEFAULT_LIMIT, &limit) ||
	    !time_read_flag(cli, "since", &q->since_ms) ||
	    !time_read_flag(cli, "until", &q->until_ms))
		return CLI_USAGE;
	if (limit < 1 || limit > LIMIT_MAX)
		return cli_fail(cli, CLI_USAGE, "--limit must be from 1 to %d", LIMIT_MAX);
	q->has_since_ms = cli_flag(cli, "since") != NULL;
	q->has_until_ms = cli_flag(cli, "until") != NULL;
	if (q->has_until_ms && q->since_ms > q->until_ms)
		return cli_fail(cli, CLI_USAGE, "--since must be earlier than --until");
	q->before_seq = INT64_MAX;
	q->limit = (int32_t)limit + 1; /* to learn whether there are more */
	return read_filters(cli, q);
}

static int compare_matches(const void *a, const void *b)
{
	const struct audit_match *x = a, *y = b;
	int64_t later =
		audit_line_get_number(x->event, "seq") - audit_line_get_number(y->event, "seq");
	int order = str_cmp(audit_line_get_text(x->event, "time"),
			    audit_line_get_text(y->event, "time"));

	return order ? order : (later > 0) - (later < 0);
}

/* The first text of a list, and how many follow. */
static void add_list(struct out *o, const struct json_value *event, const char *key)
{
	const struct json_value *first = audit_line_get_first(event, key);

	if (!first || first->kind != JSON_TEXT)
		out_none(o);
	else if (!first->next)
		out_str(o, first->text);
	else
		out_str(o, arena_printf(&o->cli->mem, "%.*s (+%d)", (int)first->text.n,
					first->text.at, json_member(event, key)->n - 1));
}

static void add_outcome(struct out *o, const struct json_value *event)
{
	const struct json_value *dry = json_member(json_member(event, "request"), "validate_only");
	struct str outcome = audit_line_get_text(event, "outcome");

	if (dry && dry->number && str_eq(outcome, STR("ok")))
		out_cell(o, "ok (dry run)", "\"ok\"");
	else
		out_str(o, outcome);
}

static void print_matches(struct cli *cli, const struct audit_matches *all, int first)
{
	enum { FIRST_TEXT = 1, LAST_TEXT = 5 }; /* columns that have the event's own keys */
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_LEFT },
		{ "TIME", "time", OUT_LEFT },
		{ "CATEGORY", "category", OUT_LEFT },
		{ "PRINCIPAL", "principal", OUT_LEFT },
		{ "ADDRESS", "address", OUT_LEFT },
		{ "ACTION", "action", OUT_LEFT },
		{ "OUTCOME", "outcome", OUT_LEFT },
		{ "COUNT", "count", OUT_RIGHT },
		{ "RESOURCE", "resource", OUT_LEFT },
		{ "ACL", "acl", OUT_WIDE },
		{ "EVENT", "event", OUT_WIDE },
	};
	struct out o;

	out_begin(&o, cli, "AuditEventList", columns, ARRAY_LEN(columns));
	for (int i = first; i < all->n; i++) {
		const struct json_value *e = all->v[i].event;

		out_str(&o, arena_printf(&cli->mem, "%s:%lld",
					 text_of_user_str(cli, audit_line_get_text(e, "node")),
					 (long long)audit_line_get_number(e, "seq")));
		for (int k = FIRST_TEXT; k <= LAST_TEXT; k++)
			out_str(&o, audit_line_get_text(e, columns[k].key));
		add_outcome(&o, e);
		out_i64(&o, audit_line_get_number(e, "count"));
		add_list(&o, e, "resources");
		add_list(&o, e, "acls");
		out_cell(&o, all->v[i].line, all->v[i].line);
	}
	out_end(&o);
}

static int cmd_audit(struct cli *cli)
{
	Weir__SearchAudit query = WEIR__SEARCH_AUDIT__INIT;
	struct audit_matches all;
	struct view v;
	int code = read_query(cli, &query), limit = query.limit - 1;

	if (code || (code = view_load(cli, &v)))
		return code;
	code = audit_log_search(cli, &v, cli_flag(cli, "node"), &query, &all);
	view_fini(&v);
	if (code && code != CLI_PARTLY)
		return code;
	if (all.n > 0)
		qsort(all.v, (size_t)all.n, sizeof(*all.v), compare_matches);
	print_matches(cli, &all, i32_max(all.n - limit, 0));
	if (all.n > limit)
		(void)fprintf(stderr, "note: only the newest %d are listed; see --limit\n", limit);
	if (all.n_gaps > 0 && !str_eq(str_of(cli_flag(cli, "category")), STR("gap")))
		(void)fprintf(stderr, "note: the log has gaps; see: weir audit --category gap\n");
	return code;
}

const struct cmd audit_commands[] = {
	{ "audit", "", 0, 0, "search the audit log: logins, denials and administrative actions",
	  "Searches the files of every broker and controller, which need audit.log.dir. All given\n"
	  "filters must match; a name that ends in * is a prefix. COUNT is the number of equal\n"
	  "events that were merged. -o wide and -o json add the deciding ACL and the whole event.\n"
	  "Exit code 4 if some nodes are down or keep no audit log. Needs the permission to alter\n"
	  "the cluster, because events name all resources.",
	  "weir audit --since 1h --outcome denied\n"
	  "weir audit --principal alice --resource 'topics/orders*' -o json",
	  .json = "AuditEventList[id:str time:str category:str principal:str? address:str? "
		  "action:str outcome:str? count:int resource:str? acl:str? event:any]",
	  .run = cmd_audit,
	  .flags = { { "since", 0, "TIME",
		       "only from this time on: 2h, or 2026-03-01T03:00 (UTC)" },
		     { "until", 0, "TIME", "only up to this time" },
		     { "principal", 0, "NAME", "only of this user" },
		     { "address", 0, "IP", "only from this address" },
		     { "resource", 0, "NAME",
		       "only about topics/NAME, groups/NAME, cluster and so on" },
		     { "action", 0, "NAME", "only this action, such as DeleteTopics" },
		     { "category", 0, "NAME", "login, denial, admin, read, write, gap or node" },
		     { "outcome", 0, "NAME", "ok, denied, failed, partial or unknown" },
		     { "node", 0, "NAME", "only the log of broker-ID or controller-ID" },
		     { "limit", 0, "N", "the N newest (default: 100)" } } },
	{ 0 },
};
