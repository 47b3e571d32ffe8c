/* man.c - weir man: the command tables as mdoc(7), weir(1) as a whole or a page per command; and
 * weir reference: the same as Markdown. */
#include "common/base/text.h"
#include "common/base/version.h"
#include "controller/cli/commands.h"

#include <ctype.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#define LINE_MAX_BYTES 72

static const struct {
	int code;
	const char *meaning;
} exits[] = {
	{ CLI_OK, "The command succeeded, and any check passed." },
	{ CLI_FAILED, "The command failed, or a check found a problem." },
	{ CLI_USAGE, "The command line is invalid." },
	{ CLI_UNREACHABLE, "The connection failed or the request timed out." },
	{ CLI_PARTLY, "Some of several items failed." },
	{ CLI_DENIED, "The operation is not authorized." },
	{ CLI_UNSAFE, "A safety check refused the operation." },
	{ CLI_MISSING, "The named object does not exist." },
};

static void print_whole(void);
static void print_one(const struct cmd *);
static void print_details(const struct cmd *);
static void print_flags(const struct flag *, int n);

int cmd_man(struct cli *cli)
{
	char path[COMMAND_PATH_BYTES];
	int code = command_path_of_args(cli, path, sizeof(path));

	if (code)
		return code;
	if (!path[0]) {
		print_whole();
		return CLI_OK;
	}
	if (command_find(path)) {
		print_one(command_find(path));
		return CLI_OK;
	}
	return cli_fail(cli, CLI_USAGE,
			"weir %s has several commands; choose one from: weir help %s", path, path);
}

/* ---- mdoc ------------------------------------------------------------------------------------ */

/* As text: a backslash, and a dot or quote where a line begins, mean something to roff. */
static void escape(struct str s)
{
	if (s.n && (s.at[0] == '.' || s.at[0] == '\''))
		fputs("\\&", stdout);
	for (size_t i = 0; i < s.n; i++) {
		if (s.at[i] == '\\')
			fputs("\\e", stdout);
		else if (s.at[i] == '-')
			fputs("\\-", stdout);
		else
			putchar(s.at[i]);
	}
}

/* As an argument of a macro: quoted, quotes inside doubled away. */
static void quote(const char *z)
{
	putchar('"');
	for (; *z; z++) {
		if (*z == '"')
			fputs("\\(dq", stdout);
		else
			escape((struct str){ z, 1 });
	}
	putchar('"');
}

/* roff wants short lines, and a new one for each sentence. */
static void paragraph(const char *text)
{
	size_t at = 0;

	while (*text) {
		size_t n = strcspn(text, " \n");
		bool ends = n && strchr(".?!", text[n - 1]);

		if (at && at + n > LINE_MAX_BYTES) {
			putchar('\n');
			at = 0;
		}
		if (n) {
			fputs(at ? " " : "", stdout);
			escape((struct str){ text, n });
			at += n + 1;
		}
		text += n + (text[n] != '\0');
		if (ends && *text) {
			putchar('\n');
			at = 0;
		}
	}
	putchar('\n');
}

/* The day on which this program was made. */
static void date(void)
{
	struct stat st = { 0 };
	struct tm tm = { .tm_mday = 1 };
	char text[32];

	if (stat("/proc/self/exe", &st) == 0)
		gmtime_r(&st.st_mtime, &tm);
	strftime(text, sizeof(text), "%B", &tm);
	printf(".Dd %s %d, %d\n", text, tm.tm_mday, 1900 + tm.tm_year);
}

static void title(const char *name)
{
	date();
	fputs(".Dt ", stdout);
	for (const char *z = name; *z; z++)
		putchar(toupper((unsigned char)*z));
	puts(" 1\n.Os Weir " WEIR_VERSION);
}

static void print_exits(void)
{
	puts(".Sh EXIT STATUS\n.Bl -tag -width Ds");
	for (size_t i = 0; i < ARRAY_LEN(exits); i++)
		printf(".It %d\n%s\n", exits[i].code, exits[i].meaning);
	puts(".El");
}

static void print_examples(const struct cmd *c)
{
	struct str rest = str_of(c->examples), line;

	puts(".Bd -literal -offset indent");
	while (str_cut(&rest, '\n', &line)) {
		escape(line);
		putchar('\n');
	}
	puts(".Ed");
}

static void print_whole(void)
{
	title("weir");
	puts(".Sh NAME\n.Nm weir\n.Nd operate a Weir cluster\n"
	     ".Sh SYNOPSIS\n.Nm\n.Ar command\n.Op Ar arguments\n.Op Ar flags\n"
	     ".Sh DESCRIPTION\n"
	     "Weir is a replicated log that speaks the protocol of Apache Kafka.\n"
	     ".Nm\ninspects and changes a cluster through any of its brokers or directly\n"
	     "through a controller, and runs local clusters on this machine.\n"
	     "Data goes to standard output, everything else to standard error.\n.Pp\n"
	     "Every command accepts these flags:\n.Bl -tag -width Ds");
	print_flags(global_flags, n_global_flags);
	puts(".El\n.Sh COMMANDS");
	COMMANDS_FOR (c, "") {
		if (command_is_hidden(c))
			continue;
		fputs(".Ss ", stdout);
		quote(c->path);
		putchar('\n');
		print_details(c);
	}
	puts(".Sh ENVIRONMENT\n.Bl -tag -width Ds\n"
	     ".It Ev WEIR_BOOTSTRAP\nThe default for\n.Fl Fl bootstrap .\n"
	     ".It Ev WEIR_CONTROLLER\nThe default for\n.Fl Fl controller .\n"
	     ".It Ev WEIR_COMMAND_CONFIG\nThe default for\n.Fl Fl command-config .\n"
	     ".It Ev WEIR_PROFILE\nThe default for\n.Fl Fl profile .\n"
	     ".It Ev WEIR_LOCAL_DIR\nThe default for\n.Fl Fl dir .\n"
	     ".It Ev NO_COLOR\nTurns colors off when it is set and not empty.\n.El");
	print_exits();
	puts(".Sh SEE ALSO\n.Xr kcat 1");
}

