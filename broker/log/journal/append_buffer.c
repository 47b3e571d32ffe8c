/* append_buffer.c - see append_buffer.h. */
#include "broker/log/journal/append_buffer.h"

#include "broker/log/journal/buffered_file.h"
#include "broker/log/state.h"
#include "common/base/mark.h"

#define APPENDS_PER_BUFFER_MIN 4
#define BUFFERS_PREALLOCATED 8

bool plog_is_buffering(const struct plog *l)
{
	const struct file *file = l->n > 0 ? l->v[l->n - 1].file : NULL;

	return file && file->buffered_from > 0;
}

/* A partial write needs no truncation: the retry and the replay write the same bytes. */
enum err plog_write_buffer(struct plog *l)
{
	if (!plog_is_buffering(l))
		return ERR_OK;
	return l->failed ? ERR_IO : plog_fail(l, buffered_file_unwrap(&plog_active(l)->file));
}

enum err plog_stop_buffering(struct plog *l)
{
	l->n_quick_appends = 0;
	return plog_write_buffer(l);
}

static bool suits_buffer(const struct plog *l, int64_t bytes)
{
	return bytes <= l->config.buffer_bytes / APPENDS_PER_BUFFER_MIN && plog_may_buffer(l);
}

static bool fits_buffer(const struct plog *l, int64_t bytes)
{
	return plog_is_buffering(l) && bytes <= buffered_file_get_space(l->v[l->n - 1].file);
}

bool plog_buffer_lacks_blocks(const struct plog *l, int64_t bytes)
{
	return l->n_quick_appends >= BUFFER_AFTER_APPENDS && suits_buffer(l, bytes) &&
	       !fits_buffer(l, bytes) &&
	       l->v[l->n - 1].bytes + l->config.buffer_bytes > l->room.reserved_end;
}

enum err plog_reserve_buffers(struct plog *l)
{
	return plog_reserve_blocks(l, (int64_t)BUFFERS_PREALLOCATED * l->config.buffer_bytes);
}

enum err plog_prepare_buffer(struct plog *l, int64_t bytes)
{
	struct segment *s = plog_active(l);
	int32_t capacity = l->config.buffer_bytes;
	enum err e;

	if (!suits_buffer(l, bytes))
		return plog_stop_buffering(l);
	if (fits_buffer(l, bytes))
		return ERR_OK;
	if ((e = plog_write_buffer(l)))
		return e;
	if (l->n_quick_appends < BUFFER_AFTER_APPENDS) {
		l->n_quick_appends++;
		return ERR_OK;
	}
	if (s->bytes + capacity > l->room.reserved_end)
		return plog_stop_buffering(l);
	MARK(appends_are_buffered);
	s->file = buffered_file_wrap(s->file, s->bytes, capacity);
	return ERR_OK;
}

void plog_buffer_batches(struct plog *l, const struct plog_batch *b, int n)
{
	struct segment *s = plog_active(l);

	s->dirty = true;
	for (int i = 0; i < n; i++) {
		buffered_file_append(s->file, b[i].header, BATCH_HEADER_BYTES);
		buffered_file_append(s->file, b[i].body,
				     (size_t)(b[i].view.size - BATCH_HEADER_BYTES));
	}
}
