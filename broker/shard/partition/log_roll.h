/* log_roll.h - closes a partition's active segment without an append. */
#pragma once
#include "common/base/base.h"

struct partition;

/* `done` runs once, later.  ERR_CLOSED: the partition is no longer served; any other error is that
 * of a full disk. */
void log_roll_submit(struct partition *, void (*done)(struct partition *, enum err));
