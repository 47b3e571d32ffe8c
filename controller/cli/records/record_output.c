/* record_output.c - see record_output.h. */
#include "controller/cli/records/record_output.h"

#include "controller/cli/records/stop_signal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FLUSH_BYTES (64 << 10)
#define DRAIN_POLL_MS 5     /* no event tells that a pipe has been emptied */
#define MARKS_MAX (1 << 18) /* more than a pipe and the buffer hold, unless records are empty */

struct record_output_mark {
	int64_t end_byte;
	int64_t *position;
	int64_t offset;
};

void record_output_init(struct record_output *o, int fd)
{
	struct stat st;

	*o = (struct record_output){ .fd = fd,
				     .is_pipe = fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode) };
}

void record_output_fini(struct record_output *o)
{
	byte_buffer_fini(&o->buffer);
	mem_free(o->marks);
}

static void apply_marks(struct record_output *o, int64_t end_byte)
{
	size_t n = 0;

	for (; n < o->n_marks && o->marks[n].end_byte <= end_byte; n++)
		*o->marks[n].position = i64_max(*o->marks[n].position, o->marks[n].offset);
	o->n_marks -= n;
	if (n)
		memmove(o->marks, o->marks + n, o->n_marks * sizeof(*o->marks));
}

void record_output_mark(struct record_output *o, int64_t *position, int64_t offset)
{
	while (o->n_marks == MARKS_MAX && !o->error && !stop_signal_get())
		record_output_drain(o, DRAIN_POLL_MS);
	if (o->error || o->n_marks == MARKS_MAX)
		return;
	if (o->n_marks == o->marks_cap) {
		o->marks_cap = size_max(1024, 2 * o->marks_cap);
		o->marks = mem_grow(o->marks, o->marks_cap * sizeof(*o->marks));
	}
	o->marks[o->n_marks++] =
		(struct record_output_mark){ o->written_bytes + (int64_t)o->buffer.n, position,
					     offset };
}

bool record_output_is_full(const struct record_output *o)
{
	return o->buffer.n >= FLUSH_BYTES;
}

static int count_unread_bytes(const struct record_output *o)
{
	int n = 0;

	return o->is_pipe && ioctl(o->fd, FIONREAD, &n) == 0 ? n : 0;
}

/* Writes the first `end` bytes of the buffer, and removes them. */
static void write_buffer(struct record_output *o, size_t end)
{
	for (size_t at = 0; at < end && !o->error;) {
		ssize_t n = write(o->fd, o->buffer.at + at, end - at);

		if (n >= 0) {
			at += (size_t)n;
			o->written_bytes += n;
		} else if (errno == EAGAIN) {
			poll(&(struct pollfd){ .fd = o->fd, .events = POLLOUT }, 1, -1);
		} else if (errno != EINTR) {
			o->error = errno;
		}
		if (at < end && !o->error && stop_signal_is_overdue())
			o->error = EINTR;
	}
	o->buffer.n = o->error ? 0 : o->buffer.n - end;
	if (o->buffer.n && end)
		memmove(o->buffer.at, o->buffer.at + end, o->buffer.n);
	if (o->n_marks)
		apply_marks(o, o->written_bytes - count_unread_bytes(o));
}

void record_output_flush(struct record_output *o)
{
	write_buffer(o, o->buffer.n);
}

void record_output_offer(struct record_output *o)
{
	int capacity = o->is_pipe && o->buffer.n ? fcntl(o->fd, F_GETPIPE_SZ) : -1;

	if (capacity < 0)
		record_output_flush(o);
	else /* only an empty pipe is sure to have that much space */
		write_buffer(o,
			     count_unread_bytes(o) ? 0 : size_min(o->buffer.n, (size_t)capacity));
}

bool record_output_is_closed(const struct record_output *o)
{
	struct pollfd p = { .fd = o->fd };

	return o->is_pipe && poll(&p, 1, 0) > 0 && (p.revents & POLLERR);
}

bool record_output_drain(struct record_output *o, int wait_ms)
{
	for (;; wait_ms -= DRAIN_POLL_MS) {
		/* This comes first, because the reader may read more and then close. */
		bool is_closed = record_output_is_closed(o);

		record_output_flush(o);
		if (is_closed && o->n_marks && !o->error)
			o->error = EPIPE;
		if (!o->n_marks || o->error || wait_ms <= 0)
			return !o->n_marks;
		poll(NULL, 0, DRAIN_POLL_MS);
	}
}
