/* consumer_topic.c - numbers a group's topics, and tracks the owner of each partition. */
#include "broker/core/group/consumer_priv.h"

static struct str key_of(const struct uuid *id)
{
	return (struct str){ (const char *)id->b, sizeof(id->b) };
}

int32_t consumer_find_topic(const struct consumer_group *g, struct uuid id)
{
	return (int32_t)(uintptr_t)strmap_find(&g->topics_by_id, key_of(&id)) - 1;
}

static int32_t free_number(struct consumer_group *g)
{
	int32_t n = g->n_topics;

	for (int32_t i = 0; i < n && g->n_free > 0; i++)
		if (g->topics[i]->is_free) {
			g->topics[i]->is_free = false;
			g->n_free--;
			return i;
		}
	if ((n & (n - 1)) == 0) /* full at every power of two */
		g->topics = mem_grow((void *)g->topics,
				     sizeof(g->topics[0]) * (size_t)i32_max(2 * n, 1));
	g->topics[g->n_topics++] = mem_alloc(sizeof(*g->topics[0]));
	return n;
}

int32_t consumer_topic_number(struct consumer_group *g, struct uuid id)
{
	int32_t at = consumer_find_topic(g, id);
	struct consumer_topic *t;

	if (at >= 0)
		return at;
	at = free_number(g);
	t = g->topics[at];
	t->id = id;
	strmap_put(&g->topics_by_id, key_of(&t->id), (void *)(uintptr_t)(at + 1));
	return at;
}

struct consumer_member *consumer_owner(const struct consumer_group *g, struct part p)
{
	const struct consumer_topic *t = g->topics[p.topic];

	return p.number < t->n_owner ? t->owner[p.number] : NULL;
}

void consumer_own(struct consumer_group *g, struct consumer_member *m,
		  const struct partition_set *s)
{
	for (int32_t i = 0; i < s->n; i++) {
		struct consumer_topic *t = g->topics[s->v[i].topic];
		int32_t p = s->v[i].number, n = i32_max(t->n, p + 1);

		if (p >= t->n_owner) {
			t->owner = mem_grow((void *)t->owner, sizeof(m) * (size_t)n);
			memset((void *)(t->owner + t->n_owner), 0,
			       sizeof(m) * (size_t)(n - t->n_owner));
			t->n_owner = n;
		}
		ASSERT(!t->owner[p]); /* never two */
		t->owner[p] = m;
		t->n_owned++;
	}
}

void consumer_disown(struct consumer_group *g, struct consumer_member *m,
		     const struct partition_set *s)
{
	for (int32_t i = 0; i < s->n && !g->is_loading; i++) {
		struct consumer_topic *t = g->topics[s->v[i].topic];

		ASSERT(t->owner[s->v[i].number] == m);
		t->owner[s->v[i].number] = NULL;
		t->n_owned--;
	}
}
