/* meta_rows.h - a table of many small rows that versions of an image share.
 *
 * The table is a B-tree that finds rows by their position.  A change copies only the shared nodes
 * on the way to its row, so other versions never see it.  NULL is an empty table.  A row begins
 * with a struct meta_row, and may be in several tables; the caller keeps the rows sorted. */
#pragma once
#include "common/base/base.h"

#define META_ROWS_FANOUT 32

struct meta_row {
	_Atomic uint32_t refs;            /* one for each node that has it */
	void (*clear)(struct meta_row *); /* frees what the row points to; may be NULL */
};
struct meta_rows { /* a node; the root stands for the table */
	_Atomic uint32_t refs;
	int32_t n; /* rows below it */
	int32_t n_items;
	bool is_inner;
	void *items[META_ROWS_FANOUT];  /* nodes if it is an inner one, else rows */
	int32_t ends[META_ROWS_FANOUT]; /* inner: rows below the items up to and including each */
};
struct meta_rows *meta_rows_get(struct meta_rows *);
void meta_rows_put(struct meta_rows *);
/* Zeroed, with one reference, which meta_rows_insert takes over. */
void *meta_row_new(size_t n);
struct meta_row *meta_row_get(struct meta_row *);
void meta_rows_insert(struct meta_rows **, int32_t at, struct meta_row *);
void meta_rows_remove(struct meta_rows **, int32_t at);
void meta_rows_replace(struct meta_rows **, int32_t at, struct meta_row *);
const void *meta_rows_at(const struct meta_rows *, int32_t at);
/* Returns the row that compares equal to the key, or NULL.  *at: where it is or would be. */
const void *meta_rows_find(const struct meta_rows *,
			   int (*compare)(const void *row, const void *key), const void *key,
			   int32_t *at);
/* Copies the shared nodes on the way to a row.  Its reference count then tells whether another
 * version has it; if none has, it may be changed in place. */
struct meta_row *meta_rows_unshare(struct meta_rows **, int32_t at);
/* How many rows from these positions on are known to be the same in both tables, without a look at
 * each.  0: the first ones differ, or a table ends there. */
int32_t meta_rows_count_shared(const struct meta_rows *a, int32_t at_a, const struct meta_rows *b,
			       int32_t at_b);
static inline int32_t meta_rows_n(const struct meta_rows *t) { return t ? t->n : 0; }
