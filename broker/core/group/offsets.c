/* offsets.c - topics by name, partitions by number.
 *
 * A group commits many partitions of few topics, and reading a million of them back is what a
 * takeover waits for.  So entries lie in pages of neighbours: one allocation and one place in a map
 * for all of a page. */
#include "broker/core/group/offsets.h"

#define PAGE 8 /* partitions, a power of two */

struct page {
	struct list node;
	int32_t n;
	struct offset_entry v[PAGE]; /* metadata null: none */
};

static struct page *page(struct offsets_topic *, int32_t partition);
static void free_page(struct page *);

void offsets_init(struct offsets *o, uint64_t seed)
{
	*o = (struct offsets){ .seed = seed };
	strmap_init(&o->topics, seed);
}

void offsets_fini(struct offsets *o)
{
	STRMAP_FOR (slot, &o->topics) {
		struct offsets_topic *t = slot->value;
		LIST_FOR (p, &t->all, struct page, node)
			free_page(p);
		map_fini(&t->pages);
		mem_free(t);
	}
	strmap_fini(&o->topics);
	o->last = NULL;
	o->n = 0;
}

static struct offsets_topic *topic(struct offsets *o, struct str name)
{
	struct offsets_topic *t = o->last;
	char *text;

	if (t && str_eq(t->name, name))
		return t;
	if ((t = o->last = strmap_find(&o->topics, name)))
		return t;
	t = mem_alloc(sizeof(*t) + name.n);
	text = (char *)(t + 1);
	memcpy(text, name.at, name.n);
	t->name = (struct str){ text, name.n };
	list_init(&t->all);
	map_init(&t->pages, o->seed);
	strmap_put(&o->topics, t->name, t);
	return o->last = t;
}

static void drop_metadata(struct offset_entry *e)
{
	if (e->metadata.n > 0)
		mem_free((char *)(uintptr_t)e->metadata.at);
}

/* Most clients have nothing to say. */
static void set_metadata(struct offset_entry *e, struct str s)
{
	char *text;

	if (s.n == e->metadata.n && s.n > 0) {
		memcpy((char *)(uintptr_t)e->metadata.at, s.at, s.n);
		return;
	}
	drop_metadata(e);
	e->metadata = STR("");
	if (s.n == 0)
		return;
	text = mem_alloc(s.n);
	memcpy(text, s.at, s.n);
	e->metadata = (struct str){ text, s.n };
}

/* Clients may ask for any number. */
static uint32_t place(int32_t partition)
{
	return (uint32_t)partition % PAGE;
}

void offsets_put(struct offsets *o, struct str name, int32_t partition,
		 const struct offset_entry *e)
{
	struct offsets_topic *t = topic(o, name);
	struct page *p = page(t, partition);
	struct offset_entry *to = &p->v[place(partition)];
	bool is_new = str_null(to->metadata);

	if (is_new || e->offset < to->offset || !uuid_eq(e->topic_id, to->topic_id))
		commit_rate_begin(&to->pace, e->committed_ms);
	else if (e->offset > to->offset)
		commit_rate_move(&to->pace, e->offset - i64_max(to->offset, 0), e->committed_ms);
	to->offset = e->offset;
	to->leader_epoch = e->leader_epoch;
	to->partition = partition;
	to->committed_ms = e->committed_ms;
	to->expires_ms = e->expires_ms;
	to->log_end = e->log_end;
	to->topic_id = e->topic_id;
	to->is_id_assumed = e->is_id_assumed;
	to->is_local = e->is_local;
	to->cut_epoch = e->cut_epoch;
	set_metadata(to, e->metadata);
	p->n += is_new;
	t->n += is_new;
	o->n += is_new;
}

static uint64_t key_of(int32_t partition)
{
	return (uint64_t)(uint32_t)partition / PAGE + 1;
}

static struct page *page(struct offsets_topic *t, int32_t partition)
{
	struct page *p = map_find(&t->pages, key_of(partition));

	if (p)
		return p;
	p = mem_alloc(sizeof(*p));
	list_push_back(&t->all, &p->node);
	map_put(&t->pages, key_of(partition), p);
	return p;
}

static void free_page(struct page *p)
{
	for (int i = 0; i < PAGE; i++)
		drop_metadata(&p->v[i]);
	mem_free(p);
}

static struct offset_entry *find(const struct offsets_topic *t, int32_t partition)
{
	struct page *p = t ? map_find(&t->pages, key_of(partition)) : NULL;

	return p && !str_null(p->v[place(partition)].metadata) ? &p->v[place(partition)] : NULL;
}

const struct offset_entry *offsets_find(const struct offsets *o, struct str name, int32_t partition)
{
	bool is_last = o->last && str_eq(o->last->name, name);

	return find(is_last ? o->last : strmap_find(&o->topics, name), partition);
}

static struct page *page_of(const struct offset_entry *e)
{
	return CONTAINER_OF(e - place(e->partition), struct page, v[0]);
}

void offsets_remove(struct offsets *o, struct str name, int32_t partition)
{
	struct offsets_topic *t = strmap_find(&o->topics, name);
	struct offset_entry *e = find(t, partition);
	struct page *p;

	if (!e)
		return;
	p = page_of(e);
	drop_metadata(e);
	*e = (struct offset_entry){ 0 };
	o->n--;
	t->n--;
	if (--p->n == 0) {
		list_remove(&p->node);
		map_remove(&t->pages, key_of(partition));
		mem_free(p);
	}
	if (t->n > 0)
		return;
	o->last = NULL;
	strmap_remove(&o->topics, t->name);
	map_fini(&t->pages);
	mem_free(t);
}

const struct offset_entry *offsets_next(const struct offsets_topic *t, const struct offset_entry *e)
{
	struct list *at = e ? &page_of(e)->node : t->all.next;
	uint32_t i = e ? place(e->partition) + 1 : 0;

	for (; at != &t->all; at = at->next, i = 0) {
		struct page *p = CONTAINER_OF(at, struct page, node);
		for (; i < PAGE; i++)
			if (!str_null(p->v[i].metadata))
				return &p->v[i];
	}
	return NULL;
}
