/* lost_start.h - a replica whose oldest segments were removed while its broker was stopped.
 *
 * As a leader it would make the other replicas delete these records too.  So it reports the loss,
 * and its fetches keep it out of the ISR (producer_sync.h).  Once a leader has agreed with its log
 * and starts earlier, it fetches the log anew.  The file "lost-start" carries this over a restart.
 *
 * Only a clean stop makes the loss certain: a full disk can keep retention from recording the new
 * start.  After a crash the replica reports nothing until a leader starts earlier, or one power
 * failure could leave no replica eligible.  Its file is then "doubted-start". */
#pragma once
#include "common/base/base.h"

struct env;
struct open_job;
struct partition;
struct plog_names;

/* In the job that opens the log.  Sets reconcile.has_lost_start. */
must_check enum err lost_start_detect(struct open_job *, const struct plog_names *);
/* Blocks.  For a copy of the log in another directory. */
must_check enum err lost_start_write(struct env *, const char *dir, bool is_certain);
/* The leader starts no earlier, or an operator has elected this replica.  A job ends the state. */
void lost_start_forget(struct partition *);
