/* disk_gauge.h - one disk as the watchdog measures it: when to probe, and what the probes show.
 *
 * Pure.  Times are on the watchdog's clock, which starts at 0 and skips the pauses of its process.
 * At most one probe is in flight. */
#pragma once
#include "common/base/base.h"

#define GAUGE_SAMPLES 3

struct disk_gauge { /* zeroed at first */
	int64_t now_ms;
	int64_t bytes, n_syncs, oldest_ms; /* as last observed */
	int64_t bytes_per_second;          /* a moving average */
	int64_t synced_ms;                 /* when another sync was last seen to complete */
	int64_t n_probes;                  /* that have ended */
	int64_t began_ms;                  /* of the probe in flight */
	int64_t last_began_ms, last_ended_ms;
	int64_t latency_us[GAUGE_SAMPLES]; /* the newest first */
	bool is_probing;
	bool is_in_use;     /* since the last probe began */
	bool has_succeeded; /* the last probe */
};

/* The numbers are those of struct disk_activity. */
void disk_gauge_note_activity(struct disk_gauge *, int64_t now_ms, int64_t oldest_ms, int64_t bytes,
			      int64_t n_syncs);
/* True: a probe is due, and counts as begun. */
must_check bool disk_gauge_begin_probe(struct disk_gauge *, bool is_urgent);
void disk_gauge_end_probe(struct disk_gauge *, int64_t latency_us, bool has_succeeded);
int64_t disk_gauge_get_median_us(const struct disk_gauge *);
/* For how long the disk has kept a probe waiting, and has completed no other sync either. */
int64_t disk_gauge_get_hung_ms(const struct disk_gauge *);
/* Does the disk still look as it did when it was found hung? */
bool disk_gauge_confirms_hang(const struct disk_gauge *);
