/* object.h - the keys and formats of tiered storage's objects.  Pure.
 *
 *   CLUSTER_ID/store-id                     16 random hex digits, which identify the store
 *   CLUSTER_ID/TOPIC_ID/PARTITION/ID.log    record batches, as in a Kafka segment
 *   CLUSTER_ID/TOPIC_ID/PARTITION/ID.index  a TierIndex with a checksum, written after the ID.log
 */
#pragma once
#include "cluster/tier.pb-c.h"
#include "common/base/arena.h"
#include "common/env/store.h"
#include "common/wire/batch.h"

#define TIER_CHUNK_BYTES (4 << 20) /* a chunk is larger only if it is one batch */
#define TIER_SEGMENT_BYTES (256 << 20)
#define TIER_ABORTED_MAX 50000 /* of a segment; an upload ends early to stay within it */
#define TIER_INDEX_BYTES_MAX (4 << 20)

enum tier_part { TIER_LOG, TIER_INDEX };
struct tier_object {
	const char *cluster_id;
	struct uuid topic_id;
	int32_t partition;
	uint64_t id;
};
void tier_format_key(const struct tier_object *, enum tier_part, char out[STORE_KEY_BYTES]);

/* The result lies in the arena. */
struct str tier_encode_index(const Weir__TierIndex *, struct arena *);
/* Checks the checksum, that it is this object's, and that its arrays are consistent. */
must_check enum err tier_decode_index(struct str bytes, const struct tier_object *, struct arena *,
				      Weir__TierIndex **out, struct text *why);

struct tier_chunk {
	int64_t base, end; /* offsets */
	struct store_range range;
	int64_t max_timestamp_ms;
	uint32_t crc;
};
struct tier_chunk tier_get_chunk(const Weir__TierRecords *, int32_t place);
