/* prealloc.h - preallocates disk blocks for a growing log.
 *
 * A write that needs new blocks waits for the file's block map, which the kernel holds while it
 * writes back: for tens of milliseconds, and with it waits all else on the shard.  So a segment
 * that grows fast asks for a stretch at a time, half of what it holds; one that grows slowly only
 * has its pace measured.  The file's size is what was written, always.
 *
 * With preallocate it is the whole segment, before its first record.  Either is a favour: on a disk
 * that others need for their records a log goes without.
 *
 * A log also starts the write-back of its records, in pieces that are larger if it grows fast.  The
 * kernel would write all logs at once, by the gigabyte, which delays appends and preallocation.
 * With flush.ack=fsync a slow log needs none, because syncs limit its dirty pages. */
#pragma once
#include "common/base/base.h"

struct file;
struct plog;
struct plog_names;
struct prealloc {              /* of the active segment */
	int64_t from, end; /* the stretch that is being filled; end 0: none yet */
	int64_t since_ms;  /* when it began */
	bool is_real;      /* blocks were asked for */
	int32_t reserved_end; /* of those that were granted */
	int32_t sent;      /* the segment's bytes up to here were pieces, or are the kernel's */
	uint32_t sent_ms;  /* monotonic; it wraps */
};
struct writeback_chunk {
	struct file *file; /* a reference, the caller's to put */
	int64_t at, n;
};

must_check enum err plog_preallocate(struct plog *, int64_t bytes, int64_t now_ms); /* to append */
bool plog_wants_blocks(const struct plog *, int64_t bytes, int64_t now_ms); /* that would block */
must_check enum err plog_reserve_blocks(struct plog *, int64_t bytes); /* if the disk has them */
/* For files->write_back, in a job.  False: there is none yet. */
bool plog_take_chunk(struct plog *, int64_t now_ms, struct writeback_chunk *out);
/* What is left of it: at a roll, a close, and when nobody has written for a while. */
must_check enum err plog_release_prealloc(struct plog *);
/* At a start: what a process that died could not give back, in any segment. */
must_check enum err plog_release_preallocs(struct plog *, const struct plog_names *);
