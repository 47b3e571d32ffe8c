/* share_record.h - writes and replays a share group's records in __consumer_offsets, in Kafka's
 * format: types 10 to 15. */
#pragma once
#include "broker/core/group/share_group.h"
#include "common/wire/schema.h"

enum share_group_record {
	RECORD_SHARE_MEMBER = 10,
	RECORD_SHARE_EPOCH = 11, /* its tombstone ends the group */
	RECORD_SHARE_TARGET_EPOCH = 12,
	RECORD_SHARE_TARGET = 13,
	RECORD_SHARE_CURRENT = 14,
	RECORD_SHARE_PARTITIONS = 15,
};

/* The key is a share_member_record_key; the group's own records use only its first field. */
const struct schema *share_group_get_key_schema(int16_t type);

/* Receives each record in order; value NULL: a tombstone.  Nothing outlives the call. */
typedef void share_group_put_fn(void *arg, int16_t type, const void *key,
				const struct schema *value_schema, const void *value);

bool share_group_has_changes(const struct share_group *);
void share_group_write_changes(struct share_group *, share_group_put_fn *, void *arg);
/* All writes are committed. */
void share_group_forget_tombstones(struct share_group *);
/* Makes the next write a complete one: after a failed write, or to rewrite the log. */
void share_group_mark_all(struct share_group *);
/* Of a group without members, which stays as it is. */
void share_group_write_tombstones(const struct share_group *, share_group_put_fn *, void *arg);

/* Replays a record into a new group.  Compaction may have left them in any order.  A null value is
 * a tombstone.  After an error nothing has changed. */
must_check enum err share_group_replay(struct share_group *, int16_t type, struct str member,
				       struct str value);
/* After the last record: every member gets a new session. */
void share_group_finish_replay(struct share_group *, const struct share_group_now *);
