/* compat_configs.c - kafka-configs for topics and brokers; for users, clients and addresses see
 * compat_clients.c. */
#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/model/configs_route.h"
#include "controller/cli/base/files.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/view.h"
#include "kafka/describe_configs.h"

#include <stdio.h>
#include <stdlib.h>

const struct flag compat_configs_flags[COMPAT_CONFIGS_FLAGS] = {
	{ "describe", 0, NULL, "List configs of the entity." },
	{ "alter", 0, NULL, "Alter the configuration of the entity." },
	{ "all", 0, NULL, "With --describe: all configs, including defaults." },
	{ "entity-type", 0, "TYPE", "topics, brokers, users, clients or ips." },
	{ "entity-name", 0, "NAME", "Name of the entity: a topic, a broker's id, a user, ..." },
	{ "entity-default", 0, NULL, "The default of all brokers, users, clients or ips." },
	{ "topic", 0, "NAME", "Short for --entity-type topics --entity-name NAME." },
	{ "broker", 0, "ID", "Short for --entity-type brokers --entity-name ID." },
	{ "broker-defaults", 0, NULL, "Short for --entity-type brokers --entity-default." },
	{ "user", 0, "NAME", "Short for --entity-type users --entity-name NAME." },
	{ "user-defaults", 0, NULL, "Short for --entity-type users --entity-default." },
	{ "client", 0, "ID", "Short for --entity-type clients --entity-name ID." },
	{ "client-defaults", 0, NULL, "Short for --entity-type clients --entity-default." },
	{ "ip", 0, "ADDRESS", "Short for --entity-type ips --entity-name ADDRESS." },
	{ "ip-defaults", 0, NULL, "Short for --entity-type ips --entity-default." },
	{ "add-config", 0, "k=v,k=[v,v]",
	  "Configs to set; for users SCRAM-SHA-256=[iterations=N,password=P], or SHA-512." },
	{ "add-config-file", 0, "FILE", "Properties file of configs to set." },
	{ "delete-config", 0, "k,k", "Configs to remove." },
	{ "force", 0, NULL, "Ignored: this tool never asks for confirmation." },
};

enum { SOURCE_TOPIC = 1, SOURCE_BROKER = 2, SOURCE_DEFAULT_BROKER = 3 };

struct entity {
	int type;         /* IMAGE_TOPIC, IMAGE_BROKER */
	const char *name; /* NULL: every one of the type; "": the default of all */
};

static int read_entity(struct cli *, struct entity *);
static int describe(struct cli *, const struct entity *);
static int alter(struct cli *, const struct entity *);

int compat_configs(struct cli *cli)
{
	static const char *const actions[] = { "describe", "alter" };
	struct entity e;
	int code;

	if (compat_count(cli, actions, ARRAY_LEN(actions)) != 1)
		return compat_usage(cli,
				    "Command must include exactly one action: --describe, --alter");
	if (compat_clients(cli, &code))
		return code;
	if (read_entity(cli, &e))
		return CLI_FAILED;
	return cli_switch(cli, "alter") ? alter(cli, &e) : describe(cli, &e);
}

static int read_entity(struct cli *cli, struct entity *out)
{
	static const struct {
		const char *type, *flag, *defaults;
		int is;
	} kinds[] = { { "topics", "topic", NULL, IMAGE_TOPIC },
		      { "brokers", "broker", "broker-defaults", IMAGE_BROKER } };
	const char *type = cli_flag(cli, "entity-type");
	bool is_default = cli_switch(cli, "entity-default");

	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		const char *name = cli_flag(cli, kinds[i].flag);
		bool all = kinds[i].defaults && cli_switch(cli, kinds[i].defaults);

		if (!name && !all && (!type || strcmp(type, kinds[i].type) != 0))
			continue;
		*out = (struct entity){ kinds[i].is, name ? name : cli_flag(cli, "entity-name") };
		if (all || is_default)
			out->name = "";
		return CLI_OK;
	}
	if (type)
		fprintf(stderr,
			"Invalid entity type %s, the entity type must be one of topics, clients, "
			"users, brokers, ips\n",
			type);
	else
		fputs("At least one entity type must be specified\n", stderr);
	return CLI_FAILED;
}

/* ---- describe ------------------------------------------------------------------------------ */

static const char *source_name(int source)
{
	static const char *const names[] = { "UNKNOWN",
					     "DYNAMIC_TOPIC_CONFIG",
					     "DYNAMIC_BROKER_CONFIG",
					     "DYNAMIC_DEFAULT_BROKER_CONFIG",
					     "STATIC_BROKER_CONFIG",
					     "DEFAULT_CONFIG",
					     "DYNAMIC_BROKER_LOGGER_CONFIG",
					     "CLIENT_METRICS",
					     "GROUP_CONFIG" };

	return source >= 0 && source < (int)ARRAY_LEN(names) ? names[source] : names[0];
}

