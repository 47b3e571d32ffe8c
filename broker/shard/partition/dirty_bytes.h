/* dirty_bytes.h - limits the unflushed bytes of a log directory: log.dir.dirty.bytes.max.
 *
 * With too many dirty pages the kernel pauses every writing thread, and so a whole shard.  From
 * half the limit on, logs are flushed.  A log's appends wait when it holds four times as much as
 * the directory has left, so the heaviest logs wait first and leave room for the others.  Bytes are
 * counted in units of 1/4096 of the limit; a log with less than one is left alone. */
#pragma once
#include "common/base/base.h"

struct partition;

void dirty_bytes_add(struct partition *, int64_t bytes); /* negative after a flush */
void dirty_bytes_clear(struct partition *);
bool dirty_bytes_need_flush(const struct partition *);
bool dirty_bytes_must_wait(const struct partition *);
