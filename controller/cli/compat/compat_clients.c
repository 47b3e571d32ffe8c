/* compat_clients.c - kafka-configs for the quotas of users, clients and addresses.
 *
 * SCRAM credentials are in compat_users.c. */
#include "common/base/text.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/quotas.h"
#include "controller/cli/client/view.h"
#include "controller/cli/client/visibility.h"

#include <stdio.h>
#include <stdlib.h>

static const struct {
	const char *type, *flag, *defaults, *says;
} kinds[QUOTA_PARTS] = {
	[QUOTA_USER] = { "users", "user", "user-defaults", "user-principal" },
	[QUOTA_CLIENT] = { "clients", "client", "client-defaults", "client-id" },
	[QUOTA_IP] = { "ips", "ip", "ip-defaults", "ip" },
};

/* Whose quotas: a type without a name means all of them, where they are described. */
struct whose {
	struct quota_entity of;
	bool is_all[QUOTA_PARTS];
	enum quota_part first; /* of the command line: the tool's answer names it alone */
	int n;
};

/* ---- the command line ------------------------------------------------------------------------ */

static void add(struct whose *w, enum quota_part p, const char *name)
{
	w->of.has[p] = true;
	w->is_all[p] = !name;
	w->of.name[p] = name && *name ? str_of(name) : (struct str){ 0 };
	if (!w->n++)
		w->first = p;
}

/* Names belong to types in the order of both; "": the default; NULL: there are no more. */
static const char *next_name(const struct cli *cli, int *at)
{
	while (*at < cli->n_given) {
		int i = (*at)++;

		if (strcmp(cli->given[i].name, "entity-name") == 0)
			return cli->given[i].value;
		if (strcmp(cli->given[i].name, "entity-default") == 0)
			return "";
	}
	return NULL;
}

static void read_whose(const struct cli *cli, struct whose *w)
{
	static const enum quota_part order[] = { QUOTA_CLIENT, QUOTA_USER, QUOTA_IP };
	const char *type, *name;
	int at = 0;

	*w = (struct whose){ .n = 0 };
	for (int i = 0; (type = cli_flag_at(cli, "entity-type", i)); i++) {
		name = next_name(cli, &at);
		for (int p = 0; p < QUOTA_PARTS; p++)
			if (strcmp(type, kinds[p].type) == 0)
				add(w, (enum quota_part)p, name);
	}
	for (int i = 0; i < QUOTA_PARTS; i++)
		if ((name = cli_flag(cli, kinds[order[i]].flag)))
			add(w, order[i], name);
	for (int i = 0; i < QUOTA_PARTS; i++)
		if (cli_switch(cli, kinds[order[i]].defaults))
			add(w, order[i], "");
}

/* ---- describe -------------------------------------------------------------------------------- */

/* As Java prints it: 1024.0, 1.0E7. */
static void print_double(double v)
{
	int digits = -1, exponent;
	char text[40];

	do
		snprintf(text, sizeof(text), "%.*e", ++digits, v);
	while (digits < 16 && strtod(text, NULL) != v);
	exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
	if (v >= 1e-3 && v < 1e7) {
		printf("%.*f", i32_max(digits - exponent, 1), v);
		return;
	}
	snprintf(text, sizeof(text), "%.*e", i32_max(digits, 1), v);
	printf("%.*sE%d", (int)(strchr(text, 'e') - text), text, exponent);
}

static bool is_meant(const struct whose *w, const struct quota_entity *e)
{
	for (int p = 0; p < QUOTA_PARTS; p++)
		if (e->has[p] != w->of.has[p] ||
		    (e->has[p] && !w->is_all[p] && !str_eq(e->name[p], w->of.name[p])))
			return false;
	return true;
}

static void print_quota(const struct quota *q)
{
	static const enum quota_key order[] = { QUOTA_CONSUMED, QUOTA_MUTATIONS, QUOTA_PRODUCED,
						QUOTA_TIME, QUOTA_CONNECTIONS };
	const char *gap = "Quota configs for ";

	for (int p = 0; p < QUOTA_PARTS; p++) {
		struct str name = q->of.name[p];

		if (!q->of.has[p])
			continue;
		if (str_null(name))
			printf("%sthe default %s", gap, kinds[p].says);
		else
			printf("%s%s '%.*s'", gap, kinds[p].says, (int)name.n, name.at);
		gap = ", ";
	}
	gap = " are ";
	for (size_t i = 0; i < ARRAY_LEN(order); i++) {
		if (q->limit[order[i]] <= 0)
			continue;
		printf("%s%s=", gap, quota_key_name(order[i]));
		print_double(q->limit[order[i]]);
		gap = ", ";
	}
	putchar('\n');
}

static int describe(struct cli *cli, const struct whose *w)
{
	bool has_default =
		w->of.has[QUOTA_USER] && !w->is_all[QUOTA_USER] && str_null(w->of.name[QUOTA_USER]);
	struct view v;
	int code = view_load_complete(cli, &v);

	if (code)
		return CLI_FAILED;
	if (cli->unseen & VISIBILITY_QUOTAS) {
		view_fini(&v);
		return compat_refuse(cli,
				     "Cluster authorization failed: quotas need DescribeConfigs.");
	}
	for (int32_t i = 0; i < meta_rows_n(v.image->quotas); i++)
		if (is_meant(w, &quota_at(v.image->quotas, i)->of))
			print_quota(quota_at(v.image->quotas, i));
	if (w->of.has[QUOTA_USER] && w->n == 1 && !has_default)
		compat_users_describe(v.image->users, w->of.name[QUOTA_USER]);
	view_fini(&v);
	return CLI_OK;
}

