/* aborts.c - markers that take a transaction back, noted and kept. */
#include "broker/shard/partition/aborts.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

static struct txn_index_row *rows_of(const struct aborted *, const struct plog *, int32_t from,
				     int32_t to);

/* From the first transaction on that is still open nothing is decided. */
void aborts_note(struct aborted *aborted, const struct producers *producers,
		 const struct producer_append *a)
{
	const struct producer_entry *e = a->is_abort ? producers_find(producers, a->id) : NULL;
	const struct unstable *u = &producers->unstable;
	int64_t stable = a->last_offset + 1;

	if (!e || e->txn_first_offset < 0)
		return;
	for (int32_t i = 0; i < u->n && stable > a->last_offset; i++)
		if (u->v[i].marker < 0 && u->v[i].first != e->txn_first_offset)
			stable = u->v[i].first;
	aborted_add(aborted, &(struct aborted_txn){ .producer_id = a->id,
						    .first_offset = e->txn_first_offset,
						    .last_offset = a->last_offset,
						    .last_stable = stable });
}

void aborts_cut(struct partition *p, int64_t end)
{
	aborted_cut(&p->aborted, end);
	p->aborts_saved = i64_min(p->aborts_saved, end);
}

/* Records below the log start return if its checkpoint is lost, so their rows must be written. */
void aborts_drop_deleted(struct partition *p)
{
	aborted_raise_start(&p->aborted, plog_segment_base(p->log, 0));
}

struct txn_index_row *aborts_unsaved(const struct partition *p, int64_t upto, int32_t *n)
{
	int32_t from = aborted_from(&p->aborted, p->aborts_saved);
	int32_t to = aborted_from(&p->aborted, upto);

	*n = 0;
	if (from >= to)
		return NULL;
	from = aborted_from(&p->aborted, plog_segment_base(p->log, p->aborted.v[from].last_offset));
	*n = to - from;
	return rows_of(&p->aborted, p->log, from, to);
}

struct txn_index_row *aborts_all(const struct partition *p, const struct plog *copy, int32_t *n)
{
	*n = p->aborted.n;
	return rows_of(&p->aborted, copy, 0, p->aborted.n);
}

static struct txn_index_row *rows_of(const struct aborted *a, const struct plog *log, int32_t from,
				     int32_t to)
{
	struct txn_index_row *v = mem_alloc((size_t)(to - from) * sizeof(*v) + 1);

	for (int32_t i = from; i < to; i++)
		v[i - from] = (struct txn_index_row){
			.segment = plog_segment_base(log, a->v[i].last_offset), .txn = a->v[i]
		};
	return v;
}

void aborts_saved(struct partition *p, int64_t upto)
{
	p->aborts_saved = i64_max(p->aborts_saved, upto);
}

int64_t aborts_told_to(const struct partition *p)
{
	int64_t to = INT64_MAX;

	for (int32_t i = aborted_from(&p->aborted, p->aborts_saved); i < p->aborted.n; i++)
		to = i64_min(to, p->aborted.v[i].first_offset);
	return to;
}

/* Behind the snapshot the markers are replayed. */
enum err aborts_load(struct env *env, struct partition *p, const char *dir,
		     const struct plog_names *names, int64_t upto, int64_t *last_marker)
{
	struct aborted_txn *v;
	int32_t n;
	enum err e = txn_index_read(env, dir, names, &v, &n);

	for (int32_t i = 0; i < n && v[i].last_offset < upto; i++)
		aborted_add(&p->aborted, &v[i]);
	*last_marker = -1;
	for (int32_t i = 0; i < n; i++)
		*last_marker = i64_max(*last_marker, v[i].last_offset);
	mem_free(v);
	p->aborts_saved = i64_max(upto, 0);
	return e;
}
