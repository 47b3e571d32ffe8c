/* batch_walk.c - one chunk of the file at a time; the headers within it are parsed in place. */
#include "broker/log/batch_walk.h"

static enum err load(struct log_walk *);

void log_walk_init(struct log_walk *h, struct file *file, int64_t at, int64_t end, int64_t base)
{
	h->file = file;
	h->at = h->next = at;
	h->end = end;
	h->next_offset = base;
	h->last_offset = base > INT64_MAX - INT32_MAX ? INT64_MAX : base + INT32_MAX;
	h->err = ERR_OK;
	h->no_wait = false;
	h->chunk_at = 0;
	h->chunk_n = 0;
}

/* A header that lies about its size or offsets is BAD, never followed. */
enum log_walk_state log_walk_next(struct log_walk *h)
{
	h->at = h->next;
	if (h->at >= h->end)
		return LOG_WALK_END;
	if (h->end - h->at < BATCH_HEADER_BYTES)
		return LOG_WALK_BAD;
	if ((h->err = load(h)) != ERR_OK)
		return LOG_WALK_FAILED;
	if (h->chunk_at + (int64_t)h->chunk_n - h->at < BATCH_HEADER_BYTES)
		return LOG_WALK_BAD; /* the file is shorter than it should be */
	if (batch_view(&h->batch, h->chunk + (h->at - h->chunk_at), BATCH_HEADER_BYTES) ==
	    BATCH_BAD)
		return LOG_WALK_BAD;
	if (h->batch.size > h->end - h->at || h->batch.base_offset < h->next_offset ||
	    batch_last_offset(&h->batch) > h->last_offset)
		return LOG_WALK_BAD;
	h->next = h->at + h->batch.size;
	h->next_offset = batch_last_offset(&h->batch) + 1;
	return LOG_WALK_BATCH;
}

static enum err read_file(const struct log_walk *h, void *to, size_t n, int64_t at, size_t *got)
{
	return (h->no_wait ? file_read_cached : h->file->ops->read)(h->file, to, n, at, got);
}

enum err log_walk_read(const struct log_walk *h, void *to, size_t n, int64_t at)
{
	size_t got = 0;
	enum err e = read_file(h, to, n, at, &got);

	return !e && got < n ? ERR_CORRUPT : e;
}

/* Makes the header at h->at part of the chunk. */
static enum err load(struct log_walk *h)
{
	int64_t loaded_to = h->chunk_at + (int64_t)h->chunk_n;

	if (h->at >= h->chunk_at && h->at + BATCH_HEADER_BYTES <= loaded_to)
		return ERR_OK;
	h->chunk_at = h->at;
	return read_file(h, h->chunk, (size_t)i64_min(LOG_WALK_CHUNK_BYTES, h->end - h->at), h->at,
			 &h->chunk_n);
}
