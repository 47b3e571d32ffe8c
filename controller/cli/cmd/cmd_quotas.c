/* cmd_quotas.c - weir quotas list, set, top. */
#include "common/base/map.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/model/quotas.h"
#include "controller/cli/client/view.h"

#include <stdio.h>
#include <stdlib.h>

#define INTERVAL_MS 2000
#define ASK_MS 2000

static const char *const part_flags[QUOTA_PARTS] = { "user", "client-id", "ip" };

/* ---- list ------------------------------------------------------------------------------------ */

static const struct out_column columns[] = {
	{ "USER", "user", OUT_LEFT },    { "CLIENT-ID", "client_id", OUT_LEFT },
	{ "ADDRESS", "ip", OUT_LEFT },   { "QUOTA", "quota", OUT_LEFT },
	{ "LIMIT", "limit", OUT_RIGHT }, { "DRY RUN", "dry_run", OUT_LEFT },
};

static void name_cell(struct out *o, const struct quota_entity *e, enum quota_part p)
{
	if (!e->has[p])
		out_none(o);
	else
		out_str(o, str_null(e->name[p]) ? STR("*") : e->name[p]);
}

/* limit 0: none. */
static void quota_row(struct out *o, const struct quota_entity *e, enum quota_key key, double limit)
{
	for (int p = 0; p < QUOTA_PARTS; p++)
		name_cell(o, e, (enum quota_part)p);
	out_z(o, quota_key_name(key));
	if (limit > 0)
		out_cell(o, quotas_limit_text(o->cli, key, limit),
			 arena_printf(&o->cli->mem, "%.15g", limit).at);
	else
		out_none(o);
}

static int cmd_quotas_list(struct cli *cli)
{
	struct view v;
	struct out o;
	int code = view_load_complete(cli, &v);

	if (code)
		return code;
	out_begin(&o, cli, "QuotaList", columns, ARRAY_LEN(columns) - 1);
	for (int32_t i = 0; i < meta_rows_n(v.image->quotas); i++) {
		const struct quota *q = quota_at(v.image->quotas, i);

		for (int k = 0; k < QUOTA_KEYS; k++)
			if (q->limit[k] > 0)
				quota_row(&o, &q->of, (enum quota_key)k, q->limit[k]);
	}
	out_end(&o);
	view_fini(&v);
	return CLI_OK;
}

/* ---- set ------------------------------------------------------------------------------------- */

static int read_entity(struct cli *cli, struct quota_entity *out)
{
	*out = (struct quota_entity){ 0 };
	for (int p = 0; p < QUOTA_PARTS; p++) {
		const char *name = cli_flag(cli, part_flags[p]);

		out->has[p] = name != NULL;
		if (cli_flag_at(cli, part_flags[p], 1))
			fprintf(stderr, "warning: --%s is repeated, but only %s is changed\n",
				part_flags[p], name);
		if (name && strlen(name) > 1 && name[strlen(name) - 1] == '*')
			fprintf(stderr, "warning: quotas have no prefixes: %s is a literal name\n",
				name);
		if (name && strcmp(name, "*") != 0)
			out->name[p] = str_of(name);
	}
	if (out->has[QUOTA_USER] || out->has[QUOTA_CLIENT] || out->has[QUOTA_IP])
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE,
			"name an entity: --user NAME, --client-id NAME, both, or --ip ADDRESS; '*' "
			"is the default for entities without their own quota");
}

/* Removes "User:", so that both spellings change the same quota.  The prefix stays if Kafka's tools
 * have stored a quota under it. */
static int strip_user_prefix(struct cli *cli, struct quota_entity *e)
{
	struct str *name = &e->name[QUOTA_USER], prefix = QUOTA_USER_PREFIX;
	struct view v;
	int code;

	if (name->n < prefix.n || memcmp(name->at, prefix.at, prefix.n) != 0)
		return CLI_OK;
	if ((code = view_load_for_change(cli, &v)))
		return code;
	if (!quotas_find(v.image->quotas, e)) {
		*name = (struct str){ name->at + prefix.n, name->n - prefix.n };
		if (str_eq(*name, STR("*")))
			*name = (struct str){ 0 };
	}
	view_fini(&v);
	return CLI_OK;
}

static void tell(struct cli *cli, const struct quota_entity *e, const Weir__QuotaRecord *v)
{
	bool is_dry = cli_switch(cli, "dry-run");
	struct out o;

	out_begin(&o, cli, "QuotaChangeList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < cli->n_args; i++) {
		double limit = quota_record_limit(&v[i]);
		enum quota_key key;

		ASSERT(quota_key_named(str_of(v[i].key), &key));
		quota_row(&o, e, key, limit);
		out_bool(&o, is_dry);
		if (out_is_for_people(cli))
			printf("%s: %s %s%s\n", quota_whose(&cli->mem, e), v[i].key,
			       limit > 0 ? quotas_limit_text(cli, key, limit)
					 : "not set; a less specific quota may apply",
			       is_dry ? " (dry run: nothing was changed)" : "");
	}
	if (out_is_for_people(cli))
		out_drop(&o);
	else
		out_end(&o);
}

