/* trash_promise.h - whether a cluster's trash will keep the records that an order truncates. */
#pragma once
#include "controller/cli/mirror/mirror_state.h"
#include "controller/cli/mirror/warnings.h"

struct trash_promise {
	const struct mirror_state *cluster;
	struct broker_trash *brokers; /* read at the first need, in the order of the image */
	int64_t keep_ms;              /* the shortest time so far; -1: unknown */
};

struct trash_promise trash_promise_begin(const struct mirror_state *);
/* Returns for how long some replica keeps the partition's records; 0: none does; -1: unknown. */
int64_t trash_promise_add(struct trash_promise *, const struct image_topic *, int32_t partition);
/* Warns on stderr if the records of an added partition may be lost, or are kept only briefly. */
void trash_promise_warn(const struct trash_promise *, const char *cluster_name);
bool trash_promise_shortens_remote(const struct image *, const struct image_topic *,
				   int32_t partition, int64_t offset);
/* The trash keeps only local records, so a truncation at `offset` that shortens a remote log needs
 * --accept-loss.  An exit code; with that flag or --dry-run it only warns. */
must_check int trash_promise_check_remote(struct cli *, struct map *shown, const struct image *,
					  const struct image_topic *, int32_t partition,
					  int64_t offset);
