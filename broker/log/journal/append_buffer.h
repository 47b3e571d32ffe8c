/* append_buffer.h - collects the small appends of a busy, journaled log for one write.
 *
 * The journal makes each append durable, so the segment need not have it at once.  Meanwhile the
 * active segment's file is a view that serves readers (buffered_file.h), and the bytes have their
 * blocks preallocated.  The buffer is written before any other change or sync of the segment.
 *
 * A crash of the process must lose nothing.  So before the turn of an append ends, the log's owner
 * writes its bytes to the journal, or else writes the buffer. */
#pragma once
#include "broker/log/log.h"

#define BUFFER_AFTER_APPENDS 8 /* small ones in a row, */
#define BUFFER_GAP_MS 50       /* each within this time of the last */

bool plog_is_buffering(const struct plog *);
/* After ERR_NOSPACE the records stay readable, and the call may be repeated. */
must_check enum err plog_write_buffer(struct plog *);
/* The same, and the next appends go directly to the file. */
must_check enum err plog_stop_buffering(struct plog *);

/* An append of `bytes` would begin a buffer, if its blocks were preallocated. */
bool plog_buffer_lacks_blocks(const struct plog *, int64_t bytes);
must_check enum err plog_reserve_buffers(struct plog *); /* blocks */
/* For plog_append: afterwards the log has a buffer with space for `bytes`, or none. */
must_check enum err plog_prepare_buffer(struct plog *, int64_t bytes);
void plog_buffer_batches(struct plog *, const struct plog_batch *, int n);
