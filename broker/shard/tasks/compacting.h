/* compacting.h - which partition is compacted next, by how many threads, how fast, and what became
 * of it.
 *
 * Shard 0 asks every shard for its dirtiest partition and has the dirtiest of all compacted by its
 * own shard, in jobs: log.cleaner.threads of them at a time, each with its part of the memory.
 * When none is dirty enough it looks again after log.cleaner.backoff.ms.  A partition that cannot
 * be compacted is named, passed over, and tried again later.  Every broker compacts its own
 * replicas.  A round that hangs in a stalled log directory does not count against the limit. */
#pragma once
#include "broker/log/compact/compact.h"
#include "broker/shard/base/call.h"

struct broker;
struct compact_run;
struct partition;

/* What a partition knows of its compaction; NULL there as long as nothing was compacted. */
struct compact_note {
	struct compact_run *run; /* NULL: not at work */
	bool is_wanted;          /* somebody asked: dirty enough or not */
	bool is_rolling;         /* for that request */
	int64_t requested_ms;    /* monotonic */
	int64_t oldest_at, oldest_ms; /* the first dirty offset and its time; -1: not read */
	int64_t truncated_to; /* since the round began: it has not seen the records from here on */
	int64_t bytes_then, end_then; /* of the log; bytes -1: this process was never asked */
	int64_t records_gone;    /* since then */
	int64_t ended_ms;        /* of the last round, wall clock; 0: none */
	int64_t next_ms;         /* monotonic: not before, after a failure */
	int32_t n_failures;      /* since the last one that went well */
	enum err err;            /* why the last round ended; ERR_OK: well */
	int64_t spare_bytes;     /* ERR_NOSPACE: compacting_get_spare_bytes at the round's start */
	int64_t bad_offset;      /* ERR_CORRUPT: of the batch that cannot be read */
	struct compact_counts counts; /* of the round under way, or of the last one */
};

#define COMPACT_TROUBLE_MAX 480
#define COMPACT_SPARE_BYTES_MIN (512 << 10) /* with less, the exchange itself could fail */

struct compacting;
struct compacting *compacting_new(struct broker *);
void compacting_free(struct compacting *);
void compacting_start(struct compacting *);
void compacting_stop(struct compacting *);
void compacting_note_space(struct compacting *); /* on shard 0: a disk became full or has space */
/* At once, whatever is dirty; its last segment is closed for it.  On the partition's shard. */
void compacting_want(struct partition *);
void compacting_note_truncation(struct partition *, int64_t offset);

/* On shard 0: how many partitions cannot be compacted, and one of them with the reason. */
int32_t compacting_troubles(const struct compacting *, char *first, size_t cap);

/* What plog_compact_look says of a partition, by its settings and in its present state. */
must_check enum err compacting_extent(struct partition *, struct compact_extent *);
enum compact_need {
	COMPACT_NOTHING,
	COMPACT_TIMES,  /* min.compaction.lag.ms cannot be applied before plog_compact_load_times */
	COMPACT_OLDEST, /* nor max.compaction.lag.ms before plog_compact_oldest */
	COMPACT_ROUND,
};
enum compact_need compacting_find_need(struct partition *, struct compact_extent *);
/* A new segment lies beside the old ones for a while, and must not fill the disk.  Unless even the
 * largest possible one fits, it gets the spare bytes: half of what is free above the reserve, or
 * of the reserve on a full disk. */
bool compacting_has_room(const struct partition *, const struct compact_extent *);
int64_t compacting_get_spare_bytes(const struct partition *);
bool compacting_can_write_segment(const struct partition *, int64_t bytes); /* by the same rule */
int64_t compacting_get_rate(const struct shard *); /* bytes per second, or THROTTLE_NONE */
/* When its next round may begin, in ms from now; -1: it is not dirty enough. */
int64_t compacting_next_ms(struct partition *, const struct compact_extent *);
struct compact_note *compacting_note(struct partition *);
void compacting_note_repair(struct partition *); /* a round that met damage is retried now */
void compacting_note_move_end(struct partition *); /* a request has waited for the move */
/* Is it one that cannot be compacted?  Then in a few words why. */
bool compacting_trouble(const struct partition *, char *why, size_t cap);

/* ---- one round, on the partition's shard (compact_run.c) ------------------------------------- */

void compact_run_start(struct partition *, struct call *back); /* returns the call at its end */
void compact_run_stop(struct partition *); /* the process ends; or the log is wanted otherwise */
void compact_run_free(struct partition *);
