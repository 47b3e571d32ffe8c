/* cmd_profile_create.c - weir profile create: stores an address with its credentials.
 *
 * The profile is a copy of --command-config, followed by the options that flags set.  Placeholders
 * stay unresolved, and relative paths become absolute, as it is used from any directory. */
#include "common/base/conf/placeholder.h"
#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/crypto/sasl.h"
#include "common/env/address.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/profile_store.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/users.h"

#include <stdio.h>
#include <unistd.h>

#define PROFILE_BYTES_MAX (1 << 20)

/* Writes ASCII, because Java reads the file as Latin-1.  Bytes that are not UTF-8 are Latin-1. */
static void write_escaped(struct text *t, struct str s, bool is_key)
{
	for (size_t i = 0; i < s.n;) {
		uint32_t c = 0;
		size_t n = utf8_decode(s.at + i, s.n - i, &c);

		if (n == 0)
			c = (unsigned char)s.at[i];
		i += size_max(n, 1);
		if (c > 0xffff)
			text_printf(t, "\\u%04x\\u%04x", 0xd800 + ((c - 0x10000) >> 10),
				    0xdc00 + (c & 0x3ff));
		else if (c < ' ' || c > '~')
			text_printf(t, "\\u%04x", c);
		else if (c == '\\' || (is_key && strchr(" =:#!", (int)c)))
			text_printf(t, "\\%c", (int)c);
		else
			text_printf(t, "%c", (int)c);
	}
}

/* Makes the paths in placeholders absolute.  Only providers of files and directories take one. */
static void write_value(struct text *t, struct str value)
{
	struct placeholder p;
	char here[4096];

	while (placeholder_find(value, &p)) {
		const char *from = value.at, *end = p.text.at + p.text.n;

		if (p.path.n > 0 && p.path.at[0] != '/' && getcwd(here, sizeof(here))) {
			write_escaped(t, (struct str){ from, (size_t)(p.path.at - from) }, false);
			write_escaped(t, str_of(here), false);
			text_str(t, STR("/"));
			from = p.path.at;
		}
		write_escaped(t, (struct str){ from, (size_t)(end - from) }, false);
		value = (struct str){ end, value.n - (size_t)(end - value.at) };
	}
	write_escaped(t, value, false);
}

/* Returns the start of the file name in an option's value, or NULL. */
static const char *find_path(struct str key, struct str value)
{
	struct str keytab = STR("keyTab=\"");
	const char *at;

	if (str_has_suffix(key, STR(".location")) || str_has_suffix(key, STR(".file")) ||
	    str_has_suffix(key, STR(".keytab")))
		return value.at;
	if (!str_eq(key, STR("sasl.jaas.config")) || !str_contains(value, STR("Krb5LoginModule")) ||
	    !(at = memmem(value.at, value.n, keytab.at, keytab.n)))
		return NULL;
	value = (struct str){ at + keytab.n, value.n - (size_t)(at - value.at) - keytab.n };
	(void)(str_skip_prefix(&value, STR("file:")) || str_skip_prefix(&value, STR("FILE:")));
	return value.at;
}

static void write_option(struct cli *cli, struct text *t, struct str key, struct str value)
{
	const char *at = find_path(key, value);
	struct str path = { at, at ? value.n - (size_t)(at - value.at) : 0 };
	char here[4096];

	if (path.n > 0 && path.at[0] != '/' && !str_has_prefix(path, STR("${")) &&
	    getcwd(here, sizeof(here)))
		value = arena_printf(&cli->mem, "%.*s%s/%.*s", (int)(value.n - path.n), value.at,
				     here, (int)path.n, path.at);
	write_escaped(t, key, true);
	text_str(t, STR("="));
	write_value(t, value);
	text_str(t, STR("\n"));
}

