/* scene_offsets.h - the vocabulary of scenes about committed offsets.
 *
 * The requests are those of a consumer that assigns itself, for partition 0 and the stage's group.
 * Each is retried until the coordinator accepts it.  Topics come and go by metadata records, so a
 * scene chooses their ids, which are small numbers here. */
#pragma once
#include "tests/sim/scenes/lib/scene_group.h"

void open_offsets(struct stage *, bool has_next_members); /* instead of open_group */
/* They return when every running broker has applied the record. */
void add_topic(struct stage *, const char *name, int id);
void remove_topic(struct stage *, int id);

void commit_offset(struct stage *, const char *topic, int64_t offset);
void delete_offset(struct stage *, const char *topic);
/* Appends a record without a topic id, as earlier releases did; the next coordinator reads it. */
void append_old_offset(struct stage *, const char *topic, int64_t offset);
struct open_txn {
	const char *id;
	int64_t producer_id;
	int16_t epoch;
};
struct open_txn commit_offset_in_txn(struct stage *, const char *txn_id, const char *topic,
				     int64_t offset);
void end_txn(struct stage *, struct open_txn, bool commits); /* waits for its markers */

void expect_offset(struct stage *, const char *topic, int64_t offset); /* -1: none */
int32_t count_listed_topics(struct stage *); /* in an OffsetFetch for all topics */
bool is_group_listed(struct stage *);
/* What the log holds under this name, whatever its id: an earlier release would return it. */
int64_t find_stored_offset(struct stage *, const char *topic);
int32_t count_stored_offsets(struct stage *); /* hidden ones, too */
void move_coordinator(struct stage *);        /* kills it, and starts it as a follower */