static void print_flags(const struct flag *flags, int n)
{
	for (int i = 0; i < n && flags[i].name; i++) {
		bool attached = flags[i].value && flags[i].value[0] == '=';
		bool optional = attached || (flags[i].value && flags[i].value[0] == '?');

		fputs(".It ", stdout);
		if (flags[i].letter)
			printf("Fl %c , ", flags[i].letter);
		printf("Fl Fl %s", flags[i].name);
		if (flags[i].value)
			printf("%s", attached ? " Ns Op = Ns Ar " : optional ? " Op Ar " : " Ar ");
		if (flags[i].value)
			quote(flags[i].value + optional);
		putchar('\n');
		paragraph(flags[i].doc);
	}
}

static void print_usage(const struct cmd *c)
{
	fputs(".Nm weir\n.Cm ", stdout);
	quote(c->path);
	putchar('\n');
	if (*c->args) {
		fputs(".Ar ", stdout);
		quote(c->args);
		putchar('\n');
	}
}

static void print_shape(const struct cmd *c)
{
	puts(".Pp\nThe shape of\n.Fl o Cm json :\n.Bd -ragged -offset indent");
	paragraph(c->json);
	puts(".Ed");
}

static void print_summary(const struct cmd *c)
{
	char summary[256];

	snprintf(summary, sizeof(summary), "%c%s.", toupper((unsigned char)c->one_line[0]),
		 c->one_line + 1);
	paragraph(summary);
}

static void print_details(const struct cmd *c)
{
	print_usage(c);
	puts(".Pp");
	print_summary(c);
	if (c->details)
		paragraph(c->details);
	if (c->flags[0].name) {
		puts(".Bl -tag -width Ds");
		print_flags(c->flags, CMD_FLAGS_MAX);
		puts(".El");
	}
	if (c->examples)
		print_examples(c);
}

static void print_one(const struct cmd *c)
{
	char name[COMMAND_PATH_BYTES + 8];

	snprintf(name, sizeof(name), "weir-%s", c->path);
	for (char *z = name; *z; z++)
		if (*z == ' ')
			*z = '-';
	title(name);
	printf(".Sh NAME\n.Nm %s\n.Nd ", name);
	escape(str_of(c->one_line));
	puts("\n.Sh SYNOPSIS");
	print_usage(c);
	puts(".Op Ar flags\n.Sh DESCRIPTION");
	print_summary(c);
	if (c->details)
		paragraph(c->details);
	if (c->json)
		print_shape(c);
	if (c->flags[0].name) {
		puts(".Pp\nThe command accepts these flags, and the global ones in\n.Xr weir 1 :\n"
		     ".Bl -tag -width Ds");
		print_flags(c->flags, CMD_FLAGS_MAX);
		puts(".El");
	}
	print_exits();
	if (c->examples) {
		puts(".Sh EXAMPLES");
		print_examples(c);
	}
	puts(".Sh SEE ALSO\n.Xr weir 1");
}

/* ---- Markdown -------------------------------------------------------------------------------- */

static void reference_flags(const struct flag *flags, int n)
{
	char text[64];

	for (int i = 0; i < n && flags[i].name; i++) {
		flag_text(&flags[i], text, sizeof(text));
		fputs("- ", stdout);
		if (flags[i].letter)
			printf("`-%c`, ", flags[i].letter);
		printf("`%s`: %s\n", text, flags[i].doc);
	}
}

static void print_alias(const char *alias, const char *word)
{
	printf(", `%s` = `%s`", alias, word);
}

static void reference_command(const struct cmd *c)
{
	printf("\n## weir %s\n\n```\nweir %s%s%s\n```\n\n%c%s.\n", c->path, c->path,
	       *c->args ? " " : "", c->args, toupper((unsigned char)c->one_line[0]),
	       c->one_line + 1);
	if (c->details)
		printf("%s\n", c->details);
	if (c->flags[0].name) {
		putchar('\n');
		reference_flags(c->flags, CMD_FLAGS_MAX);
	}
	if (c->json)
		printf("\n`-o json`: `%s`\n", c->json);
	if (c->examples)
		printf("\n```\n%s\n```\n", c->examples);
}

int cmd_reference(struct cli *cli)
{
	(void)cli;
	puts("# The commands of weir\n\n"
	     "`weir reference` prints this page.\n\n"
	     "Every command accepts these flags:\n");
	reference_flags(global_flags, n_global_flags);
	puts("\nExit codes:\n");
	for (size_t i = 0; i < ARRAY_LEN(exits); i++)
		printf("- %d: %s\n", exits[i].code, exits[i].meaning);
	fputs("\nA noun alone runs its first command. Aliases: `weir topics ls` = `weir topics "
	      "list`",
	      stdout);
	command_each_alias(print_alias);
	puts(".\n\n"
	     "JSON output: `Kind[...]` stands for `{\"kind\": Kind, \"version\": 1, \"items\": "
	     "[...]}`,\n"
	     "where each item has the listed fields, and `Kind{...}` for one object with those\n"
	     "fields. A field is written `name:type`. The types are `int`, `num`, `str`, `bool`,\n"
	     "`any`, `[type]`, `{fields}` and `<type>` (an object with arbitrary keys). A "
	     "trailing\n"
	     "`?` means that the value may be null, and `|` separates alternative outputs.");
	COMMANDS_FOR (c, "")
		if (!command_is_hidden(c))
			reference_command(c);
	return CLI_OK;
}
