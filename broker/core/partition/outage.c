#include "broker/core/partition/outage.h"

static bool has_visible_cause(const struct outage *o)
{
	return o->cause < OUTAGE_SLOW_DISK;
}

static bool still_lacks_space(const struct outage *o, const struct outage_facts *f)
{
	return o->cause == OUTAGE_NO_SPACE && f->is_disk_exhausted && f->log_end == o->end_offset;
}

int64_t outage_measure_ms(const struct outage *o, const struct outage_facts *f)
{
	if (still_lacks_space(o, f))
		return f->now_ms - o->since_ms;
	if (!has_visible_cause(o))
		return f->now_ms - o->failed_ms < OUTAGE_QUIET_MS ? o->failed_ms - o->since_ms : -1;
	if (o->cause == OUTAGE_UNREPLICATED)
		return f->high_watermark < o->end_offset ? f->now_ms - o->since_ms : -1;
	return f->is_present[o->cause] ? f->now_ms - o->since_ms : -1;
}

void outage_add_failure(struct outage *o, struct outage failure, const struct outage_facts *f)
{
	bool continues = has_visible_cause(o) ? outage_measure_ms(o, f) >= 0
					      : failure.since_ms - o->failed_ms <= OUTAGE_RETRY_MS;

	continues |= still_lacks_space(o, f);
	/* The oldest offset is kept, or a client with a tiny timeout would prolong the outage while
	 * replication works. */
	if (continues && has_visible_cause(o) &&
	    (failure.cause == o->cause || !has_visible_cause(&failure)))
		return;
	if (continues)
		failure.since_ms = i64_min(failure.since_ms, o->since_ms);
	if (failure.cause == OUTAGE_NO_SPACE)
		failure.end_offset = f->log_end;
	failure.failed_ms = f->now_ms;
	*o = failure;
}
