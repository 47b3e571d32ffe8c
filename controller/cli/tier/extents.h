/* extents.h - a remote log as consecutive ranges of offsets, each a chunk of an object or a gap. */
#pragma once
#include "common/meta/remote_log.h"
#include "controller/cli/tier/catalog.h"

struct extent {
	int64_t base, end;   /* the chunk may have more records, which do not count */
	const char *problem; /* why it is a gap; NULL: none is known */
	bool is_unclaimed;   /* a gap for which no index names an object */
	const struct stored_object *object;
	const struct tier_chunk *chunk;
	uint8_t *batches; /* the whole chunk, from extent_download to extent_release */
	size_t bytes;
};

struct extents {
	struct extent *v; /* by offset */
	int n, n_segments;
};

/* Both need catalog_load_indexes.  The first reads the log that the newest index describes; with
 * `wants_trimmed` it begins at the oldest object that still exists. */
struct extents extents_follow_chain(struct bucket *, const struct stored_partition *,
				    bool wants_trimmed);
struct extents extents_follow_metadata(struct bucket *, const struct stored_partition *,
				       const struct remote_log *);

/* Checks the chunk and each batch, and sets either `batches` or `problem`. */
bucket_work_fn extent_download;
void extent_release(struct extent *);
/* "offsets 3 to 9: PROBLEM" */
const char *extent_describe_gap(struct bucket *, const struct extent *);
