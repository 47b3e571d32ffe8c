/* remote_lookup.c - see remote_lookup.h. */
#include "broker/shard/tier/remote_lookup.h"

#include "broker/log/lookup.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tier/remote_cache.h"

/* NULL unless it has records that the local log lacks. */
static const struct remote_log *get_needed_remote(const struct partition *p)
{
	return partition_get_start(p) < p->replica.log_start ? partition_get_remote(p) : NULL;
}

enum err remote_lookup_read_header(const struct partition *p, int64_t offset, struct batch *out)
{
	const struct remote_log *remote = get_needed_remote(p);

	while (remote && offset < p->replica.log_start) {
		const struct tier_chunk *part;
		struct remote_segment segment;
		struct remote_index *index;
		struct remote_chunk *chunk;
		enum err e;

		if (offset >= remote->end)
			return ERR_IO;
		segment = remote_log_get_segment(remote, remote_log_find_offset(remote, offset));
		if ((e = remote_cache_get_index(p, &segment, REMOTE_NOW, &index)))
			return e;
		part = &index->chunks[remote_index_find_chunk(index, offset)];
		if ((e = remote_cache_get_chunk(p, segment.id, part, REMOTE_NOW, &chunk)))
			return e;
		e = remote_chunk_read_header(chunk, offset, segment.end, out);
		if (e != ERR_NOT_FOUND)
			return e ? remote_cache_reject_chunk(chunk, e) : ERR_OK;
		offset = i64_min(i64_min(part->end, segment.end), p->replica.log_start);
	}
	return plog_read_header(p->log, offset, out);
}

/* ---- time ------------------------------------------------------------------------------------ */

static enum err search_segment(const struct partition *p, const struct remote_segment *segment,
			       struct time_search *s, int64_t timestamp_ms, struct plog_time *out)
{
	int64_t end = i64_min(segment->end, p->replica.log_start);
	struct remote_index *index;
	enum err e = remote_cache_get_index(p, segment, REMOTE_NOW, &index);

	if (e)
		return e;
	for (int32_t i = remote_index_find_chunk(index, s->from); s->from < end; i++) {
		const struct tier_chunk *part = &index->chunks[i];
		struct remote_chunk *chunk;

		if (part->max_timestamp_ms >= timestamp_ms) {
			e = remote_cache_get_chunk(p, segment->id, part, REMOTE_NOW, &chunk);
			if (e)
				return e;
			e = remote_chunk_find_time(chunk, timestamp_ms, s->from, segment->end, out);
			if (e)
				return remote_cache_reject_chunk(chunk, e);
			remote_cache_finish_chunk(chunk);
		}
		if (out->offset >= 0)
			break;
		s->from = i64_min(part->end, end);
	}
	remote_cache_finish_index(index);
	return ERR_OK;
}

static enum err search_remote(const struct partition *p, struct time_search *s,
			      int64_t timestamp_ms, struct plog_time *out)
{
	const struct remote_log *remote = partition_get_remote(p);
	enum err e = ERR_OK;

	while (!e && out->offset < 0 && s->from < p->replica.log_start) {
		int32_t place = remote_log_find_time(
			remote, remote_log_find_offset(remote, s->from), timestamp_ms);
		struct remote_segment segment;

		if (place == remote->n_segments) /* the record may be in a gap between the tiers */
			return remote->end < p->replica.log_start ? ERR_IO : ERR_OK;
		segment = remote_log_get_segment(remote, place);
		s->from = i64_max(s->from, segment.base);
		if (s->from < p->replica.log_start)
			e = search_segment(p, &segment, s, timestamp_ms, out);
	}
	return e;
}

