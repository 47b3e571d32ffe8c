/* log_cuts.h - where a partition's log was shortened or replaced, and what that means for the
 * positions of groups.
 *
 * From the offset of a cut on, the log may have other records than before.  A cut is known by the
 * leader epoch in which it was made.  Every stored position has an epoch too, and is lowered to
 * each cut with a higher one whenever it is read.  The result therefore does not depend on when a
 * coordinator learns of the cut, or on how far the log has grown since. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/base/base.h"

#define LOG_CUTS_MAX 8

struct log_cuts { /* by ascending epoch; zeroed: none */
	int64_t offsets[LOG_CUTS_MAX];
	int32_t epochs[LOG_CUTS_MAX];
	int64_t time_ms; /* of the newest, by the controller's wall clock */
	int32_t n;
};

/* Returns the epoch of the newest cut, or 0. */
int32_t log_cuts_get_epoch(const struct log_cuts *);
/* Returns what has become of a position that was valid in `epoch`. */
int64_t log_cuts_lower(const struct log_cuts *, int32_t epoch, int64_t offset);
/* A full list merges its two oldest cuts, which lowers some positions further than necessary. */
void log_cuts_add(struct log_cuts *, int32_t epoch, int64_t offset, int64_t time_ms);

/* Returns false for a malformed message.  NULL changes nothing. */
must_check bool log_cuts_read(struct log_cuts *, const Weir__LogCuts *);
/* The message borrows the arrays. */
Weir__LogCuts log_cuts_make_message(const struct log_cuts *);
