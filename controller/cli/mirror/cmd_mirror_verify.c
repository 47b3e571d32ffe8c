#include "controller/cli/mirror/cmd_mirror_verify.h"

int cmd_mirror_verify(struct cli *cli)
{
	return cli_fail(cli, CLI_FAILED, "not implemented");
}
