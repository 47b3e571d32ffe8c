/* remote_read.c - see remote_read.h. */
#include "broker/shard/tier/remote_read.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tier/remote_cache.h"

#define AHEAD_PER_DOWNLOAD 3 /* so downloads go on while the reader waits for the slowest one */

/* Requests n chunks from the offset on, and the index that follows them. */
static void request_ahead(const struct partition *p, int64_t offset, int32_t n)
{
	const struct remote_log *remote = partition_get_remote(p);
	int32_t place = remote_log_find_offset(remote, offset);

	for (; place < remote->n_segments && offset < p->replica.log_start; place++) {
		struct remote_segment segment = remote_log_get_segment(remote, place);
		int64_t end = i64_min(segment.end, p->replica.log_start);
		struct remote_index *index;
		struct remote_chunk *chunk;
		enum err e = remote_cache_get_index(p, &segment, REMOTE_AHEAD, &index);

		if (e == ERR_IO || n <= 0)
			return;
		if (e) {
			n -= segment.bytes / TIER_CHUNK_BYTES + 1;
			offset = segment.end;
			continue;
		}
		for (int32_t i = remote_index_find_chunk(index, offset); offset < end; i++) {
			if (n-- == 0 || remote_cache_get_chunk(p, segment.id, &index->chunks[i],
							       REMOTE_AHEAD, &chunk) == ERR_IO)
				return;
			offset = i64_min(index->chunks[i].end, end);
		}
	}
}

static void read_ahead(const struct partition *p, struct chunk_visit visit)
{
	struct shard *s = p->shard;
	int32_t n = read_ahead_note_visit(remote_cache_get_read_ahead(s), visit,
					  AHEAD_PER_DOWNLOAD * s->broker->conf->tier.n_downloads,
					  env_mono_us(s->env));

	if (n > 0)
		request_ahead(p, visit.end, n);
}

/* ERR_NOT_FOUND: the index now has the hole at the offset, so a retry does not need this chunk. */
static enum err read_chunk(const struct partition *p, const struct remote_segment *segment,
			   struct remote_index *index, struct read_range range,
			   struct plog_read *out)
{
	const struct tier_chunk *part =
		&index->chunks[remote_index_find_chunk(index, range.offset)];
	struct chunk_visit visit = { .partition_key = partition_key(p->topic_id, p->number),
				     .base = part->base,
				     .end = i64_min(part->end, segment->end) };
	struct remote_chunk *chunk;
	enum err e = remote_cache_get_chunk(p, segment->id, part, REMOTE_NOW, &chunk);

	if (e == ERR_PENDING)
		read_ahead(p, visit);
	if (e)
		return e;
	e = remote_chunk_read(chunk, range, visit.end, out);
	if (e == ERR_NOT_FOUND) {
		if (range.offset != index->hole_to)
			index->hole_from = range.offset;
		index->hole_to = visit.end;
	} else if (e) {
		return remote_cache_reject_chunk(chunk, e);
	}
	visit.is_finished = e || out->next_offset >= i64_min(visit.end, p->replica.log_start);
	read_ahead(p, visit);
	if (visit.is_finished)
		remote_cache_finish_chunk(chunk);
	if (out->next_offset >= i64_min(segment->end, p->replica.log_start))
		remote_cache_finish_index(index);
	return e;
}

enum err remote_read_records(const struct partition *p, struct read_range *range,
			     struct plog_read *out, const struct aborted **aborted)
{
	const struct remote_log *remote =
		range->offset < p->replica.log_start ? partition_get_remote(p) : NULL;

	*out = (struct plog_read){ .first_offset = range->offset, .next_offset = range->offset };
	if (!remote || range->offset < partition_get_start(p))
		return ERR_NOT_FOUND;
	while (range->offset < p->replica.log_start) {
		struct remote_segment segment;
		struct remote_index *index;
		enum err e;

		if (range->offset >= remote->end)
			return ERR_IO; /* a gap between the tiers: the metadata is behind */
		segment = remote_log_get_segment(remote,
						 remote_log_find_offset(remote, range->offset));
		e = remote_cache_get_index(p, &segment, REMOTE_NOW, &index);
		if (e)
			return e;
		if (range->offset < index->hole_from || range->offset >= index->hole_to ||
		    range->bound <= index->hole_to) {
			e = read_chunk(p, &segment, index, *range, out);
			if (!e && aborted)
				*aborted = &index->aborted;
			if (e != ERR_NOT_FOUND)
				return e;
		}
		range->offset = i64_min(i64_min(index->hole_to, segment.end), p->replica.log_start);
	}
	return ERR_NOT_FOUND;
}

void remote_read_keep_rest(const struct partition *p, int64_t offset)
{
	struct read_range nothing = { .offset = offset, .bound = offset };
	struct plog_read span;
	enum err e = remote_read_records(p, &nothing, &span, NULL);

	ASSERT(e || !span.file);
}
