/* scrubbing.h - segments are read again at a low rate, so that bytes which change by
 * themselves are found while other replicas still have them (scrub.h).
 *
 * Each shard reads one partition of each log directory at a time, so a hung disk holds up no other.
 * Each log is read about once in log.scrub.interval.ms, and all of them together at no more
 * than log.scrub.bytes.per.second; repairs are faster.  A read that meets a damaged batch has its
 * segment checked at once.  Until the repair, reads there get a retriable error, or CORRUPT_MESSAGE
 * if no replica has it. */
#pragma once
#include "common/base/list.h"
#include "common/env/env.h"
#include "common/wire/kerr.h"

struct partition;
struct plog;
struct plog_read;
struct shard;

#define SCRUB_PLACES_MAX 8
struct scrub_place {
	int64_t from, to;
	bool is_lost;     /* no replica has it, or the disk fails: readers get a fatal error */
	bool is_hint;     /* not checked yet, as after a start: it refuses no read */
	enum err err;     /* of this broker's disk, in the last repair: ERR_NOSPACE or ERR_IO */
	int64_t again_ms; /* monotonic: when it is looked at again */
	int64_t awaited_bytes; /* or as soon as a segment of this size fits; 0: no sooner */
};
struct scrub_note { /* NULL: nothing was ever wrong */
	struct scrub_place v[SCRUB_PLACES_MAX]; /* ascending */
	int n;
	bool is_mending;
	int64_t retry_ms; /* doubles with each repair that fails; 0: none has */
};
enum scrub_haste { SCRUB_CALM, SCRUB_HASTE_DUE, SCRUB_HASTE }; /* for scrubbing_confirm_log */
struct scrubbed { /* of a partition */
	struct list node;        /* on a queue's list of those that are due */
	int64_t due_ms;          /* monotonic; 0: to be chosen */
	int64_t next;            /* offset to go on from */
	int64_t suspect;         /* is_urgent: a look at this one's segment comes first */
	enum scrub_haste haste;
	int32_t hastened_epoch; /* the loss epoch of the last such pass */
	int64_t haste_end;      /* SCRUB_HASTE: the log end when the pass began */
	bool is_urgent;
	uint8_t trust_period; /* in which its log last forgot what was verified */
	bool is_rolling; /* its active segment is damaged */
	int64_t rolling_for; /* is_rolling: the damaged offset */
	struct scrub_note *note;
	struct damage_hint *hint; /* NULL: it never had a file */
};
struct scrub_queue { /* of a shard and a log directory */
	struct list due;
	struct scrub_run *run; /* NULL: nothing is being read */
	struct partition *at;  /* whose */
};
struct scrubber { /* of a shard */
	struct scrub_queue dirs[DISKS_MAX];
	int64_t n_mended; /* segments, since the start */
};

void scrubbing_init(struct shard *);
struct scrub_queue *scrubbing_get_queue(const struct partition *);
void scrubbing_resume(struct partition *); /* its log is no longer lent */
void scrubbing_care(struct partition *); /* every second */
void scrubbing_begin(struct shard *);    /* with the next that is due, unless one is under way */
/* A read at the offset has met damage: requests its repair.  False: there will be none. */
must_check bool scrubbing_suspect(struct partition *, int64_t offset);
/* Before a follower gives up its log for a copy of this one.  False until the whole log has been
 * read, once after each accepted loss and as fast as a repair, and while it has damage. */
bool scrubbing_confirm_log(struct partition *);
/* plog_read_verified, or plog_read_with while scrubbing is off. */
must_check enum err scrubbing_read(const struct partition *, int64_t offset, int64_t bound,
				   int64_t max_bytes, unsigned flags, struct plog_read *);
/* May the offset be read?  If so, *bound is lowered to the next damaged place. */
enum kerr scrubbing_admits(const struct partition *, int64_t offset, int64_t *bound);
/* True: damage cannot be repaired now; `why` has the cause and the way out. */
bool scrubbing_trouble(const struct partition *, char *why, size_t cap);
bool scrubbing_mends(const struct partition *); /* a segment of it is written anew */
void scrubbing_free(struct partition *);

/* ---- scrub_run.c: one segment after the other ------------------------------------------------ */

/* False: there is nothing to read. */
bool scrub_run_start(struct partition *);
void scrub_run_stop(struct shard *); /* the process ends */
void scrub_run_free(struct shard *);
bool scrubbing_has_space(const struct partition *, int64_t bytes); /* beside all running repairs */
/* The places that are known to be bad in [from, to) are these now. */
void scrubbing_note(struct partition *, int64_t from, int64_t to, const struct scrub_place *,
		    int n);
/* In the job that opens the log in `dir`: notes the places of damage_hint.h. */
must_check enum err scrubbing_load_hints(struct partition *, const char *dir);
/* In the same job: notes closed segments that have lost all their bytes. */
void scrubbing_note_emptied(struct partition *, const struct plog *);
bool scrubbing_is_lost(const struct partition *, int64_t from, int64_t to); /* as is known */
/* Those in [from, to) could not be repaired, and take the state; lost ones stay lost. */
void scrubbing_postpone(struct partition *, int64_t from, int64_t to,
			const struct scrub_place *state);
void scrubbing_over(struct partition *, int64_t again_ms); /* until the next look; 0: all is read */
