/* persist.h - what a partition keeps beside its log: leader epochs and producer snapshots.
 *
 * The state is copied on the shard and written by a job (tmp, fsync, rename).  After a crash that
 * lost the last write, both are rebuilt from the batches behind the one before (partition_open.c).
 * Who has to wait for it: persist_now.h. */
#pragma once
#include "common/base/base.h"

struct partition;

void persist_begin_epoch(struct partition *); /* adds the new leader's epoch at the log's end */
void persist_epochs(struct partition *); /* when they changed since the last time */
/* How far the log may be trusted without being scanned: what the epoch file does not say yet must
 * be learnt from the batches after a crash. */
int64_t persist_recovery_point(const struct partition *);
void persist_producers(struct partition *, int64_t offset); /* their state just before `offset` */
void persist_abort_checksums(struct partition *); /* after closed segments were replaced */
/* Some of these are not written yet: nobody else may write or remove their files, or cut the
 * log. */
bool persist_is_busy(const struct partition *);
int64_t persist_busy_at(const struct partition *); /* then: the offset of the first of them */
