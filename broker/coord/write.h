/* write.h - appends a coordinator's records to its partition. */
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
/* The same with the headers of `r`. */
void coord_add_record(struct coord *, struct record *r, int16_t type, const struct schema *,
		      const void *key, int16_t version, const struct schema *, const void *value);
int64_t coord_get_next_offset(const struct coord *); /* of the next record that is added */
bool coord_has_large_batch(const struct coord *);    /* of records that are not appended yet */
void coord_write(struct coord *, struct coord_write *);
/* Without records: it is done when all that was written before is committed.  There must be
 * something that is not: coord_is_behind. */
void coord_write_behind(struct coord *, struct coord_write *);
bool coord_is_behind(const struct coord *);
/* A batch of its own, in a producer's transaction: what is added between begin and append, which
 * appends it at once, or cancel.  *end as in coord_write.  After COORD_LOG_PENDING nothing was
 * written: coord_wait lets the request start over when the log is ready. */
#define COORD_LOG_PENDING KERR_REQUEST_TIMED_OUT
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
