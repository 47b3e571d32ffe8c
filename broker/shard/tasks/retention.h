/* retention.h - deletes segments that are past retention.ms or retention.bytes, or below the log
 * start offset. */
#pragma once
#include "common/base/base.h"

struct partition;
/* Every second; is_due every log.retention.check.interval.ms.  On a disk that is short of space it
 * is always due, and segments are unlinked without the delay. */
void retention_look(struct partition *, bool is_due);
/* The log start is recorded: unlinks the segments that waited for that. */
void retention_resume_purge(struct partition *);