/* The stored profile has each option once, and no password that --user has replaced. */
static bool is_replaced(struct cli *cli, struct str key)
{
	if (str_eq(key, STR(PROFILE_BROKERS)) || str_eq(key, STR(PROFILE_CONTROLLERS)) ||
	    str_eq(key, STR("security.protocol")))
		return true;
	return (cli_flag(cli, "user") && str_has_prefix(key, STR("sasl."))) ||
	       (cli_flag(cli, "ca") && str_has_prefix(key, STR("ssl.truststore.")));
}

static int copy_options(struct cli *cli, struct text *t, struct str file)
{
	struct properties *lines = properties_new(file);
	struct property line;
	const char *why;
	enum err e;

	while (!(e = properties_next(lines, &line, &why)))
		if (!is_replaced(cli, line.key))
			write_option(cli, t, line.key, line.value);
	properties_free(lines);
	return e == ERR_NOT_FOUND ? CLI_OK
				  : cli_fail(cli, CLI_USAGE, "%s, line %d: %s",
					     cli_flag(cli, "command-config"), line.line, why);
}

static int write_addresses(struct cli *cli, struct text *t, struct str file)
{
	const char *brokers = profile_strip_listener_names(cli, cli_flag(cli, "bootstrap")),
		   *controllers = profile_strip_listener_names(cli, cli_flag(cli, "controller"));

	if (!brokers && !controllers) {
		brokers = profile_get_addresses(cli, file, PROFILE_BROKERS);
		controllers = profile_get_addresses(cli, file, PROFILE_CONTROLLERS);
	}
	if (!brokers && !controllers)
		return cli_fail(
			cli, CLI_USAGE,
			"a profile needs an address: add -b HOST:PORT, or a --command-config "
			"with " PROFILE_BROKERS);
	if ((brokers && !profile_check_addresses(cli, brokers)) ||
	    (controllers && !profile_check_addresses(cli, controllers)))
		return CLI_USAGE;
	if (brokers)
		write_option(cli, t, STR(PROFILE_BROKERS), str_of(brokers));
	if (controllers)
		write_option(cli, t, STR(PROFILE_CONTROLLERS), str_of(controllers));
	return CLI_OK;
}

static void write_protocol(struct cli *cli, struct text *t, struct str file)
{
	struct str given = properties_get(cli, file, "security.protocol");
	const char *ca = cli_flag(cli, "ca");
	bool has_tls = ca || cli_switch(cli, "tls"), has_sasl = cli_flag(cli, "user") != NULL;

	if (has_tls || has_sasl) {
		has_tls |= address_has_tls(given);
		has_sasl |= address_has_sasl(given);
		given = str_of(!has_sasl ? "SSL" : has_tls ? "SASL_SSL" : "SASL_PLAINTEXT");
	}
	if (given.n > 0)
		write_option(cli, t, STR("security.protocol"), given);
	if (!ca)
		return;
	write_option(cli, t, STR("ssl.truststore.type"), STR("PEM"));
	write_option(cli, t, STR("ssl.truststore.location"), str_of(ca));
}

/* The brace is escaped so that a password with "${" is not taken for a placeholder. */
static const char *quote_for_jaas(struct cli *cli, struct str s)
{
	size_t cap = 2 * s.n + 1;
	struct text t;

	text_init(&t, arena_must(&cli->mem, cap), cap);
	for (size_t i = 0; i < s.n; i++)
		text_printf(&t, "%s%c", strchr("\\\"{", s.at[i]) ? "\\" : "", s.at[i]);
	return t.at;
}