static int by_name(const void *a, const void *b)
{
	const struct describe_configs_response_config *x = a, *y = b;

	return str_cmp(x->name, y->name);
}

/* A null is "null" in Java's mouth. */
static void print_value(struct str v)
{
	printf("%.*s", str_null(v) ? 4 : (int)v.n, str_null(v) ? "null" : v.at);
}

static void print_config(const struct describe_configs_response_config *c)
{
	printf("  %.*s=", (int)c->name.n, c->name.at);
	print_value(c->value);
	printf(" sensitive=%s synonyms={", c->is_sensitive ? "true" : "false");
	for (int32_t i = 0; i < c->n_synonyms; i++) {
		printf("%s%s:%.*s=", i ? ", " : "", source_name(c->synonyms[i].source),
		       (int)c->synonyms[i].name.n, c->synonyms[i].name.at);
		print_value(c->synonyms[i].value);
	}
	puts("}");
}

/* Without --all: what was set for this entity itself. */
static bool is_shown(struct cli *cli, const struct entity *e, const char *name,
		     const struct describe_configs_response_config *c)
{
	int own = e->type == IMAGE_TOPIC ? SOURCE_TOPIC
		  : *name                ? SOURCE_BROKER
					 : SOURCE_DEFAULT_BROKER;

	return cli_switch(cli, "all") || c->config_source == own;
}

static int describe_one(struct cli *cli, const struct view *v, const struct entity *e,
			const char *name)
{
	const char *kind = e->type == IMAGE_TOPIC ? "topic" : "broker";
	struct describe_configs_response out;
	enum err failed;

	if (e->type == IMAGE_BROKER && !*name)
		puts("Default configs for brokers in the cluster are:");
	else
		printf("%s configs for %s %s are:\n", cli_switch(cli, "all") ? "All" : "Dynamic",
		       kind, name);
	failed = configs_ask(cli, v, &(struct config_resource){ e->type, name }, &out);
	if (!failed && (out.n_results != 1 || out.results[0].error_code))
		failed = ERR_REFUSED;
	if (failed) {
		fprintf(stderr, "Error while executing config command with args: %s %s: %s\n", kind,
			name, err_text(failed));
		return CLI_FAILED;
	}
	if (out.results[0].n_configs)
		qsort(out.results[0].configs, (size_t)out.results[0].n_configs,
		      sizeof(*out.results[0].configs), by_name);
	for (int32_t i = 0; i < out.results[0].n_configs; i++)
		if (is_shown(cli, e, name, &out.results[0].configs[i]))
			print_config(&out.results[0].configs[i]);
	return CLI_OK;
}

static bool exists(const struct view *v, const struct entity *e)
{
	int32_t id;

	if (e->type == IMAGE_TOPIC)
		return image_topic_named(v->image, str_of(e->name)) != NULL;
	return !*e->name || (!parse_i32(str_of(e->name), &id) && image_broker(v->image, id));
}

static int describe_topics(struct cli *cli, const struct view *v, const struct entity *e)
{
	int code = CLI_OK;

	for (int32_t i = 0; !code && i < v->image->n_topics; i++)
		code = describe_one(cli, v, e, cli_z(cli, image_topic_at(v->image, i)->name));
	return code;
}

/* Like Kafka's tool, this leaves out fenced brokers. */
static int describe_brokers(struct cli *cli, const struct view *v, const struct entity *e)
{
	int code = CLI_OK;

	for (int32_t i = 0; !code && i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];

		if (b->is_fenced)
			fprintf(stderr, "note: broker %d is fenced, and is left out\n", b->id);
		else
			code = describe_one(cli, v, e, arena_printf(&cli->mem, "%d", b->id).at);
	}
	return code ? code : describe_one(cli, v, e, "");
}

static int describe(struct cli *cli, const struct entity *e)
{
	struct view v;
	int code = view_load(cli, &v);

	if (!code && !e->name)
		code = e->type == IMAGE_TOPIC ? describe_topics(cli, &v, e)
					      : describe_brokers(cli, &v, e);
	else if (!code && !exists(&v, e))
		printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n",
		       e->type == IMAGE_TOPIC ? "topic" : "broker", e->name);
	else if (!code)
		code = describe_one(cli, &v, e, e->name);
	view_fini(&v);
	return code;
}

/* ---- alter --------------------------------------------------------------------------------- */

static void add(struct cli *cli, Weir__AlterConfigsResource *r, Weir__ConfigOp op, struct str name,
		struct str value)
{
	Weir__AlterConfig *c = r->configs[r->n_configs++] = arena_must(&cli->mem, sizeof(*c));

	weir__alter_config__init(c);
	c->op = op;
	c->name = (char *)(uintptr_t)cli_z(cli, str_trim(name));
	if (op == WEIR__CONFIG_OP__CONFIG_SET)
		c->value = (char *)(uintptr_t)cli_z(cli, str_trim(value));
}

