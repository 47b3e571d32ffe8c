/* quorum_disk.h - probes this controller's disk, and acts on the verdict of disk_watch.h.
 *
 * Raft's heartbeats need no disk, so a voter whose disk hangs still responds.  Hellos therefore
 * carry the state of the disk.  A stalled voter counts as silent in everything but the leader's
 * check of its majority, and a stalled leader hands over if the others can commit without it. */
#pragma once
#include "controller/core/disk_watch.h"
#include "controller/server/quorum/quorum.h"

struct quorum_disk {
	struct disk_watch watch;
	struct timer tick;
	int64_t persisted; /* Raft's, at the last tick */
	int64_t began_ms;  /* of the newest probe */
	int64_t probed_ms; /* when the last successful probe began; 0: never */
	int64_t retry_ms;  /* after an error, no probe begins earlier */
	bool is_submitted;
	const char *shortage; /* "space" or "inodes"; NULL: none at the last probe */
	/* The job's while it is submitted. */
	struct job job;
	struct file *file;
	enum err result;
	const char *found_shortage;
};

void quorum_watch_disk(struct quorum *); /* once Raft runs */
void quorum_write_disk_report(const struct quorum *, Weir__Hello *);
struct disk_report quorum_read_disk_report(const struct quorum *, const Weir__Hello *);
void quorum_check_disk(const struct quorum *, struct arena *, Weir__NodeFindings *);
