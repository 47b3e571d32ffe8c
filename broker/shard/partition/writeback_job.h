/* writeback_job.h - the one piece of a log that a shard has on its way to the device
 * (flushing.c). */
#pragma once
#include "broker/log/prealloc.h"
#include "common/env/env.h"

struct partition;
struct writeback_job {
	struct job job;
	struct partition *p; /* NULL: not under way */
	struct writeback_chunk piece;
};
