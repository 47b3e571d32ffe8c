/* backup_prune.h - the retention policy of a backup directory, which its newest manifest stores. */
#pragma once
#include "controller/cli/backup/backup_dir.h"
#include "controller/cli/backup/backup_retention.h"

/* Reads the policy of `newest`, which may be NULL, and changes the rules that the flags name.
 * Returns an exit code. */
must_check int backup_prune_read_policy(struct cli *, const Weir__BackupManifest *newest,
					struct backup_policy *);
/* Applies the policy after a complete run, and reports on stderr.  Returns CLI_PARTLY if it finds
 * the newest generation damaged, and CLI_FAILED if it cannot read from the store.  A deletion that
 * fails is only a warning. */
must_check int backup_prune_after_run(struct backup_dir *, const Weir__BackupManifest *newest,
			    const struct backup_policy *);
