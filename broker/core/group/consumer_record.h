/* consumer_record.h - writes and replays a consumer group's records in __consumer_offsets, in
 * Kafka's format: types 3 to 8 and 16. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "common/wire/schema.h"

enum consumer_record {
	RECORD_CONSUMER_EPOCH = 3,
	RECORD_CONSUMER_PARTITIONS = 4, /* of Kafka 4.0; not needed */
	RECORD_CONSUMER_MEMBER = 5,
	RECORD_CONSUMER_TARGET_EPOCH = 6,
	RECORD_CONSUMER_TARGET = 7,
	RECORD_CONSUMER_CURRENT = 8,
	RECORD_CONSUMER_PATTERN = 16,
};

/* Gets every record, in order; value NULL: a tombstone.  Texts are good until it returns. */
struct consumer_writer {
	void (*put)(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		    const struct schema *value_schema, const void *value);
	void *arg;
};
/* What has changed since the last time; all is written, and counts as such.  False: nothing. */
bool consumer_save(struct consumer_group *, const struct consumer_writer *);
void consumer_saved(struct consumer_group *);     /* nothing of it is under way any more */
/* a write failed: all of it is to be written again */
void consumer_not_saved(struct consumer_group *);
void consumer_change_all(struct consumer_group *); /* the next consumer_save writes everything */
/* tombstones for all there is */
void consumer_bury(struct consumer_group *, const struct consumer_writer *);

/* Replay: records in their order, then consumer_loaded.  `key` follows the type and the group.
 * ERR_CORRUPT: it cannot be read, and nothing was changed. */
must_check enum err consumer_load(struct consumer_group *, int16_t type, struct str key,
				  struct str value);
void consumer_loaded(struct consumer_group *, const struct consumer_now *);
