/* backup_rewind.h - the groups' positions for a restore with --until.
 *
 * Brokers do not report when an offset was committed.  The only positions that are known to be old
 * enough are those of a generation that was taken no later than that time. */
#pragma once
#include "controller/cli/backup/backup_dir.h"

/* Returns the newest readable generation below `restored` that is not later than until_ms, in
 * cli->mem; or NULL. */
const Weir__BackupManifest *backup_rewind_find_generation(struct backup_dir *, int64_t restored,
							  int64_t until_ms);
/* The same for the oldest one that is later than until_ms. */
const Weir__BackupManifest *backup_rewind_find_next(struct backup_dir *, int64_t restored,
						    int64_t until_ms);
/* Replaces the topic's positions with those of `earlier`, which may be NULL.  A position becomes 0
 * if `earlier` lacks it, or saw another log in its partition.  Returns the number of those. */
size_t backup_rewind_topic(struct backup_dir *, Weir__BackupTopic *,
			   const Weir__BackupManifest *earlier);
