/* confirm.c - see confirm.h. */
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"

#include <stdio.h>
#include <unistd.h>

bool confirm_is_interactive(const struct cli *cli)
{
	return !cli_switch(cli, "yes") && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int confirm(struct cli *cli, const char *what, const char *name, const char *undo)
{
	const char *end =
		undo ? arena_printf(&cli->mem, "%s undoes it", undo).at : "it cannot be undone";
	const char *target =
		cli->profile[0] ? arena_printf(&cli->mem, "%s (profile %s)", name, cli->profile).at
				: name;
	char line[512];

	if (cli_switch(cli, "yes"))
		return CLI_OK;
	if (!isatty(STDIN_FILENO))
		return cli_fail(cli, CLI_UNSAFE, "%s %s: %s; add --yes to confirm", what, target,
				end);
	fprintf(stderr, "%s %s: %s. Type its name to confirm: ", what, text_of_user(cli, target),
		text_of_user(cli, end));
	if (!fgets(line, sizeof(line), stdin))
		line[0] = '\0';
	line[strcspn(line, "\n")] = '\0';
	/* A name with control characters can only be typed as it was shown. */
	if (strcmp(line, name) == 0 || strcmp(line, text_of_user(cli, name)) == 0)
		return CLI_OK;
	return cli_fail(cli, CLI_UNSAFE, "%s %s: not confirmed, nothing was changed", what, target);
}
