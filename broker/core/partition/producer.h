/* producer.h - idempotent producers of one partition: the last five batches of each producer id,
 * and whether its epoch is here from the beginning.
 *
 * Pure.  Answers, before an append, whether a batch is new, a duplicate or out of order, and takes
 * note of it after the append succeeded: a failed append leaves no trace (KAFKA-6683).  Rebuilt
 * from a .snapshot file and the batches after it.  Rules: KIP-98, and
 * Kafka's ProducerStateManager. */
#pragma once
#include "broker/core/partition/unstable_txns.h"
#include "common/base/map.h"
#include "common/wire/batch.h"

#define PRODUCER_WINDOW 5
struct producer_batch {
	int32_t last_seq;
	int32_t offset_delta;            /* last offset - first offset */
	int64_t last_offset;
	int64_t timestamp_ms;
};
/* They wrap: of two the later one is less than half the circle ahead. */
static inline bool producer_seq_is_after(int32_t seq, int32_t other)
{
	uint32_t ahead = ((uint32_t)seq - (uint32_t)other) & INT32_MAX;

	return ahead != 0 && ahead < UINT32_C(1) << 30;
}
static inline int32_t producer_first_seq(const struct producer_batch *b)
{
	return (int32_t)(((uint32_t)b->last_seq - (uint32_t)b->offset_delta) & INT32_MAX);
}
static inline int32_t producer_next_seq(const struct producer_batch *b)
{
	return b->last_seq == INT32_MAX ? 0 : b->last_seq + 1;
}
struct producer_entry {
	int64_t id;
	int16_t epoch;
	int32_t coordinator_epoch;
	int64_t last_timestamp_ms;
	int64_t txn_first_offset;        /* -1: no open transaction */
	uint8_t n;                       /* batches remembered, oldest first */
	struct producer_batch batches[PRODUCER_WINDOW];
	/* `first` began what is known without a gap; is_whole: with sequence 0 of this epoch. */
	bool is_whole;
	struct producer_batch first;
};
struct producers {
	struct map by_id;                /* id -> struct producer_entry, heap, owned */
	struct unstable unstable;        /* their transactions */
	int64_t expired_below;           /* no id from here on has expired since this was made */
	/* Below it the log was a copy of another cluster's, whose producer ids may equal ours. */
	int64_t copied_end;
	bool is_past_copy; /* the source's producers are forgotten */
};

/* What producers need to know of a batch. */
struct producer_append {
	int64_t id;
	int16_t epoch;
	int32_t first_seq, last_seq;     /* -1 without sequence */
	int64_t first_offset, last_offset;
	int64_t timestamp_ms;
	bool is_transactional, is_control;
	bool is_abort;                   /* of a marker: it takes the transaction back */
	int32_t coordinator_epoch;       /* of a marker (is_control); ignored otherwise */
};
enum producer_verdict {
	PRODUCER_OK,
	PRODUCER_DUPLICATE, /* `was` holds the original batch: answer with its offsets */
	PRODUCER_LONG_AGO, /* a duplicate as well; the original is somewhere before `was` */
	PRODUCER_OUT_OF_ORDER,           /* OUT_OF_ORDER_SEQUENCE_NUMBER (45) */
	PRODUCER_FENCED_EPOCH,           /* INVALID_PRODUCER_EPOCH (47) */
	PRODUCER_TXN_OPEN, /* INVALID_TXN_STATE (48): plain batch inside a transaction */
};

/* A batch that begins at `base_offset`.  A producer is remembered for producer.id.expiration.ms
 * from `now_ms` on: the times of its records may be long ago, as those of a mirror's are. */
struct producer_append producer_append_of(const struct batch *, int64_t base_offset,
					  int64_t now_ms);

void producers_init(struct producers *, uint64_t seed);
void producers_fini(struct producers *);
void producers_clear(struct producers *); /* keeps copied_end */
/* The log reaches `offset`.  At copied_end the source's producers are forgotten. */
void producers_reach(struct producers *, int64_t offset);
enum producer_verdict producers_check(const struct producers *, const struct producer_append *,
				      struct producer_batch *was);
void producers_note(struct producers *, const struct producer_append *);
void producers_expire(struct producers *, int64_t now_ms, int64_t expiration_ms);
/* Forgets what the log has from `end` on.  Who wrote all that is remembered of it there is gone
 * altogether: what was before is not known any more. */
void producers_cut(struct producers *, int64_t end);
/* Both tell of the same log, `other` perhaps of less of it, or of more that was deleted: whatever
 * one of them knows is known (producer_merge.c). */
void producers_merge(struct producers *, const struct producers *other);
/* A row of a snapshot.  A producer may have several, each with one batch, oldest first: they are
 * added to each other, and what else they say is as in the last. */
void producers_load(struct producers *, const struct producer_entry *);
const struct producer_entry *producers_find(const struct producers *, int64_t id);    /* or NULL */
/* First offset of the oldest open transaction, -1 without one. */
int64_t producers_first_open(const struct producers *);
int32_t producers_count(const struct producers *);
/* What a snapshot keeps of one: the batches remembered, oldest first, and before them the one that
 * began its epoch, if all since then was written. */
int producer_batches(const struct producer_entry *, struct producer_batch v[PRODUCER_WINDOW + 1]);
/* In ascending id order, for a snapshot: the first `cap` of those with ids from `from` on. */
int32_t producers_rows(const struct producers *, int64_t from, const struct producer_entry **rows,
		       int32_t cap);
