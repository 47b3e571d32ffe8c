/* restore_name.h - the name under which a backup, the trash or an object store restores a topic. */
#pragma once
#include "controller/cli/base/cli.h"

/* Refuses to give other records the name of an internal topic, whose coordinators would take them
 * for their own.  Returns an exit code. */
must_check int restore_name_check(struct cli *, const char *original, const char *name);
