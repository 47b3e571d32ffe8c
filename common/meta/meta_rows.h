/* meta_rows.h - a table of many small rows that versions of an image share.
 *
 * The table is a B-tree that finds rows by their position.  A change copies only the shared nodes
 * on the way to its row, so other versions never see it.  NULL is an empty table.  A row is one
 * piece of memory that begins with its reference count; the caller keeps the rows sorted. */
#pragma once
#include "common/base/base.h"

#define META_ROWS_FANOUT 32

struct meta_row {
	_Atomic uint32_t refs;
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
void meta_rows_insert(struct meta_rows **, int32_t at, struct meta_row *);
void meta_rows_remove(struct meta_rows **, int32_t at);
const void *meta_rows_at(const struct meta_rows *, int32_t at);
static inline int32_t meta_rows_n(const struct meta_rows *t) { return t ? t->n : 0; }
