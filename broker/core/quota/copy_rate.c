/* copy_rate.c - see copy_rate.h. */
#include "broker/core/quota/copy_rate.h"

#define STEP_BYTES (INT64_C(2) << 20)
#define IDLE_WEIGHT 8  /* of a baseline against one period without copies */
#define BUSY_WEIGHT 16 /* and against one with copies */

/* Noise is no reason to slow down.  The p99 is only known as a power of two. */
static const struct {
	int64_t percent, margin_us;
} tolerances[COPY_SIGNALS] = {
	[COPY_SIGNAL_PRODUCE_MEAN] = { 150, 1000 },
	[COPY_SIGNAL_PRODUCE_P99] = { 200, 5000 },
	[COPY_SIGNAL_FOLLOWER_LAG] = { 200, 250000 },
};

void copy_rate_init(struct copy_rate *r)
{
	*r = (struct copy_rate){ .limit = COPY_RATE_FIRST, .idle_ms = COPY_RATE_IDLE_MS };
	for (int i = 0; i < COPY_SIGNALS; i++)
		r->baseline_us[i] = -1;
}

/* Returns whether the signal is too high.  The harm that copies do must not become normal. */
static bool judge_signal(struct copy_rate *r, int signal, int64_t us)
{
	int64_t *baseline = &r->baseline_us[signal];
	bool is_high;

	if (us < 0)
		return false;
	if (*baseline < 0)
		*baseline = us;
	is_high = us > *baseline * tolerances[signal].percent / 100 + tolerances[signal].margin_us;
	if (r->idle_ms > 0)
		*baseline += (us - *baseline) / IDLE_WEIGHT;
	else if (us < *baseline || r->limit == COPY_RATE_MIN)
		*baseline += (us - *baseline) / BUSY_WEIGHT;
	return is_high;
}

void copy_rate_adapt(struct copy_rate *r, const struct copy_period *p)
{
	bool is_high = false;

	r->idle_ms = p->copied_bytes > 0 ? 0 : i64_min(r->idle_ms + p->ms, COPY_RATE_IDLE_MS);
	for (int i = 0; i < COPY_SIGNALS; i++)
		is_high |= judge_signal(r, i, p->signal_us[i]);
	if (r->idle_ms == COPY_RATE_IDLE_MS)
		r->limit = COPY_RATE_FIRST;
	else if (p->copied_bytes > 0 && is_high)
		r->limit = i64_max(r->limit / 2, COPY_RATE_MIN);
	else if (p->copied_bytes > r->limit / 1000 * p->ms * 3 / 4)
		r->limit = i64_min(r->limit + i64_max(r->limit / 8, STEP_BYTES), COPY_RATE_MAX);
}

int64_t copy_backlog_charge(struct copy_backlog *b, int64_t backlog, int64_t records, int64_t bytes)
{
	int64_t gained;

	if (records <= 0)
		return 0;
	backlog = i64_max(backlog, 0);
	if (b->piece_records == 0)
		b->lowest = backlog + records;
	b->piece_records = records;
	gained = i64_min(b->lowest - backlog, records);
	if (gained <= 0)
		return 0;
	b->lowest = backlog;
	return (int64_t)((double)bytes * (double)gained / (double)records);
}

bool copy_backlog_is_free(const struct copy_backlog *b, int64_t backlog)
{
	return b->piece_records > 0 && (b->lowest == 0 || backlog - b->lowest >= b->piece_records);
}
