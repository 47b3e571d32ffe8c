/* txns_priv.h - what the files of the transaction coordinator share.
 *
 *   txns.c        questions and records          markers.c   markers
 *   txn_record.c  to and from the log            txn_describe.c what operators ask */
#pragma once
#include "broker/coord/txn/txns.h"
#include "broker/coord/write.h"
#include "broker/core/txn/txn_history.h"
#include "common/base/map.h"

struct txn_shard { /* coord.shared */
	struct shard *shard;
	struct connections *connections;
	struct marker_channels *channels;
	struct verifier *verifier;
};
struct txn_coord { /* coord.data */
	struct strmap by_id; /* struct coord_txn */
	struct list open;    /* struct txn_work */
	struct timer check;  /* for timeouts and expired ids */
	int64_t next_expiry_ms;
};
static inline struct txn_coord *txns_of(const struct coord *c)
{
	return c->data;
}

struct txn_work { /* of an id that is at work; one at rest has none */
	struct coord_txn *of;
	struct list open;         /* of the coordinator, while its transaction is open */
	struct list asks;         /* struct coord_request, in the order in which they came */
	struct coord_request *asking; /* its answer waits for the record; NULL: nobody waits */
	struct coord_write write;
	struct timer again;           /* after a record that could not be written */
	int64_t written_ms;           /* when its last record was begun; monotonic */
	int64_t seen_start_ms, seen_ms; /* a transaction's start; monotonic: first seen here */
	bool is_writing, is_turning;
	bool buries;                  /* the record being written is a tombstone */
	struct txn_answer next;       /* what is being written */
	struct txn_partition *added;  /* by it; texts are the core's, which has them already */
	int32_t n_added;
	struct ending *ending;        /* markers are on their way */
};
struct coord_txn {
	struct coord *at;
	struct txn core;
	struct txn_history history;
	struct txn_work *work;
	uint32_t group_epochs, next_group_epochs; /* see txn_question; not stored */
	uint32_t text_n; /* no struct str: there may be millions */
	char text[];
};
static inline struct str coord_txn_id(const struct coord_txn *t)
{
	return (struct str){ t->text, t->text_n };
}
struct coord_txn *coord_txn_make(struct coord *, struct str id);
void coord_txn_forget(struct coord_txn *); /* idle, and its record is gone */
void coord_txn_abort_ambiguous(struct coord_txn *); /* unless a record of it is being written */

/* txn_record.c */
/* for a coord_write to come */
void coord_txn_record(struct coord_txn *, const struct txn_answer *);
void coord_txn_bury(struct coord_txn *);                              /* likewise, a tombstone */
void coord_txn_replay(struct coord *, const struct batch *, const struct record *);

/* markers.c: every partition of a transaction that is decided gets its marker; then `ended`. */
void coord_txn_end(struct coord_txn *);
void coord_txn_end_stop(struct coord_txn *);
void coord_txn_ended(struct coord_txn *); /* in txns.c */
