/* log_growth.c - steps of a minute, and each next one 30 % later: near things are seen sharply. */
#include "broker/core/partition/log_growth.h"

#define FIRST_MS 60000
#define HOUR_MS 3600000
#define CALM_MS 600000 /* a burst of a moment says little */

static int64_t next_step(int64_t ms)
{
	return ms + ms * 3 / 10;
}

/* Sums stay far from overflow: a disk has less than 2^62 bytes. */
static int64_t sum(int64_t a, int64_t b)
{
	return a > INT64_MAX / 2 - b ? INT64_MAX / 2 : a + b;
}

static int64_t written_in(int64_t hourly_bytes, int64_t ms)
{
	double bytes = (double)hourly_bytes * (double)ms / HOUR_MS;

	return bytes < (double)(INT64_MAX / 2) ? (int64_t)bytes : INT64_MAX / 2;
}

void log_growth_keep(struct log_growth *f, int64_t bytes, int64_t for_ms)
{
	int64_t ms = FIRST_MS;

	for (int i = 0; i < LOG_GROWTH_STEPS && ms < for_ms; i++, ms = next_step(ms))
		f->bytes[i] = sum(f->bytes[i], bytes);
}

void log_growth_write(struct log_growth *f, int64_t hourly_bytes, int64_t for_ms)
{
	int64_t ms = FIRST_MS;

	for (int i = 0; i < LOG_GROWTH_STEPS && hourly_bytes > 0; i++, ms = next_step(ms))
		f->bytes[i] = sum(f->bytes[i], written_in(hourly_bytes, i64_min(ms, for_ms)));
}

void log_growth_cap(struct log_growth *f, int64_t bytes)
{
	for (int i = 0; i < LOG_GROWTH_STEPS; i++)
		f->bytes[i] = i64_min(f->bytes[i], bytes);
}

void log_growth_add(struct log_growth *f, const struct log_growth *more)
{
	for (int i = 0; i < LOG_GROWTH_STEPS; i++)
		f->bytes[i] = sum(f->bytes[i], more->bytes[i]);
}

int64_t log_growth_find_peak(const struct log_growth *f, int64_t within_ms)
{
	int64_t ms = FIRST_MS, peak = 0;

	for (int i = 0; i < LOG_GROWTH_STEPS && ms <= within_ms; i++, ms = next_step(ms))
		peak = i64_max(peak, f->bytes[i]);
	return peak;
}

/* Between two steps it is taken to grow evenly. */
int64_t log_growth_passes_ms(const struct log_growth *f, int64_t bytes)
{
	int64_t ms = FIRST_MS, before_ms = 0, before = i64_min(f->bytes[0], bytes);

	for (int i = 0; i < LOG_GROWTH_STEPS; i++) {
		if (f->bytes[i] > bytes)
			return before_ms +
			       (int64_t)((double)(ms - before_ms) * (double)(bytes - before) /
					 (double)(f->bytes[i] - before));
		before = f->bytes[i];
		before_ms = ms;
		ms = next_step(ms);
	}
	return -1;
}

void growth_skip(struct growth *g, int64_t written_bytes, int64_t now_ms)
{
	g->seen_bytes = written_bytes;
	g->seen_ms = now_ms;
	if (g->watched_ms == 0)
		g->watched_ms = now_ms;
}

/* At first all counts as written in ten minutes.  Then each look weighs as its share of the time
 * since the first one, and at last of an hour. */
void growth_note(struct growth *g, int64_t written_bytes, int64_t now_ms)
{
	int64_t more = written_bytes - g->seen_bytes, ms = now_ms - g->seen_ms;
	int64_t watched_ms = now_ms - g->watched_ms;

	if (g->seen_ms > 0 && ms <= 0)
		return;
	if (g->seen_ms > 0 && more >= 0 && watched_ms <= CALM_MS) {
		g->hourly_bytes += more * (HOUR_MS / CALM_MS);
	} else if (g->seen_ms > 0 && more >= 0) {
		double hourly = (double)more * HOUR_MS / (double)ms;
		double share = (double)ms / (double)i64_max(i64_min(watched_ms, HOUR_MS), ms);

		g->hourly_bytes += (int64_t)((hourly - (double)g->hourly_bytes) * share);
	}
	growth_skip(g, written_bytes, now_ms);
}
