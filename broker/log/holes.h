/* holes.h - offsets that are missing between the batches of a log, because it was compacted here or
 * at the leader it was fetched from. */
#pragma once
#include "broker/log/log.h"

#define HOLES_FILE "has-holes"

/* There may be some from now on, whatever config.compacted says later. */
must_check enum err plog_expect_holes(struct plog *);
bool plog_was_compacted(const struct plog *); /* expected, here or by an earlier process */
bool plog_has_holes(const struct plog *);     /* may have: that, or config.compacted */
