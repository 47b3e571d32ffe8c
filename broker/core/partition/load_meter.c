/* load_meter.c - see load_meter.h. */
#include "broker/core/partition/load_meter.h"

static int64_t update_average(int64_t rate, int64_t bytes, int64_t ms, int64_t window_ms)
{
	double weight = (double)ms / (double)i64_max(window_ms, ms);

	return (int64_t)((double)rate * (1 - weight) + (double)bytes * 1000 / (double)ms * weight);
}

void load_meter_add_sample(struct load_meter *m, const struct load_sample *s)
{
	int64_t ms = s->now_ms - m->sampled_ms, written = s->written_bytes - m->written_bytes;

	if (m->sampled_ms > 0) {
		if (ms <= 0)
			return;
		m->write_rate = update_average(
			m->write_rate, s->is_in_sync ? i64_max(written, 0) : 0, ms, s->window_ms);
		m->read_rate = update_average(m->read_rate, m->read_bytes, ms, s->window_ms);
	}
	m->read_bytes = 0;
	/* Nor is the last part of catching up, which the next sample would see as in sync. */
	m->sampled_ms = s->is_in_sync || m->write_rate > 0 || m->read_rate > 0 ? s->now_ms : 0;
	m->written_bytes = s->written_bytes;
}