static int cmd_quotas_set(struct cli *cli)
{
	Weir__QuotaRecord v[CLI_ARGS_MAX], *list[CLI_ARGS_MAX];
	struct quota_entity e;
	int code = read_entity(cli, &e);

	for (int i = 0; !code && i < cli->n_args; i++) {
		list[i] = &v[i];
		code = quotas_read(cli, cli->args[i], list[i]);
	}
	if (code || (code = strip_user_prefix(cli, &e)) ||
	    (code = quotas_change(cli, &e, list, (size_t)cli->n_args)))
		return code;
	tell(cli, &e, v);
	return CLI_OK;
}

/* ---- top ------------------------------------------------------------------------------------- */

enum { IN, OUT, BUSY_US, HELD_MS, NUMBERS };
struct use {
	const char *principal, *client;
	int64_t v[NUMBERS]; /* used between the two looks, on all brokers */
};
struct top {
	struct cli *cli;
	struct strmap users;
	int code;
};

/* Prints the first refusal. */
static struct cluster_parts request_usage(struct top *t)
{
	Weir__DescribeUsage body = WEIR__DESCRIBE_USAGE__INIT;
	Weir__Request m = WEIR__REQUEST__INIT;
	struct cluster_parts all;

	m.body_case = WEIR__REQUEST__BODY_DESCRIBE_USAGE;
	m.describe_usage = &body;
	all = cluster_request_all(t->cli, requests_build_control(&t->cli->mem, &m, NULL), ASK_MS);
	for (int i = 0; i < all.n && !t->code; i++) {
		const struct weir_control_response *out = all.v[i].call.out;

		if (!all.v[i].err && out->error_code)
			t->code = cli_fail_code(t->cli, out->error_code, out->error_message,
						"broker %d", all.v[i].broker);
	}
	return all;
}

static const Weir__Usage *unpack_usage(struct cli *cli, const struct cluster_part *part)
{
	const Weir__Response *m;

	if (part->err) {
		dispatch_warn_silent(cli, part->broker);
		return NULL;
	}
	m = requests_unpack_control(&cli->mem, part->call.out, WEIR__RESPONSE__BODY_USAGE);
	return m ? m->usage : NULL;
}

static struct str name_of(struct cli *cli, const Weir__UsageRow *r)
{
	return arena_printf(&cli->mem, "%s\n%s", r->principal, r->client_id);
}

static struct use *use_of(struct top *t, const Weir__UsageRow *r)
{
	struct str name = name_of(t->cli, r);
	struct use *u = strmap_find(&t->users, name);

	if (u)
		return u;
	u = arena_must(&t->cli->mem, sizeof(*u));
	*u = (struct use){ .principal = r->principal, .client = r->client_id };
	strmap_put(&t->users, name, u);
	return u;
}

/* Who has come anew, or again, began at 0. */
static void add(struct top *t, const Weir__UsageRow *is, const Weir__UsageRow *was)
{
	static const Weir__UsageRow none = WEIR__USAGE_ROW__INIT;
	struct use *u = use_of(t, is);

	if (!was || was->busy_us > is->busy_us || was->bytes_in > is->bytes_in ||
	    was->bytes_out > is->bytes_out)
		was = &none;
	u->v[IN] += is->bytes_in - was->bytes_in;
	u->v[OUT] += is->bytes_out - was->bytes_out;
	u->v[BUSY_US] += is->busy_us - was->busy_us;
	u->v[HELD_MS] += is->throttled_ms - was->throttled_ms;
}

static void compare(struct top *t, const Weir__Usage *was, const Weir__Usage *is)
{
	struct strmap before;

	strmap_init(&before, 1);
	for (size_t i = 0; was && i < was->n_rows; i++)
		strmap_put(&before, name_of(t->cli, was->rows[i]), was->rows[i]);
	for (size_t i = 0; was && is && i < is->n_rows; i++)
		add(t, is->rows[i], strmap_find(&before, name_of(t->cli, is->rows[i])));
	strmap_fini(&before);
}

static int busier(const void *a, const void *b)
{
	const struct use *x = *(struct use *const *)a, *y = *(struct use *const *)b;
	int64_t x_bytes = x->v[IN] + x->v[OUT], y_bytes = y->v[IN] + y->v[OUT];
	int order = strcmp(x->principal, y->principal);

	if (x_bytes != y_bytes)
		return x_bytes > y_bytes ? -1 : 1;
	return order ? order : strcmp(x->client, y->client);
}

