/* trash_stage.h - from the trash back into a topic, in two steps, so that no replica enters the ISR
 * with an entry that has expired or is damaged:
 *
 *   trash_stage        checks and syncs the records, and names their directory
 *                      __restore-<partition>.<topic id>-stray, which never expires
 *   trash_stage_adopt  once the controller has created the topic: renames it into place
 *
 * Everything blocks. */
#pragma once
#include "broker/log/format/logdir.h"
#include "cluster/trash.pb-c.h"

#define TRASH_SEGMENTS_TOPIC "__trash" /* in the names of entries that are a part of a log */

struct trash_source {
	const char *root; /* its log directory */
	const Weir__TrashEntry *entry;
	bool is_doubtful; /* a later leader may have replaced its last records */
};
/* True: a part of a log, which is copied and stays.  False: a whole replica, which is renamed. */
bool trash_stage_copies(const Weir__TrashEntry *);
/* One whole replica, or parts by ascending offsets; `name` is made in the root of the last one.
 * ERR_INVALID: they do not belong together. */
must_check enum err trash_stage(struct env *, const struct trash_source *, size_t n,
				struct uuid topic_id, struct uuid unique,
				char name[LOGDIR_NAME_MAX]);
bool trash_stage_is_name(const char *name);
void trash_stage_format_name(struct uuid topic_id, int32_t partition, char name[LOGDIR_NAME_MAX]);

/* The manifest of the staged replica, for trash_manifest_free.  ERR_NOT_FOUND: there is none. */
must_check enum err trash_stage_read(struct env *, const char *root, struct uuid topic_id,
				     int32_t partition, Weir__TrashEntry **);
/* is_namesake: the checkpoints may still have the offsets of another log with that path. */
must_check enum err trash_stage_adopt(struct env *, const char *root, const Weir__TrashEntry *,
				      const char *path, bool is_namesake);
