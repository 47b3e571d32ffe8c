/* txns.h - coordinators of transactional ids: one lives on each partition of __transaction_state
 * that this broker leads.
 *
 *   question -> txn.h decides -> record -> committed -> answer
 *                                               decided: markers to every partition (markers.c)
 *
 * Questions about one id are worked on one after the other: who comes while a record is on its way,
 * or while the last transaction is being finished, waits instead of being sent away. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/core/txn/txn.h"

struct list_transactions_request;
struct topic_pattern;

enum txn_kind {
	TXN_ASK_INIT, /* who writes from now on */
	TXN_ASK_ADD,
	TXN_ASK_VERIFY,
	TXN_ASK_END,
};
struct txn_question { /* `in` of a coord_request, whose `group` is the transactional id */
	enum txn_kind kind;
	struct txn_who who;
	struct txn_init init;             /* INIT */
	const struct txn_partition *v;    /* ADD, VERIFY */
	int32_t n;
	bool is_from_leader;              /* ADD, VERIFY; only then are the next two set */
	struct uuid topic_id;
	int64_t log_end;                  /* -1: not sent */
	bool commits;                     /* END */
	int64_t fresh_id;                 /* END: -1 at first */
	bool is_in_line; /* another broker's: its questions about other ids wait behind this one */
	/* With swaps_epochs it is exchanged, on success, for the one of the producer's previous
	 * transaction: stalled_producers.h. */
	uint32_t group_epochs;
	bool swaps_epochs;
	/* the answer */
	enum kerr error;
	bool needs_id; /* nothing was done: ask again with a fresh producer id */
	int64_t producer_id;
	int16_t epoch;
};
void coord_txn_ask(struct coord *, struct coord_request *);
/* out: of DescribeTransactions, one */
void coord_txn_describe(struct coord *, struct coord_request *);
struct txn_search { /* `in`; out: of ListTransactions, where those of this coordinator are added */
	const struct list_transactions_request *filters;
	uint32_t states;       /* a bit for each enum txn_state that is wanted */
	int64_t *producer_ids; /* the filter's, ascending */
	const struct topic_pattern *pattern; /* of the id; NULL: any */
};
void coord_txn_list(struct coord *, struct coord_request *);
/* Likewise, for the request's `orphans`; the response has room for all of them. */
void coord_txn_find_outcomes(struct coord *, struct coord_request *);
/* Adds the open transactions to `out`, for health checks and metrics. */
struct txn_survey {
	struct Weir__NodeFindings *findings;
	int64_t n_open, oldest_ms;
};
void coord_survey_txns(struct coord *, struct coord_request *);
