/* ahead.c - see ahead.h. */
#include "controller/cli/offline/ahead.h"

bool topic_is_ahead(const struct image_topic *t, const struct image *state)
{
	const struct image_topic *old = image_topic_by_id(state, t->id);

	if (!old || t->n_partitions > old->n_partitions)
		return true;
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, i),
					     *was = image_partition(old, i);

		if (p->leader_epoch > was->leader_epoch)
			return true;
		for (int32_t n = 0; n < p->replicas.n; n++)
			if (!image_ids_has(&was->replicas, p->replicas.v[n]))
				return true;
	}
	return false;
}
