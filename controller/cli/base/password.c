/* password.c - see users.h. */
#include "controller/cli/base/files.h"
#include "controller/cli/model/users.h"

#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#define PASSWORD_BYTES_MAX 1024

/* The terminal shows nothing of what is typed. */
static bool ask(const char *question, char *to, size_t cap)
{
	struct termios was, quiet;
	bool is_there = tcgetattr(STDIN_FILENO, &was) == 0;
	char *got;

	fputs(question, stderr);
	quiet = was;
	quiet.c_lflag &= ~(tcflag_t)ECHO;
	if (is_there)
		tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet);
	got = fgets(to, (int)cap, stdin);
	if (is_there)
		tcsetattr(STDIN_FILENO, TCSAFLUSH, &was);
	fputc('\n', stderr);
	return got != NULL;
}

static struct str first_line(struct str text)
{
	const char *end = text.n ? memchr(text.at, '\n', text.n) : NULL;

	if (end)
		text.n = (size_t)(end - text.at);
	if (text.n > 0 && text.at[text.n - 1] == '\r')
		text.n--;
	return text;
}

static int ask_twice(struct cli *cli, const char *user, struct str *out)
{
	char one[PASSWORD_BYTES_MAX] = "", two[PASSWORD_BYTES_MAX] = "";
	const char *question = arena_printf(&cli->mem, "New password for %s: ", user).at;

	if (!ask(question, one, sizeof(one)) || !ask("Repeat the password: ", two, sizeof(two)) ||
	    strcmp(one, two) != 0)
		return cli_fail(cli, CLI_FAILED,
				"the two passwords are not the same, nothing was changed");
	*out = first_line(arena_str(&cli->mem, str_of(one)));
	return CLI_OK;
}

static int ask_once(struct cli *cli, const char *user, struct str *out)
{
	char line[PASSWORD_BYTES_MAX + 2] = "";

	(void)ask(arena_printf(&cli->mem, "Password of %s: ", user).at, line, sizeof(line));
	*out = first_line(arena_str(&cli->mem, str_of(line)));
	return CLI_OK;
}

static int read_password(struct cli *cli, const char *user, bool is_new, struct str *out)
{
	const char *file = cli_flag(cli, "password-file");
	enum err e = ERR_OK;
	int code = CLI_OK;

	if (!file && isatty(STDIN_FILENO))
		code = is_new ? ask_twice(cli, user, out) : ask_once(cli, user, out);
	else if (!(e = file_read_text(cli, file ? file : "-", out)))
		*out = first_line(*out);
	if (e)
		return cli_fail(cli, CLI_FAILED, "%s cannot be read: %s", file ? file : "stdin",
				err_text(e));
	if (!code && (out->n == 0 || out->n > PASSWORD_BYTES_MAX))
		code = cli_fail(
			cli, CLI_USAGE,
			out->n ? "the password is too long"
			       : "the password is empty: type it, or give it on stdin or in "
				 "a --password-file");
	return code;
}

int password_read(struct cli *cli, const char *user, struct str *out)
{
	return read_password(cli, user, true, out);
}

int password_read_existing(struct cli *cli, const char *user, struct str *out)
{
	return read_password(cli, user, false, out);
}
