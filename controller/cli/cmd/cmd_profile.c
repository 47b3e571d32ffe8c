/* cmd_profile.c - weir profile show, list, describe, use and delete. */
#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/crypto/jaas.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/client/profile_store.h"
#include "controller/cli/commands.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A named profile or the default one. */
struct profile_summary {
	const char *name;
	struct profile address;
	struct str options; /* empty for the default profile */
};

static bool is_default(const char *name)
{
	return strcmp(name, PROFILE_DEFAULT) == 0;
}

static const char *get_current(const struct cli *cli)
{
	return cli->current_profile[0] ? cli->current_profile : PROFILE_DEFAULT;
}

static int read_summary(struct cli *cli, const char *name, struct profile_summary *out)
{
	const char *brokers, *controllers;
	int code;

	*out = (struct profile_summary){ .name = name, .options = STR("") };
	if (is_default(name))
		return profile_load(cli, &out->address)
			       ? CLI_OK
			       : cli_fail(cli, CLI_MISSING,
					  "no profile in %s: commands go to localhost:9092; set "
					  "one: weir profile use HOST:PORT,...",
					  profile_state_dir(cli));
	if ((code = profile_read(cli, name, &out->options)))
		return code;
	brokers = profile_get_addresses(cli, out->options, PROFILE_BROKERS);
	controllers = profile_get_addresses(cli, out->options, PROFILE_CONTROLLERS);
	out->address =
		(struct profile){ "", brokers ? brokers : "", controllers ? controllers : "" };
	return CLI_OK;
}

/* Null without a login.  A delegation token's id is no secret either. */
static struct str find_user(struct cli *cli, struct str options)
{
	struct str config = properties_get(cli, options, "sasl.jaas.config");
	struct jaas jaas;

	if (config.n == 0)
		return properties_get(cli, options, "sasl.username");
	return jaas_read(&cli->mem, config, &jaas) ? (struct str){ 0 }
						   : jaas_get(&jaas, STR("username"));
}

/* Says so if a flag or a variable overrides the current profile. */
static void note_override(struct cli *cli)
{
	struct profile_choice c = profile_choose(cli);

	if (c.problem)
		(void)fprintf(stderr, "warning: %s\n", c.problem);
	else if (c.source && str_has_prefix(str_of(c.source), STR("WEIR_")) &&
		 !(c.name && strcmp(c.name, get_current(cli)) == 0))
		(void)fprintf(stderr,
			      "note: commands in this shell do not use profile %s, because %s is "
			      "set: unset %s\n",
			      get_current(cli), c.source, c.source);
}

/* ---- list, describe -------------------------------------------------------------------------- */

static int add_list_row(struct out *o, const char *name)
{
	struct cli *cli = o->cli;
	struct profile_summary p;
	int code = read_summary(cli, name, &p);

	if (code)
		return code;
	out_z(o, name);
	out_bool(o, strcmp(name, get_current(cli)) == 0);
	out_z(o, p.address.bootstrap);
	out_z(o, p.address.controller);
	out_str(o, properties_get(cli, p.options, "security.protocol"));
	out_str(o, find_user(cli, p.options));
	out_str(o, *p.address.dir ? str_of(p.address.dir) : (struct str){ 0 });
	return CLI_OK;
}

static int cmd_profile_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "PROFILE", "name", OUT_LEFT },        { "CURRENT", "current", OUT_LEFT },
		{ "BOOTSTRAP", "bootstrap", OUT_LEFT }, { "CONTROLLER", "controller", OUT_WIDE },
		{ "PROTOCOL", "protocol", OUT_LEFT },   { "USER", "user", OUT_LEFT },
		{ "LOCAL CLUSTER", "dir", OUT_LEFT },
	};
	const char **names;
	int n = profile_list(cli, &names), n_failed = 0;
	struct profile fallback;
	struct out o;

	out_begin(&o, cli, "ProfileList", columns, ARRAY_LEN(columns));
	if (profile_load(cli, &fallback))
		n_failed += add_list_row(&o, PROFILE_DEFAULT) != CLI_OK;
	for (int i = 0; i < n; i++)
		n_failed += add_list_row(&o, names[i]) != CLI_OK;
	out_end(&o);
	note_override(cli);
	return n_failed ? CLI_PARTLY : CLI_OK;
}

