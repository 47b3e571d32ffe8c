/* commit_rate.c - see commit_rate.h. */
#include "broker/core/group/commit_rate.h"

#define MINUTE_MS 60000

/* Clocks are others' and may go back: what comes late counts for the minute we are in. */
static void turn(struct commit_rate *p, int64_t at_ms)
{
	uint32_t minute = (uint32_t)(i64_max(at_ms, 0) / MINUTE_MS);

	if (minute <= p->minute)
		return;
	p->last = minute == p->minute + 1 ? p->now : 0;
	p->now = 0;
	p->minute = minute;
}

void commit_rate_begin(struct commit_rate *p, int64_t at_ms)
{
	at_ms = i64_max(at_ms, 0);
	*p = (struct commit_rate){ .moved_ms = at_ms,
				   .since_s = (uint32_t)(at_ms / 1000),
				   .minute = (uint32_t)(at_ms / MINUTE_MS) };
}

void commit_rate_move(struct commit_rate *p, int64_t records, int64_t at_ms)
{
	turn(p, at_ms);
	p->now += (uint32_t)i64_min(i64_max(records, 0), UINT32_MAX - p->now);
	p->moved_ms = i64_max(p->moved_ms, at_ms);
}

/* How much of the minute before lies in the one that ends now; counting may have begun in it. */
static double share_of_last(const struct commit_rate *p, int64_t into_ms)
{
	int64_t began = (int64_t)p->since_s * 1000 - ((int64_t)p->minute - 1) * MINUTE_MS;

	began = i64_max(0, i64_min(began, MINUTE_MS - 1));
	return (double)(MINUTE_MS - i64_max(into_ms, began)) / (double)(MINUTE_MS - began);
}

double commit_rate_get(const struct commit_rate *p, int64_t now_ms)
{
	struct commit_rate at = *p;
	double records;
	int64_t ms;

	now_ms = i64_max(now_ms, at.moved_ms);
	turn(&at, now_ms);
	records = at.now + at.last * share_of_last(&at, now_ms % MINUTE_MS);
	ms = i64_min(now_ms - (int64_t)at.since_s * 1000, MINUTE_MS);
	return records * 1000 / (double)i64_max(ms, 1000);
}
