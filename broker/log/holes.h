/* holes.h - offsets that are missing between the batches of a log, because it was compacted here or
 * at the leader it was fetched from. */
#pragma once
#include "broker/log/log.h"

#define HOLES_FILE "has-holes"
#define HOLE_WIDE (1 << 30) /* offsets: a wider one may not fit into a segment */

/* There may be some from now on, whatever config.compacted says later. */
must_check enum err plog_expect_holes(struct plog *);
bool plog_was_compacted(const struct plog *); /* expected, here or by an earlier process */
bool plog_has_holes(const struct plog *);     /* may have: that, or config.compacted */
/* May a segment begin at `base` when the one before it ends at `end`?  Blocks. */
must_check enum err plog_may_follow(const struct plog *, int64_t end, int64_t base, bool *may);
/* The first closed segment that ends above *to and is empty although offsets belong in it: these
 * become [*from, *to).  ERR_NOT_FOUND: there is none.  Blocks. */
must_check enum err plog_find_emptied(const struct plog *, int64_t *from, int64_t *to);
/* Up to where a log was Kafka's; 0: not at all.  Blocks. */
must_check enum err holes_adopted(struct env *, const char *partition_dir, int64_t *upto);
/* Must a segment of a log with holes that has `offset` reach to the next one? */
static inline bool holes_is_whole(int64_t adopted, int64_t offset, int64_t next_base)
{
	return next_base > adopted && next_base - offset <= HOLE_WIDE;
}
/* Marks a log that Kafka has compacted; durable. */
must_check enum err holes_adopt(struct env *, const char *partition_dir);
