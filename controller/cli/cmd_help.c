/* cmd_help.c - weir help and version, and the table of the commands about weir itself. */
#include "common/base/text.h"
#include "common/base/version.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

#define USAGE                                                                                      \
	"weir - operate a cluster of Weir, a Kafka-compatible replicated log\n\n"                  \
	"usage: weir COMMAND [ARGUMENTS] [FLAGS]\n"
#define GROUPS_PER_LINE 6

static void print_overview(void);
static void print_group(const char *path);
static void print_command(const struct cmd *);

int command_path_of_args(struct cli *cli, char *path, size_t cap)
{
	const struct cmd *exact = NULL;
	struct str words, word;

	path[0] = '\0';
	for (int i = 0; i < cli->n_args; i++) {
		words = str_of(cli->args[i]); /* -h hands the whole path over as one argument */
		while (str_cut(&words, ' ', &word))
			if (!command_extend(path, cap, cli_z(cli, word), &exact))
				return cli_fail(cli, CLI_USAGE,
						"no such command: weir %s%s%s; see: weir help",
						path, path[0] ? " " : "", cli->args[i]);
	}
	return CLI_OK;
}

static int cmd_help(struct cli *cli)
{
	char path[COMMAND_PATH_BYTES];
	int code = command_path_of_args(cli, path, sizeof(path));

	if (code)
		return code;
	if (cli_switch(cli, "all")) {
		COMMANDS_FOR (c, path)
			print_command(c);
	} else if (path[0]) {
		print_group(path);
	} else {
		print_overview();
	}
	return CLI_OK;
}

/* Runs when no command is given. */
static int cmd_summary(struct cli *cli)
{
	struct str last = { 0 };
	int n = 0;

	(void)cli;
	printf(USAGE "\ncommand groups:");
	COMMANDS_FOR (c, "") {
		struct str rest = str_of(c->path), group;

		if (command_is_hidden(c) || !str_cut(&rest, ' ', &group) ||
		    (n && str_eq(group, last)))
			continue;
		if (n++ % GROUPS_PER_LINE == 0)
			printf("\n  ");
		else
			printf("%*s", 12 - (int)last.n, "");
		printf("%.*s", (int)group.n, group.at);
		last = group;
	}
	puts("\n\nstart here:\n"
	     "  weir local up                start a cluster on this machine\n"
	     "  weir topics create orders    create a topic\n"
	     "  weir topics produce orders   write each line of standard input to it\n"
	     "  weir topics consume orders   print its records\n"
	     "  weir cluster health          check the cluster\n\n"
	     "the commands of a group: weir help GROUP\n"
	     "all commands, global flags and exit codes: weir help");
	return CLI_OK;
}

static void print_line(const struct cmd *c)
{
	printf("  %-24s %s\n", c->path, c->one_line);
}

static void print_overview(void)
{
	struct str noun = { 0 };

	puts(USAGE);
	COMMANDS_FOR (c, "") {
		struct str rest = str_of(c->path), head;

		if (command_is_hidden(c) || !str_cut(&rest, ' ', &head))
			continue;
		if (!str_null(noun) && !str_eq(head, noun))
			putchar('\n');
		noun = head;
		print_line(c);
	}
	puts("\nglobal flags:");
	for (int i = 0; i < n_global_flags; i++)
		printf("  %s%c%s --%-12s %s\n", global_flags[i].letter ? "-" : " ",
		       global_flags[i].letter ? global_flags[i].letter : ' ',
		       global_flags[i].letter ? "," : " ", global_flags[i].name,
		       global_flags[i].doc);
	puts("\nexit codes: 0 ok, 1 failed or unhealthy, 2 usage, 3 no connection or timeout,\n"
	     "            4 some items failed, 5 access denied, 6 refused as unsafe, 7 not "
	     "found\n\n"
	     "start here: weir local up");
}

static void print_group(const char *path)
{
	const struct cmd *first = command_next(NULL, path), *exact = command_find(path);

	if (!command_next(first, path)) {
		print_command(first);
		return;
	}
	if (exact)
		print_command(exact);
	COMMANDS_FOR (c, path)
		if (c != exact)
			print_line(c);
	printf("\nmore: weir help %s VERB\n", path);
}

static void print_command(const struct cmd *c)
{
	struct str lines = str_of(c->examples ? c->examples : ""), line;

	if (command_is_hidden(c))
		return;
	printf("weir %s%s%s - %s\n", c->path, *c->args ? " " : "", c->args, c->one_line);
	if (c->details)
		printf("%s\n", c->details);
	for (int i = 0; i < CMD_FLAGS_MAX && c->flags[i].name; i++) {
		const struct flag *f = &c->flags[i];
		char name[64];

		flag_text(f, name, sizeof(name));
		printf("  %s%c%s %-30s %s\n", f->letter ? "-" : " ", f->letter ? f->letter : ' ',
		       f->letter ? "," : " ", name, f->doc);
	}
	if (c->json)
		printf("  -o json: %s\n", c->json);
	while (c->examples && str_cut(&lines, '\n', &line))
		printf("  $ %.*s\n", (int)line.n, line.at);
	putchar('\n');
}

