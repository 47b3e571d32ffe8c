/* cmd_mirror.h - the commands of `weir mirror` that have a file of their own. */
#pragma once
#include "controller/cli/base/cli.h"

int cmd_mirror_list(struct cli *);
int cmd_mirror_describe(struct cli *);
int cmd_mirror_create(struct cli *);
int cmd_mirror_alter(struct cli *);
int cmd_mirror_pause(struct cli *);
int cmd_mirror_resume(struct cli *);
int cmd_mirror_delete(struct cli *);
int cmd_mirror_verify(struct cli *);
int cmd_mirror_promote(struct cli *);
int cmd_mirror_failover(struct cli *);
int cmd_mirror_can_stop_source(struct cli *);
int cmd_mirror_reverse(struct cli *);
