/* verify.h - is everything in a log directory what its format says?  For a broker that is stopped;
 * nothing is changed.
 *
 *   segments            as common/wire/segment_check.h has it, and each ends where the next begins
 *   .txnindex, .snapshot, leader-epoch-checkpoint, partition.metadata     can be read
 *   .txnindex           matches its checksum, if it has one (txn_checksums.h)
 *   the directory's checkpoints     can be read; no log is gone, or ends before its recovery point
 *
 * What a start after a crash mends by itself is no fault: a last write that was interrupted, and
 * the indexes of that segment. */
#pragma once
#include "broker/log/format/small_file.h"

struct verify {
	struct env *env; /* files alone are used */
	void *arg;
	/* For each, in the order found; at: byte in the file, -1: all of it. */
	void (*fault)(void *arg, const char *path, int64_t at, const char *what);
	/* Not NULL: the directory is Apache Kafka's, and the caller has its lock.  No faults
	 * then, but told here for adopt.h: a segment whose indexes are not as ours; with base -1, a
	 * log that has holes. */
	void (*unfit)(void *arg, const char *partition_dir, int64_t base);
	int64_t partitions, segments, bytes; /* looked at */
	int64_t journals;                    /* directories with one that a start will replay */
	int64_t torn;                        /* logs that end in an interrupted write */
};

/* The directory of a broker, or of one partition: beside that one lies what the broker knew of it.
 * ERR_NOT_FOUND: there is none, or neither; ERR_LOCKED: a broker uses it. */
must_check enum err verify_dir(struct verify *, const char *dir);

/* ---- verify_log.c: one partition ------------------------------------------------------------- */

struct verify_log {
	const char *dir;
	bool was_closed;   /* by a broker that stopped in order */
	int64_t end;       /* out */
	bool was_lowered;  /* out: the recovery point in the checkpoint may be an older one */
	bool is_damaged;   /* out: the last segment is, and its end may be another one */
};
void verify_log(struct verify *, struct verify_log *);

struct verify_name {
	char *name;
	bool is_dir;
};
struct verify_names { /* of a directory, ascending */
	struct verify_name *v;
	int32_t n, cap;
};
must_check enum err verify_list(struct verify *, const char *dir, struct verify_names *);
void verify_names_free(struct verify_names *);
must_check bool verify_has(const struct verify_names *, const char *name);
/* What to say of a file: `what` is wrong with its bytes, unless they could not be had. */
const char *verify_text(enum err, const char *what);

/* ---- verify_place.c: what a directory is ----------------------------------------------------- */

struct verify_place {
	char dir[SMALL_PATH_MAX]; /* the log directory */
	const char *partition;    /* the one that is meant, in the path that was given; NULL: all */
};
/* ERR_NOT_FOUND: neither a log directory nor a partition's; a controller's is none. */
must_check enum err verify_place(struct verify *, const char *dir, struct verify_place *);
bool verify_is_log(const char *name); /* may a partition's directory be called that? */
