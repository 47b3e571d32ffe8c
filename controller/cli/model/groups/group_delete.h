/* group_delete.h - deletes groups, with their offsets. */
#pragma once
#include "controller/cli/base/cli.h"

/* Returns an exit code.  With CLI_OK, *errors has Kafka's code for each group. */
must_check int group_delete_all(struct cli *, const char *const *ids, int n, const int **errors);
