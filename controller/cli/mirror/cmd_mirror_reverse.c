#include "controller/cli/mirror/cmd_mirror.h"
int cmd_mirror_reverse(struct cli *cli)
{
	return cli_fail(cli, CLI_FAILED, "not yet");
}
