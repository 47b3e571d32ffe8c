/* deleted_cuts.h - the cuts of deleted topics.  A topic can return from the trash with its id, and
 * positions from before those cuts return with it. */
#pragma once
#include "common/meta/image.h"

#define DELETED_CUTS_MAX 20000 /* partitions; the oldest is forgotten */

struct deleted_cuts { /* a row of image.deleted_cuts, which is in the order of deletion */
	struct meta_row row;
	struct uuid topic_id;
	int32_t partition, leader_epoch;
	struct log_cuts cuts;
};

/* Adds a row for each of the topic's partitions that has cuts. */
void deleted_cuts_keep(struct meta_rows **, const struct image_topic *);
/* Adds a row of a snapshot.  NULL changes nothing. */
must_check enum err deleted_cuts_apply(struct meta_rows **, const Weir__DeletedCuts *);
void deleted_cuts_dump(const struct meta_rows *,
		       void (*each)(void *arg, const Weir__MetadataRecord *), void *arg);
bool deleted_cuts_equal(const struct meta_rows *, const struct meta_rows *);
