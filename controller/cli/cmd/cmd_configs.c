/* cmd_configs.c - weir configs get, set, unset.
 *
 * Values are asked of a broker, because only it knows what its file says (DescribeConfigs); where
 * no broker answers, what the metadata says is shown.  Changes go to the controller. */
#include "common/base/text.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/config/topic_conf.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/config_loss.h"
#include "controller/cli/base/config_units.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/model/configs_route.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/recheck.h"

#include <stdio.h>

/* ---- get ----------------------------------------------------------------------------------- */

static void config_row(struct out *o, struct str name, struct str value, const char *source,
		       bool read_only)
{
	out_str(o, name);
	out_str(o, value);
	out_z(o, source);
	out_bool(o, !read_only);
}

/* A broker's config that was taken for Kafka's sake must not look as if it were in force. */
static void say_idle(const struct describe_configs_response_config *c)
{
	static const char sign[] = "Kept, but without effect: ";

	if (c->documentation.n >= sizeof(sign) &&
	    memcmp(c->documentation.at, sign, sizeof(sign) - 1) == 0)
		fprintf(stderr, "note: %.*s is kept, but has no effect: %.*s\n", (int)c->name.n,
			c->name.at, (int)(c->documentation.n - sizeof(sign) + 1),
			c->documentation.at + sizeof(sign) - 1);
}

/* Shown without --all: what somebody has set. */
static int print_described(struct cli *cli, const struct config_resource *r,
			   const struct describe_configs_response *d, struct out *o)
{
	const char *only = cli->n_args > 1 ? cli->args[1] : NULL;
	int n = 0;

	if (d->n_results < 1)
		return cli_fail(cli, CLI_FAILED, "configs of %s: the response is empty",
				cli->args[0]);
	if (d->results[0].error_code)
		return cli_fail_code(cli, d->results[0].error_code,
				     str_null(d->results[0].error_message)
					     ? str_of(kerr_text(d->results[0].error_code))
					     : d->results[0].error_message,
				     "configs of %s", cli->args[0]);
	for (int32_t i = 0; i < d->results[0].n_configs; i++) {
		const struct describe_configs_response_config *c = &d->results[0].configs[i];
		bool is_set = configs_is_set(r, c);

		if (only ? !str_eq(c->name, str_of(only)) : !is_set && !cli_switch(cli, "all"))
			continue;
		config_row(o, c->name, c->is_sensitive ? STR("(hidden)") : c->value,
			   configs_source(c->config_source), c->read_only);
		say_idle(c);
		n++;
	}
	if (only && n == 0)
		return cli_fail(cli, CLI_MISSING,
				"%s has no config %s; see: weir configs get %s --all", cli->args[0],
				only, cli->args[0]);
	return CLI_OK;
}

static void print_recorded(struct cli *cli, const struct image_config *configs, int32_t n,
			   bool of_brokers, struct out *o)
{
	const char *only = cli->n_args > 1 ? cli->args[1] : NULL;

	for (int32_t i = 0; i < n; i++)
		if (!only || str_eq(configs[i].name, str_of(only)))
			config_row(o, configs[i].name,
				   of_brokers ? dynamic_conf_mask(configs[i].name, configs[i].value)
					      : configs[i].value,
				   "metadata", false);
}

static int get(struct cli *cli, const struct view *v, const struct config_resource *r,
	       struct out *o)
{
	const struct image_topic *t =
		r->type == RESOURCE_TOPIC ? image_topic_named(v->image, str_of(r->name)) : NULL;
	struct describe_configs_response described;
	int code = configs_exists(cli, v, r);

	if (code)
		return code;
	if (r->type == RESOURCE_BROKER && !*r->name) {
		print_recorded(cli, v->image->broker_configs, v->image->n_broker_configs, true, o);
		return CLI_OK;
	}
	if (!configs_ask(cli, v, r, &described))
		return print_described(cli, r, &described, o);
	if (!t)
		return cli_fail(cli, CLI_UNREACHABLE, "configs of %s: the broker does not respond",
				cli->args[0]);
	fprintf(stderr, "no broker responds: showing the configs in the cluster metadata\n");
	print_recorded(cli, t->configs, t->n_configs, false, o);
	return CLI_OK;
}

static int cmd_configs_get(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "KEY", "key", OUT_LEFT },
		{ "VALUE", "value", OUT_LEFT },
		{ "FROM", "source", OUT_LEFT },
		{ "CAN CHANGE", "dynamic", OUT_WIDE },
	};
	struct config_resource r;
	struct view v;
	struct out o;
	int code = configs_resource(cli, cli->args[0], &r);

	if (code)
		return code;
	if ((code = *r.name ? view_load(cli, &v) : view_load_complete(cli, &v)))
		return code;
	out_begin(&o, cli, "ConfigList", columns, ARRAY_LEN(columns));
	code = get(cli, &v, &r, &o);
	if (code)
		out_drop(&o);
	else
		out_end(&o);
	view_fini(&v);
	return code;
}

