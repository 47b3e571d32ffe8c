/* deleted_cuts.h - the cuts of deleted topics.  A topic can return from the trash with its id, and
 * positions from before those cuts return with it.  A row also names the replicas that were
 * complete, which a broker that has missed metadata cannot know. */
#pragma once
#include "common/meta/image.h"

#define DELETED_CUTS_MAX 20000 /* partitions; the oldest is forgotten */

struct deleted_cuts { /* a row of image.deleted_cuts, which is in the order of deletion */
	struct meta_row row;
	struct uuid topic_id;
	int32_t partition, leader_epoch;
	struct log_cuts cuts;
	struct image_ids complete; /* the ISR and ELR */
};

/* Adds a row for each of the topic's partitions that has cuts, or a replica out of sync. */
void deleted_cuts_keep(struct meta_rows **, const struct image_topic *);
/* Returns the row of the partition's last deletion, or NULL. */
const struct deleted_cuts *deleted_cuts_find(const struct meta_rows *, struct uuid topic_id,
					     int32_t partition);
/* Adds a row of a snapshot.  NULL changes nothing. */
must_check enum err deleted_cuts_apply(struct meta_rows **, const Weir__DeletedCuts *);
void deleted_cuts_dump(const struct meta_rows *,
		       void (*each)(void *arg, const Weir__MetadataRecord *), void *arg);
