/* remote_chunk.h - one downloaded chunk of a remote segment, and the searches in it. */
#pragma once
#include "broker/log/log.h"
#include "common/tier/object.h"

struct remote_chunk {
	struct file *file;
	enum err file_error; /* the download failed because of the file, not the store */
	int64_t bytes;
	struct chunk_mark *marks; /* a sparse index of the batches */
	int32_t n_marks;
	int dir;           /* of the file; -1: it is in memory */
	int64_t cached_us; /* when all of it was known to be in the page cache */
};

/* Fills the chunk's empty file.  Blocks. */
must_check enum err remote_chunk_download(struct remote_chunk *, struct store *,
					  const struct tier_object *, const struct tier_chunk *,
					  struct text *why);
void remote_chunk_fini(struct remote_chunk *);
bool remote_chunk_is_warm(const struct remote_chunk *);

/* The searches need a warm chunk, and ignore batches that reach the offset `end`. */
struct read_range { /* as for plog_read */
	int64_t offset, bound, max_bytes;
	bool min_one;
};
/* As PLOG_READ_RECORDS.  ERR_NOT_FOUND: the reader continues at `end`. */
must_check enum err remote_chunk_read(const struct remote_chunk *, struct read_range, int64_t end,
				      struct plog_read *);
/* As plog_read_header. */
must_check enum err remote_chunk_read_header(const struct remote_chunk *, int64_t offset,
					     int64_t end, struct batch *);
/* Leaves the result, whose offset must be -1, alone if no record in [from, end) is that young. */
must_check enum err remote_chunk_find_time(const struct remote_chunk *, int64_t timestamp_ms,
					   int64_t from, int64_t end, struct plog_time *);
