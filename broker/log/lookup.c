/* lookup.c - see lookup.h.
 *
 * A job opens files by name while the log goes on changing.  So a snapshot stamps the segments; a
 * segment that replaces another has no stamp, even with the same base and size.  Appends and rolls
 * leave a snapshot valid, so a busy log cannot starve a slow read. */
#include "broker/log/lookup.h"

#include "broker/log/holes.h"
#include "broker/log/state.h"

struct segment_id {
	int64_t base;
	uint32_t stamp;
};

struct log_snapshot {
	struct plog *copy;       /* until the merge */
	struct segment_id *used; /* from then on: the segments that the job has read */
	int32_t n_used;
	uint32_t generation;
	int64_t start;
	bool is_outdated;
	int64_t missing_base; /* of a segment whose file is gone; -1: none */
	enum err err;
};

enum err plog_look_up(struct plog *l, struct log_lookup *q)
{
	const struct log_loader *loader = plog_get_loader(l);
	enum err e;

	if (!loader || l->home.no_wait)
		return q->run(l, q);
	l->home.no_wait = true;
	l->home.active_base = plog_active(l)->base;
	e = q->run(l, q);
	l->home.no_wait = false;
	return loader->complete(l->owner, q, e);
}

void plog_set_blocking(struct plog *l, bool is_blocking)
{
	l->home.is_blocking = is_blocking;
}

void plog_walk_span(const struct plog *l, const struct plog_read *span, struct log_walk *walk)
{
	log_walk_init(walk, span->file, span->at, span->at + span->n, span->first_offset);
	walk->no_wait = l->home.no_wait;
}

/* ---- taking a snapshot ----------------------------------------------------------------------- */

static void copy_index(struct index *to, const struct index *from)
{
	to->file = from->file ? file_get(from->file) : NULL;
	to->n_file = from->n_file;
	to->hint = from->hint;
	to->broken = from->broken;
	if (!from->tail)
		return;
	to->tail = mem_alloc(sizeof(*to->tail));
	*to->tail = *from->tail;
}

static void copy_segment(struct plog *to, const struct segment *from)
{
	struct segment *s = plog_push_segment(to, from->base, from->bytes);

	s->stamp = from->stamp;
	s->max_time_ms = from->max_time_ms;
	s->max_time_offset = from->max_time_offset;
	s->file = from->file ? file_get(from->file) : NULL;
	for (int kind = 0; kind < INDEX_KINDS; kind++)
		copy_index(&s->index[kind], &from->index[kind]);
}

struct log_snapshot *log_snapshot_take(struct plog *l, uint32_t stamp)
{
	size_t dir_bytes = strlen(l->dir) + 1;
	struct log_snapshot *s = mem_alloc(sizeof(*s));
	struct plog *copy = mem_alloc(sizeof(*copy) + dir_bytes);

	ASSERT(stamp != 0 && !l->home.loan);
	memcpy(copy->dir, l->dir, dir_bytes);
	memcpy(copy->cursors, l->cursors, sizeof(l->cursors));
	copy->home = (struct segment_home){ .env = l->home.env,
					    .dir = copy->dir,
					    .has_swap = l->home.has_swap,
					    .swap_base = l->home.swap_base,
					    .is_snapshot = true };
	copy->start = l->start;
	copy->end = l->end;
	copy->has_holes = plog_has_holes(l);
	for (int32_t i = 0; i < l->n; i++) {
		if (l->v[i].stamp == 0)
			l->v[i].stamp = stamp;
		copy_segment(copy, &l->v[i]);
	}
	*s = (struct log_snapshot){
		.copy = copy, .generation = l->generation, .start = l->start, .missing_base = -1
	};
	return s;
}

enum err log_snapshot_run(struct log_snapshot *s, struct log_lookup *q)
{
	s->err = q->run(s->copy, q);
	return s->err;
}

/* ---- after the job --------------------------------------------------------------------------- */

