/* flushing.h - a log's rounds of fdatasync, in jobs: one at a time for each partition, those of
 * different partitions side by side.  What is appended during a round is the next one's.
 *
 * With flush.ack=fsync a replica speaks for what is on its disk alone: a leader counts its own log
 * up to there for the high watermark, a follower fetches on when all that it has is there
 * (follow_request.c).  Small appends get there through the journal of the log directory
 * (broker/log/journal/log_journal.h); their segments are synced when it needs the space. */
#pragma once
#include "common/base/base.h"
#include "common/wire/kerr.h"

struct partition;
struct files_user;
struct shard;

void flushing_init(struct shard *);
/* After an append: begins a round when flush.ack, flush.messages, flush.ms or a roll asks for one.
 * Without one it may start the write-back of a piece, which promises nothing
 * (prealloc.h).  Also releases old pages (page_cache.h). */
void flushing_due(struct partition *);
bool flushing_is_over(const struct partition *); /* nobody waits for the device */
/* Its directory may live on in the trash or as a stray, where no replay finds it: syncs it
 * first. */
void flushing_note_dropped(struct partition *);
void flushing_note_config(struct partition *); /* flush.ack may have changed */
void flushing_note_closed(struct partition *, enum kerr);
void flushing_forget(struct partition *);
/* A log's files are to be closed, see open_files.h. */
void flushing_before_close(struct files_user *);
void flushing_write_buffer(struct partition *); /* before its log is lent */
void flushing_note_change(struct partition *);  /* the log is back */
void flushing_note_stall(struct partition *);
/* Before a response that does not wait for the journal.  ERR_PENDING: a job writes the buffer. */
must_check enum err flushing_stop_buffering(struct partition *);