/* "k=v,k=[v,v]": commas inside brackets belong to the value. */
static bool read_pairs(struct cli *cli, const char *text, Weir__AlterConfigsResource *r)
{
	while (*text) {
		const char *equals = strchr(text, '='), *end;
		struct str name, value;

		if (!equals)
			return false;
		name = (struct str){ text, (size_t)(equals - text) };
		if (equals[1] == '[') {
			end = strchr(equals, ']');
			if (!end)
				return false;
			value = (struct str){ equals + 2, (size_t)(end - equals - 2) };
			end++;
		} else {
			end = equals + 1 + strcspn(equals + 1, ",");
			value = (struct str){ equals + 1, (size_t)(end - equals - 1) };
		}
		add(cli, r, WEIR__CONFIG_OP__CONFIG_SET, name, value);
		text = *end == ',' ? end + 1 : end;
	}
	return true;
}

/* Of a key that a file has twice the last one counts, as for Java. */
static void add_last(struct cli *cli, Weir__AlterConfigsResource *r, size_t first,
		     const struct property *one)
{
	for (size_t i = first; i < r->n_configs; i++)
		if (str_eq(str_of(r->configs[i]->name), one->key)) {
			r->configs[i]->value = (char *)(uintptr_t)cli_z(cli, one->value);
			return;
		}
	add(cli, r, WEIR__CONFIG_OP__CONFIG_SET, one->key, one->value);
}

static int read_file(struct cli *cli, const char *path, Weir__AlterConfigsResource *r, size_t n_max)
{
	struct properties *file;
	struct property one;
	struct str text;
	const char *why;
	size_t first = r->n_configs;
	enum err e = file_read_all(cli, path, &text);

	if (e)
		return compat_usage(cli, "%s cannot be read: %s", path, err_text(e));
	file = properties_new(text);
	while (!(e = properties_next(file, &one, &why)) && r->n_configs - first < n_max)
		add_last(cli, r, first, &one);
	properties_free(file);
	if (e == ERR_INVALID)
		return compat_usage(cli, "%s:%d: %s", path, one.line, why);
	return e == ERR_NOT_FOUND ? CLI_OK
				  : compat_usage(cli, "%s has more than %zu configs", path, n_max);
}

#define CHANGES_MAX 1024

int compat_configs_changes(struct cli *cli, Weir__AlterConfigsResource *r)
{
	const char *set = cli_flag(cli, "add-config"), *file = cli_flag(cli, "add-config-file");
	struct str rest = str_of(cli_flag(cli, "delete-config")), name;
	size_t cap = CHANGES_MAX + rest.n + (set ? strlen(set) : 0);

	if (!set && !file && !rest.at)
		return compat_usage(cli, "At least one of --add-config, --add-config-file, or "
					 "--delete-config must be specified with --alter");
	r->configs = arena_must(&cli->mem, cap * sizeof(*r->configs));
	if (set && !read_pairs(cli, set, r))
		return compat_usage(cli,
				    "requirement failed: Invalid entity config: all configs to "
				    "be added must be in the format \"key=val\".");
	if (file && read_file(cli, file, r, CHANGES_MAX))
		return CLI_FAILED;
	while (rest.at && str_cut(&rest, ',', &name))
		add(cli, r, WEIR__CONFIG_OP__CONFIG_DELETE, name, (struct str){ 0 });
	return CLI_OK;
}

static int alter(struct cli *cli, const struct entity *e)
{
	Weir__AlterConfigsResource changes = WEIR__ALTER_CONFIGS_RESOURCE__INIT,
				   *one[] = { &changes };
	Weir__AlterConfigs alter_configs = WEIR__ALTER_CONFIGS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__ConfigResult *result;
	Weir__Response *response;

	if (!e->name)
		return compat_usage(cli, "an entity name must be specified with --alter");
	if (compat_configs_changes(cli, &changes))
		return CLI_FAILED;
	changes.type = e->type;
	changes.name = (char *)(uintptr_t)e->name;
	alter_configs.resources = one;
	alter_configs.n_resources = 1;
	request.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
	request.alter_configs = &alter_configs;
	if (configs_send_change(cli, &request, &response))
		return CLI_FAILED;
	result = response->body_case == WEIR__RESPONSE__BODY_CONFIGS &&
				 response->configs->n_resources == 1
			 ? response->configs->resources[0]
			 : NULL;
	if (!result || result->code) {
		fprintf(stderr, "Error while executing config command: %s: %s\n",
			compat_exception(cli, result ? result->code : KERR_UNKNOWN_SERVER_ERROR),
			compat_message(cli, result ? result->code : KERR_UNKNOWN_SERVER_ERROR,
				       result ? result->message : NULL));
		return CLI_FAILED;
	}
	if (!*e->name)
		puts("Completed updating default config for brokers in the cluster.");
	else
		printf("Completed updating config for %s %s.\n",
		       e->type == IMAGE_TOPIC ? "topic" : "broker", e->name);
	return CLI_OK;
}
