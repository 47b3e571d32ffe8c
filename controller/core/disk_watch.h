/* disk_watch.h - decides when a controller's disk is probed, and when it counts as stalled.
 *
 * It is stalled when its probe has taken three seconds while a majority of the voters finish theirs
 * quickly, or when any write has taken fifteen.  Only probes are compared, because an append may
 * wait for the file system's journal where an overwrite does not.  Waits are counted in ticks, so
 * a pause of the process is not blamed on its disk.
 *
 * Times are monotonic milliseconds.  A zeroed struct is ready for use. */
#pragma once
#include "common/base/base.h"

#define DISK_TICK_MS 250

struct disk_watch {
	bool is_probing;       /* no probe has succeeded since the last one began */
	int64_t probe_wait_ms; /* of the current probe; 0: there is none */
	int64_t log_wait_ms;   /* since the metadata log's pending writes last made progress */
	int64_t latency_ms;    /* of the last probe */
	int64_t idle_ms;       /* since the last probe ended */
	bool is_stalled;
};
struct disk_report { /* of another controller; all zero if it sends none */
	int64_t heard_ms;
	int64_t delay_ms;  /* its disk_watch_get_delay_ms */
	int64_t probed_ms; /* when its last successful probe began */
	bool has_probed, is_stalled;
};

void disk_watch_tick(struct disk_watch *, bool is_log_waiting, bool is_majority_well);
bool disk_watch_is_probe_due(const struct disk_watch *, bool could_hand_over, bool is_peer_slow);
void disk_watch_end_probe(struct disk_watch *);
int64_t disk_watch_get_delay_ms(const struct disk_watch *);
bool disk_report_is_well(const struct disk_report *, int64_t now_ms);
/* That controller needs fresh probes of the others to compare its own with. */
bool disk_report_is_slow(const struct disk_report *, int64_t now_ms);
