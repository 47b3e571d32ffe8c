/* log_reader.h - the metadata log, page by page. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"

/* Entries from `from` on, at most `count` and what fits into an answer; in cli->mem. */
must_check int log_reader_page(struct cli *, int64_t from, int64_t count, Weir__LogEntries **);
/* The same for a command that follows the log: it outlasts a restart of the controllers. */
must_check int log_reader_follow(struct cli *, int64_t from, int64_t count, Weir__LogEntries **);
/* Warns if entries from `from` on were deleted before the page was read.  Returns the offset at
 * which the page continues. */
int64_t log_reader_skip_deleted(const Weir__LogEntries *page, int64_t from);
/* All entries below `to` that the controller still holds. */
must_check int log_reader_all(struct cli *, int64_t to, Weir__LogEntries **);
/* The whole state as records. */
must_check int log_reader_snapshot(struct cli *, const Weir__Snapshot **);
