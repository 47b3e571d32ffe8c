/* disk_watch.c - see disk_watch.h. */
#include "controller/core/disk_watch.h"

#define SLOW_MS 750
#define OUTLIER_MS 3000
#define HUNG_MS 15000
#define FRESH_MS 2500 /* below OUTLIER_MS: the peer's probe began after the overdue one */
#define PROBE_PAUSE_MS 5000
#define LEADER_PROBE_PAUSE_MS 1500
#define URGENT_PROBE_PAUSE_MS 500

void disk_watch_tick(struct disk_watch *w, bool is_log_waiting, bool is_majority_well)
{
	int64_t probe_ms;

	w->log_wait_ms = is_log_waiting ? w->log_wait_ms + DISK_TICK_MS : 0;
	if (w->is_probing)
		w->probe_wait_ms += DISK_TICK_MS;
	else
		w->idle_ms += DISK_TICK_MS;
	/* A stall lasts until a probe is quick again. */
	probe_ms = i64_max(w->probe_wait_ms, w->is_stalled ? w->latency_ms : 0);
	w->is_stalled = i64_max(probe_ms, w->log_wait_ms) >= HUNG_MS ||
			(probe_ms >= OUTLIER_MS && (is_majority_well || w->is_stalled));
}

bool disk_watch_is_probe_due(const struct disk_watch *w, bool could_hand_over, bool is_peer_slow)
{
	if (is_peer_slow || disk_watch_get_delay_ms(w) >= SLOW_MS)
		return w->idle_ms >= URGENT_PROBE_PAUSE_MS;
	return w->idle_ms >= (could_hand_over ? LEADER_PROBE_PAUSE_MS : PROBE_PAUSE_MS);
}

void disk_watch_end_probe(struct disk_watch *w)
{
	w->is_probing = false;
	w->latency_ms = w->probe_wait_ms;
	w->probe_wait_ms = w->idle_ms = 0;
}

int64_t disk_watch_get_delay_ms(const struct disk_watch *w)
{
	return i64_max(w->latency_ms, i64_max(w->probe_wait_ms, w->log_wait_ms));
}

bool disk_report_is_well(const struct disk_report *r, int64_t now_ms)
{
	return r->has_probed && now_ms - r->probed_ms <= FRESH_MS && r->delay_ms < SLOW_MS;
}

bool disk_report_is_slow(const struct disk_report *r, int64_t now_ms)
{
	return now_ms - r->heard_ms <= FRESH_MS && r->delay_ms >= SLOW_MS;
}
