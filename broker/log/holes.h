/* holes.h - offsets that are missing between the batches of a log, because it was compacted here or
 * at the leader it was fetched from. */
#pragma once
#include "broker/log/log.h"

#define HOLES_FILE "has-holes"

/* There may be some from now on, whatever config.compacted says later. */
must_check enum err plog_expect_holes(struct plog *);
bool plog_was_compacted(const struct plog *); /* expected, here or by an earlier process */
bool plog_has_holes(const struct plog *);     /* may have: that, or config.compacted */

/* plog_read for consumers: it begins behind the headers that compaction has left of batches.  An
 * answer with only those is a record too large to librdkafka, which gives up at the tenth. */
must_check enum err plog_read_records(struct plog *, int64_t offset, int64_t bound,
				     int64_t max_bytes, bool min_one, struct plog_read *);
