/* files_watched.h - files_posix with `observe` and `probe`, for a broker's watchdog.
 *
 * Each thread notes its call in progress in a slot of its own, which takes no lock and reads no
 * clock.  Calls that never wait for the device, and paths on no watched disk, pass unnoted. */
#pragma once
#include "common/env/env.h"

/* Disk i + 1 is everything at or below dirs[i].  Call it once in a process, before its first use
 * of the result; the texts are borrowed for good. */
const struct files_ops *files_watch_dirs(const struct str *dirs, int n);
int files_find_disk(const char *path); /* DISK_NONE: none has it */