static void print(struct top *t, int64_t ms)
{
	static const struct out_column of_use[] = {
		{ "USER", "user", OUT_LEFT },
		{ "CLIENT-ID", "client_id", OUT_LEFT },
		{ "IN/S", "bytes_in_per_s", OUT_RIGHT },
		{ "OUT/S", "bytes_out_per_s", OUT_RIGHT },
		{ "THREAD", "request_percentage", OUT_RIGHT },
		{ "HELD BACK", "held_back_percentage", OUT_RIGHT },
	};
	struct cli *cli = t->cli;
	struct use **v = arena_must(&cli->mem, (t->users.n + 1) * sizeof(*v));
	struct out o;
	int n = 0;

	STRMAP_FOR (slot, &t->users)
		v[n++] = slot->value;
	qsort(v, (size_t)n, sizeof(struct use *), busier);
	out_begin(&o, cli, "UsageList", of_use, ARRAY_LEN(of_use));
	for (int i = 0; i < n; i++) {
		double busy = (double)v[i]->v[BUSY_US] / 10 / (double)ms;
		double held = (double)v[i]->v[HELD_MS] * 100 / (double)ms;

		out_z(&o, v[i]->principal);
		out_z(&o, v[i]->client);
		out_bytes(&o, v[i]->v[IN] * 1000 / ms);
		out_bytes(&o, v[i]->v[OUT] * 1000 / ms);
		out_cell(&o, arena_printf(&cli->mem, "%.1f%%", busy).at,
			 arena_printf(&cli->mem, "%.2f", busy).at);
		o.color = held > 0 ? OUT_YELLOW : OUT_PLAIN;
		out_cell(&o, arena_printf(&cli->mem, "%.0f%%", held).at,
			 arena_printf(&cli->mem, "%.2f", held).at);
	}
	out_end(&o);
}

static int cmd_quotas_top(struct cli *cli)
{
	struct top t = { .cli = cli };
	struct cluster_parts was, is = { 0 };
	int64_t interval_ms, from_ms;
	struct view v;
	int code;

	if (!cli_duration(cli, "interval", INTERVAL_MS, &interval_ms))
		return CLI_USAGE;
	if ((code = view_load(cli, &v)))
		return code;
	strmap_init(&t.users, 1);
	silent_brokers_detect(cli, BROKERS_IN_SERVICE, ASK_MS);
	from_ms = cli_now_ms();
	was = request_usage(&t);
	if (!t.code) {
		cli_sleep_ms(interval_ms);
		interval_ms = cli_now_ms() - from_ms; /* a silent broker lengthens it */
		is = request_usage(&t);
	}
	for (int i = 0; i < is.n && i < was.n; i++)
		compare(&t, unpack_usage(cli, &was.v[i]), unpack_usage(cli, &is.v[i]));
	if (!t.code)
		print(&t, i64_max(interval_ms, 1));
	if (!t.code && was.n_failed + is.n_failed > 0)
		t.code = cli_fail(cli, CLI_PARTLY, "not every broker has responded");
	strmap_fini(&t.users);
	view_fini(&v);
	return t.code;
}

const struct cmd quotas_commands[] = {
	{ "quotas list", "", 0, 0, "list the client quotas, which apply per broker",
	  "A * marks the default for users, client ids or addresses without their own quota.",
	  "weir quotas list",
	  .json = "QuotaList[user:str? client_id:str? ip:str? quota:str limit:num]",
	  .can_watch = true, .run = cmd_quotas_list,
	  .sight = VISIBILITY_CLUSTER | VISIBILITY_QUOTAS },
	{ "quotas set", "QUOTA=LIMIT...", 1, CLI_ARGS_MAX,
	  "set or remove client quotas, which apply per broker",
	  "QUOTA is produce or fetch (bytes per second), requests (percent of a thread),\n"
	  "partitions (created or deleted per second) or connections (per second from one\n"
	  "address). The limit none removes a quota. The most specific quota applies: user with\n"
	  "client id, then user, then client id.",
	  "weir quotas set --user alice produce=10MB/s fetch=20MB/s\nweir quotas set --user '*' "
	  "--client-id batch requests=50%\nweir quotas set --user alice produce=none",
	  .json = "QuotaChangeList[user:str? client_id:str? ip:str? quota:str limit:num? "
		  "dry_run:bool]",
	  .run = cmd_quotas_set,
	  .flags = { { "user", 0, "NAME", "the user to limit; '*' sets the default" },
		     { "client-id", 0, "NAME", "the client.id to limit" },
		     { "ip", 0, "ADDRESS", "the address whose connections to limit" },
		     FLAG_DRY_RUN } },
	{ "quotas top", "", 0, 0, "show each client's usage and how much it is throttled",
	  "Covers all connected clients, summed over the brokers. HELD BACK is the share of the\n"
	  "time for which a quota throttled a connection, summed over the client's connections.\n"
	  "A throttle time counts when it starts, so even one connection may exceed 100%.",
	  "weir quotas top\nweir quotas top --interval 10s",
	  .json = "UsageList[user:str client_id:str bytes_in_per_s:int bytes_out_per_s:int "
		  "request_percentage:num held_back_percentage:num]",
	  .can_watch = true, .run = cmd_quotas_top,
	  .flags = { { "interval", 0, "TIME", "how long to measure (default: 2s)" } } },
	{ 0 },
};
