/* copy_rate.h - the limit on the balancer's copies, which adapts to what clients experience.
 *
 * The limit rises while the copies use it, and is halved when a signal is well above its baseline,
 * the value that it had before the copies.  A signal that stays high at the lowest limit has
 * another cause, and slowly becomes the baseline.  Pure: no clock of its own. */
#pragma once
#include "common/base/base.h"

#define COPY_RATE_MIN (INT64_C(4) << 20) /* bytes a second */
#define COPY_RATE_FIRST (INT64_C(16) << 20)
#define COPY_RATE_MAX (INT64_C(4) << 30)
#define COPY_RATE_IDLE_MS 60000 /* so long without copies, it begins anew */

enum copy_signal {
	COPY_SIGNAL_PRODUCE_MEAN,
	COPY_SIGNAL_PRODUCE_P99,
	COPY_SIGNAL_FOLLOWER_LAG, /* the largest of any in-sync follower */
	COPY_SIGNALS
};
struct copy_rate {
	int64_t limit, idle_ms;
	int64_t baseline_us[COPY_SIGNALS]; /* -1: not known yet */
};
struct copy_period {
	int64_t ms, copied_bytes;
	int64_t signal_us[COPY_SIGNALS]; /* -1: nothing was measured */
};
void copy_rate_init(struct copy_rate *);
void copy_rate_adapt(struct copy_rate *, const struct copy_period *);

/* The records that one copy still lacks.  Only bytes that take the backlog below its lowest value
 * count against the limit.  Keeping up with producers is therefore free, and a copy ends however
 * fast its partition is written.  Zeroed is ready for use. */
struct copy_backlog {
	int64_t lowest;
	int64_t piece_records; /* of the last piece; 0: there was none */
};
/* A piece was copied, after which `backlog` records are missing.  Returns the bytes that count. */
int64_t copy_backlog_charge(struct copy_backlog *, int64_t backlog, int64_t records, int64_t bytes);
/* True: the next piece need not wait, because it will not count. */
bool copy_backlog_is_free(const struct copy_backlog *, int64_t backlog);
