/* compact_select.c - is there anything to compact, and which segments would it be? */
#include "broker/log/compact/compact.h"
#include "broker/log/state.h"

#define TIMES_MAX 4 /* loaded by one call, which appends wait for */

enum err plog_end_segment(struct plog *l, int64_t *offset)
{
	enum err e;

	*offset = -1;
	if ((e = plog_check_writable(l)))
		return e;
	if (plog_active(l)->bytes == 0)
		return ERR_OK;
	if ((e = plog_settle_cut(l)) == ERR_OK && (e = plog_roll(l, l->end)) == ERR_OK)
		*offset = l->end;
	return e;
}

/* By arrival: by their timestamps, a stream of old records would end a segment at every check. */
bool plog_may_have_begun_before(const struct plog *l, int64_t wall_ms)
{
	return !l->failed && l->v[l->n - 1].bytes > 0 && l->created_ms < wall_ms;
}

static int64_t index_bytes_of(const struct segment *s)
{
	return i64_max(index_count(&s->index[INDEX_OFFSET]) * index_entry_bytes(INDEX_OFFSET),
		       index_count(&s->index[INDEX_TIME]) * index_entry_bytes(INDEX_TIME));
}

/* Whose index nobody opened has told no size: one entry for each interval is the most. */
struct compact_segment plog_compact_segment(const struct plog *l, int32_t i)
{
	const struct segment *s = &l->v[i];
	int64_t entries = s->bytes / i64_max(l->config.index_interval_bytes, 1) + 1;

	return (struct compact_segment){
		.base = s->base,
		.end = plog_segment_end(l, i),
		.bytes = s->bytes,
		.index_bytes = i64_max(index_bytes_of(s), entries * index_entry_bytes(INDEX_TIME)),
		.max_time_ms = s->max_time_ms,
	};
}

/* What is not on the device yet is the flush's. */
static int32_t n_closed(const struct plog *l)
{
	int32_t n = 0;

	while (n < l->n - 1 && !l->v[n].dirty)
		n++;
	return n;
}

bool plog_is_closing(const struct plog *l, int64_t offset)
{
	int32_t n = n_closed(l);

	return n < l->n - 1 && l->v[n].base < offset;
}

static bool lacks_time(const struct plog *l, int32_t i, int64_t from)
{
	return i < l->n - 1 && plog_segment_end(l, i) > from && l->v[i].max_time_ms == TIME_UNKNOWN;
}

enum err plog_compact_load_times(struct plog *l, int64_t from)
{
	enum err e = ERR_OK;

	for (int32_t i = 0, n = 0; i < l->n && n < TIMES_MAX && !e; i++) {
		if (!lacks_time(l, i, from))
			continue;
		e = segment_max_time(&l->home, &l->v[i]);
		if (!e && lacks_time(l, i, from))
			e = ERR_CORRUPT; /* its index holds that value; a retry would never end */
		n++;
	}
	return plog_fail(l, e);
}

enum err plog_compact_look(struct plog *l, const struct compact_bounds *bounds,
			   struct compact_extent *out)
{
	struct compact_bounds b = *bounds;
	struct compact_segment *v;
	enum err e = ERR_OK;

	*out = (struct compact_extent){ 0 };
	if (l->failed)
		return ERR_IO;
	v = mem_alloc((size_t)l->n * sizeof(*v));
	b.most = i64_min(b.most, l->recovery_point);
	for (int32_t i = 0; i < l->n; i++) {
		if (b.min_lag_ms > 0 && lacks_time(l, i, b.from))
			e = ERR_PENDING;
		v[i] = plog_compact_segment(l, i);
	}
	compact_measure(v, n_closed(l), &b, out);
	mem_free(v);
	return e;
}

enum err plog_compact_oldest(struct plog *l, const struct compact_extent *extent, int64_t *time_ms)
{
	int32_t i = extent->first_dirty;
	struct log_walk hop;
	enum err e = i < extent->n ? plog_use(l, i) : ERR_NOT_FOUND;

	if (!e)
		e = segment_seek(&l->home, &l->v[i], extent->from, &hop);
	*time_ms = e || hop.batch.max_timestamp_ms < 0 ? INT64_MAX : hop.batch.max_timestamp_ms;
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}
