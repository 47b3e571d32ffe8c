/* listing_check.h - decides whether a listing of groups or transactions is complete.
 *
 * A broker lists only the partitions of the coordinators' topic that it leads, and does not name
 * them.  So each partition needs a broker that responded, and that by its own metadata was the
 * leader before and after the listing.  If ACLs hide that topic, every broker must respond. */
#pragma once
#include "controller/cli/client/coordinator_lookup.h"

struct listing_check {
	struct cli *cli;
	const struct image *image;
	enum coordinator_kind kind;
	const char *topic_name;
	const struct image_topic *topic; /* NULL: hidden, or not created yet */
	struct cluster_parts before;     /* each broker's Metadata */
	int64_t deadline_ms;
	const char *missing; /* the cause, such as "broker 2 does not respond"; NULL if complete */
};

/* Call it before the listing is requested. */
struct listing_check listing_check_begin(struct cli *, const struct image *, enum coordinator_kind);
/* Sets `missing`.  True, for a few seconds at most: a coordinator has moved, so list again. */
bool listing_check_needs_retry(struct listing_check *, const struct cluster_parts *listed);
