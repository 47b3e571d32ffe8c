/* offsets_rekey.h - keeps each committed offset under the key that its topic id calls for.
 *
 * An offset belongs to a topic id, but Kafka's records are keyed by the topic's name, and so is
 * `struct offsets`.  When the id leaves the metadata, the offset moves to the key "deleted:ID",
 * which no topic can have.  There no request finds it, no commit overwrites it, and a coordinator
 * that ignores ids cannot give it to a new topic of the same name.  When the id is in the metadata
 * again, under any name, the offset moves back.
 *
 * Pure: the caller writes the records, replays them into the offsets, and repeats until no record
 * is due. */
#pragma once
#include "broker/core/group/offsets.h"
#include "common/meta/image.h"

/* Returns what was committed for this very topic; NULL if nothing was, or if `topic` is NULL. */
const struct offset_entry *offsets_of_topic(const struct offsets *, const struct image_topic *topic,
					    int32_t partition);
/* Returns whether any of the offsets belongs to a topic in the metadata. */
bool offsets_have_topic(const struct offsets *, const struct image *);
bool offsets_key_is_hidden(struct str key);

struct offsets_rekey {
	const struct image *image;
	int64_t wall_ms;
	int32_t records_max; /* of one round; exceeded by one at most */
	/* Whether an open transaction has an offset for this key.  A record for the key would be
	 * later in the log and cancel that offset, so none is written. */
	bool (*is_pending)(void *arg, struct str key, int32_t partition);
	/* Takes one record; without an entry it is a tombstone.  NULL: records are only counted. */
	void (*write)(void *arg, struct str key, int32_t partition, const struct offset_entry *);
	void *arg;
};
struct offsets_round {
	int32_t n_records;
	size_t text_bytes;  /* of their keys and metadata */
	bool has_returning; /* offsets of an existing topic are not under its name yet */
};
/* Plans the next round, which must be written as a whole or not at all. */
struct offsets_round offsets_rekey(const struct offsets *, const struct offsets_rekey *);
