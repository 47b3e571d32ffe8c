/* mlog_erase.h - removes records from the disk ahead of time, because they hold credentials.
 *
 * A snapshot becomes due.  The round after it removes every file, and every part of a file, that it
 * replaces.  mlog_open does the same, which completes an interrupted erasure. */
#pragma once
#include "controller/server/mlog/mlog.h"

void mlog_erase_before(struct mlog *, int64_t committed_offset);
bool mlog_is_erasure_due(const struct mlog *);