enum err remote_lookup_find_time(const struct partition *p, struct time_search *s,
				 int64_t timestamp_ms, int64_t bound, struct plog_time *out)
{
	static const struct plog_time nothing = { -1, -1, EPOCH_NONE, false };
	int64_t start = partition_get_start(p);
	enum err e;

	*out = nothing;
	s->from = i64_max(s->from, start);
	e = search_remote(p, s, timestamp_ms, out);
	if (!e && out->offset < 0)
		e = plog_find_time(p->log, timestamp_ms, bound, out);
	if (!e && out->offset >= 0 && out->offset < start)
		e = ERR_IO; /* the local log is about to follow the remote log's start */
	if (e || out->offset >= bound)
		*out = nothing;
	return e;
}

/* The metadata has only an upper bound: a segment may be trimmed, or lack timestamps. */
static enum err raise_max_time(const struct partition *p, struct remote_segment segment,
			       int64_t *max_ms)
{
	struct remote_index *index;
	enum err e;

	if (segment.max_timestamp_ms <= *max_ms)
		return ERR_OK;
	e = remote_cache_get_index(p, &segment, REMOTE_NOW, &index);
	if (e)
		return e;
	for (int32_t i = remote_index_find_chunk(index, partition_get_start(p));
	     i < index->n_chunks && index->chunks[i].base < segment.end; i++)
		*max_ms = i64_max(*max_ms, index->chunks[i].max_timestamp_ms);
	remote_cache_finish_index(index);
	return ERR_OK;
}

static struct remote_segment find_youngest_segment(const struct remote_log *remote, int32_t last)
{
	struct remote_segment youngest = remote_log_get_segment(remote, last);

	for (int32_t i = 0; i < last; i++)
		if (remote_log_get_segment(remote, i).max_timestamp_ms > youngest.max_timestamp_ms)
			youngest = remote_log_get_segment(remote, i);
	return youngest;
}

enum err remote_lookup_find_max_time(const struct partition *p, struct time_search *s)
{
	const struct remote_log *remote = get_needed_remote(p);
	int64_t below = s->max_from ? s->max_from : p->replica.log_start;
	enum err e = s->max_from ? ERR_OK : plog_get_max_time(p->log, &s->max_ms);
	int32_t place;

	if (e || !remote)
		return e;
	if (remote->end < below)
		return ERR_IO;
	place = remote_log_find_offset(remote, below - 1);
	if (!s->max_from) /* nearly always no other segment's index is needed then */
		e = raise_max_time(p, find_youngest_segment(remote, place), &s->max_ms);
	for (; !e && place >= 0; place--) {
		struct remote_segment segment = remote_log_get_segment(remote, place);

		s->max_from = segment.end;
		e = raise_max_time(p, segment, &s->max_ms);
	}
	return e;
}

/* ---- leader epochs --------------------------------------------------------------------------- */

/* Notes the last epoch up to `epoch`, and the start of the next.  ERR_NOT_FOUND: none follows in
 * this segment. */
static enum err find_end_in_segment(const struct partition *p, struct remote_segment segment,
				    int32_t epoch, struct epoch_entry *out)
{
	struct remote_index *index;
	enum err e = remote_cache_get_index(p, &segment, REMOTE_NOW, &index);

	if (e)
		return e;
	for (int32_t i = 0; i < index->epochs.n; i++) {
		struct epoch_entry entry = index->epochs.v[i];

		if (entry.start_offset >= segment.end)
			break;
		if (entry.epoch > epoch) {
			out->start_offset = i64_max(entry.start_offset, partition_get_start(p));
			return ERR_OK;
		}
		out->epoch = entry.epoch;
	}
	return ERR_NOT_FOUND;
}

enum err remote_lookup_find_epoch_end(const struct partition *p, int32_t epoch, int64_t enough,
				      struct epoch_entry *out)
{
	const struct remote_log *remote = get_needed_remote(p);
	enum err e = ERR_NOT_FOUND;
	int32_t place;

