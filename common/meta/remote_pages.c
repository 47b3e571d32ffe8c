/* remote_pages.c - see remote_pages.h. */
#include "common/meta/remote_pages.h"

#include <stdatomic.h>

#define PAGE_ITEMS 64

struct page {
	struct meta_row row;
	int64_t max_timestamp_ms; /* no segment in it has a higher one */
	union remote_item items[PAGE_ITEMS];
};

const union remote_item *remote_pages_get(const struct remote_pages *l, int32_t place)
{
	const struct page *page;

	ASSERT(place >= 0 && place < l->n);
	page = meta_rows_at(l->pages, (l->first + place) / PAGE_ITEMS);
	return &page->items[(l->first + place) % PAGE_ITEMS];
}

/* Returns the item's page, which it first copies if another version has it. */
static struct page *set_item(struct remote_pages *l, int32_t place, union remote_item item)
{
	int32_t at = (l->first + place) / PAGE_ITEMS;
	struct page *page = (struct page *)meta_rows_unshare(&l->pages, at);

	if (atomic_load_explicit(&page->row.refs, memory_order_acquire) > 1) {
		const struct page *shared = page;

		page = meta_row_new(sizeof(*page));
		page->max_timestamp_ms = shared->max_timestamp_ms;
		memcpy(page->items, shared->items, sizeof(page->items));
		meta_rows_replace(&l->pages, at, &page->row);
	}
	page->items[(l->first + place) % PAGE_ITEMS] = item;
	return page;
}

void remote_pages_set_segment(struct remote_pages *l, int32_t place, struct remote_segment s)
{
	struct page *page = set_item(l, place, (union remote_item){ .segment = s });

	page->max_timestamp_ms = i64_max(page->max_timestamp_ms, s.max_timestamp_ms);
}

void remote_pages_set_garbage(struct remote_pages *l, int32_t place, struct remote_garbage g)
{
	(void)set_item(l, place, (union remote_item){ .garbage = g });
}

static void move_items(struct remote_pages *l, int32_t to, int32_t from, int32_t n)
{
	for (int32_t i = 0; to != from && i < n; i++) {
		int32_t k = to < from ? i : n - 1 - i;

		(void)set_item(l, to + k, *remote_pages_get(l, from + k));
	}
}

/* Adds and drops pages at both ends until they just cover the items. */
static void fit_pages(struct remote_pages *l)
{
	int32_t needed;

	if (l->n == 0) {
		meta_rows_put(l->pages);
		*l = (struct remote_pages){ 0 };
		return;
	}
	for (; l->first < 0; l->first += PAGE_ITEMS)
		meta_rows_insert(&l->pages, 0, meta_row_new(sizeof(struct page)));
	for (; l->first >= PAGE_ITEMS; l->first -= PAGE_ITEMS)
		meta_rows_remove(&l->pages, 0);
	needed = (l->first + l->n + PAGE_ITEMS - 1) / PAGE_ITEMS;
	for (int32_t n = meta_rows_n(l->pages); n < needed; n++)
		meta_rows_insert(&l->pages, n, meta_row_new(sizeof(struct page)));
	for (int32_t n = meta_rows_n(l->pages); n > needed; n--)
		meta_rows_remove(&l->pages, n - 1);
}

void remote_pages_insert(struct remote_pages *l, int32_t place, int32_t n)
{
	int32_t after = l->n - place;

	l->n += n;
	l->first -= place < after ? n : 0;
	fit_pages(l);
	if (place < after)
		move_items(l, 0, n, place);
	else
		move_items(l, place + n, place, after);
}

void remote_pages_remove(struct remote_pages *l, int32_t place, int32_t n)
{
	int32_t after = l->n - place - n;

	if (place < after)
		move_items(l, n, 0, place);
	else
		move_items(l, place, place + n, after);
	l->n -= n;
	l->first += place < after ? n : 0;
	fit_pages(l);
}

int32_t remote_log_find_time(const struct remote_log *r, int32_t from, int64_t timestamp_ms)
{
	const struct remote_pages *l = &r->segments;

	while (from < l->n) {
		const struct page *page = meta_rows_at(l->pages, (l->first + from) / PAGE_ITEMS);
		int32_t in_page = (l->first + from) % PAGE_ITEMS;

		if (page->max_timestamp_ms < timestamp_ms)
			from += PAGE_ITEMS - in_page;
		else if (page->items[in_page].segment.max_timestamp_ms < timestamp_ms)
			from++;
		else
			return from;
	}
	return l->n;
}
