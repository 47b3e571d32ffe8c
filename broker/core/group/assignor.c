/* assignor.c - both assignors work on one table: the owner of every partition, or nobody. */
#include "broker/core/group/assignor.h"

#include <stdlib.h>

#define ROUNDS_MAX 16 /* of evening out; each moves fewer than the one before */
enum { NOBODY = -1 };

struct table {
	struct assign *a;
	int32_t *first;          /* of each topic, in owner */
	int32_t *owner;          /* members, or NOBODY */
	int32_t *load;           /* partitions of each member */
	int32_t *readers, *from; /* members by topic; of topic t those at [from[t], from[t + 1]) */
	int32_t n;               /* partitions that somebody reads */
	bool is_homogeneous;     /* all members read the same topics; there are no `readers` */
};
struct by_name {
	const struct assign_member *m;
	int32_t i;
};

static void uniform(struct assign *);
static void range(struct assign *);
static bool all_read_the_same(const struct assign *);
static bool even_topic(struct table *, int32_t topic);
static int32_t *topics_by_choice(const struct table *);

assignor *assignor_named(struct str name)
{
	if (str_eq(name, STR("uniform")))
		return uniform;
	return str_eq(name, STR("range")) ? range : NULL;
}

/* ---- the table ------------------------------------------------------------------------------- */

static void list_readers(struct table *t)
{
	const struct assign *a = t->a;
	int32_t n_readers = 0;

	for (int32_t m = 0; m < a->n_members; m++)
		for (int32_t i = 0; i < a->members[m].n_topics; i++, n_readers++)
			t->from[a->members[m].topics[i] + 2]++;
	for (int32_t i = 0; i < a->n_topics; i++)
		t->from[i + 2] += t->from[i + 1];
	t->readers = arena_must(a->arena, sizeof(*t->readers) * (size_t)(n_readers + 1));
	for (int32_t m = 0; m < a->n_members; m++)
		for (int32_t i = 0; i < a->members[m].n_topics; i++)
			t->readers[t->from[a->members[m].topics[i] + 1]++] = m;
}

static void lay(struct table *t, struct assign *a)
{
	int32_t n = 0;

	*t = (struct table){ .a = a, .is_homogeneous = a->n_members > 0 && all_read_the_same(a) };
	t->first = arena_must(a->arena, sizeof(n) * (size_t)(a->n_topics + 1));
	t->from = arena_must(a->arena, sizeof(n) * (size_t)(a->n_topics + 2));
	t->load = arena_must(a->arena, sizeof(n) * (size_t)(a->n_members + 1));
	for (int32_t i = 0; i < a->n_topics; i++) {
		t->first[i] = n;
		n += a->topics[i];
	}
	t->first[a->n_topics] = n;
	t->owner = arena_must(a->arena, sizeof(n) * (size_t)(n + 1));
	for (int32_t i = 0; i < n; i++)
		t->owner[i] = NOBODY;
	if (t->is_homogeneous) {
		for (int32_t i = 0; i < a->members[0].n_topics; i++)
			t->from[a->members[0].topics[i] + 1] = a->n_members;
		for (int32_t i = 0; i < a->n_topics; i++)
			t->from[i + 1] += t->from[i];
	} else {
		list_readers(t);
	}
	for (int32_t i = 0; i < a->n_topics; i++)
		t->n += t->from[i + 1] > t->from[i] ? a->topics[i] : 0;
}

static bool reads(const struct assign_member *m, int32_t topic)
{
	int32_t lo = 0, hi = m->n_topics;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;
		if (m->topics[mid] < topic)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < m->n_topics && m->topics[lo] == topic;
}

/* What everybody had, as far as he still reads it and it is still there. */
static void keep(struct table *t)
{
	for (int32_t m = 0; m < t->a->n_members; m++) {
		const struct assign_member *at = &t->a->members[m];
		for (int32_t i = 0; at->had && i < at->had->n; i++) {
			struct part p = at->had->v[i];
			if (p.topic >= t->a->n_topics || p.number >= t->a->topics[p.topic] ||
			    !reads(at, p.topic) || t->owner[t->first[p.topic] + p.number] != NOBODY)
				continue;
			t->owner[t->first[p.topic] + p.number] = m;
			t->load[m]++;
		}
	}
}

static void hand_out(struct table *t)
{
	for (int32_t i = 0; i < t->a->n_topics; i++)
		for (int32_t p = 0; p < t->a->topics[i]; p++)
			if (t->owner[t->first[i] + p] != NOBODY)
				partition_set_add(&t->a->members[t->owner[t->first[i] + p]].gets,
						  (struct part){ i, p, 0 });
}

/* ---- uniform --------------------------------------------------------------------------------- */

/* Everybody gets n / members; the rest goes one by one to those who have more already, then to the
 * first. */
static void even(struct table *t)
{
	int32_t each = t->n / t->a->n_members, rest = t->n % t->a->n_members, next = 0;
	int32_t *may = arena_must(t->a->arena, sizeof(each) * (size_t)t->a->n_members);

	for (int32_t m = 0; m < t->a->n_members; m++) {
		bool has_more = t->load[m] > each && rest > 0;
		may[m] = each + has_more;
		rest -= has_more;
	}
	for (int32_t m = 0; m < t->a->n_members && rest > 0; m++)
		if (may[m] == each) {
			may[m]++;
			rest--;
		}
	for (int32_t i = t->first[t->a->n_topics] - 1; i >= 0; i--)
		if (t->owner[i] != NOBODY && t->load[t->owner[i]] > may[t->owner[i]]) {
			t->load[t->owner[i]]--;
			t->owner[i] = NOBODY;
		}
	for (int32_t k = 0; k < t->a->n_topics; k++)
		for (int32_t i = t->first[k]; i < t->first[k + 1] && t->from[k] < t->from[k + 1];
		     i++) {
			if (t->owner[i] != NOBODY)
				continue;
			while (t->load[next] >= may[next])
				next++;
			t->owner[i] = next;
			t->load[next]++;
		}
}

