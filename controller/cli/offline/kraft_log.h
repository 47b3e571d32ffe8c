/* kraft_log.h - the files of Kafka's metadata log: its newest snapshot, and the segments behind. */
#pragma once
#include "common/env/env.h"
#include "controller/cli/offline/kraft.h"

/* Into one that is new; a last write that was interrupted is passed over.  Blocks, and changes no
 * file.  NULL, or why not, in its `mem`. */
must_check const char *kraft_log_read(struct kraft *, struct env *, const char *dir);
