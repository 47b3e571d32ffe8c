#include "broker/log/compact/compact_read.h"

void compact_read_init(struct compact_reader *r, size_t window_bytes)
{
	*r = (struct compact_reader){ .cap = size_max(window_bytes, LOG_WALK_CHUNK_BYTES) };
	r->window = mem_alloc(r->cap);
}

void compact_read_fini(struct compact_reader *r)
{
	compact_read_close(r);
	mem_free(r->window);
}

enum err compact_read_open(struct compact_reader *r, const struct segment_home *home, int64_t base,
			   int64_t bytes)
{
	char path[SEGMENT_PATH_MAX];

	compact_read_close(r);
	segment_path(path, home, base, ".log");
	r->base = r->next_offset = base;
	r->bytes = bytes;
	r->at = r->window_at = 0;
	r->n = 0;
	return home->env->files->open(home->env, path, FILE_READ, &r->file);
}

void compact_read_close(struct compact_reader *r)
{
	file_put(r->file);
	r->file = NULL;
}

enum compact_read compact_read_next(struct compact_reader *r, struct batch *b)
{
	const uint8_t *at = r->window + (r->at - r->window_at);
	int64_t left = r->window_at + (int64_t)r->n - r->at;
	enum batch_state state;

	if (r->at >= r->bytes)
		return READ_END;
	state = batch_view(b, at, left);
	if (state == BATCH_BAD || (state == BATCH_OK && b->size > r->bytes - r->at))
		return READ_BAD;
	if (state == BATCH_SHORT || b->size > left)
		return r->bytes - r->at < BATCH_HEADER_BYTES ? READ_BAD : READ_MORE;
	if (b->base_offset < r->next_offset || batch_last_offset(b) - r->base > INT32_MAX ||
	    !(r->is_checked || batch_crc_ok(b)))
		return READ_BAD;
	r->at += b->size;
	r->next_offset = batch_last_offset(b) + 1;
	return READ_BATCH;
}

/* From the next batch on; a batch that is larger than the window gets a larger one.  ERR_CORRUPT:
 * the file is shorter than it was. */
enum err compact_read_fill(struct compact_reader *r)
{
	size_t kept = (size_t)(r->window_at + (int64_t)r->n - r->at), got, want;
	struct batch b;
	enum err e;

	memmove(r->window, r->window + (r->at - r->window_at), kept);
	r->window_at = r->at;
	r->n = kept;
	if (batch_view(&b, r->window, (int64_t)kept) == BATCH_OK && (size_t)b.size > r->cap) {
		r->cap = (size_t)b.size;
		r->window = mem_grow(r->window, r->cap);
	}
	want = size_min(r->cap - kept, (size_t)(r->bytes - r->at) - kept);
	e = r->file->ops->read(r->file, r->window + kept, want, r->at + (int64_t)kept, &got);
	r->n += got;
	r->read_bytes += (int64_t)got;
	return e != ERR_OK ? e : got < want ? ERR_CORRUPT : ERR_OK;
}
