/* backup_store.h - the files of a backup in an object store.  Commands use backup_dir.h.
 *
 *   commits/N                   names the manifests of all generations; the highest N is current
 *   receipts/N                  written after commit N, so that its loss is not taken for a kill
 *   manifests/GENERATION.ID     removing one deletes its generation
 *   data/TOPIC-P/OFFSET.ID.log  batches
 *
 * A run that has read commit N-1 gives its objects IDs that begin with N, and finishes by creating
 * commit N.  Commits are never removed, so only one run can succeed in that, and there is no lock
 * for a killed run to leave behind.  Once commit N exists, an object with an ID up to N that it
 * does not use can never be used again.  Listings only propose objects for that test.
 *
 * A path is the backup's URL and a key.  An int result is an exit code, after a message; a text
 * result is the problem, or NULL.  After one request has failed, no more are sent. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/backup/backup_dir.h"

/* Sets the directory's store and generations.  backup_store_close is needed in any case. */
must_check int backup_store_open(struct backup_dir *, bool to_write);
void backup_store_close(struct backup_store *);
must_check int backup_store_check_requests(const struct backup_store *);

/* Generation 0 is the newest. */
bool backup_store_has_generation(const struct backup_store *, int64_t generation);
const char *backup_store_manifest_path(const struct backup_store *, int64_t generation);
const char *backup_store_read_manifest(struct backup_store *, int64_t generation,
				       Weir__BackupManifest **);
must_check int backup_store_fail_load(const struct backup_store *, int64_t generation,
				      const char *problem);
/* Uploads what is staged, and adds a generation or replaces the newest. */
must_check int backup_store_commit(struct backup_store *, const Weir__BackupManifest *);
must_check int backup_store_delete_generation(struct backup_store *, int64_t generation);
/* Updates the directory's generations after deletions.  False: a request has failed. */
must_check bool backup_store_refresh(struct backup_store *);
/* `used` has "/KEY" for the manifests and files of all generations.  Returns the bytes removed. */
int64_t backup_store_remove_unused(struct backup_store *, const struct strmap *used);

/* A new file is staged in memory.  Any append may upload any staged file, which ends it. */
void backup_store_begin_file(struct backup_store *, Weir__BackupFile *);
bool backup_store_is_staged(const struct backup_store *, const Weir__BackupFile *);
must_check int backup_store_append(struct backup_store *, const char *path,
				   const Weir__BackupFile *, struct str batches);
int64_t backup_store_get_size(struct backup_store *, const char *path); /* -1: none */
const char *backup_store_read(struct backup_store *, const char *path, int64_t at, int64_t n,
			      void *to);
