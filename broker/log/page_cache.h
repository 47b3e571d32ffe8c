/* page_cache.h - decides which pages of a log the kernel should drop from its cache.
 *
 * Left alone, the kernel fills all memory with records that will not be read again, most of them
 * on followers, and every write pays for a fresh page.  A log keeps its newest bytes, the window.
 * Older pages are released once every reader has passed them, also those that a reader that is
 * catching up has brought in.  The kernel drops only pages that are on the disk. */
#pragma once
#include "broker/log/prealloc.h"

struct plog_read;

struct log_position {
	int64_t segment_base, at;
};
#define LATE_READERS_MAX 4
struct late_reader { /* it reads behind the window */
	int64_t next_offset, seen_ms;
	struct log_position position;
};
struct append_mark { /* the bytes behind fresh_bytes were appended after at_us */
	int64_t fresh_bytes, at_us;
};
struct page_cache { /* zeroed at first */
	struct log_position window;   /* where it began at the last call of plog_take_stale */
	struct log_position released; /* pages before it were released */
	int64_t window_bytes_min;     /* of all windows so far; 0: there was none */
	int64_t now_ms;
	struct late_reader *late; /* heap: LATE_READERS_MAX of them, or NULL */
	int32_t n_late;
	struct append_mark marks[2]; /* the older one first */
};

/* Returns a range for files->evict, in a job; false: there is none.  Call it after appends, and
 * about once a second while the log has open files. */
bool plog_take_stale(struct plog *, int64_t window_bytes, int64_t now_ms, struct writeback_chunk *);
void plog_mark_append(struct plog *); /* before fresh_bytes grows */
/* How many bytes at the end of the log are taken to be cached, without asking the kernel. */
int64_t plog_count_hot(const struct plog *, int64_t now_us);
/* For the log's reads: a reader at `offset` gets this span of that segment. */
void plog_note_reader(struct plog *, int64_t offset, int32_t segment, const struct plog_read *);
