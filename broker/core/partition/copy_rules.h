/* copy_rules.h - which of a source's batches a mirrored log takes, and how far its leader may run
 * ahead of its followers.
 *
 * A batch is stored unchanged, so it is refused if recovery or a follower would reject it.
 * Pure. */
#pragma once
#include "common/base/text.h"
#include "common/wire/batch.h"

#define COPY_BATCH_BYTES_MAX ((int64_t)64 << 20) /* fits a follower's frame */
#define COPY_BATCH_OFFSETS_MAX (1 << 30)         /* fits a segment, also behind a gap */
#define COPY_WINDOW_BYTES ((int64_t)16 << 20)

struct copy_cursor {
	int64_t next;         /* the log end, with the batches taken so far */
	int32_t batch_epoch;  /* the highest in that log; -1: none */
	int32_t leader_epoch; /* the partition's own */
	bool is_empty;        /* the first batch may begin below `next` */
};
enum copy_verdict {
	COPY_TAKE,        /* the cursor has moved behind it */
	COPY_SKIP,        /* the log has it */
	COPY_INCOMPLETE,  /* the response ends here */
	COPY_NEEDS_EPOCH, /* the partition's leader epoch is not above the batch's */
	COPY_INVALID,     /* *fault says why */
};
/* Judges the batch at the start of `rest`. */
enum copy_verdict copy_judge_batch(struct copy_cursor *, struct str rest, struct batch *,
				   const char **fault);

/* A leader appends one window while its followers store the one before.  Zeroed at first. */
struct copy_window {
	int64_t start; /* the offset at which the current one began */
	int64_t bytes;
};
bool copy_window_is_full(const struct copy_window *, int64_t high_watermark);
/* Before `bytes` are appended at `log_end`. */
void copy_window_add(struct copy_window *, int64_t high_watermark, int64_t log_end, int64_t bytes);
