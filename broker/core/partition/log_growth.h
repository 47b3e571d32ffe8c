/* log_growth.h - estimates how much disk space logs will take if they keep growing at their current
 * rate.
 *
 * A log is told piece by piece: what it has, and for how long; what is written to it, and for how
 * long that stays.  Logs are added up, and the sum says when it passes a bound.  Looks ahead for
 * about five months.  Pure, plain data; zeroed is ready for use. */
#pragma once
#include "common/base/base.h"

#define LOG_GROWTH_STEPS 48
#define LOG_GROWTH_EVER INT64_MAX /* for ever, and as much as comes */

struct log_growth {
	int64_t bytes[LOG_GROWTH_STEPS]; /* at each step's time */
};

void log_growth_keep(struct log_growth *, int64_t bytes, int64_t for_ms);
void log_growth_write(struct log_growth *, int64_t hourly_bytes, int64_t for_ms);
void log_growth_cap(struct log_growth *, int64_t bytes);
void log_growth_add(struct log_growth *, const struct log_growth *);
/* The most that there is within so many ms from now. */
int64_t log_growth_find_peak(const struct log_growth *, int64_t within_ms);
/* When there is more than so much, in ms from now; -1: not within sight. */
int64_t log_growth_passes_ms(const struct log_growth *, int64_t bytes);

/* How fast something grows: the average of about the last hour, or since it is watched, but of no
 * less than ten minutes. */
struct growth {
	int64_t seen_bytes, seen_ms, watched_ms; /* seen_ms 0: not yet */
	int64_t hourly_bytes;
};
/* All that was ever written, which may begin at 0 again. */
void growth_note(struct growth *, int64_t written_bytes, int64_t now_ms);
/* What comes meanwhile does not count. */
void growth_skip(struct growth *, int64_t written_bytes, int64_t now_ms);
