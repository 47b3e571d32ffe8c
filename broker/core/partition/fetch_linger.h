/* fetch_linger.h - group commit for replication with flush.ack=fsync: how many bytes a follower's
 * next fetch waits for.
 *
 * A follower fetches again only after its sync, and that fetch releases acknowledgements.  If the
 * leader responds at once, the next records of those producers just miss the response, and wait
 * for a whole fetch and sync of other records.  So a busy follower asks for almost as many bytes as
 * it has just synced, with a short timeout.  It backs off when the bytes do not come. */
#pragma once
#include "common/base/base.h"

#define LINGER_PARTITIONS_MIN 4      /* with fewer in a response, there is little to combine */
#define LINGER_BYTES_MAX (256 << 10) /* a larger response is worth a sync of its own */
#define LINGER_SKIPS_MAX 63

struct fetch_linger {
	int32_t min_bytes; /* for the next fetch; 0: it does not linger */
	int32_t n_skips;   /* chances to linger that are still to be skipped */
	int32_t backoff;   /* n_skips after the next timeout */
};

/* A response has brought `bytes` of records in `n_partitions`. */
void fetch_linger_note_response(struct fetch_linger *, int32_t n_partitions, int64_t bytes);
