/* backup_dir.h - a backup directory.  For a URL, backup_store.h keeps the files instead.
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
#define BACKUP_TRUNCATED "truncated: shorter than the manifest says"

struct backup_dir {
	struct cli *cli;
	const char *path;
	struct backup_store *store; /* NULL: a plain directory */
	int lock_fd;
	int64_t *earlier; /* generations of the files manifest.N, ascending; heap */
	int n_earlier;
	const char *damaged_commit; /* its path, if a reader took the generations from a listing */
};

/* backup_dir_close is needed whatever this returns. */
must_check int backup_dir_open(struct backup_dir *, struct cli *, const char *path, bool to_write);
void backup_dir_close(struct backup_dir *);
/* Fails if the store did: the files that could not be read may then be intact. */
must_check int backup_dir_check_store(const struct backup_dir *);

/* Generation 0 is the newest.  The manifest lies in cli->mem. */
must_check int backup_dir_load(struct backup_dir *, int64_t generation, Weir__BackupManifest **);
/* Reads manifest.N, or the newest for 0, and prints nothing.  Returns NULL, or the problem. */
const char *backup_dir_read_manifest(struct backup_dir *, int64_t generation,
				     Weir__BackupManifest **);
const char *backup_dir_manifest_path(const struct backup_dir *, int64_t generation);
/* Refuses a directory in which an older manifest has taken the place of the newest. */
must_check int backup_dir_check_newest(const struct backup_dir *, const Weir__BackupManifest *);
bool backup_dir_is_new(const struct backup_dir *); /* no run has ever finished */
/* Syncs the files that changed since `previous` (NULL: none), then makes `next` the newest. */
must_check int backup_dir_commit(struct backup_dir *, const Weir__BackupManifest *previous,
				 const Weir__BackupManifest *next);
must_check int backup_dir_replace_newest(struct backup_dir *, const Weir__BackupManifest *);
must_check int backup_dir_delete_manifest(struct backup_dir *, int64_t generation);
/* Removes the bytes that no manifest refers to, and reports their amount on stderr. */
void backup_dir_remove_unused(struct backup_dir *);
/* Checks only that the partition's files exist and are long enough. */
bool backup_dir_has_files(const struct backup_dir *, const char *topic, int32_t number,
			  const Weir__BackupPartition *);

void backup_file_path(const struct backup_dir *, const char *topic, int32_t partition,
		      const Weir__BackupFile *, char out[BACKUP_PATH_BYTES]);
void backup_file_begin(const struct backup_dir *, Weir__BackupFile *); /* before its path is used */
bool backup_file_can_grow(const struct backup_dir *, const Weir__BackupFile *);
/* Reads exactly n bytes.  Returns NULL, or the problem. */
const char *backup_file_read(const struct backup_dir *, const char *path, int64_t at, int64_t n,
			     void *to);
/* Writes behind file->bytes, and updates its size and checksum. */
must_check int backup_file_append(const struct backup_dir *, const char *path, Weir__BackupFile *,
				  struct str batches);
