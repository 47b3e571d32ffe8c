/* scene_move.h - what scenes do with the replica of partition 0 and the log directories of its
 * broker, which are counted from 0. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

void slow_moves(struct stage *, const char *rate);        /* NULL: as fast as they can */
void begin_dir_move(struct stage *, int broker, int dir); /* waits for the broker's yes */
void wait_copied(struct stage *, int broker, int64_t records); /* exactly so many */
void wait_moved(struct stage *, int broker, int dir);
void remove_first_of_copy(struct stage *, int broker); /* its first segment, under it */
int dir_of(struct stage *, int broker); /* -1: it has no replica, or not yet */
bool has_file(struct stage *, int broker, int dir, const char *name); /* beside its log */

/* The log directory that has the replica is unmounted, one at a time, and mounted again. */
void unmount_dir_of(struct stage *, int broker, int partition);
void mount_dir(struct stage *, int broker);
void expect_bare(struct stage *, int broker); /* nothing was made in the empty mount point */
void remove_replica(struct stage *, int broker, int partition); /* its files, under it */

extern const struct scene task_scenes[];
