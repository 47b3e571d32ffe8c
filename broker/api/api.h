/* api.h - the Kafka APIs a broker serves: one row per API, one file per row or family.
 *
 * What a handler is given and may do with it: broker/client/req.h. */
#pragma once
#include "broker/client/req.h"

/* The rows, by key. */
const struct api *api_row(int key); /* NULL: not served */
const struct api *api_rows(int *n);

/* What the handlers of one shard keep between requests. */
struct api_shard {
	struct fetch_sessions *sessions;
	struct producer_ids *producer_ids;
	struct relays *relays;
	struct list session_uses; /* of the share requests in flight: share/sessions.h */
};
/* With the shard's clients, who are served from then on. */
void api_shard_start(struct shard *);
/* Closes every connection of this shard and what was passed on for them.  Twice is fine. */
void api_shard_stop(struct shard *);
void api_shard_free(struct shard *);

/* ---- helpers for handlers -------------------------------------------------------------------- */

/* Where clients of this connection's listener find a broker; NULL: not there or fenced. */
const struct image_endpoint *api_endpoint(const struct req *, const struct image_broker *);
/* A topic by name, or by id from the version that carries ids. */
const struct image_topic *api_topic(const struct req *, struct str name, struct uuid id);
/* Sets flags[the topic's index in the image][partition] for those that exist.  The caller allocates
 * the first level. */
void api_mark_partitions(struct req *, bool **flags, struct str topic, const int32_t *partitions,
			 int32_t n);
/* KERR_NONE, or why a partition of the image cannot be asked. */
enum kerr api_partition_known(const struct image_topic *, int32_t partition, bool by_id);
