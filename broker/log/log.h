/* log.h - one partition's log: segments and indexes in Kafka's on-disk format.
 *
 * Owned by one partition.  Its shard only reads and writes cached pages of open files (append.h);
 * for any call that can wait for the device, a job borrows the whole log (loan.h).  The log knows
 * offsets, timestamps and bytes; it knows nothing of replication: the caller says up to which
 * offset a reader may see.  The caller keeps epochs and producers: epoch_file.h, producer_file.h.
 *
 *   start offset <= recovery point <= end offset; everything below the recovery point is known
 *   to be on the device.  The first failed write or sync makes the log failed for good: every
 *   later call answers ERR_IO, and the partition goes offline (fsync is never retried).  An append
 *   to a full disk answers ERR_NOSPACE and leaves no trace; any call may answer ERR_NOFILES. */
#pragma once
#include "broker/log/open_files.h"
#include "common/env/env.h"
#include "common/wire/batch.h"

struct plog;

/* Space, descriptors and a lent log come back: their lack says nothing about the device. */
static inline bool plog_is_shortage(enum err e)
{
	return e == ERR_NOSPACE || e == ERR_NOFILES || e == ERR_PENDING;
}

struct plog_config { /* may change at run time: plog_set_config */
	int64_t segment_bytes, segment_ms, segment_jitter_ms;
	int64_t segment_index_bytes, index_interval_bytes, file_delete_delay_ms;
	int64_t flush_messages, flush_ms;       /* INT64_MAX: never */
	int64_t retention_ms, retention_bytes;  /* -1: no limit */
	int64_t spare_bytes; /* of the disk: never taken for records that are not there yet */
	int32_t buffer_bytes; /* for journaled appends (append_buffer.h); 0: none are buffered */
	bool preallocate, flushes_always; /* room for a whole segment at once; flush.ack=fsync */
	bool compacted; /* cleanup.policy has compact: offsets may have holes */
};

/* What opening found. */
struct plog_recovery {
	int64_t segments, segments_scanned, bytes_scanned, bytes_cut, indexes_rebuilt;
	/* Not a torn tail: bytes fail their check with valid batches after them, or below the
	 * recovery point.  The log ends before them, they lie in a .corrupt file, and what was
	 * acknowledged may be missing here: the replica must not lead before it has fetched that
	 * again.  Later starts say so again until the log has grown past it.  -1: none. */
	int64_t corrupt_offset, bytes_quarantined;
	bool ran_out; /* with ERR_IO: plog_ran_out of the log, which is gone */
};
struct plog_options {
	const char *dir;         /* .../<topic>-<partition>; created when missing */
	bool is_new;             /* it was made a moment ago and has no file of a log */
	struct plog_names *names; /* what lies there, read a moment ago, and taken; or NULL */
	struct plog_config config;
	bool clean;              /* the clean-shutdown marker was there: trust the files */
	/* A sync may have failed, and the kernel calls clean what the device never got: what a scan
	 * finds good is written again. */
	bool is_unsure;
	bool is_vouched; /* only the process ended: just its last write may be cut short */
	bool is_crowded; /* no file may stay open: what is not known to be flushed is */
	int64_t recovery_point;  /* from recovery-point-offset-checkpoint; 0 unknown */
	int64_t start_offset;    /* from log-start-offset-checkpoint; 0 unknown */
	/* Called in offset order for every batch that reaches `replay_from` or beyond, once the end
	 * is known.  A control batch is whole at `at`; of others only the header is there. */
	int64_t replay_from;
	void (*replay)(void *arg, const struct batch *);  /* NULL: none wanted */
	/* The CRC does not cover a batch's leader epoch, so a scan compares it with these two.
	 * The first reads leader-epoch-checkpoint, and gives -1 for unknown; it may be NULL. */
	int32_t (*find_saved_epoch)(void *arg, int64_t offset);
	int32_t leader_epoch; /* of the partition, from the metadata */
	bool may_be_mixed;    /* some segments may be a backup's; needs find_saved_epoch */
	void *arg;
};

/* Finishes or discards an interrupted exchange of segments, as plog_open would, and updates the
 * names.  For a caller that reads the segments' other files first.  Blocks. */
must_check enum err plog_settle_exchanges(struct env *, const char *dir, struct plog_names *);
/* Both block.  plog_close flushes everything and finishes the indexes; it writes no clean marker.
 * Neither plog_close nor plog_drop may be called between plog_flush_begin and plog_flush_end. */
