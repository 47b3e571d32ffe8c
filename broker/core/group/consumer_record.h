/* consumer_record.h - a group of the new protocol to and from the records of __consumer_offsets, in
 * Kafka's format: types 3 to 8 and 16. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "common/wire/schema.h"

enum cgroup_record {
	RECORD_CGROUP_EPOCH = 3,
	RECORD_CGROUP_PARTITIONS = 4, /* of Kafka 4.0; not needed */
	RECORD_CGROUP_MEMBER = 5,
	RECORD_CGROUP_TARGET_EPOCH = 6,
	RECORD_CGROUP_TARGET = 7,
	RECORD_CGROUP_CURRENT = 8,
	RECORD_CGROUP_PATTERN = 16,
};

/* Gets every record, in order; value NULL: a tombstone.  Texts are good until it returns. */
struct cgroup_writer {
	void (*put)(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		    const struct schema *value_schema, const void *value);
	void *arg;
};
/* What has changed since the last time; all is written, and counts as such.  False: nothing. */
bool cgroup_save(struct cgroup *, const struct cgroup_writer *);
void cgroup_saved(struct cgroup *);     /* nothing of it is under way any more */
void cgroup_not_saved(struct cgroup *); /* a write failed: all of it is to be written again */
void cgroup_change_all(struct cgroup *); /* the next cgroup_save writes everything */
void cgroup_bury(struct cgroup *, const struct cgroup_writer *); /* tombstones for all there is */

/* Replay: records in their order, then cgroup_loaded.  `key` stands behind the type and the group.
 * ERR_CORRUPT: it cannot be read, and nothing was changed. */
must_check enum err cgroup_load(struct cgroup *, int16_t type, struct str key, struct str value);
void cgroup_loaded(struct cgroup *, const struct cgroup_now *);
