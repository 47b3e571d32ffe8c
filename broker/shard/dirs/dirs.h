/* dirs.h - the log directories of the broker: identity, lock, checkpoints, placement.
 *
 * dirs_open (main, before the shards) takes each directory's lock, reads or writes
 * meta.properties, takes away the clean-shutdown marker, sees whether all is there that ever was
 * (run_marker.h) and reads the three offset checkpoints and
 * the names of the partitions that are there.  From then on the struct is read-only except for the
 * atomics, so shards look things up without a lock.  Checkpoints are written by shard 0
 * (checkpoint.h).  A directory whose disk failed once is offline until restart. */
#pragma once
#include "common/base/map.h"
#include "common/env/env.h"
#include "common/env/nudge.h"
#include "broker/log/format/partition_meta.h"
#include "broker/config/broker_conf.h"

struct dirs_row {        /* a partition directory found at start */
	struct str name; /* "topic-0" */
	int dir;
	/* Other topics' directories of this name, in other log directories.  Only metadata knows
	 * which is the one of now.  `topic_id` is read for these alone; zero: it does not say. */
	struct dirs_row *namesake;
	struct uuid topic_id;
	/* Outdated copies that wait for the trash (second_copy.h); their text is a -stray name. */
	struct dirs_row *outdated;
	bool is_checkpointed; /* a checkpoint of its log directory lists it */
	/* 0: not in the checkpoint */
	int64_t recovery_point, high_watermark, log_start, compacted_to, tombstones_removed_to;
	int64_t passed_loss_epoch;
	_Atomic bool taken; /* its partition is open: the partition's own offsets count now */
	_Atomic bool was_open; /* so who comes for it now comes after a drop, like any namesake */
	bool is_claimed; /* a partition of this process has the path; under dirs_name_take */
	char text[];
};
/* A failure is recorded by revoking a run marker, in a job of the directory that has it. */
struct marker_revocation {
	struct job job;
	struct dirs *dirs;
	_Atomic bool is_wanted; /* stays set: the marker must not come back */
	_Atomic bool is_due;
	bool is_busy; /* shard 0's */
};
struct dir {
	const char *path;
	struct uuid id;
	struct file *lock;
	struct uuid found_as;   /* file_id: is it still the one that was opened? */
	bool is_recorded;       /* meta.properties holds the id */
	bool is_new;            /* it got its id at this start */
	bool has_replicas;      /* at the start */
	bool is_unusable;       /* it failed at the start: offline, and not registered */
	bool was_clean;         /* the marker was there at start */
	bool is_copy;           /* it had files of a backup or another broker at the start */
	bool had_old_release;   /* 0.3.0 or an earlier one used it last */
	bool has_checked_starts; /* their checkpoint had a checksum: exact, if it was clean */
	int64_t previous_epoch; /* it has all that it had under this broker epoch; -1: unknown */
	bool has_journal_gap;   /* the start could not replay all of it */
	bool has_old_journal;   /* a full disk kept the start from replaying or removing it */
	struct dir_journal *journal; /* dir_journal.h */
	_Atomic bool offline;
	_Atomic bool is_stalled;      /* its disk hangs: a shard must not write to it */
	_Atomic bool is_unsettled;    /* the next start must scan: a log was left half way */
	_Atomic bool is_full;         /* space.h */
	_Atomic bool has_clean_marker; /* a full disk kept it: no log may change until it is gone */
	/* Checkpoints of a backup are still on the disk.  Until they are removed, the markers that
	 * reveal the copy stay unchanged, and no checkpoint is written. */
	_Atomic bool has_copied_checkpoints;
	bool has_copied_starts;        /* they include the log starts */
	_Atomic bool lacks_run_marker; /* there was no space or descriptor to write it */
	_Atomic int64_t caught_up_bytes; /* while full: stored by followers outside the ISR */
	_Atomic bool has_strays;      /* -stray directories, for DescribeLogDirs to look for */
	_Atomic int64_t free_bytes;   /* as of the last look */
	_Atomic int64_t total_bytes;  /* 0: not looked yet */
	_Atomic int64_t free_inodes, total_inodes; /* total 0: unknown */
	_Atomic int64_t dirty_units;  /* dirty_bytes.h */
	_Atomic int64_t deleted_bytes; /* of replicas that left, until their files are removed */
	_Atomic int64_t repair_bytes; /* of the segments that repairs are writing */
	_Atomic int64_t full_at_ms;   /* wall clock; 0: not in sight (disk_forecast.h) */
	_Atomic int32_t n_partitions; /* for placement */
	/* The offset checkpoints on disk are of then, or later; 0: of an earlier process. */
	_Atomic int64_t checkpointed_ms;
	_Atomic int64_t seen_offset; /* replicas assigned up to here may open (seen_position.h) */
	struct marker_revocation marker_revocation;
};
#define DIRS_NAMES 4096
struct dirs {
	struct env *env;
	struct dir v[BROKER_DIRS_MAX];
	int n;
	bool is_serving; /* the event loops run; changes only while no job does */
	struct nudge failed;
	bool has_namesakes;  /* checkpoints have rows of logs that are not there (any more) */
	bool has_unusable, has_outdated; /* some directory; some row, at the start */
	char cluster_id[64]; /* of meta.properties; "" on new directories */
	/* name -> struct dirs_row; its namesakes under keys that are no names */
	struct strmap found;
	/* The same of moves that were under way: by the partition's name, text has the future
	 * one's */
	struct strmap futures;
	struct strmap checkpointed; /* the same of those that had records, and no directory now */
	_Atomic int64_t broker_epoch, n_placed; /* of this process */
	_Atomic uint32_t n_space_changes;       /* counts the changes of any is_full */
	_Atomic bool names[DIRS_NAMES];         /* taken, by their hash */
};