must_check enum err plog_open(struct env *, const struct plog_options *, struct plog **,
			     struct plog_recovery *);
must_check enum err plog_close(struct plog *);
/* The same without a sync of its own: prepare, sync the whole file system, close.  plog_close may
 * follow a prepare instead, also one that failed. */
must_check enum err plog_prepare_close(struct plog *);
must_check enum err plog_close_synced(struct plog *);
void plog_drop(struct plog *);  /* forget, without touching the files */
/* What log_options.replay does, for an open log: producers after a truncation.  May block. */
must_check enum err plog_replay(struct plog *, int64_t from,
			       void (*)(void *arg, const struct batch *), void *arg);

/* Its directory has a new name, no longer than the old one; not while a flush is under way. */
void plog_moved(struct plog *, const char *dir);

int64_t plog_start(const struct plog *);
int64_t plog_segment_base(const struct plog *, int64_t offset); /* of the segment that has it */
int64_t plog_end(const struct plog *);  /* next offset to be written */
int64_t plog_recovery_point(const struct plog *);
int64_t plog_bytes(const struct plog *);
bool plog_failed(const struct plog *);
bool plog_ran_out(const struct plog *); /* it failed half way, for want of descriptors or space */
bool plog_is_there(const struct plog *); /* false: somebody took its files away */
void plog_set_config(struct plog *, const struct plog_config *);

/* Append batches whose headers (61 bytes, copied and already stamped with base offset and leader
 * epoch by the caller) may differ from the frame they lie in: header and body are written by one
 * writev, for all n (one per 128 batches).  now_ms decides the age of segments whose records have
 * no timestamps.  All n go to one segment: a roll happens before the first of them.
 * ERR_NOSPACE: nothing was appended.  ERR_INVALID: offsets do not ascend from log_end.
 * ERR_LIMIT: no segment can hold all n (2 GiB, 2^31 offsets); append them one by one.
 * Blocks; a shard uses plog_try_append. */
struct plog_batch {
	const uint8_t *header;  /* BATCH_HEADER_BYTES */
	const uint8_t *body;    /* what follows the header */
	struct batch view;      /* parsed header, offsets final */
};
struct plog_appended {
	int64_t first_offset, last_offset;
	bool rolled;  /* a new segment begins at roll_offset: write a producer snapshot for it */
	int64_t roll_offset;
};
must_check enum err plog_append(struct plog *, const struct plog_batch *, int n, int64_t now_ms,
			       struct plog_appended *);

/* Where the bytes of [offset, bound) lie: whole batches that end at or before bound, as far as
 * max_bytes allows within one segment; the first batch is given whole, however large, when
 * min_one.  The span pins the file.  n == 0: nothing there yet, or too large.
 * ERR_NOT_FOUND: offset outside [start, end].  ERR_CORRUPT: the bytes there are no batch.
 * On a shard, this and the searches by time may return ERR_PENDING (lookup.h). */
struct plog_read {
	struct file *file;     /* a reference for the caller; NULL when n == 0 */
	int64_t at, n;
	int64_t first_offset;  /* base offset of the first batch */
	int64_t next_offset;   /* where to read on */
	int64_t cached_us;     /* on a shard: when the bytes were known to be in the page cache */
	int disk;              /* for jobs that read the span; the caller sets it */
	bool cold;             /* a job has read it, but the page cache does not confirm that */
};
must_check enum err plog_read(struct plog *, int64_t offset, int64_t bound, int64_t max_bytes,
			     bool min_one, struct plog_read *);
enum plog_read_flag {
	PLOG_READ_MIN_ONE = 1,
	/* For consumers: begins after the headers that compaction has left of batches.  librdkafka
	 * takes a response with only those for a record that is too large, and soon gives up. */
	PLOG_READ_RECORDS = 2,
	PLOG_READ_ORDERED = 4, /* without a verification: plog_check_order (read_check.h) */
};
must_check enum err plog_read_with(struct plog *, int64_t offset, int64_t bound, int64_t max_bytes,
				   unsigned flags, struct plog_read *);
/* Bytes between two offsets, exact at the tail and rough elsewhere: for fetch.min.bytes. */
int64_t plog_bytes_between(const struct plog *, int64_t from, int64_t to);

/* ListOffsets: first record with timestamp >= target, and the record with the largest timestamp.
 * offset -1: none, or not below bound.  Reads records, decompressing if need be. */
