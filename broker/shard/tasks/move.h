/* move.h - a replica moves from one log directory of its broker to another (KIP-113).
 *
 * A second log, the future one, grows in a directory named -future beside whatever the replica
 * does; when it has caught up it takes the place of the present one in a log change,
 * and the old directory goes the way of a deleted one.  A start finds it by its name and goes on.
 *
 *   move_request -> open -> copy: read, append -> flush once -> copy -> swap
 *   failure, lack of space, cancel, drop: the future directory is removed
 *
 * Truncations of the replica reach the future log, too: what it holds is always a prefix of the
 * replica's log.  Reads run on the source's threads and all else on the target's, so a hung
 * target holds up the partition only during the swap. */
#pragma once
#include "broker/shard/partition/partition.h"

struct move;
/* Asked for: move to that directory; to where it is already: cancel. */
void move_request(struct partition *, int dir);
/* The same for the balancer: limited by copy_pacing.h, and ignored during an operator's move. */
void move_request_paced(struct partition *, int dir);
/* The partition has opened: was a move under way before the start? */
void move_resume(struct partition *);
/* The partition is going or has failed: the future log, too. */
void move_end(struct partition *);
/* Process end: move_stop lets go of the timer, move_close of the log, once no job runs. */
void move_stop(struct partition *);
void move_close(struct partition *);
/* The replica's log was cut: keep nothing from offset on. */
void move_truncated(struct partition *, int64_t offset);
/* Segments of the replica's log were replaced: the copy must not mix old and new ones. */
void move_restart(struct partition *);

/* It takes its place within milliseconds, if no job is at work on the present log until then. */
bool move_is_next(const struct partition *);
/* No cold read may begin, or steady readers would keep the swap waiting.  The move wakes them. */
bool move_holds_loads(const struct partition *);

struct move_state {
	int dir; /* -1: none under way */
	int64_t bytes, lag;
};
struct move_state move_state_of(const struct partition *);
