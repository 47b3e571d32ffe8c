/* meta_dir.h - the controller's directory: whose it is (meta.properties), and that it is ours alone
 * (.lock). */
#pragma once
#include "common/env/env.h"

/* The next meta.properties, while a recovery writes the metadata of another cluster id. */
#define META_DIR_PENDING "meta.properties.pending"

struct meta_dir {
	struct file *lock;
	char cluster_id[64];
	char directory_id[UUID_TEXT];
	bool has_failed_write; /* the file may have another cluster id than the one above */
};
/* Creates what is missing.  cluster_id: what the operator asked for, empty for whatever is there; a
 * new directory without it gets a random one.  why: one sentence when it fails. */
must_check enum err meta_dir_open(struct env *, const char *dir, int32_t node_id,
				  struct str cluster_id,
				  struct meta_dir *, char *why, size_t cap);
/* Whose directory it is; locked all the same.  Nothing is made that is not there. */
must_check enum err meta_dir_find(struct env *, const char *dir, struct meta_dir *,
				  int32_t *node_id, char *why, size_t cap);
/* Durably changes the cluster id of a directory that holds no metadata yet.  After an error the
 * struct keeps its id, and the call may be retried. */
must_check enum err meta_dir_adopt(struct env *, const char *dir, int32_t node_id,
				   struct str cluster_id, struct meta_dir *);
/* Changes the cluster id in two durable steps, between which the caller writes that cluster's
 * metadata.  No controller starts on the directory before the second step. */
must_check enum err meta_dir_begin_recovery(struct env *, const char *dir, int32_t node_id,
					    struct str cluster_id, const struct meta_dir *);
must_check enum err meta_dir_end_recovery(struct env *, const char *dir);
/* ERR_EXISTS, with a sentence in `why`, if the second step is missing. */
must_check enum err meta_dir_check_complete(struct env *, const char *dir, char *why, size_t cap);
void meta_dir_close(struct meta_dir *);