struct plog_time {
	int64_t offset, timestamp_ms;
	int32_t leader_epoch;
	bool is_damaged; /* the search has stopped at `offset`; the record is there or later */
};
must_check enum err plog_find_time(struct plog *, int64_t timestamp_ms, int64_t bound,
				  struct plog_time *);

/* Truncate keeps what lies below offset and ends at a batch boundary at or below it; restart drops
 * everything and begins empty at offset.  Both block for a moment when whole segments go, or the
 * recovery point must come down, to make that durable.  The caller checkpoints recovery points at
 * least once a minute.  ERR_CORRUPT: the place to cut cannot be found; nothing was done. */
must_check enum err plog_truncate(struct plog *, int64_t offset);
must_check enum err plog_restart(struct plog *, int64_t offset);
/* DeleteRecords, the leader's log start.  ERR_NOT_FOUND: past the end. */
must_check enum err plog_advance_start(struct plog *, int64_t offset);

/* Flush in two halves, so that the device works off the shard's thread:
 *   plog_flush_begin (shard) pins the dirty files; plog_flush_work (job, blocks) syncs them;
 *   plog_flush_end (shard) moves the recovery point or marks the log failed.
 * One at a time.  While it is under way the log may be appended to, read and truncated. */
struct plog_flush;
bool plog_flush_due(const struct plog *, int64_t now_ms);  /* by flush.messages, flush.ms, a roll */
struct plog_flush *plog_flush_begin(struct plog *);  /* NULL: nothing dirty or one under way */
void plog_flush_work(struct plog_flush *);
enum err plog_flush_end(struct plog *, struct plog_flush *);

/* ---- the shard's budget of open files (open_files.h) ----------------------------------------- */

/* Closes what needs no flush first, and forgets what an idle log need not know; the next call
 * opens what it needs.  False: a flush must come before the rest.  May block (append.h). */
bool plog_sleep(struct plog *);
bool plog_sleeps(const struct plog *); /* no file is open, so there is nothing to flush either */
void plog_share_files(struct plog *, struct open_files *, void *owner); /* until it is closed */
void *plog_owner(const struct files_user *);
/* Now and then: indexes are opened again when needed. */
void plog_rest(struct plog *);
bool plog_flushes(const struct plog *); /* a flush is under way */
must_check enum err plog_flush_now(struct plog *); /* all of one, here; blocks */

/* ---- the age of records, for consumer lag and retention forecasts ---------------------------- */

/* The first offset in [from, end) with a record that a consumer of committed data receives; `end`
 * if there is none.  It gives up after a few hundred batches.  The time is right to the second, so
 * that few batches must be read; -1: the record has no timestamp, or there is none.  It blocks,
 * unless it is a part of a lookup (lookup.h). */
struct aborted_test {
	bool (*is_aborted)(const void *arg, int64_t producer_id, int64_t offset);
	const void *arg;
};
struct readable {
	int64_t offset, timestamp_ms;
};
must_check enum err plog_find_readable(struct plog *, int64_t from, int64_t end,
				       struct aborted_test, struct readable *);
/* Where the first batch begins that has a record as young as that; the end: there is none.  Reads
 * headers only. */
must_check enum err plog_first_since(struct plog *, int64_t timestamp_ms, int64_t *out_offset);

int32_t plog_segments(const struct plog *);
bool plog_segment_is_trimmed(const struct plog *, int32_t i); /* all of it lies below the start */
/* Segment i's size, and the age of its youngest record; that of one whose index cannot be asked now
 * is 0. */
must_check enum err plog_segment_age(struct plog *, int32_t i, int64_t now_ms, int64_t *bytes,
				     int64_t *age_ms);
/* Appended since it was opened, or last begun anew. */
int64_t plog_written(const struct plog *);

/* ---- a partition's directory before its log is opened; these block --------------------------- */

/* The checkpoints may still speak of an earlier log of this name: they say nothing about the one
 * that begins here, until a minute has passed (recovery_point.c). */
must_check enum err plog_void_point(struct env *, const char *dir);
must_check enum err plog_point_is_void(struct env *, const char *dir, bool *is_void);
/* Before a close, which then leaves recovery-point-lowered.  True: there is one, and the caller
 * removes it once the checkpoints have this log's offsets. */
bool plog_leave_lowered(struct plog *);
must_check enum err plog_remove_lowered(struct env *, const char *dir); /* without a sync */
/* Any byte of a batch (recover.c). */
must_check enum err plog_has_records(struct env *, const char *dir, bool *has_some);
