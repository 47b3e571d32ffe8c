/* ahead.c - see ahead.h. */
#include "controller/cli/offline/ahead.h"

#include "common/meta/remote_log.h"

bool remote_logs_are_ahead(const struct image *known, struct uuid topic_id,
			   const struct image *state)
{
	REMOTE_LOGS_FOR (r, known, topic_id) {
		const struct remote_log *was = remote_log_find(state, topic_id, r->partition);

		if (was ? r->version > was->version &&
				    (r->start != was->start || r->end != was->end)
			: r->n_segments > 0)
			return true;
	}
	return false;
}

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
