/* batch_order.h - keeps a producer's batches in order: gives a verdict before each append, and is
 * told the outcome afterwards.
 *
 *   is there already           the answer of then is given again, also while nothing new is taken
 *   next in its sequence       appended
 *   behind a refused one       refused alike, until that one comes again (refused_batches.h)
 *   too early                  asked to come again, while what is before it may still come through
 *                              a leader of before (handover.h)
 *   behind what is lost        appended: an unclean election took the batches before it, and nobody
 *                              can make them good
 *   of nobody we know          appended, wherever its sequence stands: it was silent for a day.
 *                              Too early, if the leader is new and has not seen it expire
 *   anything else              out of order
 *
 * A leader that takes a batch too early shuts out those before it for ever, and librdkafka takes
 * its answer for theirs.  One that says "out of order" of what is merely early makes librdkafka
 * begin a new epoch for all its partitions, and write again what it cannot know to be written.
 *
 * Only a batch's header is looked at, and not believed: whoever appends checks the rest before it
 * acts on the answer.  Pure, but for what `refused` forgets on the way. */
#pragma once
#include "broker/core/partition/producer.h"
#include "broker/core/partition/refused_batches.h"

struct order_facts {
	const struct producers *known;
	struct refused *refused;
	uint64_t where; /* the partition, as `refused` calls it */
	int before;     /* order_before, asked by who did not know the partition; 0: none */
	int barred;     /* nothing new is taken now, for this reason; 0: it is */
	bool may_come;  /* handover_waits */
	bool is_recent; /* the last leader, whatever became of it: handover.recent_until_ms */
	int64_t lost_from; /* who wrote nothing from here on may have lost its last batches; -1 */
	int64_t now_ms;
};
enum order_verdict {
	ORDER_APPEND,
	ORDER_THERE,   /* it was written before */
	ORDER_BARRED,  /* with `barred` */
	ORDER_REFUSED, /* with `error` */
};
struct order_answer {
	enum order_verdict verdict;
	int error;       /* an enum kerr */
	const char *why; /* in words; NULL: the error says it */
	/* ORDER_THERE: */
	int64_t base_offset; /* -1: forgotten */
	int64_t end;         /* it is committed once the high watermark is here */
};

/* `records` is one batch; any bytes will do. */
struct order_answer batch_order(const struct order_facts *, struct str records);
/* What became of it.  0: it is in the log.  Any other: nothing of it was written. */
void order_note(struct refused *, uint64_t where, struct str records, int error, int64_t now_ms);
/* With what one before it was refused that has not come again; 0: there is none. */
int order_before(struct refused *, uint64_t where, struct str records, int64_t now_ms);
