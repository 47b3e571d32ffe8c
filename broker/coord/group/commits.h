/* commits.h - changes of a group's offsets, which take effect when they are committed to the log.
 *
 *   coord_change_new -> _put, _remove -> _go: one write, whose outcome `answer` is told once
 *
 * A change outlives its request: after a timeout the request fails, but the change may still take
 * effect.  The changes of an open transaction are pending until its marker decides them. */
#pragma once
#include "broker/coord/group/group.h"

/* The header of an offset's record that holds the 16 bytes of the topic id.  Version 4 of the value
 * has a field for it, but lag monitors that read the topic, such as Burrow before late 2025, stop
 * at version 3, and only version 1 has a time of expiry. */
#define TOPIC_ID_HEADER "topic-id"
#define LOCAL_HEADER "local" /* without a value: offset_entry.is_local */
#define CUT_HEADER "cut-epoch" /* an i32: offset_entry.cut_epoch, unless that is 0 */

struct image_topic;
struct offset_record_key;
struct offset_record_value;
/* coord_add for an offset; a topic id that is not zero goes into TOPIC_ID_HEADER. */
void coord_add_offset(struct coord *, const struct offset_record_key *, int16_t version,
		      const struct offset_record_value *, bool is_local, int32_t cut_epoch);

/* Returns an upper bound for the records of n offsets of a topic, without their metadata. */
size_t coord_change_measure(struct str group, struct str topic, int32_t n);
/* Refuses a commit of that size if it would overfill the batch, and so fail the writes of other
 * groups.  Each record repeats the group id, so a small request can be too large. */
enum kerr coord_change_check_size(const struct coord *, size_t bytes);

/* At most n changes, whose topics and metadata are `texts` bytes. */
struct coord_change *coord_change_new(struct coord_group *, int32_t n, size_t texts);
struct str coord_change_text(struct coord_change *, struct str); /* a copy, for several rows */
void coord_change_put(struct coord_change *, struct str topic, int32_t partition,
		      const struct offset_entry *);
/* The same for an offset that a client commits.  `name` is the change's copy of the topic's. */
void coord_change_commit(struct coord_change *, const struct image_topic *, struct str name,
			 int32_t partition, struct offset_entry *);
void coord_change_remove(struct coord_change *, struct str topic, int32_t partition);
void coord_change_group(struct coord_change *); /* its record as it is now, along with them */
/* Its record goes, too; the group is forgotten if it is still empty then. */
void coord_change_end_group(struct coord_change *);
/* ask NULL: nobody waits. */
void coord_change_go(struct coord_change *, struct coord_request *,
		     void (*answer)(struct coord_request *, enum kerr));
/* What was put belongs to a transaction (coord_batch_begin before the first put): answered when it
 * is committed to the log, in force when the transaction is. */
void coord_change_go_in_txn(struct coord_change *, struct coord_batch *, int64_t producer_id,
			    int16_t producer_epoch, struct coord_request *,
			    void (*answer)(struct coord_request *, enum kerr));
void coord_change_decide(struct coord *, int64_t producer_id, bool commits);
void coord_change_drop_pending(struct coord *);
/* Whether an open transaction has a change of that key.  topic null: any of the group. */
bool coord_change_is_pending(const struct coord_group *, struct str topic, int32_t partition);
void coord_change_on_marker(struct coord *, int64_t producer_id, bool commits, int64_t end);
/* Replays a put, or without an entry a removal.  producer_id: of its transaction, or -1. */
void coord_change_take(struct coord *, struct str group, struct str topic, int32_t partition,
		       const struct offset_entry *, int64_t at, int64_t producer_id);
