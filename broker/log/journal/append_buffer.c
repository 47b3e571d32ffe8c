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

enum err plog_prepare_buffer(struct plog *l, int64_t bytes)
{
	struct segment *s = plog_active(l);
	int32_t capacity = l->config.buffer_bytes;
	enum err e;

	if (bytes > capacity / APPENDS_PER_BUFFER_MIN || !plog_may_buffer(l))
		return plog_stop_buffering(l);
	if (plog_is_buffering(l) && bytes <= buffered_file_get_space(s->file))
		return ERR_OK;
	if ((e = plog_write_buffer(l)))
		return e;
	if (l->n_quick_appends < BUFFER_AFTER_APPENDS) {
		l->n_quick_appends++;
		return ERR_OK;
	}
	e = plog_ensure_blocks(l, capacity, (int64_t)BUFFERS_PREALLOCATED * capacity);
	if (e)
		return e == ERR_NOSPACE ? plog_stop_buffering(l) : e;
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
