/* trash_files.h - segments on their way into an entry of the trash (trash/trash.h), and out
 * of it.  Only .log files go: a log rebuilds the rest when it is opened.  Everything blocks. */
#pragma once
#include "broker/log/log.h"

/* Hard links in `dir` for the segments that have offsets of [from, to).  The log goes on using
 * them, and removes its own names when it is done with them.  Links that `dir` has already stay.
 * ERR_EXISTS: one of those is of a segment that the log has replaced since. */
must_check enum err trash_files_link(const struct plog *, int64_t from, int64_t to,
				     const char *dir);
/* The same from `from` to the log's end, before a truncation: the segment that will be cut is
 * copied. */
must_check enum err trash_files_keep_tail(const struct plog *, int64_t from, const char *dir);

struct trash_cursor {
	int64_t next;         /* the offset after the last batch that was copied */
	int64_t checked;      /* at least `next`: offsets between the two were compacted, or lost */
	int64_t damaged_from; /* the first offset that was lost; INT64_MAX: none */
};
/* Copies the batches from the cursor up to `end` into new segments of to_dir, and advances it. */
must_check enum err trash_files_copy(struct env *, const char *from_dir, const char *to_dir,
				     struct trash_cursor *, int64_t end);

struct trash_extent {
	int64_t start, end;
	int32_t leader_epoch; /* the highest that the directory knows of */
	int32_t last_epoch;   /* of its last batch; -1: it has no batch */
	bool has_holes;
};
/* Of a partition's directory that is not open; changes nothing. */
must_check enum err trash_files_measure(struct env *, const char *dir, struct trash_extent *);
