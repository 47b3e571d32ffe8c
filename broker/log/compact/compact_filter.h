/* compact_filter.h - which records of a batch stay, and the batch without the others.
 *
 *   the newest of its key, with a value      stays
 *   the newest of its key, without one       a tombstone: stays until the batch's delete horizon,
 *                                            which the round that first keeps it writes (KIP-534)
 *   older than another of its key            goes
 *   at or behind map_end                     stays: its key was not looked at
 *   of an aborted transaction                goes
 *   without a key                            goes: written before the topic was compacted
 *
 * A batch keeps its offsets, sequence and epochs, whatever goes.  Of one without records the header
 * stays when it holds the last sequence of a producer that is alive, or is a landmark: the last of
 * its segment, so that what a segment covers is the same before and after, or the first of its
 * leader epoch.  A follower learns from that one where the epoch began; else, leading one day, it
 * would tell another replica to keep what an earlier leader never committed.  Pure; one user at a
 * time. */
#pragma once
#include "broker/log/compact/compact_map.h"
#include "broker/log/compact/compact_txns.h"
#include "common/wire/codec.h"

struct compact_producer { /* somebody who may go on writing */
	int64_t id;
	int64_t last_offset; /* where its last batch ends; -1: it only has markers */
	int16_t epoch;
};
struct compact_rules {
	const struct compact_map *map;
	int64_t map_end;
	int64_t now_ms, delete_retention_ms;
	bool may_forget; /* tombstones and markers whose horizon has passed */
	bool keeps_markers;
	const struct compact_producer *producers; /* by id */
	int32_t n_producers;
};

enum compact_fate {
	COMPACT_KEEP,    /* as it is */
	COMPACT_REWRITE, /* header and body of the result */
	COMPACT_DROP,
	COMPACT_BAD, /* its records cannot be read */
};
struct compact_result {
	enum compact_fate fate;
	struct batch batch; /* to be written; of COMPACT_REWRITE `at` is the old one */
	uint8_t header[BATCH_HEADER_BYTES];
	struct str body; /* the filter's, until the next batch */
};

struct compact_filter;
struct compact_filter *compact_filter_new(void);
void compact_filter_free(struct compact_filter *);
/* Keys and offsets of a batch into the map.  *full: the offset of the first record for which there
 * was no room; INT64_MAX: all went in.  False: the batch cannot be read. */
must_check bool compact_filter_index(struct compact_filter *, struct compact_map *,
				     const struct batch *, int64_t from, int64_t *full);
/* Its tombstones, or its marker, may be removed now. */
bool compact_has_expired(const struct compact_rules *, const struct batch *);
/* txn: what compact_txns_pass said. */
void compact_filter_batch(struct compact_filter *, const struct compact_rules *,
			  const struct batch *, enum compact_txn txn, bool is_landmark,
			  struct compact_result *);
