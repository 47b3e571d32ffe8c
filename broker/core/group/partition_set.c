#include "broker/core/group/partition_set.h"

#include <stdlib.h>

static int order(const void *a, const void *b)
{
	return partition_set_order(a, b);
}

int partition_set_order(const struct part *a, const struct part *b)
{
	if (a->topic != b->topic)
		return a->topic < b->topic ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

const struct part *partition_set_find(const struct partition_set *s, struct part p)
{
	return s->n > 0 ? bsearch(&p, s->v, (size_t)s->n, sizeof(p), order) : NULL;
}

bool partition_set_have(const struct partition_set *s, struct part p)
{
	return partition_set_find(s, p) != NULL;
}

bool partition_set_equal(const struct partition_set *a, const struct partition_set *b)
{
	for (int32_t i = 0; i < a->n && a->n == b->n; i++)
		if (partition_set_order(&a->v[i], &b->v[i]) != 0)
			return false;
	return a->n == b->n;
}

bool partition_set_meet(const struct partition_set *a, const struct partition_set *b)
{
	for (int32_t i = 0; i < a->n; i++)
		if (partition_set_have(b, a->v[i]))
			return true;
	return false;
}

/* Full at every power of two. */
void partition_set_add(struct partition_set *s, struct part p)
{
	if ((s->n & (s->n - 1)) == 0)
		s->v = mem_grow(s->v, sizeof(p) * (size_t)i32_max(2 * s->n, 1));
	s->v[s->n++] = p;
}

void partition_set_sort(struct partition_set *s)
{
	int32_t n = 0;

	if (s->n > 1)
		qsort(s->v, (size_t)s->n, sizeof(s->v[0]), order);
	for (int32_t i = 0; i < s->n; i++)
		if (n == 0 || partition_set_order(&s->v[n - 1], &s->v[i]) != 0)
			s->v[n++] = s->v[i];
	s->n = n;
}

struct partition_set partition_set_select(const struct partition_set *a,
					  const struct partition_set *b, bool both)
{
	struct partition_set out = { NULL, 0 };

	for (int32_t i = 0; i < a->n; i++)
		if (partition_set_have(b, a->v[i]) == both)
			partition_set_add(&out, a->v[i]);
	return out;
}

struct partition_set partition_set_copy(const struct partition_set *a)
{
	struct partition_set out = { NULL, 0 };

	for (int32_t i = 0; i < a->n; i++)
		partition_set_add(&out, a->v[i]);
	return out;
}

void partition_set_free(struct partition_set *s)
{
	mem_free(s->v);
	*s = (struct partition_set){ NULL, 0 };
}

void partition_set_move(struct partition_set *to, struct partition_set *from)
{
	mem_free(to->v);
	*to = *from;
	*from = (struct partition_set){ NULL, 0 };
}
