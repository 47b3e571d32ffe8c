/* partition_truncate.h - truncates a log in a job, and then updates the state that depends on it.
 * These are steps of the gate (discard.h). */
#pragma once
#include "broker/shard/partition/partition.h"

struct truncation;

struct truncation *truncation_begin(const struct partition *);
/* In the job.  A restart drops everything, and the log begins empty at `offset`. */
must_check enum err partition_truncate(struct truncation *, struct plog *, int64_t offset);
must_check enum err partition_restart(struct truncation *, struct plog *, int64_t offset);
/* After one of them.  The batch's bytes must stay until the end. */
must_check enum err truncation_append(struct truncation *, struct plog *, const struct batch *);
/* On the shard, with the log back.  Applies as much as was done, and frees the truncation. */
void truncation_end(struct truncation *, struct partition *);
