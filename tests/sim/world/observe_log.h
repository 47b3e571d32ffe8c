/* observe_log.h - reads of a replica's log from outside its broker; they start no job. */
#pragma once
#include "broker/log/lookup.h"

static inline enum err observe_span(struct plog *l, int64_t offset, int64_t bound,
				    int64_t max_bytes, bool min_one, struct plog_read *out)
{
	enum err e;

	plog_set_blocking(l, true);
	e = plog_read(l, offset, bound, max_bytes, min_one, out);
	plog_set_blocking(l, false);
	return e;
}

static inline enum err observe_time(struct plog *l, int64_t timestamp_ms, int64_t bound,
				    struct plog_time *out)
{
	enum err e;

	plog_set_blocking(l, true);
	e = plog_find_time(l, timestamp_ms, bound, out);
	plog_set_blocking(l, false);
	return e;
}