void flag_text(const struct flag *f, char *out, size_t cap)
{
	bool attached = f->value && f->value[0] == '=', optional = f->value && f->value[0] == '?';
	struct text t;

	text_init(&t, out, cap);
	text_printf(&t, "--%s", f->name);
	if (attached || optional)
		text_printf(&t, "%s[%s]", optional ? " " : "", f->value + optional);
	else if (f->value)
		text_printf(&t, " %s", f->value);
}

/* Every linked library but the C library.  Of the two licences of zstd, Weir uses BSD. */
static void print_deps(void)
{
	static const struct {
		const char *name, *version, *licence, *use;
	} deps[] = {
		{ "libevent", "2.1", "BSD-3-Clause", "event loops" },
		{ "protobuf-c", "1.4", "BSD-2-Clause", "control plane, metadata log" },
		{ "zlib", "1.2", "Zlib", "gzip" },
		{ "lz4", "1.9", "BSD-2-Clause", "lz4" },
		{ "zstd", "1.5", "BSD-3-Clause", "zstd" },
		{ "snappy", "1.1", "BSD-3-Clause", "snappy" },
		{ "libcurl", "7.87", "curl", "S3, schema registries, OAuth signing keys (JWKS)" },
		{ "Expat", "2.5", "MIT", "parsing S3's responses" },
		{ "libjose", "11", "Apache-2.0", "OAuth token signatures" },
		{ "Jansson", "2.14", "MIT", "parsing OAuth tokens and keys" },
		{ "librdkafka", "2.0", "BSD-2-Clause", "weir's producers and consumers" },
		{ "krb5", "1.20", "MIT", "MIT Kerberos, for SASL GSSAPI" },
		{ "OpenSSL", "3.0", "Apache-2.0", "TLS, hashes, passwords, tokens" },
		{ "PCRE2", "10.42", "BSD-3-Clause", "principal mapping rules" },
		{ "RE2", "2022", "BSD-3-Clause", "subscription patterns; linked statically" },
	};

	for (size_t i = 0; i < ARRAY_LEN(deps); i++)
		printf("%-12s %5s or newer   %-14s %s\n", deps[i].name, deps[i].version,
		       deps[i].licence, deps[i].use);
}

static int cmd_version(struct cli *cli)
{
	if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL)
		puts("{\"kind\":\"Version\",\"version\":1,\"weir\":\"" WEIR_VERSION "\"}");
	else
		puts("weir " WEIR_VERSION);
	if (cli_switch(cli, "deps") && out_is_for_people(cli))
		print_deps();
	return CLI_OK;
}

const struct cmd help_commands[] = {
	{ "cheat", "[SHEET]", 0, 1, "print recipes for restarting, resizing and troubleshooting",
	  NULL, "weir cheat restart", .run = cmd_cheat },
	{ "version", "", 0, 0, "print the version of weir", NULL,
	  "weir version --deps\nweir --version", .json = "Version{weir:str}", .run = cmd_version,
	  .flags = { { "deps", 0, NULL,
		       "also list the libraries that it uses, and their licences" } } },
	{ "help", "[COMMAND...]", 0, 4, "list the commands, or describe one", NULL,
	  "weir help topics create", .complete = COMPLETE_COMMANDS, .run = cmd_help,
	  .flags = { { "all", 0, NULL, "describe every command" } } },
	{ "completion", "bash|zsh|fish", 1, 1, "print the completion script for a shell",
	  "Completes commands, flags and the names of existing topics, partitions and brokers.",
	  "source <(weir completion bash)\nweir completion zsh > ~/.zsh/completions/_weir\nweir "
	  "completion fish > ~/.config/fish/completions/weir.fish",
	  .complete = COMPLETE_SHELLS, .run = cmd_completion },
	{ "man", "[COMMAND...]", 0, 4, "print the manual page of weir or of one command, as mdoc",
	  NULL, "weir man | man -l -\nweir man topics create | man -l -",
	  .complete = COMPLETE_COMMANDS, .run = cmd_man },
	{ "reference", "", 0, 0, "print the reference of all commands, as Markdown", NULL,
	  "weir reference > commands.md", .run = cmd_reference },
	{ "__summary", "", 0, 0, "", NULL, NULL, .run = cmd_summary },
	{ "__complete", "[WORD...]", 0, CLI_ARGS_MAX, "", NULL, NULL, .run = cmd_complete },
	{ 0 },
};
