/* room.h - blocks that a log has before it needs them.
 *
 * A write that needs new blocks waits for the file's block map, which the kernel holds while it
 * writes back: for tens of milliseconds, and with it waits all else on the shard.  So a segment
 * that grows fast asks for a stretch at a time, half of what it holds; one that grows slowly only
 * has its pace measured.  The file's size is what was written, always.
 *
 * With preallocate it is the whole segment, before its first record.  Either is a favour: on a disk
 * that others need for their records a log goes without. */
#pragma once
#include "common/base/base.h"

struct plog;
struct plog_names;
struct room {              /* of the active segment */
	int64_t from, end; /* the stretch that is being filled; end 0: none yet */
	int64_t since_ms;  /* when it began */
	bool is_real;      /* blocks were asked for */
};

must_check enum err plog_make_room(struct plog *, int64_t bytes, int64_t now_ms); /* to append */
/* What is left of it: at a roll, a close, and when nobody has written for a while. */
must_check enum err plog_return_room(struct plog *);
/* At a start: what a process that died could not give back, in any segment. */
must_check enum err plog_return_rooms(struct plog *, const struct plog_names *);
