/* repair_fetch.h - fetches intact copies of corrupt records as a consumer would, from one replica
 * after the other: the leader first, then the ISR, then the rest. */
#pragma once
#include "broker/shard/partition/partition.h"

struct repair_fetch;
struct repair_fetch *repair_fetch_new(struct partition *, void (*done)(void *arg), void *arg);
void repair_fetch_free(struct repair_fetch *); /* NULL is fine; no done comes any more */
/* On to the next broker; false: nobody is left.  Begins before the first. */
must_check bool repair_fetch_next(struct repair_fetch *);
/* What it has from `offset` on: done follows. */
void repair_fetch_send(struct repair_fetch *, int64_t offset);

struct repair_fetch_response {
	enum kerr error;
	struct str records; /* until the next question */
	int64_t end;        /* its high watermark */
	int64_t compacted_to; /* 0: not known */
	int32_t broker;
	bool may_predate_loss; /* its holes may be in favour of records that were lost since */
	bool has_only_superseded_holes; /* it is compacted, but has lost no tombstone or marker */
};
const struct repair_fetch_response *repair_fetch_response(const struct repair_fetch *);
