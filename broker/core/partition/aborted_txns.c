/* aborted_txns.c - one sorted table; markers come in the order of the log. */
#include "broker/core/partition/aborted_txns.h"

void aborted_fini(struct aborted *a)
{
	mem_free(a->v);
	*a = (struct aborted){ 0 };
}

void aborted_add(struct aborted *a, const struct aborted_txn *t)
{
	if (a->n > 0 && a->v[a->n - 1].last_offset >= t->last_offset)
		return;
	if (a->n == a->cap) {
		a->cap = a->cap * 2 + 4;
		a->v = mem_grow(a->v, (size_t)a->cap * sizeof(a->v[0]));
	}
	a->v[a->n++] = *t;
}

void aborted_cut(struct aborted *a, int64_t end)
{
	a->n = aborted_from(a, end);
}

void aborted_raise_start(struct aborted *a, int64_t start)
{
	int32_t n = aborted_from(a, start);

	if (n == 0)
		return;
	memmove(a->v, a->v + n, (size_t)(a->n - n) * sizeof(a->v[0]));
	a->n -= n;
}

void aborted_forget(struct aborted *a, int64_t from, int64_t to,
		    bool (*is_gone)(const void *arg, int64_t marker), const void *arg)
{
	int32_t n = aborted_from(a, from);

	for (int32_t i = n; i < a->n; i++)
		if (a->v[i].last_offset >= to || !is_gone(arg, a->v[i].last_offset))
			a->v[n++] = a->v[i];
	a->n = n;
}

int32_t aborted_from(const struct aborted *a, int64_t offset)
{
	return aborted_txn_from(a->v, a->n, offset);
}

/* Whatever ended behind a row began at or behind its last stable offset. */
int32_t aborted_within(const struct aborted *a, int64_t from, int64_t to, int32_t *first)
{
	int32_t i = *first = aborted_from(a, from);

	while (i < a->n && (i == *first || a->v[i - 1].last_stable < to))
		i++;
	return i - *first;
}

bool aborted_contains(const struct aborted *a, int64_t producer_id, int64_t offset)
{
	for (int32_t i = aborted_from(a, offset); i < a->n; i++) {
		if (a->v[i].producer_id == producer_id)
			return a->v[i].first_offset <= offset;
		if (a->v[i].last_stable > offset)
			break;
	}
	return false;
}
