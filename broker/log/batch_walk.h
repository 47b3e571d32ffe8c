/* batch_walk.h - walks a .log file from batch header to batch header without reading the bodies.
 *
 * Bodies are skipped by length, so a hop over large batches costs one small read a batch and over
 * small ones one read for many.  Lives on the caller's stack. */
#pragma once
#include "common/env/env.h"
#include "common/wire/batch.h"

#define LOG_WALK_CHUNK_BYTES 4096

enum log_walk_state {
	LOG_WALK_BATCH,  /* batch and at are valid */
	LOG_WALK_END,    /* the last batch ended exactly at the end */
	LOG_WALK_BAD,    /* what lies at `at` is no whole batch that may follow */
	LOG_WALK_FAILED, /* err says why */
};

struct log_walk {
	struct file *file;   /* the caller's reference */
	int64_t at, next;    /* where the batch in view begins and ends */
	int64_t end;         /* bytes of the file that count */
	int64_t last_offset;  /* no batch may reach beyond: what the segment can hold */
	int64_t next_offset; /* least base offset that may come next */
	struct batch batch;  /* its `at` points to the header only */
	enum err err;
	bool no_wait; /* a cold page gives LOG_WALK_FAILED with ERR_PENDING; false at first */
	int64_t chunk_at;
	size_t chunk_n;
	uint8_t chunk[LOG_WALK_CHUNK_BYTES];
};

/* Offsets lie in [base, base + 2^31). */
void log_walk_init(struct log_walk *, struct file *, int64_t at, int64_t end, int64_t base);
enum log_walk_state log_walk_next(struct log_walk *);
/* Other bytes of its file.  ERR_CORRUPT: the file ends before them. */
must_check enum err log_walk_read(const struct log_walk *, void *to, size_t n, int64_t at);
