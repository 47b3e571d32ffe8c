/* stop_harm.c - see stop_harm.h. */
#include "common/meta/health/stop_harm.h"

#include "common/meta/demotion.h"
#include "common/meta/health/census.h"

enum partition_harm stop_harm_judge_partition(const struct image *im, const struct image_topic *t,
					      const struct image_partition *p,
					      const int32_t *brokers, int n)
{
	int32_t needed = i32_min(census_min_isr(im, t), p->replicas.n);
	int32_t stopped = 0, left = 0, with_space = 0, left_with_space = 0;

	for (int32_t i = 0; i < p->isr.n; i++) {
		bool works = demotion_of_replica(im, p, p->isr.v[i]) != DEMOTION_HUNG;
		bool has_space = works && !demotion_is_replica_full(im, p, p->isr.v[i]);
		bool stops = false;

		for (int k = 0; k < n; k++)
			stops |= brokers[k] == p->isr.v[i];
		stopped += stops;
		left += !stops && works;
		with_space += has_space;
		left_with_space += !stops && has_space;
	}
	if (stopped == 0)
		return HARM_NONE;
	if (left == 0)
		return HARM_OFFLINE;
	/* If full disks block the writes already, a restart may be the way to more space. */
	return (with_space >= needed ? left_with_space : left) < needed ? HARM_BELOW : HARM_NONE;
}

struct stop_harm stop_harm_count(const struct image *im, int32_t broker)
{
	struct stop_harm h = { 0 };

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			enum partition_harm harm =
				stop_harm_judge_partition(im, t, image_partition(t, k), &broker, 1);

			h.below += harm == HARM_BELOW;
			h.offline += harm == HARM_OFFLINE;
		}
	}
	return h;
}
