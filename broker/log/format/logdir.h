/* logdir.h - one directory of log.dirs: its lock and the partition directories in it.
 *
 *   <topic>-<partition>                     a partition
 *   <topic>-<partition>.<32 hex>-delete     a deleted one; with a manifest, an entry of the trash
 *   <topic>-<partition>.<32 hex>-stray      one that metadata does not know: kept, never served
 *   <topic>-<partition>.<32 hex>-future     on its way here from another directory
 *
 * Everything here blocks. */
#pragma once
#include "broker/log/format/small_file.h"

#define LOGDIR_NAME_MAX 256
#define LOGDIR_UNCUT_MAX 200 /* a longer topic name may be cut in a name with a suffix */
#define LOGDIR_MANIFEST "trash-manifest" /* trash_manifest.h */

/* Takes .lock in dir (made when missing) until *lock is put.  ERR_LOCKED: it is taken elsewhere. */
must_check enum err logdir_lock(struct env *, const char *dir, struct file **lock);
/* "a-b-7" -> topic "a-b", partition 7. */
bool logdir_parse(struct str name, struct str *topic, int32_t *partition);
/* The name of a future directory, and the partition directory's that it will become; false: it is
 * none, or its name was cut. */
void logdir_future_name(const char *name, struct uuid unique, char out[LOGDIR_NAME_MAX]);
bool logdir_future_parse(struct str future, struct str *name);
bool logdir_deleted_parse(struct str deleted, struct str *name); /* the same of a -delete */
bool logdir_stray_parse(struct str stray, struct str *name);     /* and of a -stray */
bool logdir_is_stray(const char *name);
bool logdir_is_deleted(const char *name);
/* Calls each(arg, name) for every partition directory, future, stray and deleted ones too, name
 * valid during the call only.  Removes -delete directories without a manifest; logs a -stray. */
must_check enum err logdir_scan(struct env *, const char *dir,
				void (*each)(void *arg, const char *name), void *arg);

enum logdir_fate { LOGDIR_DELETE, LOGDIR_STRAY };
void logdir_retired_name(const char *name, struct uuid id, enum logdir_fate,
			 char out[LOGDIR_NAME_MAX]);
/* Renames a partition's directory out of the way, durably if a descriptor is free; `out` gets its
 * new name.  The unique part comes from `id`. */
must_check enum err logdir_rename(struct env *, const char *dir, const char *name, struct uuid id,
				  enum logdir_fate, char out[LOGDIR_NAME_MAX]);
must_check enum err logdir_retire(struct env *, const char *dir, const char *name, struct uuid id,
				  enum logdir_fate, char out[LOGDIR_NAME_MAX]);
/* logdir_retire to -stray.  It removes nothing, so it needs no evidence. */
must_check enum err logdir_set_aside(struct env *, const char *dir, const char *name,
				     struct uuid id, char out[LOGDIR_NAME_MAX]);
/* Removes a directory that logdir_retire named -delete. */
must_check enum err logdir_remove(struct env *, const char *dir, const char *name);
