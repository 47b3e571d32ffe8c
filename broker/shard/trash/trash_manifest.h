/* trash_manifest.h - the file that makes a directory an entry of the trash: a CRC-32C, then a
 * packed TrashEntry (proto/cluster/trash.proto).  Entries that these functions return are the
 * caller's, for trash_manifest_free. */
#pragma once
#include "cluster/trash.pb-c.h"
#include "common/env/env.h"

/* NULL: damaged, or it makes no sense. */
Weir__TrashEntry *trash_manifest_decode(const uint8_t *, size_t n);
uint8_t *trash_manifest_encode(const Weir__TrashEntry *, size_t *n); /* for mem_free */
Weir__TrashEntry *trash_manifest_clone(const Weir__TrashEntry *);    /* NULL: it makes no sense */
void trash_manifest_free(Weir__TrashEntry *);                        /* NULL is fine */

bool trash_entry_is_trim(const Weir__TrashEntry *); /* of a leader, or of its follower */
/* Repeated trims extend one entry, for the first quarter of its retention.  The manifest stays as
 * it is; an empty file "extended-<end>-<bytes>" overrides two fields, and each trim renames it. */
#define TRASH_EXTEND_MS(keep_ms) ((keep_ms) / 4)
#define TRASH_EXTENSION_MAX 64
void trash_extension_format(char name[TRASH_EXTENSION_MAX], int64_t end, int64_t bytes);
bool trash_extension_apply(struct str name, Weir__TrashEntry *); /* false: another file */

/* These block.  ERR_NOT_FOUND: there is no valid manifest. */
must_check enum err trash_manifest_read(struct env *, const char *dir, Weir__TrashEntry **);
must_check enum err trash_manifest_write(struct env *, const char *dir, const Weir__TrashEntry *,
					 bool is_synced);