static struct segment *find_segment(struct plog *l, struct segment_id id)
{
	struct segment *s = &l->v[plog_segment_of(l, id.base)];

	return s->base == id.base && s->stamp == id.stamp ? s : NULL;
}

/* The active segment's index may have grown since the job opened it, and the log knows its size. */
static void adopt_index(struct plog *l, struct index *to, const struct index *from, bool was_active)
{
	if (to->file || to->broken || !from->file)
		return;
	to->file = file_get(from->file);
	to->n_open = l->home.n_open;
	++*to->n_open;
	if (!was_active)
		to->n_file = from->n_file;
}

/* A view with buffered appends is not adopted: the log could not write through it. */
static void adopt_files(struct plog *l, struct segment *to, const struct segment *from,
			bool was_active)
{
	if (!to->file && from->file && from->file->buffered_from == 0) {
		plog_close_oldest(l);
		to->file = file_get(from->file);
		to->n_open = l->home.n_open;
		++*to->n_open;
	}
	to->used = ++l->clock;
	for (int kind = 0; kind < INDEX_KINDS && to->file; kind++)
		adopt_index(l, &to->index[kind], &from->index[kind], was_active);
}

static void merge_segment(struct log_snapshot *s, struct plog *l, const struct segment *from)
{
	struct segment_id id = { from->base, from->stamp };
	struct segment *to = find_segment(l, id);

	if (to && to->max_time_ms == TIME_UNKNOWN) {
		to->max_time_ms = from->max_time_ms;
		to->max_time_offset = from->max_time_offset;
	}
	if (from->used == 0)
		return;
	s->used = mem_grow(s->used, (size_t)(s->n_used + 1) * sizeof(*s->used));
	s->used[s->n_used++] = id;
	if (from->is_gone)
		s->missing_base = from->base;
	if (to)
		adopt_files(l, to, from, from == plog_active(s->copy));
}

static void free_copy(struct plog *copy)
{
	for (int32_t i = 0; i < copy->n; i++) {
		segment_close(&copy->v[i]);
		for (int kind = 0; kind < INDEX_KINDS; kind++)
			mem_free(copy->v[i].index[kind].tail);
	}
	mem_free(copy->v);
	mem_free(copy);
}

static bool has_same_names(const struct segment_home *now, const struct segment_home *then)
{
	return !then->has_swap || (now->has_swap && now->swap_base == then->swap_base);
}

void log_snapshot_merge(struct log_snapshot *s, struct plog *l)
{
	s->is_outdated = !l || l->failed || l->generation != s->generation ||
			 !has_same_names(&l->home, &s->copy->home);
	if (l && !s->is_outdated) {
		for (int32_t i = 0; i < s->copy->n; i++)
			merge_segment(s, l, &s->copy->v[i]);
		open_files_use(&l->files);
		s->is_outdated = s->err == ERR_NOFILES && open_files_reclaim(l->files.home);
	}
	free_copy(s->copy);
	s->copy = NULL;
}

enum err log_snapshot_use(const struct log_snapshot *s, struct plog *l, struct log_lookup *q,
			  const struct log_lookup *done)
{
	if (s->is_outdated || l->generation != s->generation || (s->err && l->start != s->start))
		return ERR_PENDING;
	for (int32_t i = 0; i < s->n_used; i++)
		if (!find_segment(l, s->used[i]))
			return ERR_PENDING;
	if (s->missing_base >= 0)
		l->v[plog_segment_of(l, s->missing_base)].is_gone = true;
	if (s->err)
		return plog_fail(l, s->err);
	q->out = done->out;
	return !q->accept || q->accept(l, q, done) ? ERR_OK : ERR_PENDING;
}

void log_snapshot_free(struct log_snapshot *s)
{
	if (!s)
		return;
	ASSERT(!s->copy);
	mem_free(s->used);
	mem_free(s);
}
