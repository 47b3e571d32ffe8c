/* disk_gauge.c - see disk_gauge.h. */
#include "broker/core/disk/disk_gauge.h"

#define GAP_IDLE_MS 10000 /* between two probes */
#define GAP_IN_USE_MS 1000
#define GAP_URGENT_MS 450
#define WAITING_MS 450       /* an operation of this age makes probes urgent */
#define RATE_WINDOW_MS 8000  /* long, because the kernel writes back seconds later */
#define EXCUSED_MAX_MS 10000 /* nothing excuses a probe that waits for longer */
#define CONFIRMING_MS INT64_C(1000)

void disk_gauge_note_activity(struct disk_gauge *g, int64_t now_ms, int64_t oldest_ms,
			      int64_t bytes, int64_t n_syncs)
{
	int64_t passed_ms = i64_min(now_ms - g->now_ms, RATE_WINDOW_MS);

	g->bytes_per_second +=
		((bytes - g->bytes) * 1000 - g->bytes_per_second * passed_ms) / RATE_WINDOW_MS;
	g->is_in_use |= bytes != g->bytes;
	if (n_syncs != g->n_syncs)
		g->synced_ms = now_ms;
	g->now_ms = now_ms;
	g->oldest_ms = oldest_ms;
	g->bytes = bytes;
	g->n_syncs = n_syncs;
}

bool disk_gauge_begin_probe(struct disk_gauge *g, bool is_urgent)
{
	int64_t gap_ms = g->is_in_use ? GAP_IN_USE_MS : GAP_IDLE_MS;

	if (is_urgent || g->oldest_ms >= WAITING_MS)
		gap_ms = GAP_URGENT_MS;
	if (g->is_probing || (g->n_probes > 0 && g->now_ms - g->last_ended_ms < gap_ms))
		return false;
	g->is_probing = true;
	g->is_in_use = false;
	g->began_ms = g->now_ms;
	return true;
}

void disk_gauge_end_probe(struct disk_gauge *g, int64_t latency_us, bool has_succeeded)
{
	memmove(g->latency_us + 1, g->latency_us, (GAUGE_SAMPLES - 1) * sizeof(*g->latency_us));
	g->latency_us[0] = latency_us;
	g->n_probes++;
	g->is_probing = false;
	g->has_succeeded = has_succeeded;
	g->last_began_ms = g->began_ms;
	g->last_ended_ms = g->now_ms;
}

int64_t disk_gauge_get_median_us(const struct disk_gauge *g)
{
	const int64_t *v = g->latency_us;

	return i64_max(i64_min(v[0], v[1]), i64_min(i64_max(v[0], v[1]), v[2]));
}

/* The first probe may allocate a block, and so wait for the file system's journal. */
int64_t disk_gauge_get_hung_ms(const struct disk_gauge *g)
{
	int64_t waited_ms = g->is_probing ? g->now_ms - g->began_ms : 0;

	if (waited_ms >= EXCUSED_MAX_MS)
		return waited_ms;
	return g->n_probes == 0 ? 0 : i64_min(waited_ms, g->now_ms - g->synced_ms);
}

bool disk_gauge_confirms_hang(const struct disk_gauge *g)
{
	return disk_gauge_get_hung_ms(g) >= CONFIRMING_MS ||
	       g->latency_us[0] >= CONFIRMING_MS * 1000;
}