/* A list of the harmless options, because a file may hold secrets under any name. */
static bool may_show(struct str key, struct str value)
{
	static const char *const endings[] = { ".location",  ".type",      ".file",
					       ".protocol",  ".protocols", ".mechanism",
					       ".algorithm", ".username" };

	for (size_t i = 0; i < ARRAY_LEN(endings); i++)
		if (str_has_suffix(key, str_of(endings[i])))
			return true;
	return str_eq(key, STR("schema.registry.url")) && !memchr(value.at, '@', value.n);
}

static void add_pair(struct out *o, const char *key, struct str value)
{
	out_z(o, key);
	out_str(o, value);
}

/* A line without a value may be the second half of a secret that has lost its backslash. */
static void add_options(struct out *o, struct str options)
{
	struct properties *lines = properties_new(options);
	struct property line;
	const char *why;

	while (!properties_next(lines, &line, &why))
		if (line.value.n > 0 && memchr(line.key.at, '.', line.key.n) &&
		    !str_has_prefix(line.key, STR("bootstrap.")))
			add_pair(o, cli_z(o->cli, line.key),
				 may_show(line.key, line.value) ? line.value : STR("(hidden)"));
	properties_free(lines);
}

static int cmd_profile_describe(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "KEY", "key", OUT_LEFT },
		{ "VALUE", "value", OUT_LEFT },
	};
	struct profile_choice choice = profile_choose(cli);
	const char *name = cli->n_args   ? cli->args[0]
			   : choice.name ? choice.name
					 : get_current(cli);
	struct profile_summary p;
	struct str user;
	struct out o;
	int code = read_summary(cli, name, &p);

	if (code)
		return code;
	out_begin(&o, cli, "Profile", columns, ARRAY_LEN(columns));
	add_pair(&o, "bootstrap", str_of(p.address.bootstrap));
	add_pair(&o, "controller", str_of(p.address.controller));
	add_pair(&o, "dir", str_of(p.address.dir));
	if (!is_default(name)) {
		add_pair(&o, "name", str_of(name));
		add_pair(&o, "file", str_of(profile_path(cli, name)));
	}
	if (!str_null(user = find_user(cli, p.options)))
		add_pair(&o, "user", user);
	add_options(&o, p.options);
	out_end(&o);
	if (cli->n_args == 0 && !choice.name)
		note_override(cli);
	return CLI_OK;
}

/* ---- use, delete ----------------------------------------------------------------------------- */

static int fail_write(struct cli *cli, enum err e)
{
	return cli_fail(cli, CLI_FAILED, "cannot write the profile in %s: %s",
			profile_state_dir(cli), err_text(e));
}

static int set_current(struct cli *cli, const char *name)
{
	enum err e = strcmp(name, get_current(cli)) ? profile_set_current(cli, name) : ERR_OK;

	profile_load_current(cli);
	return e ? fail_write(cli, e) : CLI_OK;
}

static const char *get_default_address(struct cli *cli)
{
	struct profile p;

	return profile_load(cli, &p) ? p.bootstrap : "localhost:9092";
}

static int use_address(struct cli *cli)
{
	const char *brokers = profile_strip_listener_names(cli, cli->args[0]);
	const char *controller =
		cli->n_args > 1 ? profile_strip_listener_names(cli, cli->args[1]) : "";
	const char *old = is_default(get_current(cli))
				  ? get_default_address(cli)
				  : arena_printf(&cli->mem, "profile %s", get_current(cli)).at;
	enum err e;
	int code;

	if (!profile_check_addresses(cli, brokers) ||
	    (*controller && !profile_check_addresses(cli, controller)))
		return CLI_USAGE;
	if ((e = profile_save(cli, &(struct profile){ "", brokers, controller })))
		return fail_write(cli, e);
	if (!(code = set_current(cli, PROFILE_DEFAULT)) && out_is_for_people(cli))
		printf("bootstrap   %s -> %s\n", old, brokers);
	return code;
}

static int use_name(struct cli *cli, const char *name)
{
	const char *old = cli_z(cli, str_of(get_current(cli)));
	struct profile_summary p = { .address.bootstrap = get_default_address(cli) };
	int code = is_default(name) ? CLI_OK : read_summary(cli, name, &p);

	if (!code && !(code = set_current(cli, name)) && out_is_for_people(cli))
		printf("profile     %s -> %s   %s\n", old, name,
		       text_of_user(cli, *p.address.bootstrap ? p.address.bootstrap
							      : p.address.controller));
	return code;
}

