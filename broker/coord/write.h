/* write.h - what a coordinator writes to its partition: records, and changes of offsets. */
#pragma once
#include "broker/coord/coord_priv.h"

/* A write is all records added since the last coord_write, in one batch: all there or none. */
struct coord_write {
	struct list node;
	int64_t end; /* committed when the high watermark is there */
	int64_t until_ms;
	bool is_late;
	/* Once: KERR_NONE when it is committed; an error when it is not in the log, or when this
	 * broker cannot tell any more. */
	void (*done)(struct coord_write *, enum kerr);
	/* offsets.commit.timeout.ms is over: answer; done comes later.  Once, or never. */
	void (*late)(struct coord_write *);
};
void coord_write_init(struct coord *);
/* value NULL: a tombstone.  The texts are copied. */
void coord_add(struct coord *, int16_t type, const struct schema *key_schema, const void *key,
	       int16_t version, const struct schema *value_schema, const void *value);
/* The same for a committed offset; a topic id that is not zero goes into TOPIC_ID_HEADER. */
struct offset_record_key;
struct offset_record_value;
void coord_add_offset(struct coord *, const struct offset_record_key *, int16_t version,
		      const struct offset_record_value *);
void coord_write(struct coord *, struct coord_write *);
/* Without records: it is done when all that was written before is committed.  There must be
 * something that is not: coord_is_behind. */
void coord_write_behind(struct coord *, struct coord_write *);
bool coord_is_behind(const struct coord *);
/* A batch of its own, in a producer's transaction: what is added between begin and append, which
 * appends it at once, or cancel.  *end as in coord_write. */
struct coord_batch {
	uint8_t *at;
	size_t cap;
	struct batch_builder builder;
};
void coord_batch_begin(struct coord *, struct coord_batch *aside);
must_check enum kerr coord_batch_append(struct coord *, struct coord_batch *aside,
					int64_t producer_id, int16_t producer_epoch, int64_t *end);
void coord_batch_cancel(struct coord *, struct coord_batch *aside);
/* What was read back and was not committed then. */
void coord_write_resume(struct coord *, struct coord_write *, int64_t end);
void coord_committed(struct coord *);
void coord_write_stop(struct coord *); /* all are told NOT_COORDINATOR */

/* commits.c: changes of a group's offsets, in force when they are committed to the log.
 *
 *   coord_change_new -> _put, _remove -> _go: one write, whose outcome `answer` is told once
 *
 * It outlives the request: when that has waited too long it is answered, and the change takes
 * effect later. */
struct coord_change;
/* At most n changes, whose topics and metadata are `texts` bytes. */
struct coord_change *coord_change_new(struct coord_group *, int32_t n, size_t texts);
struct str coord_change_text(struct coord_change *, struct str); /* a copy, for several rows */
void coord_change_put(struct coord_change *, struct str topic, int32_t partition,
		      const struct offset_entry *);
void coord_change_remove(struct coord_change *, struct str topic, int32_t partition);
void coord_change_group(struct coord_change *); /* its record as it is now, along with them */
/* Its record goes, too; the group is forgotten if it is still empty then. */
void coord_change_end_group(struct coord_change *);
/* ask NULL: nobody waits. */
void coord_change_go(struct coord_change *, struct coord_request *,
		     void (*answer)(struct coord_request *, enum kerr));
/* What was put belongs to a transaction (coord_batch_begin before the first put): answered when it
 * is committed to the log, in force when the transaction is. */
void coord_change_hold(struct coord_change *, struct coord_batch *, int64_t producer_id,
		       int16_t producer_epoch, struct coord_request *,
		       void (*answer)(struct coord_request *, enum kerr));
void coord_change_decide(struct coord *, int64_t producer_id, bool commits);
void coord_change_drop_held(struct coord *); /* it is a coordinator no more */
/* Is one under way in an open transaction?  topic null: any of the group. */
bool coord_change_is_held(const struct coord_group *, struct str topic, int32_t partition);
/* For coord_hooks.marked. */
void coord_marked(struct partition *, int64_t producer_id, bool commits, int64_t end);
/* What was read back: a put, or without an entry a removal. */
void coord_change_take(struct coord *, struct str group, struct str topic, int32_t partition,
		       const struct offset_entry *, int64_t at);
