/* load_meter.h - measures a replica's traffic for the balancer, as moving averages.
 *
 * Every in-sync replica measures the writes, so a new leader has them already.  Only the leader
 * sees the reads.  After a leader change the old leader's average falls as fast as the new one's
 * rises, so the sum over the replicas stays the same.  Pure; zeroed is ready for use. */
#pragma once
#include "common/base/base.h"

struct load_meter {
	int64_t read_bytes; /* by consumers since the last sample; the owner adds to it */
	int64_t write_rate, read_rate; /* bytes a second */
	int64_t written_bytes, sampled_ms; /* at the last sample; sampled_ms 0: there was none */
};
struct load_sample {
	int64_t written_bytes; /* in total; it may begin at 0 again */
	bool is_in_sync;       /* the writes of a replica that catches up are not traffic */
	int64_t now_ms, window_ms;
};
void load_meter_add_sample(struct load_meter *, const struct load_sample *);
