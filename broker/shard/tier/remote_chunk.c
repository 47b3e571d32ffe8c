/* remote_chunk.c - see remote_chunk.h. */
#include "broker/shard/tier/remote_chunk.h"

#include "broker/log/batch_walk.h"
#include "broker/log/lookup.h"
#include "broker/shard/dirs/dirs.h"
#include "common/tier/download.h"

#define MARK_BYTES (32 << 10)
/* A store delivers small pieces.  Large aligned writes cost the page cache much less. */
#define WRITE_BYTES (256 << 10)

struct chunk_writer {
	struct remote_chunk *chunk;
	uint8_t *buffer;
	size_t n;
};

struct chunk_mark {
	int64_t at;                            /* a batch begins here */
	int64_t next_offset, max_timestamp_ms; /* of the batches before it */
};

static void start_walk(const struct remote_chunk *c, int64_t at, struct log_walk *walk)
{
	log_walk_init(walk, c->file, at, c->bytes, 0);
	walk->last_offset = INT64_MAX - 1;
}

/* For a walk that has ended. */
static enum err get_walk_error(const struct log_walk *walk)
{
	if (walk->err)
		return walk->err;
	return walk->at < walk->end ? ERR_CORRUPT : ERR_OK;
}

static enum err flush_buffer(struct chunk_writer *w)
{
	struct remote_chunk *c = w->chunk;

	c->file_error =
		c->file->ops->writev(c->file, &(struct file_iov){ w->buffer, w->n }, 1, c->bytes);
	c->bytes += (int64_t)w->n;
	w->n = 0;
	return c->file_error;
}

static enum err append_bytes(void *writer, struct str bytes)
{
	struct chunk_writer *w = writer;
	enum err e = ERR_OK;

	for (size_t at = 0, n; !e && at < bytes.n; at += n) {
		n = size_min(bytes.n - at, WRITE_BYTES - w->n);
		memcpy(w->buffer + w->n, bytes.at + at, n);
		w->n += n;
		if (w->n == WRITE_BYTES)
			e = flush_buffer(w);
	}
	return e;
}

static enum err build_marks(struct remote_chunk *c)
{
	int64_t max_ms = INT64_MIN;
	struct log_walk walk;

	c->marks = mem_alloc((size_t)(c->bytes / MARK_BYTES + 1) * sizeof(*c->marks));
	c->n_marks = 1;
	start_walk(c, 0, &walk);
	while (log_walk_next(&walk) == LOG_WALK_BATCH) {
		max_ms = i64_max(max_ms, walk.batch.max_timestamp_ms);
		if (walk.next - c->marks[c->n_marks - 1].at >= MARK_BYTES)
			c->marks[c->n_marks++] =
				(struct chunk_mark){ walk.next, walk.next_offset, max_ms };
	}
	c->file_error = walk.err;
	return get_walk_error(&walk);
}

enum err remote_chunk_download(struct remote_chunk *c, struct store *store,
			       const struct tier_object *object, const struct tier_chunk *part,
			       struct text *why)
{
	char key[STORE_KEY_BYTES];
	struct chunk_writer writer = { c, mem_grow(NULL, WRITE_BYTES), 0 };
	enum err e = tier_download_chunk(store, object, part,
					 (struct store_sink){ append_bytes, &writer }, why);

	if (!e && writer.n > 0)
		e = flush_buffer(&writer);
	mem_free(writer.buffer);
	if (e)
		return e;
	e = build_marks(c);
	if (e) {
		tier_format_key(object, TIER_LOG, key);
		text_printf(why, "%s in %s has an invalid batch at or after offset %lld", key,
			    store->url, (long long)part->base);
	}
	return e;
}

void remote_chunk_fini(struct remote_chunk *c)
{
	file_put(c->file);
	mem_free(c->marks);
	*c = (struct remote_chunk){ .dir = -1 };
}

bool remote_chunk_is_warm(const struct remote_chunk *c)
{
	return !c->file->ops->is_warm || c->file->ops->is_warm(c->file, 0, c->bytes);
}

/* The last one within both limits. */
static const struct chunk_mark *find_mark(const struct remote_chunk *c, int64_t offset, int64_t at)
{
	const struct chunk_mark *m = c->marks;

	while (m + 1 < c->marks + c->n_marks && m[1].next_offset <= offset && m[1].at <= at)
		m++;
	return m;
}

