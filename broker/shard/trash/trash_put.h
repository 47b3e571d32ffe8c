/* trash_put.h - how the gate (discard.h) adds entries to the trash (trash.h).
 *
 * The trash never stands in the way of a removal: when it is switched off, when the disk is short
 * of space or when an entry cannot be made, the data goes without one.  Only a mirror's
 * truncation order waits (trash_try_records). */
#pragma once
#include "broker/log/format/logdir.h"
#include "cluster/trash.pb-c.h"

struct dirs_row;
struct image_topic;
struct partition;
struct plog;
struct shard;

/* An entry for records of an open log, within one change of it (log_change.h): begun and ended on
 * the shard, and written, if at all, by the job. */
struct trash_put;
struct trash_put *trash_put_begin(struct partition *, Weir__TrashReason);
/* Before the records [from, to) leave the start of the log, or with TRASH_TRUNCATED its end. */
void trash_put_records(struct trash_put *, struct plog *, int64_t from, int64_t to);
/* The same for a caller that keeps the records if the trash is on and their entry is not made. */
must_check enum err trash_try_records(struct trash_put *, struct plog *, int64_t from, int64_t to);
void trash_put_end(struct trash_put *, struct partition *); /* NULL is fine */
/* True: the trash takes nothing now, and has noted a trim without an entry. */
bool trash_put_skip_trim(struct partition *);
void trash_put_end_run(struct partition *); /* the next trim makes a new entry */

/* The manifest of a whole replica, until its directory is renamed (removal.h). */
struct trash_draft {
	struct trash *trash; /* whose listings wait for this entry, or NULL */
	struct uuid unique; /* of the new name */
	Weir__TrashEntry *entry;
	bool is_measured; /* the log was open: the entry has its offsets */
	int32_t doubtful_epoch; /* not 0: only a log that ends before this epoch is kept */
};
/* For a deleted topic, which may be NULL.  Returns NULL when it does not go to the trash. */
struct trash_draft *trash_put_draft(struct partition *, const struct image_topic *);
/* The same for a replica that has moved away, and may have records that its leader lacks. */
struct trash_draft *trash_put_draft_moved(struct partition *, const struct image_topic *);
struct trash_draft *trash_put_draft_found(struct shard *, const struct dirs_row *,
					  const struct image_topic *, int32_t partition);
/* The same for an outdated copy of an open replica, in another log directory. */
struct trash_draft *trash_put_draft_outdated(struct partition *, int dir);
/* A job has changed the log of a partition that was dropped meanwhile. */
void trash_put_update_draft(struct partition *);
/* ERR_NOT_FOUND: the log has nothing to keep. */
must_check enum err trash_put_write(struct env *, struct trash_draft *, const char *dir);
void trash_put_free(struct trash_draft *); /* NULL is fine */