/* ---- set, unset ---------------------------------------------------------------------------- */

static int read_changes(struct cli *cli, Weir__ConfigOp op, Weir__AlterConfigsResource *out)
{
	out->configs = arena_must(&cli->mem, (size_t)cli->n_args * sizeof(*out->configs));
	for (int i = 1; i < cli->n_args; i++) {
		Weir__AlterConfig *c = out->configs[out->n_configs++] =
			arena_must(&cli->mem, sizeof(*c));
		const char *equals = strchr(cli->args[i], '=');
		size_t n = equals ? (size_t)(equals - cli->args[i]) : strlen(cli->args[i]);

		if (op == WEIR__CONFIG_OP__CONFIG_SET && (!equals || n == 0))
			return cli_fail(cli, CLI_USAGE, "%s: write KEY=VALUE", cli->args[i]);
		if (op == WEIR__CONFIG_OP__CONFIG_DELETE && equals)
			return cli_fail(cli, CLI_USAGE, "%s: only the key is needed to unset it",
					cli->args[i]);
		weir__alter_config__init(c);
		c->op = op;
		c->name = (char *)(uintptr_t)cli_z(cli, (struct str){ cli->args[i], n });
		if (equals)
			c->value = (char *)(uintptr_t)config_plain_value(cli, str_of(c->name),
									 equals + 1);
	}
	return CLI_OK;
}

/* The value that the records hold now; null: none. */
static struct str recorded(const struct view *v, const struct config_resource *r, const char *key)
{
	const struct image_topic *t =
		r->type == RESOURCE_TOPIC ? image_topic_named(v->image, str_of(r->name)) : NULL;
	const struct image_broker *b;
	int32_t id;

	if (t)
		return image_topic_config(t, str_of(key));
	if (r->type == RESOURCE_GROUP)
		return image_group_config(v->image, str_of(r->name), str_of(key));
	if (r->type == RESOURCE_CLIENT_METRICS)
		return image_subscription_config(v->image, str_of(r->name), str_of(key));
	if (r->type == RESOURCE_TOPIC)
		return (struct str){ 0 };
	if (!*r->name) {
		for (int32_t i = 0; i < v->image->n_broker_configs; i++)
			if (str_eq(v->image->broker_configs[i].name, str_of(key)))
				return v->image->broker_configs[i].value;
		return (struct str){ 0 };
	}
	b = parse_i32(str_of(r->name), &id) ? NULL : image_broker(v->image, id);
	for (int32_t i = 0; b && i < b->n_configs; i++)
		if (str_eq(b->configs[i].name, str_of(key)))
			return b->configs[i].value;
	return (struct str){ 0 };
}

static void change_row(struct out *o, const char *key, struct str old, const char *value)
{
	out_z(o, o->cli->args[0]);
	out_z(o, key);
	out_str(o, old);
	out_str(o, value ? str_of(value) : (struct str){ 0 });
	out_bool(o, cli_switch(o->cli, "dry-run"));
}

static bool is_usual(const struct describe_configs_response_config *c)
{
	const struct conf_row *row = topic_conf_row(c->name);

	return row && row->def && str_eq(c->value, str_of(row->def));
}

/* What an unset key falls back to may be set for the cluster, or a default that fits the topic: the
 * broker that runs on it says. */
static const char *default_text(struct cli *cli, const struct view *v,
				const struct config_resource *r, const char *key)
{
	struct describe_configs_response d;

	if (r->type != RESOURCE_TOPIC || cli_switch(cli, "dry-run") || configs_ask(cli, v, r, &d) ||
	    d.n_results < 1)
		return "(default)";
	for (int32_t i = 0; i < d.results[0].n_configs; i++) {
		const struct describe_configs_response_config *c = &d.results[0].configs[i];

		if (str_eq(c->name, str_of(key)) && !is_usual(c))
			return arena_printf(&cli->mem, "%.*s (%s)", (int)c->value.n, c->value.at,
					    configs_source(c->config_source))
				.at;
	}
	return "(default)";
}

