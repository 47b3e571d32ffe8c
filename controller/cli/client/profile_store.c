/* profile_store.c - see profile_store.h. */
#include "controller/cli/client/profile_store.h"

#include "common/base/text.h"
#include "controller/cli/base/files.h"
#include "controller/cli/client/profile.h"
#include "controller/cli/client/sock.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LISTED_MAX 10000
#define SUFFIX ".properties"
#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static const char *format_path(struct cli *cli, const char *name, const char *suffix)
{
	return arena_printf(&cli->mem, "%s/profiles.d/%s%s", profile_state_dir(cli), name, suffix)
		.at;
}

const char *profile_path(struct cli *cli, const char *name)
{
	return format_path(cli, name, SUFFIX);
}

bool profile_is_name(const char *name)
{
	size_t n = strlen(name);

	return n > 0 && n <= CLI_PROFILE_MAX && name[0] != '-' &&
	       strspn(name, LETTERS_AND_DIGITS "_-") == n;
}

bool profile_check_addresses(struct cli *cli, const char *list)
{
	struct str rest = str_of(list), one;
	struct addr addr;

	while (str_cut(&rest, ',', &one)) {
		if (strspn(cli_z(cli, one), LETTERS_AND_DIGITS ".-_:[]%") == one.n &&
		    addr_parse(cli, one, 1, &addr))
			continue;
		cli_fail(cli, CLI_USAGE, "%.*s is not an address: write host:port", (int)one.n,
			 one.at);
		return false;
	}
	return true;
}

const char *profile_strip_listener_names(struct cli *cli, const char *list)
{
	struct str rest = str_of(list), one;
	struct text t;

	if (!list)
		return NULL;
	text_init(&t, arena_must(&cli->mem, rest.n + 1), rest.n + 1);
	while (str_cut(&rest, ',', &one)) {
		const char *sign = memmem(one.at, one.n, "://", 3),
			   *from = sign ? sign + 3 : one.at;

		one = str_trim((struct str){ from, (size_t)(one.at + one.n - from) });
		text_printf(&t, "%.*s%s", (int)one.n, one.at, str_null(rest) ? "" : ",");
	}
	return t.at;
}

const char *profile_get_addresses(struct cli *cli, struct str text, const char *key)
{
	struct str value = properties_get(cli, text, key);
	char *list = arena_must(&cli->mem, value.n + 1), *to = list;

	for (size_t i = 0; i < value.n; i++)
		if (value.at[i] != ' ' && value.at[i] != '\t')
			*to++ = value.at[i];
	return *list ? profile_strip_listener_names(cli, list) : NULL;
}

/* ---- which profile applies ------------------------------------------------------------------- */

/* A file that cannot be read must not send commands to the default cluster instead. */
void profile_load_current(struct cli *cli)
{
	const char *path = format_path(cli, "current", ""), *name = "";
	struct str text;

	if (access(path, F_OK) == 0) {
		name = file_read_text(cli, path, &text) ? "" : cli_z(cli, str_trim(text));
		name = profile_is_name(name) ? name : "?";
	}
	(void)snprintf(cli->current_profile, sizeof(cli->current_profile), "%s", name);
}

static const char *read_variable(const char *name)
{
	const char *value = getenv(name);

	return value && *value ? value : NULL;
}

static struct profile_choice choose_name(struct cli *cli, const char *name, const char *source)
{
	struct profile_choice c = { .name = name, .source = source };

	if (!profile_is_name(name))
		c.problem = arena_printf(&cli->mem,
					 "%s does not hold the name of a profile; choose one: weir "
					 "profile list, weir profile use NAME",
					 source)
				    .at;
	c.is_named = !c.problem && strcmp(name, PROFILE_DEFAULT) != 0;
	return c;
}

struct profile_choice profile_choose_without_flags(struct cli *cli)
{
	const char *name = read_variable("WEIR_PROFILE");
	const char *address = read_variable("WEIR_CONTROLLER")  ? "WEIR_CONTROLLER"
			      : read_variable("WEIR_BOOTSTRAP") ? "WEIR_BOOTSTRAP"
								: NULL;
	struct profile_choice c = { .source = address };

	/* Either one may be the leftover of an earlier session, so neither may win silently. */
	if (name && address)
		c.problem = arena_printf(&cli->mem,
					 "both WEIR_PROFILE and %s name a cluster: unset one of "
					 "them, or pass --profile or -b",
					 address)
				    .at;
	else if (name)
		c = choose_name(cli, name, "WEIR_PROFILE");
	else if (!address && cli->current_profile[0])
		c = choose_name(cli, cli->current_profile, format_path(cli, "current", ""));
	return c;
}

struct profile_choice profile_choose(struct cli *cli)
{
	if (cli_flag(cli, "profile"))
		return choose_name(cli, cli_flag(cli, "profile"), "--profile");
	if (cli_flag(cli, "controller") || cli_flag(cli, "bootstrap"))
		return (struct profile_choice){ .source = cli_flag(cli, "controller")
								  ? "--controller"
								  : "-b" };
	return profile_choose_without_flags(cli);
}

/* ---- files ----------------------------------------------------------------------------------- */

int profile_read(struct cli *cli, const char *name, struct str *text)
{
	const char *path = profile_path(cli, name);
	enum err e = profile_is_name(name) ? file_read_all(cli, path, text) : ERR_NOT_FOUND;
	struct stat st;

	if (e == ERR_NOT_FOUND)
		return cli_fail(cli, CLI_MISSING, "there is no profile %s; see: weir profile list",
				name);
	if (e)
		return cli_fail(cli, CLI_FAILED, "%s cannot be read: %s", path, err_text(e));
	if (stat(path, &st) == 0 && (st.st_mode & (S_IRWXG | S_IRWXO)))
		(void)fprintf(stderr, "warning: other users have access to %s: chmod 600 it\n",
			      path);
	return CLI_OK;
}

static enum err make_folder(struct cli *cli)
{
	enum err e = dirs_make(profile_state_dir(cli));
	mode_t was = umask(S_IRWXG | S_IRWXO);

	if (!e)
		e = dirs_make(format_path(cli, "", ""));
	umask(was);
	return e;
}

enum err profile_write(struct cli *cli, const char *name, struct str text, bool may_replace)
{
	enum err e = make_folder(cli);

	return e ? e : file_write_private(profile_path(cli, name), text, may_replace);
}

enum err profile_set_current(struct cli *cli, const char *name)
{
	const char *path = format_path(cli, "current", "");
	enum err e = make_folder(cli);

	return e ? e : file_write_private(path, arena_printf(&cli->mem, "%s\n", name), true);
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

int profile_list(struct cli *cli, const char ***names)
{
	DIR *folder = opendir(format_path(cli, "", ""));
	const struct dirent *entry;
	int n = 0;

	*names = (const char **)arena_must(&cli->mem, sizeof(**names) * LISTED_MAX);
	if (!folder)
		return 0;
	while (n < LISTED_MAX && (entry = readdir(folder))) {
		struct str file = str_of(entry->d_name);

		if (!str_has_suffix(file, STR(SUFFIX)))
			continue;
		(*names)[n] = cli_z(cli, (struct str){ file.at, file.n - strlen(SUFFIX) });
		n += profile_is_name((*names)[n]) && strcmp((*names)[n], PROFILE_DEFAULT) != 0;
	}
	(void)closedir(folder);
	qsort((void *)*names, (size_t)n, sizeof(**names), compare_names);
	return n;
}
