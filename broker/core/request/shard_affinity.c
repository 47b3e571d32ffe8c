#include "broker/core/request/shard_affinity.h"

bool shard_affinity_note_request(struct shard_affinity *a, int32_t shard)
{
	if (a->n_in_run > 0 && shard != a->shard)
		*a = (struct shard_affinity){ .has_changed = true };
	a->shard = shard;
	a->n_in_run = i32_min(a->n_in_run + 1, AFFINITY_LATER_RUN);
	return a->n_in_run >= (a->has_changed ? AFFINITY_LATER_RUN : AFFINITY_FIRST_RUN);
}
