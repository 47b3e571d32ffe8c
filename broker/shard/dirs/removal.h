/* removal.h - removes the directories of partitions: they are renamed at once, so that their name
 * is free, and left to the trash (trash.h) or removed after file.delete.delay.ms.
 *
 * A removal that the process does not live to see is finished by the next start (logdir_scan). */
#pragma once
#include "broker/shard/base/shard.h"

struct partition;
struct dirs_row;
struct trash_draft;
void removal_of_dropped(struct partition *);
/* Of a move that ended: the future directory by its name, or the one it replaced, renamed already.
 */
void removal_of_future(struct shard *, int dir, const char *name);
void removal_of_retired(struct partition *, int dir, const char *retired);
/* The same if a full disk has refused the rename.  Until it succeeds, the partition must not be
 * opened in that log directory or moved to it. */
void removal_of_original(struct partition *, int dir);
bool removal_has_original(const struct partition *, int dir);
/* After a start: a directory found of a partition that was moved away or deleted meanwhile.  Takes
 * the draft, which may be NULL. */
void removal_of_found(struct shard *, struct dirs_row *, struct uuid topic_id, int32_t partition,
		      struct trash_draft *);
/* Makes an outdated copy (second_copy.h) the draft's entry; if that fails it stays a -stray. */
void removal_of_outdated(struct shard *, const struct dirs_row *, struct trash_draft *);
/* Of a topic that is no more: it is renamed to -stray and stays, in case the metadata is wrong.
 * Unless `spared_id` is zero, that happens only if the directory names another topic. */
void removal_put_aside(struct shard *, struct dirs_row *, struct uuid spared_id);
/* Every second: ends the delay of those whose disk is short of space. */
void removal_hurry(struct shard *);
/* Process end: directories still waiting are found at start. */
void removal_forget(struct shard *);
