/* isolation.h - which batches of an answer to a Fetch a reader of committed data takes; it passes
 * over markers, and what the answer says was aborted.  As Java's consumer does. */
#pragma once
#include "common/wire/batch.h"
#include "kafka/fetch.h"

struct isolation {
	const struct fetch_response_partition *part;
	bool *is_over; /* of its aborted transactions: their markers were passed */
};
void isolation_begin(struct isolation *, const struct fetch_response_partition *);
void isolation_end(struct isolation *);
bool isolation_shows(struct isolation *, const struct batch *); /* each batch once, in order */
