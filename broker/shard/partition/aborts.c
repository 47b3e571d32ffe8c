/* aborts.c - markers that take a transaction back, noted and kept. */
#include "broker/shard/partition/aborts.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/base/mark.h"

#define FILES_DAMAGED (-1) /* as aborts_saved: the next save writes all files */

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

/* The table keeps its memory when its rows go. */
bool aborts_may_have_checksums(const struct partition *p)
{
	return p->had_txn_checksums || p->aborted.cap > 0;
}

int64_t aborts_told_to(const struct partition *p)
{
	int64_t to = p->aborts_saved == FILES_DAMAGED ? 0 : INT64_MAX;

	for (int32_t i = aborted_from(&p->aborted, p->aborts_saved); i < p->aborted.n; i++)
		to = i64_min(to, p->aborted.v[i].first_offset);
	return to;
}

/* An outdated checksum verifies nothing either, so its index is rebuilt too. */
static void keep_verified(struct env *env, const struct aborted *a, const char *dir,
			  struct loaded_aborts *loaded)
{
	struct txn_checksums *all = &loaded->verified;
	bool is_reported = loaded->is_damaged;
	int32_t n = 0;

	for (int32_t i = 0; i < all->n; i++) {
		if (txn_checksum_matches(&all->v[i], a->v, a->n)) {
			all->v[n++] = all->v[i];
			continue;
		}
		loaded->is_damaged = true;
		if (!is_reported && !txn_checksum_is_outdated(env, dir, &all->v[i])) {
			is_reported = true;
			log_warn("log",
				 "an index of aborted transactions does not match its checksum: "
				 "the broker rebuilds it from the log",
				 F_Z("dir", dir), F_I64("segment", all->v[i].base));
		}
	}
	all->n = n;
}

static enum err find_lost_segment(struct env *env, const struct aborted *a, const char *dir,
				  const struct plog_names *names, int64_t *base)
{
	struct txn_checksums orphans;
	enum err e = txn_checksums_read_orphans(env, dir, names, &orphans);

	for (int32_t i = 0; i < orphans.n; i++)
		if (!txn_checksum_matches(&orphans.v[i], a->v, a->n))
			*base = i64_min(*base, orphans.v[i].base);
	mem_free(orphans.v);
	return e;
}

/* Behind the snapshot the markers are replayed. */
enum err aborts_load(struct env *env, struct partition *p, const char *dir,
		     const struct plog_names *names, int64_t upto, struct loaded_aborts *loaded)
{
	struct aborted_txn *v;
	int32_t n;
	enum err e = txn_index_read(env, dir, names, &v, &n);

	*loaded = (struct loaded_aborts){ .upto = upto,
					  .last_marker = -1,
					  .lost_segment = INT64_MAX,
					  .is_damaged = e == ERR_CORRUPT };
	aborted_cut(&p->aborted, 0); /* an earlier attempt may have left some */
	for (int32_t i = 0; i < n && v[i].last_offset < upto; i++)
		aborted_add(&p->aborted, &v[i]);
	for (int32_t i = 0; i < n; i++)
		loaded->last_marker = i64_max(loaded->last_marker, v[i].last_offset);
	mem_free(v);
	p->aborts_saved = i64_max(upto, 0);
	p->had_txn_checksums = names->has_txn_checksums;
	if ((e && e != ERR_CORRUPT) || (e = txn_checksums_read(env, dir, names, &loaded->verified)))
		return e;
	keep_verified(env, &p->aborted, dir, loaded);
	return find_lost_segment(env, &p->aborted, dir, names, &loaded->lost_segment);
}

static void add_range(struct aborted *to, const struct aborted *a, int64_t from, int64_t end)
{
	for (int32_t i = aborted_from(a, from); i < a->n && a->v[i].last_offset < end; i++)
		aborted_add(to, &a->v[i]);
}

/* Verified rows stay: they do not depend on batches that may be damaged too. */
static void merge_replayed(struct aborted *known, const struct aborted *replayed,
			   const struct loaded_aborts *loaded)
{
	struct aborted merged = { 0 };
	int64_t from = 0;

	for (int32_t i = 0; i < loaded->verified.n; i++) {
		const struct txn_checksum *c = &loaded->verified.v[i];

		add_range(&merged, replayed, from, c->base);
		add_range(&merged, known, c->base, c->end);
		from = c->end;
	}
	add_range(&merged, replayed, from, loaded->upto);
	add_range(&merged, known, loaded->upto, INT64_MAX);
	aborted_fini(known);
	*known = merged;
}

/* A replay finds no row for a marker whose records are all deleted or compacted away. */
static enum err remove_unused_files(struct env *env, const struct aborted *a,
				    const struct plog *log, const char *dir)
{
	struct plog_names names;
	enum err e = plog_names_read(env, dir, &names);

	for (int32_t i = 0; !e && i < names.n; i++) {
		int64_t base = names.v[i].base;
		int32_t first = aborted_from(a, base);

		if (found_is(&names.v[i], ".txnindex") &&
		    (first == a->n || plog_segment_base(log, a->v[first].last_offset) != base))
			e = txn_index_remove(env, dir, base);
	}
	plog_names_free(&names);
	return e ? e : env->files->sync_dir(env, dir);
}

/* The checksums come last, so that the next start repeats an interrupted attempt. */
static enum err rewrite_files(struct env *env, const struct partition *p, const struct plog *log,
			      const char *dir, int64_t upto)
{
	struct txn_index_row *rows = rows_of(&p->aborted, log, 0, p->aborted.n);
	struct txn_checksums checksums =
		txn_checksums_compute(log, p->aborted.v, p->aborted.n, upto);
	enum err e = txn_index_write(env, dir, rows, p->aborted.n);

	if (!e)
		e = txn_checksums_write(env, dir, &checksums);
	mem_free(checksums.v);
	mem_free(rows);
	return e;
}

/* Compaction and scrubbing wait while a full disk keeps the files from being corrected. */
enum err aborts_restore(struct env *env, struct partition *p, struct plog *log, const char *dir,
			const struct loaded_aborts *loaded)
{
	struct aborted replayed = { 0 };
	enum err e = partition_replay_aborts(p, log, &replayed);

	MARK(aborts_restored_from_markers);
	if (!e)
		merge_replayed(&p->aborted, &replayed, loaded);
	aborted_fini(&replayed);
	if (e || (e = remove_unused_files(env, &p->aborted, log, dir)))
		return e;
	p->had_txn_checksums = true;
	e = rewrite_files(env, p, log, dir, loaded->upto);
	if (e && p->aborted.n > 0)
		p->aborts_saved = FILES_DAMAGED;
	return plog_is_shortage(e) ? ERR_OK : e;
}
