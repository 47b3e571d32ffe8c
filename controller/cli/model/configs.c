/* configs.c - see configs.h. */
#include "controller/cli/model/configs.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/commands.h"

#include <stdio.h>

enum { ASK_MS = 3000 };
enum { SOURCE_CLUSTER = 3, SOURCE_STATIC = 4, SOURCE_DEFAULT = 5 };

int configs_resource(struct cli *cli, const char *text, struct config_resource *out)
{
	static const int types[] = { RESOURCE_TOPIC, RESOURCE_GROUP, RESOURCE_BROKER,
				     RESOURCE_CLIENT_METRICS };
	const char *slash = strchr(text, '/');
	const char *kind =
		slash ? command_word(cli_z(cli, (struct str){ text, (size_t)(slash - text) })) : "";
	int32_t id;

	*out = (struct config_resource){ 0, slash ? slash + 1 : NULL };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (strcmp(kind, census_config_kind(types[i])) == 0)
			out->type = types[i];
	if (!out->type)
		return slash ? cli_fail(cli, CLI_USAGE,
					"%s: write topics/NAME, groups/NAME, client-metrics/NAME, "
					"brokers/ID, or brokers/ for every broker",
					text)
			     : cli_fail(
				       cli, CLI_USAGE,
				       "%s: write topics/%s (topics/NAME, groups/NAME, brokers/ID, "
				       "or brokers/ for every broker)",
				       text, text);
	if (out->type != RESOURCE_BROKER && !*out->name)
		return cli_fail(cli, CLI_USAGE, "%s: which %s?", text,
				out->type == RESOURCE_TOPIC   ? "topic"
				: out->type == RESOURCE_GROUP ? "group"
							      : "subscription");
	if (out->type == RESOURCE_BROKER && *out->name && parse_i32(str_of(out->name), &id))
		return cli_fail(cli, CLI_USAGE, "%s: a broker's id is a number", text);
	return CLI_OK;
}

int configs_exists(struct cli *cli, const struct view *v, const struct config_resource *r)
{
	int32_t id;

	if (r->type == RESOURCE_TOPIC)
		return view_has_topics(cli, v, &r->name, 1);
	if (r->type == RESOURCE_GROUP) /* it may have configs before it has members */
		return CLI_OK;
	if (r->type == RESOURCE_CLIENT_METRICS) /* the broker checks the permission */
		return CLI_OK;
	if (*r->name && (parse_i32(str_of(r->name), &id) || !image_broker(v->image, id)))
		return cli_fail(cli, CLI_MISSING, "no broker %s; see: weir brokers list", r->name);
	return CLI_OK;
}

const char *configs_source(int source)
{
	static const char *const names[] = {
		"unknown",           "topic",          "broker (dynamic)",
		"cluster (dynamic)", "broker's file",  "default",
		"broker logger",     "client metrics", "group"
	};

	return source >= 0 && source < (int)ARRAY_LEN(names) ? names[source] : "unknown";
}

enum err configs_ask(struct cli *cli, const struct view *v, const struct config_resource *r,
		     struct describe_configs_response *out)
{
	struct str name = str_of(r->name);
	int32_t id;
	enum err e;

	if (r->type != RESOURCE_BROKER || parse_i32(name, &id) || id < 0)
		id = CLUSTER_ANY_BROKER;
	else if (!image_broker(v->image, id) || image_broker(v->image, id)->is_fenced)
		return ERR_NOT_FOUND;
	e = cluster_request(
		cli, id, requests_build_describe_configs(&cli->mem, r->type, &name, 1, true, out),
		ASK_MS);
	if (e && id != CLUSTER_ANY_BROKER)
		dispatch_warn_silent(cli, id);
	/* Every topic config can be changed: see topic_conf_is_extension. */
	if (!e && r->type == RESOURCE_TOPIC && out->n_results > 0)
		for (int32_t i = 0; i < out->results[0].n_configs; i++)
			out->results[0].configs[i].read_only = false;
	return e;
}

void configs_learn_cleanup(struct cli *cli, struct view *v, const char *topic)
{
	struct config_resource any = { .type = RESOURCE_TOPIC };
	struct describe_configs_response said;

	if (v->image->n_topics == 0)
		return;
	any.name = topic ? topic : cli_z(cli, image_topic_at(v->image, 0)->name);
	if (configs_ask(cli, v, &any, &said) || said.n_results < 1)
		return;
	for (int32_t i = 0; i < said.results[0].n_configs; i++) {
		const struct describe_configs_response_config *c = &said.results[0].configs[i];

		if (!str_eq(c->name, STR("cleanup.policy")) &&
		    !str_eq(c->name, STR("min.compaction.lag.ms")) &&
		    !str_eq(c->name, STR("retention.ms")) &&
		    !str_eq(c->name, STR("retention.bytes")))
			continue;
		/* Lowest precedence first.  A broker's view lacks the cluster's defaults. */
		for (int32_t k = c->n_synonyms - 1; k >= 0; k--)
			if (c->synonyms[k].source == SOURCE_STATIC ||
			    (c->synonyms[k].source == SOURCE_CLUSTER && !view_is_complete(v)))
				topic_conf_set(&v->fixed, c->name, c->synonyms[k].value);
	}
}

int configs_describe(struct cli *cli, const struct view *v, const struct config_resource *r,
		     struct describe_configs_response *out)
{
	const char *kind = census_config_kind(r->type);
	int code = configs_exists(cli, v, r);

	if (code)
		return code;
	if (configs_ask(cli, v, r, out) || out->n_results < 1)
		return cli_fail(cli, CLI_UNREACHABLE,
				"configs of %s/%s: no broker responds; for the configs in the "
				"metadata, see: weir configs list",
				kind, r->name);
	if (out->results[0].error_code)
		return cli_fail_code(cli, out->results[0].error_code,
				     str_null(out->results[0].error_message)
					     ? str_of(kerr_text(out->results[0].error_code))
					     : out->results[0].error_message,
				     "configs of %s/%s", kind, r->name);
	return CLI_OK;
}

const char *configs_type(int type)
{
	static const char *const names[] = { "unknown", "boolean", "string", "int",   "short",
					     "long",    "double",  "list",   "class", "password" };

	return type >= 0 && type < (int)ARRAY_LEN(names) ? names[type] : "unknown";
}

/* A topic inherits what a broker's file says; that is not its own. */
bool configs_is_set(const struct config_resource *r,
		    const struct describe_configs_response_config *c)
{
	return c->config_source != SOURCE_DEFAULT &&
	       !(r->type != RESOURCE_BROKER && c->config_source == SOURCE_STATIC);
}

struct str configs_default(const struct describe_configs_response_config *c)
{
	if (c->config_source == SOURCE_DEFAULT)
		return c->value;
	for (int32_t i = 0; i < c->n_synonyms; i++)
		if (c->synonyms[i].source == SOURCE_DEFAULT)
			return c->synonyms[i].value;
	return (struct str){ 0 };
}
