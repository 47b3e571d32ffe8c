/* read_ahead.h - recognizes sequential readers of remote chunks.  Pure.
 *
 * Fetches do not identify their readers, so a reader that finishes a chunk leaves a note at the
 * next one.  A note that a collision overwrites only restarts the growth of that read-ahead. */
#pragma once
#include "common/base/base.h"

#define READ_AHEAD_BITS 9

struct read_ahead { /* zeroed at first */
	struct read_ahead_note {
		uint64_t key;
		int64_t at_us;
		int32_t depth;
	} notes[1 << READ_AHEAD_BITS];
};

struct chunk_visit {
	uint64_t partition_key;
	int64_t base, end; /* of the chunk */
	bool is_finished;
};
/* Returns how many of the following chunks to download. */
int32_t read_ahead_note_visit(struct read_ahead *, struct chunk_visit, int32_t depth_max,
			      int64_t now_us);
