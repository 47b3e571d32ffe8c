/* coord.h - runs a coordinator on each partition of an internal topic (kinds.h) that this broker
 * leads.  The coordinator keeps the state of the keys that hash to its partition.
 *
 * It writes that state to the partition and responds when the high watermark has passed it.  The
 * next leader takes over by replaying the partition, and requests wait while it does.
 *
 *   coord_ask -> the partition's shard -> work -> coord_respond -> done, on the caller's shard */
#pragma once
#include "broker/core/request/request_time.h"
#include "broker/coord/kinds.h"
#include "broker/shard/base/call.h"
#include "common/base/arena.h"
#include "common/wire/kerr.h"

struct coord;
struct image_topic;
struct shard;

/* The coordinators of a shard; `kinds` ends with NULL. */
struct coords *coords_new(struct shard *, const struct coord_kind *const *kinds);
void coords_free(struct coords *); /* after shard_stop: nobody is left */

struct coord_request {
	struct call call;
	/* what is asked; in, out and all texts lie in memory of the request, the owner's until
	 * then */
	struct uuid topic_id;
	int32_t partition;
	void (*work)(struct coord *, struct coord_request *);
	struct str group;
	int version;
	const void *in;
	void *out;
	struct arena *arena;
	struct str client_id, client_host;
	struct str principal; /* of the caller; empty: ACLs do not apply to it */
	struct audit_event *audit; /* receives the old offsets of a reset; or NULL */
	int64_t arrived_us; /* at the broker, by the monotonic clock; 0: it has no client */
	bool wants_stable; /* OffsetFetch: not while a transaction may change what is asked */
	int64_t stable_until_ms; /* when its wait for that transaction ends; 0: it has not begun */
	bool may_wait; /* the answer may wait for news; coord_hurry ends that */
	/* The coordinator's word: not KERR_NONE when `work` has not seen it. */
	enum kerr error;
	void (*done)(struct coord_request *); /* on the asker's shard */
	void *arg;
	struct partition_delay delay;
	/* while it waits */
	int64_t since_us, disk_before_us; /* at its arrival: the clock; coord_sum_disk_waits */
	struct list node;
	struct timer patience;
	struct coord *at;
	bool is_parked; /* see coord_park */
};
void coord_ask(struct coord_request *, struct shard *from, struct shard *owner);
void coord_respond(struct coord_request *, enum kerr);
/* On the owner's shard, at any time until the asker's memory is gone: an answer that waits for news
 * leaves now. */
void coord_hurry(struct coord_request *);

/* Returns the partition of the coordinators' topic for a group, a transactional id or the key of a
 * share partition, by Java's hash of the name. */
int32_t coord_partition_of(struct str name, const struct image_topic *home);
