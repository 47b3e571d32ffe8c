/* log_dirs.h - directories of logs as people name them, for commands that need no server. */
#pragma once
#include "controller/cli/base/cli.h"

/* The path without slashes at its end, and in full where a partition's own name is not in it: of
 * ".", and of links. */
const char *log_dirs_path(struct cli *, const char *arg);
/* Why the files in it cannot be listed, an errno; 0: they can. */
int log_dirs_unread(const char *dir);
/* Brokers' log directories in it and in its folders, to end a sentence: "; below it are A, B", or
 * "". */
const char *log_dirs_below(struct cli *, const char *dir);
bool log_dirs_is_partition(const char *path); /* by its name */
/* Returns a partition's offset in a checkpoint file, even in a damaged one; -1: it has none. */
int64_t log_dirs_read_checkpoint(struct cli *, const char *dir, const char *file, struct str topic,
				 int32_t partition);
