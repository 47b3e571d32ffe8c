/* fetch_linger.c - see fetch_linger.h. */
#include "broker/core/partition/fetch_linger.h"

void fetch_linger_note_response(struct fetch_linger *l, int32_t n_partitions, int64_t bytes)
{
	if (bytes < l->min_bytes) {
		l->n_skips = l->backoff;
		l->backoff = i32_min(2 * l->backoff + 1, LINGER_SKIPS_MAX);
	} else if (l->min_bytes > 0) {
		l->backoff /= 2;
	}
	l->min_bytes = 0;
	if (n_partitions < LINGER_PARTITIONS_MIN || bytes > LINGER_BYTES_MAX)
		return;
	if (l->n_skips > 0)
		l->n_skips--;
	else /* a little less, or the size could only grow until every fetch timed out */
		l->min_bytes = (int32_t)(bytes - bytes / 8);
}
