/* backup_offsets.h - the positions of consumer and share groups, into a backup and out of it.
 * An int result is an exit code. */
#pragma once
#include "controller/cli/backup/backup_cluster.h"
#include "controller/cli/backup/backup_manifest.h"

/* Replaces the commits of all the manifest's topics.  It fails rather than miss a group. */
must_check int backup_offsets_read(struct backup_cluster *, Weir__BackupManifest *);

struct restored_commit {
	struct str group, topic, metadata;
	int32_t partition;
	int64_t offset;
	bool is_share; /* it is the start offset of a share group */
	bool is_in_use; /* an earlier run has opened the topic, so a higher position stays */
};
/* A saved commit for `topic`, at most at `end`. */
struct restored_commit backup_offsets_limit(const Weir__BackupCommit *, const char *topic,
					    int64_t end);
struct skipped_groups {
	int n_active;  /* they have members */
	int n_refused; /* share groups: they are disabled, or another type of group has the name */
};
/* Commits those that their group lacks or exceeds; sorts the array.  Skipped groups are named on
 * stderr. */
must_check int backup_offsets_restore(struct backup_cluster *, struct restored_commit *, size_t n,
				      struct skipped_groups *);
