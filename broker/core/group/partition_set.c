#include "broker/core/group/partition_set.h"

#include <stdlib.h>

static int order(const void *a, const void *b)
{
	return parts_order(a, b);
}

int parts_order(const struct part *a, const struct part *b)
{
	if (a->topic != b->topic)
		return a->topic < b->topic ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

bool parts_have(const struct parts *s, struct part p)
{
	return s->n > 0 && bsearch(&p, s->v, (size_t)s->n, sizeof(p), order) != NULL;
}

bool parts_equal(const struct parts *a, const struct parts *b)
{
	for (int32_t i = 0; i < a->n && a->n == b->n; i++)
		if (parts_order(&a->v[i], &b->v[i]) != 0)
			return false;
	return a->n == b->n;
}

bool parts_meet(const struct parts *a, const struct parts *b)
{
	for (int32_t i = 0; i < a->n; i++)
		if (parts_have(b, a->v[i]))
			return true;
	return false;
}

/* Full at every power of two. */
void parts_add(struct parts *s, struct part p)
{
	if ((s->n & (s->n - 1)) == 0)
		s->v = mem_grow(s->v, sizeof(p) * (size_t)i32_max(2 * s->n, 1));
	s->v[s->n++] = p;
}

void parts_sort(struct parts *s)
{
	int32_t n = 0;

	if (s->n > 1)
		qsort(s->v, (size_t)s->n, sizeof(s->v[0]), order);
	for (int32_t i = 0; i < s->n; i++)
		if (n == 0 || parts_order(&s->v[n - 1], &s->v[i]) != 0)
			s->v[n++] = s->v[i];
	s->n = n;
}

struct parts parts_select(const struct parts *a, const struct parts *b, bool both)
{
	struct parts out = { NULL, 0 };

	for (int32_t i = 0; i < a->n; i++)
		if (parts_have(b, a->v[i]) == both)
			parts_add(&out, a->v[i]);
	return out;
}

struct parts parts_copy(const struct parts *a)
{
	struct parts out = { NULL, 0 };

	for (int32_t i = 0; i < a->n; i++)
		parts_add(&out, a->v[i]);
	return out;
}

void parts_free(struct parts *s)
{
	mem_free(s->v);
	*s = (struct parts){ NULL, 0 };
}

void parts_move(struct parts *to, struct parts *from)
{
	mem_free(to->v);
	*to = *from;
	*from = (struct parts){ NULL, 0 };
}
