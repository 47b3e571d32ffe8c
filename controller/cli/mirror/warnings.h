/* warnings.h - the warnings of commands that repeat their checks. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/base/cli.h"

/* `shown` holds the hashes of the earlier warnings.  It is NULL if the command checks only once. */
void warnings_print_new(struct cli *, struct map *shown, struct str text);
