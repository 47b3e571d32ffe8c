/* trash_index.h - the entries of the trash in one log directory, as last read from the disk.
 * Everything blocks; one job at a time uses an index (trash.c). */
#pragma once
#include "broker/log/format/logdir.h"
#include "cluster/trash.pb-c.h"
#include "common/base/map.h"

#define TRASH_NEVER INT64_MAX

/* In the order in which they give way. */
enum trash_rank { TRASH_REPEATED_TRIM, TRASH_SINGLE_TRIM, TRASH_OTHER, TRASH_RANKS };

struct trash_row {
	Weir__TrashEntry *entry;
	enum trash_rank rank;
	int64_t since_ms; /* monotonic; TRASH_NEVER: it does not expire */
	bool needs_sync;  /* outlasts a scan only if that lacked a descriptor */
	char name[];
};
struct trash_index {
	struct env *env;
	const char *root;
	struct strmap rows; /* by directory name */
	bool has_staged;
	bool has_made_stray; /* of an entry with a damaged manifest */
};

enum trash_scan {
	TRASH_SCAN_START,  /* also removes or sets aside -delete directories that are no entries */
	TRASH_SCAN_NEW,    /* also syncs the manifests of new entries */
	TRASH_SCAN_STRAYS, /* the same, and reads new -stray directories */
};
must_check enum err trash_index_scan(struct trash_index *, enum trash_scan);
/* From the index, and from the disk.  ERR_NOFILES, ERR_NOSPACE: the row stays, for a retry. */
must_check enum err trash_index_remove(struct trash_index *, struct trash_row *);
/* Renames it to a -stray directory of its topic, which the next scan reads. */
must_check enum err trash_index_set_aside(struct trash_index *, struct trash_row *,
					  struct uuid unique);
void trash_index_forget(struct trash_index *, struct trash_row *); /* the next scan reads it */
/* Shards extend the entries of trims without notice: reads the current end, size and rank. */
must_check enum err trash_index_refresh(struct trash_index *, struct trash_row *);
/* Sets the entry's disk_bytes.  `counted` collects the segments of the entries before it. */
void trash_index_measure(struct trash_index *, struct trash_row *, struct map *counted);
/* By rank, then the oldest first; for mem_free. */
struct trash_row **trash_index_sort(const struct trash_index *);
void trash_index_fini(struct trash_index *);
