/* presence.h - notices that a log's files were removed or replaced by hand.  Its open segment would
 * go on taking records that no start finds. */
#pragma once
#include "broker/log/log.h"

/* The file that a log expects.  It is outdated once the log itself removes or renames that. */
struct log_presence;
struct arena;
/* Makes no file call.  Without an arena the result is for mem_free. */
struct log_presence *log_presence_new(const struct plog *, struct arena *);
bool log_presence_check(struct env *, const struct log_presence *); /* blocks */
