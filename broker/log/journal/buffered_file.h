/* buffered_file.h - a view of a file whose last bytes are still in memory.
 *
 * The view is a struct file for readers: it has no writev, truncate or sync.  Its buffer only
 * grows and is never reused, so any thread may read through a reference without a lock, also after
 * the bytes were written.  The functions below are for the one thread that appends. */
#pragma once
#include "common/env/env.h"

/* Moves the reference to `file`, which has `size` bytes, at least one. */
struct file *buffered_file_wrap(struct file *file, int64_t size, int32_t capacity);
int64_t buffered_file_get_space(const struct file *view);
void buffered_file_append(struct file *view, const void *bytes, size_t n); /* they must fit */
/* Writes the buffer, and replaces the reference to the view by one to its file.  After an error
 * the view stays, and the call may be repeated. */
must_check enum err buffered_file_unwrap(struct file **view);
