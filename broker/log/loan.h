/* loan.h - lends a log to a job, which may then make any call on it that blocks.
 *
 * Meanwhile the shard has a stand-in: the offsets, sizes and times as they were, without files.
 * A call on it that needs a file returns ERR_PENDING, and it has nothing to flush.  Its config may
 * be set and its start raised; the log takes both over when it returns. */
#pragma once
#include "broker/log/log.h"

struct plog *plog_lend(struct plog *);              /* returns the stand-in */
struct plog *plog_take_back(struct plog *stand_in); /* frees it, and returns the log */
bool plog_is_lent(const struct plog *);             /* it is a stand-in */
