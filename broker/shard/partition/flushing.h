/* flushing.h - a log's rounds of fdatasync, in jobs: one at a time for each partition, those of
 * different partitions side by side.  What is appended during a round is the next one's.
 *
 * With flush.ack=fsync a replica speaks for what is on its disk alone: a leader counts its own log
 * up to there for the high watermark, a follower fetches on when all that it has is there
 * (follow_request.c). */
#pragma once
#include "common/base/base.h"

struct partition;
struct files_user;
/* After an append: begins a round when flush.ack, flush.messages, flush.ms or a roll asks for one.
 * Without one a log that grows fast sends a piece on its way, which promises nothing
 * (prealloc.h).  Also releases old pages (page_cache.h). */
void flushing_due(struct partition *);
bool flushing_is_over(const struct partition *); /* nobody waits for the device */
/* The setting, or the log, is another one: tells the replica what of it counts. */
void flushing_tell(struct partition *);
/* A log's files are to be closed, see open_files.h. */
void flushing_before_close(struct files_user *);
