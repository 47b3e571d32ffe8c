/* scrub_priv.h - the inside of a struct scrub, shared by scrub.c (is it sound?) and repair.c (a new
 * segment); for nobody else. */
#pragma once
#include "broker/log/compact/compact_write.h"
#include "broker/log/check/scrub.h"
#include "broker/log/state.h"
#include "common/wire/segment_check.h"

struct scrub_round {
	struct scrub is;
	struct env *env;
	struct segment_home home;
	struct scrub_order order; /* aborted: only those of this segment */
	int64_t bytes, interval_bytes;
	bool is_dense; /* no offset may be missing between batches */
	bool is_whole; /* nor behind the last one */
	bool is_log_rotten, are_indexes_rotten, has_changed;
	struct plog_exchange exchange;

	struct file *file[SEGMENT_FILES];
	struct segment_source source;
	struct segment_check check;
	struct segment_facts facts;
	enum err read_err;

	/* repair.c's */
	struct compact_writer out;
	uint8_t *window; /* NULL: not begun.  Of the segment: [window_at, window_at + window_n) */
	int64_t window_at, window_n;
	uint64_t unread; /* a bit for each 64th of the window that the device refused: zeros */
	bool is_writing;
	int64_t at, next_offset; /* copied up to here */
	int64_t gap_end;         /* WANTS: where the next good batch begins */
	char dir[];
};

void scrub_fail(struct scrub_round *, enum err);
void scrub_close_files(struct scrub_round *);
/* In which the offset was written; or otherwise, if that is unknown. */
int32_t scrub_epoch_of(const struct scrub_round *, int64_t offset, int32_t otherwise);
void mend_begin(struct scrub_round *); /* finds the first gap, for is.from and is.to */
void mend_some(struct scrub_round *, int64_t bytes);
