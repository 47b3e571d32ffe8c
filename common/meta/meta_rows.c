#include "common/meta/meta_rows.h"

#include <stdatomic.h>

#include "common/meta/image_priv.h"

static void row_put(struct meta_row *r)
{
	if (atomic_fetch_sub_explicit(&r->refs, 1, memory_order_acq_rel) == 1)
		mem_free(r);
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
	int32_t i = 0;

	while (i < t->n_items - 1 && t->ends[i] <= *at)
		i++;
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
			atomic_fetch_add_explicit(&((struct meta_row *)item)->refs, 1,
						  memory_order_relaxed);
	}
	count_rows(t);
	meta_rows_put(shared);
	return t;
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
