/* recover.h - creates a new single-voter quorum from one controller's directory.
 *
 * For the time when most controllers have lost their disks for good.  The controller must not run;
 * its directory is locked from recover_open to recover_close.  On a thread that may block.
 *
 * recover_write changes the directory by one rename: a snapshot of the whole state in which this
 * controller alone votes.  Whoever survived may have been behind, so offsets, terms, the epochs of
 * partitions and producer ids go on far above its own: no number is given out twice.  The state
 * records where the new history begins, so that brokers accept it (common/meta/history.h). */
#pragma once
#include "common/meta/image.h"
#include "controller/server/mlog/meta_dir.h"

struct recover {
	struct env *env;
	const char *dir;
	struct meta_dir home;
	int32_t id;                      /* of the controller */
	struct uuid directory;
	struct image *image;             /* to the end of the log, committed or not */
	int64_t term;                    /* the newest that this disk has heard of */
	int64_t last_ms;                 /* wall clock of the newest record; -1: it is not told */
	bool is_member;                  /* the directory has a quorum-state */
	bool has_lost_end; /* the log ends before records that were synced: no controller starts */
	bool is_old;                     /* the image may be months behind: further ahead */
	bool is_adoption;                /* the image is Kafka's */
	struct history_position seen;    /* the highest numbers that brokers have told */
	char cluster_id[64];             /* of the image, after recover_replace; else empty */
	char copy[4096];                 /* where recover_write puts a copy of what is there */
};
/* Reads, changes nothing.  why: one sentence when it fails. */
must_check enum err recover_open(struct env *, const char *dir, struct recover *, char *why,
				 size_t cap);
bool recover_is_alone(const struct recover *);   /* it leads without the others already */
/* Opens a directory like recover_open, also one that has no metadata yet.  After an interrupted
 * recovery from another source, the image is empty. */
must_check enum err recover_open_any(struct env *, const char *dir, struct recover *, char *why,
				     size_t cap);
/* Before either write: this image, which is moved, takes the place of the directory's.  It comes
 * without the keys of passwords; users that the directory knows keep theirs from there, and the
 * others are dropped.  Mirrors keep their source options likewise, or are paused. */
void recover_replace(struct recover *, struct image *, const char *cluster_id);
must_check enum err recover_write(struct recover *, char *why, size_t cap);
/* Instead of both, for an image from elsewhere and a `dir` that is empty: the caller has filled in
 * all from env to term, of `home` the cluster id.  The image is changed. */
must_check enum err recover_write_new(struct recover *, char *why, size_t cap);
void recover_close(struct recover *);
