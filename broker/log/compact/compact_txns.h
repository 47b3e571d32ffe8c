/* compact_txns.h - transactions, as they pass by in offset order while a log is compacted.
 *
 * The data of an aborted one goes.  A marker stays as long as something of its transaction is left
 * before it, and after that until its delete horizon: readers that began earlier still need it
 * (KIP-534).  Which transactions were aborted is known from the partition's list; a row
 * lives exactly as long as its marker, because a reader who is told of it skips that producer's
 * records until he meets the marker.  Pure. */
#pragma once
#include "common/base/map.h"
#include "common/wire/marker.h"

struct compact_txns {
	struct aborted_txn *v; /* by last offset */
	int32_t n, cap;
	int32_t passed;      /* of v: their markers lie behind us */
	struct map seen; /* producer id -> not NULL: something of an open transaction was seen */
	struct aborted_txn *kept; /* for the new .txnindex; emptied by whoever writes it */
	int32_t n_kept, cap_kept;
};

void compact_txns_init(struct compact_txns *, uint64_t seed);
void compact_txns_fini(struct compact_txns *);
/* Aborted transactions, ascending by marker. */
void compact_txns_add(struct compact_txns *, const struct aborted_txn *, int32_t n);

/* To the log's beginning: the next pass. */
void compact_txns_rewind(struct compact_txns *);

enum compact_txn {
	TXN_NONE,    /* not of a transaction, or of one that was not aborted: look at the records */
	TXN_ABORTED, /* its records go */
	TXN_MARKED,  /* a marker that is still needed, or another control batch */
	TXN_EMPTY,   /* a marker of a transaction of which nothing is left */
};
/* Batches in offset order; a control batch is whole at batch->at. */
enum compact_txn compact_txns_pass(struct compact_txns *, const struct batch *);
/* The batch that passed last is not written, or only its header. */
void compact_txns_drop(struct compact_txns *, const struct batch *);
/* Is there a row with its marker in [from, to)? */
bool compact_txns_has_row(const struct compact_txns *, int64_t from, int64_t to);
/* Of a marker in the segments that were written last: it had a row, and the new index has
 * none. */
bool compact_txns_is_gone(const struct compact_txns *, int64_t marker);