static void print_changes(struct cli *cli, const struct view *v, const struct config_resource *r,
			  const Weir__AlterConfigsResource *changes, const struct config_loss *loss)
{
	static const struct out_column columns[] = {
		{ "RESOURCE", "resource", OUT_LEFT }, { "KEY", "key", OUT_LEFT },
		{ "OLD", "old", OUT_LEFT },           { "NEW", "new", OUT_LEFT },
		{ "DRY RUN", "dry_run", OUT_LEFT },   { "DELETES", "deletes", OUT_LEFT },
	};
	bool is_json = cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;
	struct out o;

	out_begin(&o, cli, "ConfigChangeList", columns, (int)ARRAY_LEN(columns) - !is_json);
	for (size_t i = 0; i < changes->n_configs; i++) {
		const Weir__AlterConfig *c = changes->configs[i];
		struct str old = recorded(v, r, c->name);
		const char *value = c->op == WEIR__CONFIG_OP__CONFIG_SET ? c->value : NULL;

		if (r->type == RESOURCE_BROKER)
			old = dynamic_conf_mask(str_of(c->name), old);
		change_row(&o, c->name, old, value);
		if (is_json)
			out_cell(&o, "-", config_loss_json(cli, loss));
		if (r->type == RESOURCE_TOPIC && str_null(old) && !value &&
		    !topic_conf_row(str_of(c->name)))
			fprintf(stderr,
				"warning: %s is not a topic config; see: weir configs get %s "
				"--all\n",
				text_of_user(cli, c->name), text_of_user(cli, cli->args[0]));
		if (out_is_for_people(cli) && str_null(old) && !value)
			printf("%s   %s was not set, nothing to unset\n",
			       text_of_user(cli, cli->args[0]), text_of_user(cli, c->name));
		else if (out_is_for_people(cli))
			printf("%s   %s %s -> %s%s\n", text_of_user(cli, cli->args[0]),
			       text_of_user(cli, c->name),
			       str_null(old) ? "(default)" : text_of_user_str(cli, old),
			       text_of_user(cli, value ? value : default_text(cli, v, r, c->name)),
			       cli_switch(cli, "dry-run") ? "   (dry run)" : "");
	}
	if (out_is_for_people(cli))
		out_drop(&o);
	else
		out_end(&o);
}