static int write_login(struct cli *cli, struct text *t, struct str file)
{
	const char *user = cli_flag(cli, "user");
	struct str mechanism = str_of(cli_flag(cli, "mechanism")), password;
	enum sasl_mechanism known;
	int code;

	if (!user)
		return cli_flag(cli, "mechanism") || cli_flag(cli, "password-file")
			       ? cli_fail(cli, CLI_USAGE,
					  "--mechanism and --password-file need --user NAME")
			       : CLI_OK;
	if (str_null(mechanism))
		mechanism = properties_get(cli, file, "sasl.mechanism");
	if (!sasl_find(str_null(mechanism) ? STR("SCRAM-SHA-256") : mechanism, &known) ||
	    !sasl_uses_password(known))
		return cli_fail(cli, CLI_USAGE,
				"--mechanism must be SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN");
	if ((code = password_read_existing(cli, user, &password)))
		return code;
	write_option(cli, t, STR("sasl.mechanism"), sasl_name(known));
	write_option(cli, t, STR("sasl.jaas.config"),
		     arena_printf(&cli->mem,
				  "org.apache.kafka.common.security.%s required username=\"%s\" "
				  "password=\"%s\";",
				  known == SASL_PLAIN ? "plain.PlainLoginModule"
						      : "scram.ScramLoginModule",
				  quote_for_jaas(cli, str_of(user)),
				  quote_for_jaas(cli, password)));
	return CLI_OK;
}

/* Replacing the file's URL would send the file's credentials to another registry. */
static int write_registry(struct cli *cli, struct text *t, struct str file)
{
	const char *url = cli_flag(cli, "schema-registry");

	if (url && !str_null(properties_get(cli, file, "schema.registry.url")))
		return cli_fail(
			cli, CLI_USAGE,
			"give either --schema-registry or schema.registry.url in --command-config");
	if (url)
		write_option(cli, t, STR("schema.registry.url"), str_of(url));
	return CLI_OK;
}

static int compose_profile(struct cli *cli, struct text *t)
{
	const char *path = cli_flag(cli, "command-config");
	struct str file = STR("");
	enum err e = path ? file_read_all(cli, path, &file) : ERR_OK;
	int code;

	if (e)
		return cli_fail(cli, CLI_USAGE, "%s cannot be read: %s", path, err_text(e));
	text_init(t, arena_must(&cli->mem, PROFILE_BYTES_MAX), PROFILE_BYTES_MAX);
	if (file.n < PROFILE_BYTES_MAX) {
		if ((code = write_addresses(cli, t, file)) || (code = copy_options(cli, t, file)))
			return code;
		write_protocol(cli, t, file);
		if ((code = write_registry(cli, t, file)) || (code = write_login(cli, t, file)))
			return code;
	}
	if (t->cut || file.n >= PROFILE_BYTES_MAX)
		return cli_fail(cli, CLI_USAGE, "a profile holds at most %d bytes",
				PROFILE_BYTES_MAX);
	return CLI_OK;
}

static int fail_exists(struct cli *cli, const char *name)
{
	return cli_fail(cli, CLI_UNSAFE, "profile %s exists already: add --replace to overwrite it",
			name);
}

int cmd_profile_create(struct cli *cli)
{
	const char *name = cli->args[0], *path = profile_path(cli, name);
	bool may_replace = cli_switch(cli, "replace");
	struct text t = { 0 };
	enum err e;
	int code;

	if (!profile_is_name(name) || strcmp(name, PROFILE_DEFAULT) == 0)
		return cli_fail(
			cli, CLI_USAGE,
			"a profile's name has up to %d letters, digits, - and _, and is not "
			"\"" PROFILE_DEFAULT "\"",
			CLI_PROFILE_MAX);
	if (!may_replace && access(path, F_OK) == 0) /* before the password is asked for */
		return fail_exists(cli, name);
	if ((code = compose_profile(cli, &t)))
		return code;
	if (!client_conf_use_text(cli, arena_printf(&cli->mem, "profile %s", name).at,
				  (struct str){ t.at, t.n }))
		return CLI_USAGE;
	e = profile_write(cli, name, (struct str){ t.at, t.n }, may_replace);
	if (e == ERR_EXISTS)
		return fail_exists(cli, name);
	if (e)
		return cli_fail(cli, CLI_FAILED, "cannot write %s: %s", path, err_text(e));
	if (out_is_for_people(cli))
		printf("saved profile %s in %s\ntry:  %s --profile %s cluster info\n      %s "
		       "profile "
		       "use %s\n",
		       name, path, cli->program, name, cli->program, name);
	return CLI_OK;
}
