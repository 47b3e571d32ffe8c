/* backup_manifest.h - a manifest is "WEIRBAK1", a CRC-32C of the rest, and a BackupManifest. */
#pragma once
#include "cluster/backup.pb-c.h"
#include "common/base/arena.h"

struct str backup_manifest_pack(struct arena *, const Weir__BackupManifest *);
/* NULL: it is valid.  Topic names are safe in paths, topics and files are in order, commits name
 * existing partitions.  Otherwise the problem, as static text. */
const char *backup_manifest_parse(struct arena *, struct str bytes, Weir__BackupManifest **);
/* The same for a catalog, which begins with "WEIRCAT1". */
struct str backup_catalog_pack(struct arena *, const Weir__BackupCatalog *);
const char *backup_catalog_parse(struct arena *, struct str bytes, Weir__BackupCatalog **);

/* NULL: the manifest, which may be NULL, has no such topic. */
Weir__BackupTopic *backup_topic_named(const Weir__BackupManifest *, const char *name);
int64_t backup_partition_bytes(const Weir__BackupPartition *);
int64_t backup_topic_bytes(const Weir__BackupTopic *);
int64_t backup_manifest_bytes(const Weir__BackupManifest *);
/* Makes room for element n of an array of pointers that only this function has grown. */
void *backup_array_grow(struct arena *, void *array, size_t n);
#define BACKUP_PUSH(arena, array, n, item)                                                         \
	do {                                                                                       \
		(array) = backup_array_grow(arena, array, n);                                      \
		(array)[(n)++] = (item);                                                           \
	} while (0)
