/* changed_partitions.c - see changed_partitions.h. */
#include "broker/core/partition/changed_partitions.h"

void stirred_fini(struct stirred *s)
{
	mem_free(s->ring);
	*s = (struct stirred){ 0 };
}

void stirred_note(struct stirred *s, struct uuid topic_id, int32_t partition)
{
	if (s->ring)
		s->ring[s->n++ % STIRRED_MAX] = (struct stir){ topic_id, partition };
}

uint64_t stirred_begin(struct stirred *s)
{
	if (!s->ring)
		s->ring = mem_alloc(STIRRED_MAX * sizeof(*s->ring));
	return s->n;
}

bool stirred_reaches(const struct stirred *s, uint64_t seen)
{
	return s->n - seen <= STIRRED_MAX;
}

const struct stir *stirred_next(const struct stirred *s, uint64_t *seen)
{
	ASSERT(stirred_reaches(s, *seen));
	return *seen < s->n ? &s->ring[(*seen)++ % STIRRED_MAX] : NULL;
}