/* *note: the controller's remark on an accepted change, or NULL. */
static int send_changes(struct cli *cli, Weir__AlterConfigsResource *changes, bool validate_only,
			const char **note)
{
	Weir__AlterConfigs alter_configs = WEIR__ALTER_CONFIGS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__ConfigResult *result;
	Weir__Response *response;
	int code;

	alter_configs.resources = &changes;
	alter_configs.n_resources = 1;
	alter_configs.has_validate_only = alter_configs.has_timeout_ms = true;
	alter_configs.validate_only = validate_only;
	alter_configs.timeout_ms = cli_wait_ms(cli);
	request.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
	request.alter_configs = &alter_configs;
	if ((code = configs_send_change(cli, &request, &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_CONFIGS ||
	    response->configs->n_resources != 1)
		return link_fail_unexpected(cli, "change configs");
	result = response->configs->resources[0];
	*note = result->message;
	if (!result->code)
		return CLI_OK;
	return cli_fail_code(cli, result->code,
			     str_of(result->message ? result->message : kerr_text(result->code)),
			     "%s", cli->args[0]);
}

/* Validates first, so that no change is confirmed and then refused. */
static int confirm_loss(struct cli *cli, const struct view *v, Weir__AlterConfigsResource *changes,
			const struct config_loss *loss)
{
	const char *note, *name = changes->name;
	int code = send_changes(cli, changes, true, &note);

	if (code)
		return code;
	config_loss_warn(cli, loss, "would be");
	if (changes->type != RESOURCE_TOPIC) {
		code = confirm(cli, "delete records by changing the defaults of", cli->args[0],
			       NULL);
		return code ? code : recheck_config_loss(cli, changes, loss);
	}
	code = confirm(cli, "delete records of", name, NULL);
	return code ? code : recheck_topic_configs(cli, v, changes);
}

static int apply_changes(struct cli *cli, struct view *v, const struct config_resource *r,
			 Weir__AlterConfigsResource *changes)
{
	bool is_dry = cli_switch(cli, "dry-run"), may_delete, asks;
	const char *note = NULL;
	struct config_loss loss;
	int code;

	config_loss_find(cli, v, changes, &loss);
	may_delete = loss.n > 0 || loss.is_partial;
	asks = may_delete && !is_dry && confirm_is_interactive(cli);
	if ((asks && (code = confirm_loss(cli, v, changes, &loss))) ||
	    (code = send_changes(cli, changes, is_dry, &note)))
		return code;
	if (note)
		fprintf(stderr, "note: %s\n", note);
	if (!asks)
		config_loss_warn(cli, &loss, is_dry ? "would be" : "will be");
	if (is_dry && loss.is_relevant && !may_delete)
		fprintf(stderr, "note: this change would delete no records now\n");
	print_changes(cli, v, r, changes, &loss);
	return CLI_OK;
}

static int alter(struct cli *cli, Weir__ConfigOp op)
{
	Weir__AlterConfigsResource changes = WEIR__ALTER_CONFIGS_RESOURCE__INIT;
	struct config_resource r;
	struct view v;
	int code;

	if ((code = configs_resource(cli, cli->args[0], &r)) ||
	    (code = read_changes(cli, op, &changes)))
		return code;
	/* A broker's TLS options can be changed without a controller: configs_route.c. */
	code = r.type == RESOURCE_BROKER && *r.name ? view_load(cli, &v)
						    : view_load_for_change(cli, &v);
	if (code)
		return code;
	changes.type = r.type;
	changes.name = (char *)(uintptr_t)r.name;
	code = apply_changes(cli, &v, &r, &changes);
	view_fini(&v);
	return code;
}

static int cmd_configs_set(struct cli *cli)
{
	return alter(cli, WEIR__CONFIG_OP__CONFIG_SET);
}

static int cmd_configs_unset(struct cli *cli)
{
	return alter(cli, WEIR__CONFIG_OP__CONFIG_DELETE);
}

#define JSON_CONFIG_CHANGES                                                                        \
	"ConfigChangeList[resource:str key:str old:str? new:str? dry_run:bool "                    \
	"deletes:[{topic:str records:int bytes:int? unchecked_partitions:int}]]"

const struct cmd configs_commands[] = {
	{ "configs list", "[topics/NAME|groups/NAME|brokers/ID...]", 0, CLI_ARGS_MAX,
	  "list the configs that are set, and their sources",
	  "Without arguments, lists the configs of every topic and broker.",
	  "weir configs list\nweir configs list brokers/1 --all\nweir configs list topics/orders "
	  "--diff",
	  .json = "ConfigSettingList[resource:str key:str value:str? source:str default:str?]",
	  .complete = COMPLETE_CONFIGS, .can_watch = true, .run = cmd_configs_list,
	  .flags = { { "all", 0, NULL, "include defaults" },
		     { "diff", 0, NULL, "only values that differ from the default" } } },
	{ "configs get", "topics/NAME|groups/NAME|brokers/ID [KEY]", 1, 2,
	  "show config values and their sources", NULL,
	  "weir configs get topics/orders\nweir configs get topics/orders "
	  "min.insync.replicas\nweir configs get brokers/1 --all",
	  .json = "ConfigList[key:str value:str? source:str dynamic:bool]",
	  .complete = COMPLETE_CONFIGS, .can_watch = true, .run = cmd_configs_get,
	  .flags = { { "all", 0, NULL, "include defaults" } } },
	{ "configs describe", "topics/NAME|groups/NAME|brokers/ID [KEY], or KEY", 1, 2,
	  "show a config's type, default, documentation and synonyms", NULL,
	  "weir configs describe topics/orders retention.ms\nweir configs describe "
	  "min.insync.replicas",
	  .json = "ConfigDescriptionList[resource:str key:str value:str? source:str type:str "
		  "dynamic:bool sensitive:bool default:str? documentation:str? synonyms:[{key:str "
		  "value:str? source:str}]]",
	  .complete = COMPLETE_CONFIGS, .run = cmd_configs_describe },
	{ "configs set", "topics/NAME|groups/NAME|brokers/ID KEY=VALUE...", 2, CLI_ARGS_MAX,
	  "change configs, with immediate effect",
	  "brokers/ without an id means every broker. Durations and sizes may have units: 7d,\n"
	  "12h, 30min; 10GB, 512MiB. A change that deletes records needs confirmation on a\n"
	  "terminal; otherwise it prints a warning on stderr. client-metrics/NAME is a\n"
	  "subscription to the clients' own metrics; it exists while it has a config.",
	  "weir configs set topics/orders retention.ms=7d\n"
	  "weir configs set groups/workers share.record.lock.duration.ms=45s\n"
	  "weir configs set client-metrics/all metrics=org.apache.kafka. interval.ms=30s",
	  .json = JSON_CONFIG_CHANGES, .complete = COMPLETE_CONFIGS, .run = cmd_configs_set,
	  .flags = { FLAG_YES,
		     { "dry-run", 0, NULL, "only show which records would be deleted" } } },
	{ "configs unset", "topics/NAME|groups/NAME|brokers/ID KEY...", 2, CLI_ARGS_MAX,
	  "reset configs to their defaults", NULL, "weir configs unset topics/orders retention.ms",
	  .json = JSON_CONFIG_CHANGES, .complete = COMPLETE_CONFIGS, .run = cmd_configs_unset,
	  .flags = { FLAG_YES,
		     { "dry-run", 0, NULL, "only show which records would be deleted" } } },
	{ 0 },
};
