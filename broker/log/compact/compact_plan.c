#include "broker/log/compact/compact_plan.h"

static bool is_too_young(const struct compact_segment *s, const struct compact_bounds *b)
{
	return b->min_lag_ms > 0 && s->max_time_ms > b->now_ms - b->min_lag_ms;
}

/* The lag counts for what is dirty: what was compacted once has been old enough. */
void compact_measure(const struct compact_segment *v, int32_t n, const struct compact_bounds *b,
		     struct compact_extent *out)
{
	int64_t start = n > 0 ? v[0].base : 0;

	*out = (struct compact_extent){ .from = i64_max(b->from, start) };
	out->to = out->from;
	for (; out->n < n && v[out->n].end <= b->most; out->n++) {
		const struct compact_segment *s = &v[out->n];

		if (s->end <= out->from) {
			out->clean_bytes += s->bytes;
			out->first_dirty = out->n + 1;
			continue;
		}
		if (is_too_young(s, b))
			break;
		out->dirty_bytes += s->bytes;
		out->to = s->end;
	}
}

double compact_ratio(const struct compact_extent *e)
{
	int64_t all = e->clean_bytes + e->dirty_bytes;

	return all > 0 ? (double)e->dirty_bytes / (double)all : 0;
}

int32_t compact_group(const struct compact_segment *v, int32_t n, int32_t i, int64_t segment_bytes,
		      int64_t index_bytes)
{
	int64_t bytes = v[i].bytes, index = v[i].index_bytes;
	int32_t j = i + 1;

	for (; j < n; j++) {
		bytes += v[j].bytes;
		index += v[j].index_bytes;
		if (bytes > segment_bytes || index > index_bytes ||
		    v[j].end - 1 - v[i].base > INT32_MAX)
			break;
	}
	return j;
}
