/* restore_name.c - see restore_name.h. */
#include "controller/cli/model/restore_name.h"

#include "common/meta/topic_names.h"

int restore_name_check(struct cli *cli, const char *original, const char *name)
{
	if (!topic_name_internal(str_of(name)) || strcmp(original, name) == 0)
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE,
			"%s is an internal topic, and cannot have the records of %s: choose "
			"another name with --as",
			name, original);
}