	*out = partition_find_epoch_end(p, epoch);
	if (!remote || epoch < 0 || (p->epochs.n > 0 && epoch >= p->epochs.v[0].epoch))
		return ERR_OK;
	*out = (struct epoch_entry){ epoch, i64_max(out->start_offset, p->replica.log_start) };
	place = remote_log_find_epoch(remote, epoch);
	if (place > 0 && remote_log_get_segment(remote, place - 1).last_epoch >= 0)
		out->epoch = remote_log_get_segment(remote, place - 1).last_epoch;
	for (; e == ERR_NOT_FOUND && place < remote->n_segments; place++) {
		struct remote_segment segment = remote_log_get_segment(remote, place);

		if (out->epoch == epoch && segment.base >= i64_min(enough, p->replica.log_start)) {
			out->start_offset = segment.base;
			return ERR_OK;
		}
		e = find_end_in_segment(p, segment, epoch, out);
	}
	if (e != ERR_NOT_FOUND)
		return e;
	if (remote->end < p->replica.log_start)
		out->epoch = epoch; /* it may have records in the gap between the tiers */
	return ERR_OK;
}

/* Logs with the same epoch at an offset are equal up to it. */
enum err remote_lookup_find_divergence(const struct partition *p, int64_t *offset)
{
	const struct remote_log *remote = partition_get_remote(p);
	int64_t log_end = *offset = plog_end(p->log);
	int32_t own = epoch_cache_at(&p->epochs, log_end - 1);
	int32_t last = remote_log_find_offset(remote, log_end - 1);
	int32_t place = i32_min(remote_log_find_epoch(remote, own), last);
	struct epoch_entry end = { EPOCH_NONE, log_end };
	enum err e = ERR_NOT_FOUND;

	if (own < 0 || remote_log_get_segment(remote, last).last_epoch == own)
		return ERR_OK;
	if (place > 0)
		end.epoch = remote_log_get_segment(remote, place - 1).last_epoch;
	for (; e == ERR_NOT_FOUND && place <= last; place++)
		e = find_end_in_segment(p, remote_log_get_segment(remote, place), own, &end);
	if (e && e != ERR_NOT_FOUND)
		return e;
	*offset = i64_max(remote->start,
			  i64_min(end.start_offset,
				  epoch_cache_truncation_point(&p->epochs, end, log_end, log_end)));
	return ERR_OK;
}

int32_t remote_lookup_get_epoch(const struct partition *p, int64_t offset)
{
	const struct remote_log *remote = get_needed_remote(p);
	struct remote_segment segment;
	struct remote_index *index;

	if (!remote || offset >= i64_min(p->replica.log_start, remote->end))
		return epoch_cache_at(&p->epochs, offset);
	segment = remote_log_get_segment(remote, remote_log_find_offset(remote, offset));
	if (offset == segment.end - 1 || segment.last_epoch == 0)
		return segment.last_epoch;
	if (remote_cache_get_index(p, &segment, REMOTE_CACHED, &index))
		return EPOCH_NONE;
	return epoch_cache_at(&index->epochs, offset);
}

/* ---- lag ------------------------------------------------------------------------------------- */

static int64_t scale(int64_t value, int64_t part, int64_t whole)
{
	return part >= whole ? value : (int64_t)((double)value * (double)part / (double)whole);
}

/* The time is that of the segment's youngest record, by which retention goes.  An interpolation
 * could report a lag of days for a record that has just followed a pause. */
struct remote_backlog remote_lookup_estimate_backlog(const struct partition *p, int64_t offset)
{
	const struct remote_log *remote = partition_get_remote(p);
	int32_t first = remote_log_find_offset(remote, offset);
	struct remote_backlog backlog = { .timestamp_ms = -1 };

	for (int32_t i = first; i < remote->n_segments; i++) {
		struct remote_segment s = remote_log_get_segment(remote, i);
		int64_t n = i64_min(s.end, p->replica.log_start) - i64_max(s.base, offset);

		if (n <= 0)
			break;
		if (i == first)
			backlog.timestamp_ms = s.max_timestamp_ms;
		backlog.bytes += scale(s.bytes, n, s.end - s.base);
	}
	return backlog;
}
