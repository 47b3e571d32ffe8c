/* remote_file.h - the files of the remote cache.  They have no names, so they end with the
 * process. */
#pragma once
#include "common/env/env.h"

/* Both block.  ERR_NOSPACE: the log directory has less than free_bytes_min. */
must_check enum err remote_file_create(struct env *, const char *dir, int64_t free_bytes_min,
				       struct file **out);
void remote_file_remove_leftover(struct env *, const char *dir); /* of a crash during a creation */

/* For when no disk has room.  It has no descriptor. */
struct file *remote_file_create_in_memory(int64_t bytes);
