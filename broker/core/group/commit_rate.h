/* commit_rate.h - the rate at which a committed offset advances, updated by each commit.
 *
 * Counts records in minutes of the wall clock, the current one and the last: a rate follows within
 * a minute, and is 0 two minutes after the last move.  Nothing has to run for it.  Pure. */
#pragma once
#include "common/base/base.h"

struct commit_rate {
	int64_t moved_ms;  /* wall clock, when it last was somewhere new; 0: never */
	uint32_t since_s;  /* counting began */
	uint32_t minute;   /* of `now` */
	uint32_t now, last; /* records in this minute, and in the one before */
};

/* The first offset, or one that goes back, begins anew: nobody read what lies between. */
void commit_rate_begin(struct commit_rate *, int64_t at_ms);
void commit_rate_move(struct commit_rate *, int64_t records, int64_t at_ms);
double commit_rate_get(const struct commit_rate *, int64_t now_ms); /* records a second */