/* A host without a port is an address only while there are no named profiles: afterwards it is more
 * likely a mistyped name. */
static int cmd_profile_use(struct cli *cli)
{
	const char *word = cli->args[0], **names;
	bool is_name = cli->n_args == 1 && profile_is_name(word) &&
		       (is_default(word) || profile_list(cli, &names) > 0);
	int code = is_name ? use_name(cli, word) : use_address(cli);

	if (!code)
		note_override(cli);
	return code;
}

static int cmd_profile_delete(struct cli *cli)
{
	const char *name = cli->args[0], *path = profile_path(cli, name);
	int code;

	if (is_default(name))
		return cli_fail(
			cli, CLI_USAGE,
			"the default profile cannot be deleted; change it with weir profile "
			"use HOST:PORT or weir local up");
	if (!profile_is_name(name) || access(path, F_OK) != 0)
		return cli_fail(cli, CLI_MISSING, "there is no profile %s; see: weir profile list",
				name);
	if ((code = confirm(cli, "delete, with its credentials, the profile", name, NULL)))
		return code;
	if (unlink(path) != 0)
		return cli_fail(cli, CLI_FAILED, "cannot delete %s: %s", path, strerror(errno));
	if (out_is_for_people(cli))
		printf("deleted profile %s\n", name);
	if (strcmp(name, get_current(cli)) != 0 || (code = set_current(cli, PROFILE_DEFAULT)))
		return code;
	(void)fprintf(stderr, "note: commands without an address now go to %s\n",
		      get_default_address(cli));
	return CLI_OK;
}

#define JSON_PROFILE "Profile[key:str value:str]"

const struct cmd profile_commands[] = {
	{ "profile show", "", 0, 0, "show the profile that weir uses without -b", NULL,
	  "weir profile show", .json = JSON_PROFILE, .run = cmd_profile_describe },
	{ "profile list", "", 0, 0, "list the profiles",
	  "The profile called default is the cluster that weir local up started last, or the\n"
	  "address that weir profile use was given.",
	  "weir profile list",
	  .json = "ProfileList[name:str current:bool bootstrap:str controller:str protocol:str? "
		  "user:str? dir:str?]",
	  .run = cmd_profile_list },
	{ "profile describe", "[NAME]", 0, 1, "show a profile without its secrets", NULL,
	  "weir profile describe production", .json = JSON_PROFILE, .complete = COMPLETE_PROFILES,
	  .run = cmd_profile_describe },
	{ "profile create", "NAME", 1, 1, "save a cluster's address and credentials under a name",
	  "The address comes from -b and --controller. The options of --command-config are\n"
	  "copied; use it for client certificates. With --user, the password is read from the\n"
	  "terminal, from stdin or from --password-file. The current profile does not change.",
	  "weir profile create production -b broker-1.example.net:9092 --user alice --ca ca.pem\n"
	  "weir profile create staging --command-config client.properties",
	  .run = cmd_profile_create,
	  .flags = { { "user", 0, "NAME", "authenticate with SASL as this user" },
		     { "password-file", 0, "FILE", "read the password from its first line" },
		     { "mechanism", 0, "MECHANISM",
		       "SCRAM-SHA-256 (the default), SCRAM-SHA-512 or PLAIN" },
		     { "tls", 0, NULL, "use TLS, and trust the system's CAs" },
		     { "ca", 0, "FILE", "use TLS, and trust the CAs in this PEM file" },
		     { "schema-registry", 0, "URL", "the cluster's schema registry" },
		     { "replace", 0, NULL, "overwrite a profile of this name" } } },
	{ "profile use", "NAME|HOST:PORT,... [CONTROLLER:PORT,...]", 1, 2,
	  "choose the cluster that weir uses without -b",
	  "An address is saved as the profile called default, which weir local up also sets.",
	  "weir profile use production\nweir profile use broker-1.example.net:9092",
	  .complete = COMPLETE_PROFILES, .run = cmd_profile_use },
	{ "profile delete", "NAME", 1, 1, "delete a profile and its credentials",
	  "On a terminal, confirm by typing the profile's name; otherwise pass --yes.",
	  "weir profile delete staging --yes", .complete = COMPLETE_PROFILES,
	  .run = cmd_profile_delete, .flags = { FLAG_YES } },
	{ 0 },
};