/* Passes batches without records, except the last one: the reader needs it to advance. */
static enum err find_first_batch(const struct remote_chunk *c, int64_t offset, int64_t bound,
				 struct plog_read *span)
{
	struct log_walk walk;

	start_walk(c, find_mark(c, offset, INT64_MAX)->at, &walk);
	while (log_walk_next(&walk) == LOG_WALK_BATCH) {
		if (walk.next_offset <= offset)
			continue;
		if (span->n > 0 && walk.next_offset > bound)
			return ERR_OK;
		span->at = walk.at;
		span->n = walk.batch.size;
		span->first_offset = walk.batch.base_offset;
		span->next_offset = walk.next_offset;
		if (walk.batch.size > BATCH_HEADER_BYTES)
			return ERR_OK;
	}
	return get_walk_error(&walk);
}

static enum err extend_span(const struct remote_chunk *c, int64_t bound, int64_t max_bytes,
			    struct plog_read *span)
{
	int64_t limit = span->at + i64_min(max_bytes, c->bytes);
	const struct chunk_mark *mark = find_mark(c, bound, limit);
	struct log_walk walk;

	if (mark->at > span->at + span->n) {
		span->n = mark->at - span->at;
		span->next_offset = mark->next_offset;
	}
	start_walk(c, span->at + span->n, &walk);
	while (log_walk_next(&walk) == LOG_WALK_BATCH) {
		if (walk.next > limit || walk.next_offset > bound)
			return ERR_OK;
		span->n = walk.next - span->at;
		span->next_offset = walk.next_offset;
	}
	return get_walk_error(&walk);
}

enum err remote_chunk_read(const struct remote_chunk *c, struct read_range r, int64_t end,
			   struct plog_read *out)
{
	struct plog_read span = { .cached_us = c->cached_us, .disk = dirs_get_disk(c->dir) };
	int64_t bound = i64_min(r.bound, end);
	enum err e = find_first_batch(c, r.offset, bound, &span);

	*out = (struct plog_read){ .first_offset = r.offset, .next_offset = r.offset };
	if (e || span.n == 0 || span.next_offset > end)
		return e ? e : ERR_NOT_FOUND;
	if (span.n == BATCH_HEADER_BYTES && end < r.bound)
		return ERR_NOT_FOUND; /* a later batch lets the reader advance */
	if (span.next_offset > bound || (span.n > r.max_bytes && !r.min_one))
		return ERR_OK;
	e = extend_span(c, bound, r.max_bytes, &span);
	if (e)
		return e;
	*out = span;
	out->file = file_get(c->file);
	return ERR_OK;
}

enum err remote_chunk_read_header(const struct remote_chunk *c, int64_t offset, int64_t end,
				  struct batch *out)
{
	struct log_walk walk;
	enum err e;

	start_walk(c, find_mark(c, offset, INT64_MAX)->at, &walk);
	while (log_walk_next(&walk) == LOG_WALK_BATCH) {
		if (walk.next_offset <= offset)
			continue;
		*out = walk.batch;
		out->at = NULL;
		return walk.next_offset > end ? ERR_NOT_FOUND : ERR_OK;
	}
	e = get_walk_error(&walk);
	return e ? e : ERR_NOT_FOUND;
}

enum err remote_chunk_find_time(const struct remote_chunk *c, int64_t timestamp_ms, int64_t from,
				int64_t end, struct plog_time *out)
{
	const struct chunk_mark *m = find_mark(c, from, INT64_MAX);
	struct log_walk walk;
	enum err e = ERR_OK;

	while (m + 1 < c->marks + c->n_marks && m[1].max_timestamp_ms < timestamp_ms)
		m++;
	start_walk(c, m->at, &walk);
	while (log_walk_next(&walk) == LOG_WALK_BATCH) {
		if (walk.next_offset > end)
			return ERR_OK;
		if (walk.batch.max_timestamp_ms >= timestamp_ms && walk.next_offset > from)
			e = plog_find_time_in_batch(&walk, timestamp_ms, from, out);
		if (e || out->offset >= 0)
			return e;
	}
	return get_walk_error(&walk);
}