static int32_t least_loaded(const struct table *t, int32_t topic)
{
	int32_t best = NOBODY;

	for (int32_t i = t->from[topic]; i < t->from[topic + 1]; i++)
		if (best == NOBODY || t->load[t->readers[i]] < t->load[best])
			best = t->readers[i];
	return best;
}

/* Where members read different topics: first the topics that leave the least choice. */
static void share_out(struct table *t)
{
	const int32_t *order = topics_by_choice(t);

	for (int32_t k = 0; k < t->a->n_topics; k++)
		for (int32_t i = t->first[order[k]]; i < t->first[order[k] + 1]; i++) {
			int32_t m = t->owner[i] == NOBODY ? least_loaded(t, order[k]) : NOBODY;
			if (m == NOBODY)
				continue;
			t->owner[i] = m;
			t->load[m]++;
		}
}

static void uniform(struct assign *a)
{
	struct table t;
	bool is_moving = true;

	if (a->n_members == 0)
		return;
	lay(&t, a);
	keep(&t);
	if (t.is_homogeneous) {
		even(&t);
	} else {
		share_out(&t);
		for (int32_t i = 0; i < ROUNDS_MAX && is_moving; i++) {
			is_moving = false;
			for (int32_t k = 0; k < a->n_topics; k++)
				is_moving |= even_topic(&t, k);
		}
	}
	hand_out(&t);
}

static bool all_read_the_same(const struct assign *a)
{
	const struct assign_member *first = &a->members[0];

	for (int32_t m = 1; m < a->n_members; m++)
		if (a->members[m].n_topics != first->n_topics ||
		    (a->members[m].topics != first->topics &&
		     memcmp(a->members[m].topics, first->topics,
			    sizeof(first->topics[0]) * (size_t)first->n_topics) != 0))
			return false;
	return true;
}

struct choice {
	int64_t per_reader;
	int32_t readers, topic;
};

static int by_choice(const void *a, const void *b)
{
	const struct choice *x = a, *y = b;

	if (x->per_reader != y->per_reader)
		return x->per_reader > y->per_reader ? -1 : 1;
	if (x->readers != y->readers)
		return x->readers < y->readers ? -1 : 1;
	return x->topic < y->topic ? -1 : 1;
}

static int32_t *topics_by_choice(const struct table *t)
{
	size_t n = (size_t)t->a->n_topics;
	struct choice *v = arena_must(t->a->arena, sizeof(*v) * (n + 1));
	int32_t *order = arena_must(t->a->arena, sizeof(*order) * (n + 1));

	for (int32_t i = 0; i < t->a->n_topics; i++) {
		int32_t readers = t->from[i + 1] - t->from[i];
		v[i] = (struct choice){ ((int64_t)t->a->topics[i] << 20) / i32_max(readers, 1),
					readers, i };
	}
	if (n > 1)
		qsort(v, n, sizeof(*v), by_choice);
	for (size_t i = 0; i < n; i++)
		order[i] = v[i].topic;
	return order;
}

/* From who has two more than the least loaded reader of the topic, one by one. */
static bool even_topic(struct table *t, int32_t topic)
{
	bool is_moved = false;
	int32_t least = least_loaded(t, topic);

	for (int32_t i = t->first[topic]; i < t->first[topic + 1] && least != NOBODY; i++) {
		int32_t m = t->owner[i];
		if (t->load[m] - t->load[least] < 2)
			continue;
		t->owner[i] = least;
		t->load[m]--;
		t->load[least]++;
		least = least_loaded(t, topic);
		is_moved = true;
	}
	return is_moved;
}

/* ---- range ----------------------------------------------------------------------------------- */

/* Static members first, whose names outlive their processes. */
static int by_names(const void *a, const void *b)
{
	const struct by_name *x = a, *y = b;

	if (str_null(x->m->instance) != str_null(y->m->instance))
		return str_null(x->m->instance) ? 1 : -1;
	if (!str_null(x->m->instance) && !str_eq(x->m->instance, y->m->instance))
		return str_cmp(x->m->instance, y->m->instance);
	return str_cmp(x->m->id, y->m->id);
}

static void range(struct assign *a)
{
	struct by_name *v = arena_must(a->arena, sizeof(*v) * (size_t)(a->n_members + 1));
	int32_t *taken, most = 0;
	struct table t;

	lay(&t, a);
	taken = arena_must(a->arena, sizeof(*taken) * (size_t)(a->n_topics + 1));
	for (int32_t m = 0; m < a->n_members; m++)
		v[m] = (struct by_name){ &a->members[m], m };
	if (a->n_members > 1)
		qsort(v, (size_t)a->n_members, sizeof(*v), by_names);
	for (int32_t i = 0; i < a->n_topics; i++)
		most = i32_max(most, a->topics[i]);
	/* Where all read the same, members beyond the largest topic get nothing. */
	for (int32_t k = 0; k < a->n_members && (k < most || !t.is_homogeneous); k++) {
		const struct assign_member *m = v[k].m;
		for (int32_t i = 0; i < m->n_topics; i++) {
			int32_t topic = m->topics[i], rank = taken[topic]++;
			int32_t n = a->topics[topic], readers = t.from[topic + 1] - t.from[topic];
			int32_t each = n / readers, more = n % readers;
			int32_t first = each * rank + i32_min(rank, more);

			for (int32_t p = 0; p < each + (rank < more); p++)
				t.owner[t.first[topic] + first + p] = v[k].i;
		}
	}
	hand_out(&t);
}