static_assert(BROKER_DIRS_MAX <= DISKS_MAX, "each log directory has its own threads");
/* For struct job; directory -1 gives DISK_NONE. */
static inline int dirs_get_disk(int dir)
{
	return dir + 1;
}

must_check enum err dirs_open(struct env *, const struct broker_conf *, struct dirs **, char *why,
			      size_t why_cap);
void dirs_free(struct dirs *);
/* Before the event loops start, and after they have ended.  In between dirs_fail does not block. */
void dirs_set_serving(struct dirs *, bool is_serving);
/* Writes meta.properties, if it lacks the ids.  False: retry, space or descriptors are short.
 * Blocks. */
must_check bool dirs_record_identity(struct dirs *, int dir, int32_t node_id);
/* Of several that topic's, else one that does not say whose it is, else any. */
struct dirs_row *dirs_found(const struct dirs *, struct str name, struct uuid topic_id);
bool dirs_had(const struct dirs *, struct str name); /* records, says a checkpoint; not found */
/* Topics that had one name in turn belong to different shards, and their jobs run side by side.
 * Whoever looks whose directory "topic-0" is, and then makes or renames it, takes the name for that
 * long.  False: somebody has it, or one of the same hash; ask again in DIRS_NAME_AGAIN_MS.  Any
 * thread. */
#define DIRS_NAME_AGAIN_MS 2
must_check bool dirs_name_take(struct dirs *, const char *name);
void dirs_name_give(struct dirs *, const char *name);
bool dirs_is_stalled(const struct dirs *, int dir); /* any thread */
bool dirs_any_offline(const struct dirs *);
/* A new one, for a replica that gets another directory. */
struct placement dirs_placement(struct dirs *);
bool dirs_is_any_stalled(const struct dirs *);
/* The online directory with the fewest partitions; -1: none.  A full one is chosen only if no other
 * can be written, and a stalled one only if all are. */
int dirs_place(const struct dirs *);
/* Asked before something is made in a directory, and every second: online, and where it was at the
 * start.  One that was unmounted, moved or removed fails here.  Blocks. */
bool dirs_check(struct dirs *, int dir);
void dirs_fail(struct dirs *, int dir); /* any thread; logs once */
/* Starts the jobs that dirs_fail needs.  Shard 0 also calls it every second, in case one hangs. */
void dirs_record_failures(struct dirs *);
/* Sound, but it gets no clean-shutdown marker; any thread; dir may be -1. */
void dirs_unsettle(struct dirs *, int dir);
/* A write met a full disk: no more is produced to it until space.h finds room; any thread. */
void dirs_fill(struct dirs *, int dir);
bool dirs_is_full(const struct dirs *, int dir); /* short of space (space.h); any thread */
bool dirs_is_exhausted(const struct dirs *, int dir); /* its reserve is used up too; any thread */
bool dirs_is_filling(const struct dirs *, int dir); /* full, or so nearly that health warns */
bool dirs_set_full(struct dirs *, int dir, bool is_full); /* true: that is a change */
/* Removes the clean-shutdown marker if the disk was too full for that at the start; blocks.  Beside
 * that marker, a newer run marker or recovery point would make the directory look like a copy. */
must_check enum err dirs_remove_clean_marker(struct dirs *, int dir);
/* At the start, and then only by dirs_retry_markers; blocks. */
must_check enum err dirs_remove_copied_checkpoints(struct dirs *, int dir);
/* Retries the changes of markers that lacked space or a descriptor; blocks. */
void dirs_retry_markers(struct dirs *, int dir);
/* Under which nothing was lost, in no directory; -1: something may be missing. */
int64_t dirs_previous_epoch(const struct dirs *);
/* Something may be missing in some directory: the marks do not say in which. */
bool dirs_are_unsure(const struct dirs *);
/* Writes the run marker of a new registration.  Blocks. */
void dirs_record_epoch(struct dirs *, int dir, int64_t broker_epoch);
/* Keeps a copy of the directory as it was until now from passing for it (run_marker.h).  Blocks. */
void dirs_renew_marker(struct dirs *, int dir);
/* Writes the clean-shutdown marker where every log is as a clean end leaves it; blocks; the last
 * thing a stopping broker does.  Epoch -1: it never came to register. */
void dirs_mark_clean(struct env *, struct dirs *, int64_t broker_epoch);
