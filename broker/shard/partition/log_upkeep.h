/* log_upkeep.h - changes of a log that no request asks for: plog_catch_up and plog_sleep. */
#pragma once
#include "common/base/base.h"

struct files_user;
struct partition;

/* Does nothing while one is pending, or shortly after one has met a full disk. */
void log_upkeep_request(struct partition *);
bool log_upkeep_close_files(struct files_user *); /* close() of the shard's struct open_files */
