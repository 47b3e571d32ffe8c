/* outage.h - how long the writes to a partition have failed through the cluster's fault.  Pure.
 *
 * An outage begins with a failed write.  If the leader's state shows its cause, it lasts exactly as
 * long as that cause, whether or not clients retry.  Any other outage lasts while failures follow
 * each other.  A lack of space is both: a disk without a free byte keeps it going until a write
 * succeeds, but a write can also fail on a disk that reports free bytes. */
#pragma once
#include "common/base/base.h"

#define OUTAGE_RETRY_MS 2000 /* a write that begins later after a failure begins a new outage */
#define OUTAGE_QUIET_MS 5000 /* a retry and its timeout */

enum outage_cause {
	OUTAGE_NONE,
	OUTAGE_UNREPLICATED,
	OUTAGE_MIN_ISR,
	OUTAGE_FULL_DISK,
	OUTAGE_FULL_FOLLOWER,
	OUTAGE_HUNG_DISK,
	OUTAGE_RECOVERING,
	OUTAGE_SLOW_DISK, /* from here on, the leader's state does not show the cause */
	OUTAGE_NO_SPACE,
	OUTAGE_NO_FILES,
	OUTAGE_UNVERIFIED,
	OUTAGE_CAUSES
};
struct outage { /* zeroed: none */
	enum outage_cause cause;
	int64_t since_ms, failed_ms; /* the start of the first failed write; the end of the last */
	/* OUTAGE_UNREPLICATED: the high watermark that ends it; OUTAGE_NO_SPACE: the log's end */
	int64_t end_offset;
};
struct outage_facts {
	int64_t now_ms, high_watermark, log_end;
	bool is_disk_exhausted; /* including its reserve */
	bool is_present[OUTAGE_SLOW_DISK]; /* by cause, from OUTAGE_MIN_ISR on */
};

/* Adds a write that has just failed; its failed_ms need not be set. */
void outage_add_failure(struct outage *, struct outage failure, const struct outage_facts *);
int64_t outage_measure_ms(const struct outage *, const struct outage_facts *); /* -1: it is over */