/* ---- alter ----------------------------------------------------------------------------------- */

static int refuse_name(struct cli *cli, const struct whose *w, const Weir__AlterConfig *c)
{
	bool is_user = w->n == 1 && w->first == QUOTA_USER, is_ip = w->first == QUOTA_IP;

	return compat_refuse(cli,
			     "Only %s configs can be %s for '%s' using --bootstrap-server. "
			     "Unexpected config names: Set(%s)",
			     is_user ? "quota and SCRAM credential"
			     : is_ip ? "connection quota"
				     : "quota",
			     c->op == WEIR__CONFIG_OP__CONFIG_SET ? "added" : "deleted",
			     kinds[is_user || is_ip ? w->first : QUOTA_CLIENT].type, c->name);
}

static int read_quota(struct cli *cli, const struct whose *w, const Weir__AlterConfig *c,
		      Weir__QuotaRecord *out)
{
	enum quota_key key;

	weir__quota_record__init(out);
	if (!quota_key_named(str_of(c->name), &key))
		return refuse_name(cli, w, c);
	out->key = c->name;
	out->has_value = c->op == WEIR__CONFIG_OP__CONFIG_SET;
	if (out->has_value && parse_f64(str_of(c->value), &out->value))
		return compat_refuse(cli, "Cannot parse quota configuration value for %s: %s",
				     c->name, c->value);
	return CLI_OK;
}

/* What is not there cannot go. */
static int check_gone(struct cli *cli, const struct whose *w, const Weir__QuotaRecord *v, int n)
{
	const struct quota *q;
	enum quota_key key;
	struct view view;
	int code = view_load_for_change(cli, &view);

	if (code)
		return CLI_FAILED;
	q = quotas_find(view.image->quotas, &w->of);
	for (int i = 0; !code && !(cli->unseen & VISIBILITY_QUOTAS) && i < n; i++)
		if (!v[i].has_value && quota_key_named(str_of(v[i].key), &key) &&
		    (!q || q->limit[key] <= 0))
			code = compat_refuse(cli, "Invalid config(s): %s", v[i].key);
	view_fini(&view);
	return code;
}

static int alter_quotas(struct cli *cli, const struct whose *w, const Weir__AlterConfigsResource *r)
{
	Weir__QuotaRecord v[QUOTA_KEYS], *list[QUOTA_KEYS];
	int n = 0, code = CLI_OK;

	for (; !code && n < (int)r->n_configs; n++) {
		if (n == QUOTA_KEYS)
			return refuse_name(cli, w, r->configs[n]);
		list[n] = &v[n];
		code = read_quota(cli, w, r->configs[n], &v[n]);
	}
	if (code || check_gone(cli, w, v, n) || quotas_change(cli, &w->of, list, (size_t)n))
		return CLI_FAILED;
	return CLI_OK;
}

static int alter(struct cli *cli, const struct whose *w)
{
	Weir__AlterConfigsResource r = WEIR__ALTER_CONFIGS_RESOURCE__INIT;
	struct str name = w->of.name[w->first];
	int n_scram = 0, code;

	for (int p = 0; p < QUOTA_PARTS; p++)
		if (w->is_all[p])
			return compat_refuse(cli,
					     "An entity-name or default entity must be specified "
					     "with --alter of users, clients, brokers or ips");
	if ((code = compat_configs_changes(cli, &r)))
		return code;
	for (size_t i = 0; i < r.n_configs; i++)
		n_scram += compat_users_knows(r.configs[i]->name);
	if (n_scram == 0 || w->n > 1 || w->first != QUOTA_USER)
		code = alter_quotas(cli, w, &r);
	else if (str_null(name))
		code = compat_refuse(
			cli, "The use of --entity-default or --user-defaults is not allowed "
			     "with User SCRAM Credentials using --bootstrap-server.");
	else if (n_scram < (int)r.n_configs)
		code = compat_refuse(cli, "Cannot alter both quota and SCRAM credential configs "
					  "simultaneously for 'users' using --bootstrap-server.");
	else
		code = compat_users_alter(cli, cli_z(cli, name), &r);
	if (code)
		return code;
	if (str_null(name))
		printf("Completed updating default config for %s in the cluster.\n",
		       kinds[w->first].type);
	else
		printf("Completed updating config for %.*s %.*s.\n",
		       (int)strlen(kinds[w->first].type) - 1, kinds[w->first].type, (int)name.n,
		       name.at);
	return CLI_OK;
}

bool compat_clients(struct cli *cli, int *code)
{
	struct whose w;

	read_whose(cli, &w);
	if (w.n > 0)
		*code = cli_switch(cli, "alter") ? alter(cli, &w) : describe(cli, &w);
	return w.n > 0;
}
