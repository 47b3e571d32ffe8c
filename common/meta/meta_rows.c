#include "common/meta/meta_rows.h"

#include <stdatomic.h>

#include "common/meta/image_priv.h"

static void row_put(struct meta_row *r)
{
	if (atomic_fetch_sub_explicit(&r->refs, 1, memory_order_acq_rel) != 1)
		return;
	if (r->clear)
		r->clear(r);
	mem_free(r);
}

struct meta_row *meta_row_get(struct meta_row *r)
{
	atomic_fetch_add_explicit(&r->refs, 1, memory_order_relaxed);
	return r;
}

void *meta_row_new(size_t n)
{
	struct meta_row *r = mem_alloc(n);

	atomic_init(&r->refs, 1);
	return r;
}

struct meta_rows *meta_rows_get(struct meta_rows *t)
{
	if (t)
		atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
	return t;
}

void meta_rows_put(struct meta_rows *t)
{
	if (!t || atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1)
		return;
	for (int32_t i = 0; i < t->n_items; i++)
		if (t->is_inner)
			meta_rows_put(t->items[i]);
		else
			row_put(t->items[i]);
	mem_free(t);
}

/* Returns the child that has the position, and makes the position relative to that child.  The
 * position behind the last row belongs to the last child. */
static int32_t find_child(const struct meta_rows *t, int32_t *at)
{
	int32_t i = 0, last = t->n_items - 1;

	while (i < last) {
		int32_t mid = i + (last - i) / 2;

		if (t->ends[mid] <= *at)
			i = mid + 1;
		else
			last = mid;
	}
	*at -= i > 0 ? t->ends[i - 1] : 0;
	return i;
}

const void *meta_rows_at(const struct meta_rows *t, int32_t at)
{
	ASSERT(at >= 0 && at < t->n);
	while (t->is_inner)
		t = t->items[find_child(t, &at)];
	return t->items[at];
}

static const void *get_first_row(const struct meta_rows *t, int32_t item)
{
	for (; t->is_inner; item = 0)
		t = t->items[item];
	return t->items[item];
}

const void *meta_rows_find(const struct meta_rows *t, int (*compare)(const void *, const void *),
			   const void *key, int32_t *at)
{
	for (*at = 0; t;) {
		int32_t below = 0, above = t->n_items; /* items that begin before, after the key */

		while (below < above) {
			int32_t mid = below + (above - below) / 2;
			const void *row = get_first_row(t, mid);
			int order = compare(row, key);

			if (order == 0) {
				*at += t->is_inner && mid > 0 ? t->ends[mid - 1] : mid;
				return row;
			}
			if (order < 0)
				below = mid + 1;
			else
				above = mid;
		}
		if (!t->is_inner || below == 0) {
			*at += below;
			break;
		}
		*at += below > 1 ? t->ends[below - 2] : 0;
		t = t->items[below - 1];
	}
	return NULL;
}

static bool begins_at(const struct meta_rows *t, int32_t at, const struct meta_rows *node)
{
	while (t != node && t->is_inner)
		t = t->items[find_child(t, &at)];
	return t == node && at == 0;
}

int32_t meta_rows_count_shared(const struct meta_rows *a, int32_t at_a, const struct meta_rows *b,
			       int32_t at_b)
{
	if (at_a >= meta_rows_n(a) || at_b >= meta_rows_n(b))
		return 0;
	while (at_a > 0 || !begins_at(b, at_b, a)) {
		if (!a->is_inner)
			return a->items[at_a] == meta_rows_at(b, at_b);
		a = a->items[find_child(a, &at_a)];
	}
	return a->n;
}

static struct meta_rows *new_node(bool is_inner)
{
	struct meta_rows *t = mem_alloc(sizeof(*t));

	atomic_init(&t->refs, 1);
	t->is_inner = is_inner;
	return t;
}

