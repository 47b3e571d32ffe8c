/* backup_verify.h - the check of weir backup verify, for other commands. */
#pragma once
#include "controller/cli/backup/backup_dir.h"

/* Reads the bytes of generation `m` that the earlier generation `base` does not share, or all of
 * them if `base` is NULL.  Returns NULL, or the first damaged file and its problem, in cli->mem. */
const char *backup_find_damage(const struct backup_dir *, const Weir__BackupManifest *m,
			       const Weir__BackupManifest *base);
