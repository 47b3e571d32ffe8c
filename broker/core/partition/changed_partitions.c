/* changed_partitions.c - see changed_partitions.h. */
#include "broker/core/partition/changed_partitions.h"

void changed_fini(struct changed_partitions *s)
{
	mem_free(s->ring);
	*s = (struct changed_partitions){ 0 };
}

void changed_note(struct changed_partitions *s, struct uuid topic_id, int32_t partition)
{
	if (s->ring)
		s->ring[s->n++ % CHANGED_MAX] = (struct changed_partition){ topic_id, partition };
}

uint64_t changed_begin(struct changed_partitions *s)
{
	if (!s->ring)
		s->ring = mem_alloc(CHANGED_MAX * sizeof(*s->ring));
	return s->n;
}

bool changed_reaches(const struct changed_partitions *s, uint64_t seen)
{
	return s->n - seen <= CHANGED_MAX;
}

const struct changed_partition *changed_next(const struct changed_partitions *s, uint64_t *seen)
{
	ASSERT(changed_reaches(s, *seen));
	return *seen < s->n ? &s->ring[(*seen)++ % CHANGED_MAX] : NULL;
}