static void count_rows(struct meta_rows *t)
{
	t->n = t->is_inner ? 0 : t->n_items;
	for (int32_t i = 0; t->is_inner && i < t->n_items; i++)
		t->ends[i] = t->n += ((const struct meta_rows *)t->items[i])->n;
}

/* Trades a reference to the node for one that no other version has. */
static struct meta_rows *own_node(struct meta_rows *shared)
{
	struct meta_rows *t;

	if (atomic_load_explicit(&shared->refs, memory_order_acquire) == 1)
		return shared;
	t = new_node(shared->is_inner);
	for (; t->n_items < shared->n_items; t->n_items++) {
		void *item = t->items[t->n_items] = shared->items[t->n_items];

		if (t->is_inner)
			(void)meta_rows_get(item);
		else
			(void)meta_row_get(item);
	}
	count_rows(t);
	meta_rows_put(shared);
	return t;
}

/* Returns the place of the row in its leaf. */
static void **own_path(struct meta_rows **table, int32_t at)
{
	struct meta_rows *t;

	ASSERT(at >= 0 && at < meta_rows_n(*table));
	t = *table = own_node(*table);
	while (t->is_inner) {
		int32_t i = find_child(t, &at);

		t->items[i] = own_node(t->items[i]);
		t = t->items[i];
	}
	return &t->items[at];
}

struct meta_row *meta_rows_unshare(struct meta_rows **table, int32_t at)
{
	return *own_path(table, at);
}

void meta_rows_replace(struct meta_rows **table, int32_t at, struct meta_row *row)
{
	void **place = own_path(table, at);

	row_put(*place);
	*place = row;
}

static void insert_item(struct meta_rows *t, int32_t at, void *item)
{
	array_open((void *)t->items, t->n_items++, at, sizeof(*t->items));
	t->items[at] = item;
}

/* A node that has become full is split; its upper half is then returned, else NULL. */
static struct meta_rows *insert_below(struct meta_rows *t, int32_t at, struct meta_row *row)
{
	struct meta_rows *upper = NULL;

	if (t->is_inner) {
		int32_t i = find_child(t, &at);
		struct meta_rows *sibling;

		t->items[i] = own_node(t->items[i]);
		if ((sibling = insert_below(t->items[i], at, row)))
			insert_item(t, i + 1, sibling);
	} else {
		insert_item(t, at, row);
	}
	if (t->n_items == META_ROWS_FANOUT) {
		upper = new_node(t->is_inner);
		upper->n_items = t->n_items = META_ROWS_FANOUT / 2;
		memcpy((void *)upper->items, (void *)(t->items + t->n_items), sizeof(t->items) / 2);
		count_rows(upper);
	}
	count_rows(t);
	return upper;
}

void meta_rows_insert(struct meta_rows **table, int32_t at, struct meta_row *row)
{
	struct meta_rows *root = *table ? own_node(*table) : new_node(false), *upper;

	ASSERT(at >= 0 && at <= root->n);
	*table = root;
	if (!(upper = insert_below(root, at, row)))
		return;
	*table = new_node(true);
	insert_item(*table, 0, root);
	insert_item(*table, 1, upper);
	count_rows(*table);
}

/* Nodes are not merged, only dropped when they are empty: removals never make the tree higher. */
static void remove_below(struct meta_rows *t, int32_t at)
{
	if (t->is_inner) {
		int32_t i = find_child(t, &at);
		struct meta_rows *child = t->items[i] = own_node(t->items[i]);

		remove_below(child, at);
		if (child->n == 0) {
			meta_rows_put(child);
			array_close((void *)t->items, t->n_items--, i, sizeof(*t->items));
		}
	} else {
		row_put(t->items[at]);
		array_close((void *)t->items, t->n_items--, at, sizeof(*t->items));
	}
	t->is_inner &= t->n_items > 0;
	count_rows(t);
}

void meta_rows_remove(struct meta_rows **table, int32_t at)
{
	ASSERT(at >= 0 && at < meta_rows_n(*table));
	*table = own_node(*table);
	remove_below(*table, at);
}
