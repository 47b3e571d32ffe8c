/* check_fetch.h - rule 81: the records that a Fetch response may contain. */
#pragma once
#include "kafka/fetch.h"

struct fetch_tally { /* of one response */
	int64_t max_bytes; /* of its request */
	int64_t bytes, n_batches;
};

/* Call for every partition, in the order of the response. */
void check_fetched(struct fetch_tally *, const struct fetch_response_partition *,
		   int32_t partition_max_bytes, bool may_have_holes);
