/* backup_dir.h - a backup directory.
 *
 *   manifest              the newest generation; replacing it commits a run
 *   manifest.N            earlier generations, which share the files that did not change
 *   data/N/TOPIC-P/       segment files; N is the generation that created the file
 *   lock                  flock: exclusive for a run that writes, shared for readers
 *
 * A run only creates files or appends behind the bytes that manifests cover, so an interruption
 * leaves every generation valid.  An int result is an exit code, after a message. */
#pragma once
#include "controller/cli/backup/backup_manifest.h"
#include "controller/cli/base/cli.h"

#define BACKUP_PATH_BYTES 4096

struct backup_dir {
	struct cli *cli;
	const char *path;
	int lock_fd;
	int64_t *earlier; /* generations of the files manifest.N, ascending; heap */
	int n_earlier;
};

/* backup_dir_close is needed whatever this returns. */
must_check int backup_dir_open(struct backup_dir *, struct cli *, const char *path, bool to_write);
void backup_dir_close(struct backup_dir *);

/* Generation 0 is the newest.  The manifest lies in cli->mem. */
must_check int backup_dir_load(struct backup_dir *, int64_t generation, Weir__BackupManifest **);
bool backup_dir_is_new(const struct backup_dir *); /* no run has ever finished */
/* Syncs the files that changed since `previous` (NULL: none), then makes `next` the newest. */
must_check int backup_dir_commit(struct backup_dir *, const Weir__BackupManifest *previous,
				 const Weir__BackupManifest *next);
/* Removes all but the newest `keep` generations, and the files that no manifest refers to. */
void backup_dir_prune(struct backup_dir *, int64_t keep);

void backup_file_path(const struct backup_dir *, const char *topic, int32_t partition,
		      const Weir__BackupFile *, char out[BACKUP_PATH_BYTES]);
/* Writes behind file->bytes, and updates its size and checksum. */
must_check int backup_file_append(const struct backup_dir *, const char *path, Weir__BackupFile *,
				  struct str batches);
