/* buffered_file.c - see buffered_file.h. */
#include "broker/log/journal/buffered_file.h"

#include <stdatomic.h>

struct buffered_file {
	struct file view;
	struct file *file;
	int64_t capacity;
	_Atomic int64_t n;
	uint8_t bytes[];
};

static struct buffered_file *get_buffer(struct file *view)
{
	return CONTAINER_OF(view, struct buffered_file, view);
}

static void close_view(struct file *view)
{
	file_put(get_buffer(view)->file);
	mem_free(get_buffer(view));
}

static enum err read_parts(struct file *view, void *to, size_t n, int64_t at, size_t *got,
			   bool no_wait)
{
	struct buffered_file *b = get_buffer(view);
	size_t written = (size_t)file_count_written(view, at, (int64_t)n);
	int64_t from = i64_max(at - view->buffered_from, 0);
	int64_t buffered = i64_min((int64_t)(n - written), atomic_load(&b->n) - from);
	enum err e = ERR_OK;

	*got = 0;
	if (written > 0)
		e = (no_wait ? file_read_cached : b->file->ops->read)(b->file, to, written, at,
								      got);
	if (e || *got < written || buffered <= 0)
		return e;
	memcpy((uint8_t *)to + written, b->bytes + from, (size_t)buffered);
	*got += (size_t)buffered;
	return ERR_OK;
}

static enum err read_range(struct file *view, void *to, size_t n, int64_t at, size_t *got)
{
	return read_parts(view, to, n, at, got, false);
}

static enum err read_cached_range(struct file *view, void *to, size_t n, int64_t at, size_t *got)
{
	return read_parts(view, to, n, at, got, true);
}

static enum err get_size(struct file *view, int64_t *bytes)
{
	*bytes = view->buffered_from + get_buffer(view)->n;
	return ERR_OK;
}

static enum err reserve_range(struct file *view, int64_t at, int64_t n)
{
	struct file *file = get_buffer(view)->file;

	return file->ops->reserve(file, at, n);
}

static void write_range_back(struct file *view, int64_t at, int64_t n)
{
	struct file *file = get_buffer(view)->file;

	if (file->ops->write_back)
		file->ops->write_back(file, at, n);
}

static void evict_range(struct file *view, int64_t at, int64_t n)
{
	struct file *file = get_buffer(view)->file;

	if (file->ops->evict)
		file->ops->evict(file, at, n);
}

static void warm_range(struct file *view, int64_t at, int64_t n)
{
	struct file *file = get_buffer(view)->file;

	if ((n = file_count_written(view, at, n)) > 0)
		file->ops->warm(file, at, n);
}

static bool is_range_warm(struct file *view, int64_t at, int64_t n)
{
	struct file *file = get_buffer(view)->file;

	n = file_count_written(view, at, n);
	return n == 0 || !file->ops->is_warm || file->ops->is_warm(file, at, n);
}

static const struct files_ops view_ops = {
	.close = close_view,
	.read = read_range,
	.read_cached = read_cached_range,
	.size = get_size,
	.reserve = reserve_range,
	.write_back = write_range_back,
	.evict = evict_range,
	.warm = warm_range,
	.is_warm = is_range_warm,
};

struct file *buffered_file_wrap(struct file *file, int64_t size, int32_t capacity)
{
	struct buffered_file *b = mem_grow(NULL, sizeof(*b) + (size_t)capacity); /* not zeroed */

	ASSERT(size > 0 && capacity <= FILE_BUFFERED_MAX && file->buffered_from == 0);
	*b = (struct buffered_file){
		.view = { .ops = &view_ops, .refs = 1, .fd = file->fd, .buffered_from = size },
		.file = file,
		.capacity = capacity,
	};
	return &b->view;
}

int64_t buffered_file_get_space(const struct file *view)
{
	const struct buffered_file *b = CONTAINER_OF(view, const struct buffered_file, view);

	return b->capacity - b->n;
}

void buffered_file_append(struct file *view, const void *bytes, size_t n)
{
	struct buffered_file *b = get_buffer(view);

	ASSERT((int64_t)n <= buffered_file_get_space(view));
	memcpy(b->bytes + b->n, bytes, n);
	atomic_store_explicit(&b->n, b->n + (int64_t)n, memory_order_release);
}

enum err buffered_file_unwrap(struct file **view)
{
	struct buffered_file *b = get_buffer(*view);
	struct file_iov all = { b->bytes, (size_t)b->n };
	enum err e = b->file->ops->writev(b->file, &all, 1, b->view.buffered_from);

	if (e)
		return e;
	*view = file_get(b->file);
	file_put(&b->view);
	return ERR_OK;
}
