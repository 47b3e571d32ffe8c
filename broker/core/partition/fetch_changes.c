#include "broker/core/partition/fetch_changes.h"

void fetch_changes_init(struct fetch_changes *c, uint64_t seed)
{
	map_init(&c->index, seed);
	list_init(&c->woken);
}

void fetch_changes_fini(struct fetch_changes *c)
{
	ASSERT(c->index.n == 0);
	map_fini(&c->index);
}

static struct fetch_partition *get_next_member(const struct fetch_partition *p)
{
	return CONTAINER_OF(p->in_index.next, struct fetch_partition, in_index);
}

/* The key of a member changes when a topic that it names is created again. */
void fetch_changes_watch(struct fetch_changes *c, struct fetch_partition *p, uint64_t key)
{
	struct fetch_partition *first;

	if (p->is_indexed && p->index_key == key)
		return;
	fetch_changes_unwatch(c, p);
	p->is_indexed = true;
	p->index_key = key;
	list_init(&p->in_index);
	first = map_find(&c->index, key);
	if (first)
		list_insert_before(&first->in_index, &p->in_index);
	else
		map_put(&c->index, key, p);
}

void fetch_changes_unwatch(struct fetch_changes *c, struct fetch_partition *p)
{
	if (!p->is_indexed)
		return;
	if (list_empty(&p->in_index))
		map_remove(&c->index, p->index_key);
	else
		map_put(&c->index, p->index_key, get_next_member(p));
	list_remove(&p->in_index);
	p->is_indexed = false;
}

void fetch_changes_note(struct fetch_changes *c, uint64_t key, bool is_for_followers)
{
	struct fetch_partition *first = map_find(&c->index, key), *p = first;

	for (; p; p = get_next_member(p) == first ? NULL : get_next_member(p)) {
		struct fetch_session *s = p->session;

		if (s->is_follower != is_for_followers)
			continue;
		fetch_changes_make_due(p);
		if (s->waiter && list_empty(&s->in_woken))
			list_push_back(&c->woken, &s->in_woken);
	}
}

void *fetch_changes_pop_waiter(struct fetch_changes *c)
{
	LIST_FOR (s, &c->woken, struct fetch_session, in_woken) {
		list_remove(&s->in_woken);
		if (s->waiter)
			return s->waiter;
	}
	return NULL;
}

void fetch_changes_make_due(struct fetch_partition *p)
{
	p->idle_offset = -1;
	if (list_empty(&p->in_due) && !p->is_gone)
		list_push_back(&p->session->due, &p->in_due);
}

/* It is due all the same: a consumer that dropped the response does not name it again. */
void fetch_changes_note_drained(struct fetch_partition *p, int64_t next_offset)
{
	bool has_changed = !list_empty(&p->in_due);

	fetch_changes_make_due(p);
	if (!has_changed && !p->session->is_follower)
		p->idle_offset = next_offset;
}

struct fetch_partition *fetch_changes_pop_due(struct fetch_session *s)
{
	LIST_FOR (p, &s->due, struct fetch_partition, in_due) {
		list_remove(&p->in_due);
		if (p->idle_offset < 0 || p->idle_offset != p->ask.fetch_offset)
			return p;
	}
	return NULL;
}
