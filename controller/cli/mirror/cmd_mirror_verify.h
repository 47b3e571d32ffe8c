/* cmd_mirror_verify.h - `weir mirror verify`: its row in the table of `weir mirror`. */
#pragma once
#include "controller/cli/mirror/source_cluster.h"

int cmd_mirror_verify(struct cli *);

#define MIRROR_VERIFY_COMMAND                                                                      \
	{ .path = "mirror verify",                                                                 \
	  .args = "NAME [TOPIC...]",                                                               \
	  .args_min = 1,                                                                           \
	  .args_max = CLI_ARGS_MAX,                                                                \
	  .one_line = "compare the copies with the source, record by record",                      \
	  .flags = { SOURCE_CLUSTER_FLAGS },                                                       \
	  .run = cmd_mirror_verify }
