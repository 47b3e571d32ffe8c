/* producer_sync.h - a leader sends a follower the producer state that the follower cannot rebuild
 * from its own log.
 *
 * Who wrote with which sequence follows from the whole log, deleted records included.  A replica
 * that begins behind deleted records (it is new, was far behind, or lost its snapshot) knows only
 * who wrote since.  As a leader it could not say whether a batch in the middle of a sequence
 * goes on from deleted ones or has overtaken others.
 *
 *   follower   each fetch tells that some are missing, from which id on (producer_sync_from)
 *   leader     answers at once with a piece of its own state and the log end at which that is true
 *              (producer_sync_give), and keeps the follower out of the ISR until it asks no more
 *   follower   takes it once its log has come so far (producer_sync_take), then asks for the next
 *              piece; with the last one a snapshot is written
 *
 * In a mirror's copy a piece also has the last leader epoch, which an empty log cannot tell either.
 *
 * Both are tagged fields of Fetch that others skip.  A leader that does not know them answers
 * without producers and lets the follower join, as it lets any. */
#pragma once
#include "broker/core/partition/producer.h"

struct fetch_response_producers;
struct partition;
struct read_op;

#define PRODUCERS_KNOWN (-1) /* none are missing */
#define PRODUCERS_LATER (-2) /* some are; a piece waits for the log to come so far */

struct producer_sync { /* of a follower; zero: nobody was asked */
	bool is_done;
	int32_t epoch;   /* leader epoch of what follows */
	int64_t next_id; /* those below were asked for */
	struct producers *piece; /* heap; NULL: none waits */
	int64_t piece_end; /* the log end at which it is true */
};

/* For the next fetch: an id to begin with, or one of the above. */
int64_t producer_sync_from(struct partition *);
/* What came with an answer, or NULL.  After its records were appended. */
void producer_sync_take(struct partition *, const struct fetch_response_producers *);
/* The state was made anew from a log that may not tell all. */
void producer_sync_again(struct partition *);
void producer_sync_free(struct partition *);

/* Leader: fills op->producers where they are asked for; *room is how many producers the whole
 * answer may still tell of. */
void producer_sync_give(const struct partition *, struct read_op *, int32_t *room);
void producer_sync_release(struct read_op *);
