/* segment.c - one .log file, its two indexes, and the names of a segment's files.
 *
 * When index entries are made (segment_note), as in Kafka's LogSegment.append: once more than
 * index.interval.bytes have been appended since the last entry, the batch about to be noted gets an
 * offset entry, and the running maximum of timestamps a time entry if it has grown.
 *
 * The names of one segment never change but by rename to .deleted; the .log file is the truth, the
 * others can be rebuilt from it. */
#include "broker/log/segment.h"
#include "common/base/log.h"
#include <stdckdint.h>
#include <stdio.h>

static enum err open_index(const struct segment_home *, struct segment *, enum index_kind,
			   bool create);
static void take_tails(struct segment *, struct segment_writer *);
static bool add_entry(const struct segment_home *, struct segment *, struct segment_writer *,
		      enum index_kind, const struct index_entry *);
static void add_time(const struct segment_home *, struct segment *, struct segment_writer *);
static enum err finish_index(const struct segment_home *, struct segment *, enum index_kind);
static void forget_index(struct index *);

void segment_path(char out[SEGMENT_PATH_MAX], const struct segment_home *home, int64_t base,
		  const char *suffix)
{
	const char *more = home->has_swap && base == home->swap_base ? ".swap" : home->more;
	int n = snprintf(out, SEGMENT_PATH_MAX, "%s/%020lld%s%s", home->dir, (long long)base,
			 suffix, more ? more : "");

	ASSERT(n > 0 && n < SEGMENT_PATH_MAX);
}

/* Exactly 20 digits: other files in the directory are nobody's business. */
bool segment_name(const char *name, int64_t *base, const char **suffix)
{
	int64_t v = 0;

	for (int i = 0; i < 20; i++) {
		if (name[i] < '0' || name[i] > '9' || ckd_mul(&v, v, 10) ||
		    ckd_add(&v, v, name[i] - '0'))
			return false;
	}
	if (name[20] != '.')
		return false;
	*base = v;
	*suffix = name + 20;
	return true;
}

static const char *index_suffix(enum index_kind kind)
{
	return kind == INDEX_OFFSET ? ".index" : ".timeindex";
}

void segment_init(struct segment *s, int64_t base, int64_t bytes)
{
	*s = (struct segment){
		.base = base,
		.bytes = bytes,
		.max_time_ms = TIME_UNKNOWN,
		.max_time_offset = -1,
		.is_time_checked = bytes == 0,
	};
	index_init(&s->index[INDEX_OFFSET], INDEX_OFFSET, base);
	index_init(&s->index[INDEX_TIME], INDEX_TIME, base);
}

static enum err note_opened(const struct segment_home *home, struct segment *s, enum err e)
{
	s->n_open = home->n_open;
	if (e == ERR_OK && s->n_open)
		++*s->n_open;
	return e;
}

enum err segment_create(const struct segment_home *home, struct segment *s, unsigned flags)
{
	char path[SEGMENT_PATH_MAX];

	ASSERT(s->bytes == 0 && !s->file);
	segment_path(path, home, s->base, ".log");
	s->max_time_ms = TIME_NONE;
	return note_opened(home, s, file_begin(home->env, path, flags, &s->file));
}

enum err segment_open(const struct segment_home *home, struct segment *s)
{
	char path[SEGMENT_PATH_MAX];
	enum err e;

	if (s->file)
		return ERR_OK;
	if (home->loan || home->no_wait)
		return ERR_PENDING;
	segment_path(path, home, s->base, ".log");
	e = note_opened(home, s,
			home->env->files->open(home->env, path, FILE_READ | FILE_WRITE | FILE_KEPT,
					       &s->file));
	s->is_gone = e == ERR_NOT_FOUND;
	return s->is_gone ? ERR_IO : e;
}

/* A missing index is an empty one: reads start at the segment's beginning, until a start rebuilds
 * it. */
enum err segment_open_index(const struct segment_home *home, struct segment *s,
			    enum index_kind kind)
{
	bool is_stale = s->index[kind].broken && !s->index[kind].file;
	enum err e = is_stale ? ERR_NOT_FOUND : open_index(home, s, kind, false);

	if (e == ERR_NOT_FOUND) {
		s->index[kind].n_file = 0;
		e = ERR_OK;
	}
	return e;
}

static enum err open_index(const struct segment_home *home, struct segment *s, enum index_kind kind,
			   bool create)
{
	char path[SEGMENT_PATH_MAX];

	if (s->index[kind].file)
		return ERR_OK;
	if (home->loan || home->no_wait)
		return ERR_PENDING;
	segment_path(path, home, s->base, index_suffix(kind));
	s->index[kind].n_open = home->n_open;
	return index_open(&s->index[kind], home->env, path, create);
}

void segment_close(struct segment *s)
{
	if (s->file && s->n_open)
		--*s->n_open;
	file_put(s->file);
	s->file = NULL;
	index_close(&s->index[INDEX_OFFSET]);
	index_close(&s->index[INDEX_TIME]);
}

enum err segment_unlink(const struct segment_home *home, struct segment *s)
{
	static const char *const suffixes[] = { ".log", ".index", ".timeindex", ".txnindex",
						".snapshot" };
	enum err first = ERR_OK;

	/* The .log goes first: without it the others are leftovers that any start removes. */
	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
		enum err e = segment_unlink_file(home, s->base, suffixes[i]);

		if (i == 0 && e == ERR_NOSPACE)
			return e; /* the segment is as it was */
		segment_close(s);
		first = first ? first : e == ERR_NOSPACE ? ERR_OK : e;
	}
	return first;
}

/* The .log first, since a start looks for it; missing index files are fine.  A full disk that has
 * no space for a new name may still unlink.  ERR_NOSPACE: the segment is as it was. */
enum err segment_rename_deleted(const struct segment_home *home, struct segment *s)
{
	static const char *const suffixes[] = { ".log", ".index", ".timeindex" };
	char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX], deleted[32];
	enum err e = ERR_OK, e2;

	for (size_t i = 0; i < ARRAY_LEN(suffixes) && !e; i++) {
		snprintf(deleted, sizeof(deleted), "%s.deleted", suffixes[i]);
		segment_path(from, home, s->base, suffixes[i]);
		segment_path(to, home, s->base, deleted);
		e = home->env->files->rename(home->env, from, to);
		if (e == ERR_NOSPACE)
			return segment_unlink(home, s);
		if (e == ERR_NOT_FOUND && i > 0)
			e = ERR_OK;
	}
	segment_close(s);
	if (!e)
		e = segment_unlink_file(home, s->base, ".txnindex");
	e2 = segment_unlink_file(home, s->base, ".snapshot");
	e = e ? e : e2;
	return e == ERR_NOSPACE ? ERR_OK : e; /* the next start removes what is left */
}

/* The writer lives in the log, because only one segment grows at a time. */
void segment_attach(struct segment *s, struct segment_writer *w, int64_t interval_bytes)
{
	w->interval_bytes = interval_bytes;
	w->since_entry_bytes = 0;
	w->last_time_ms = TIME_NONE;
	if (w->tails)
		take_tails(s, w);
}

static void take_tails(struct segment *s, struct segment_writer *w)
{
	if (!w->tails)
		w->tails = mem_alloc(INDEX_KINDS * sizeof(*w->tails));
	for (int kind = 0; kind < INDEX_KINDS; kind++) {
		w->tails[kind].n = 0;
		s->index[kind].tail = &w->tails[kind];
	}
}

void segment_detach(struct segment *s)
{
	s->index[INDEX_OFFSET].tail = s->index[INDEX_TIME].tail = NULL;
}

/* A tail that cannot be written is dropped with its index, as in add_entry. */
enum err segment_spill(const struct segment_home *home, struct segment *s, struct segment_writer *w)
{
	for (int kind = 0; kind < INDEX_KINDS && w->tails; kind++) {
		struct index *ix = &s->index[kind];
		enum err e = ERR_OK;

		if (ix->broken || w->tails[kind].n == 0)
			continue;
		if ((e = open_index(home, s, (enum index_kind)kind, true)) == ERR_NOFILES)
			return e;
		ix->broken = e != ERR_OK || index_write_tail(ix) != ERR_OK;
	}
	segment_detach(s);
	mem_free(w->tails);
	w->tails = NULL;
	return ERR_OK;
}

/* Tools look for them beside every log that has records, long before the first entry is written. */
static void show_indexes(const struct segment_home *home, struct segment *s)
{
	for (int kind = 0; kind < INDEX_KINDS; kind++)
		if (!s->index[kind].file &&
		    open_index(home, s, (enum index_kind)kind, true) == ERR_OK)
			index_close(&s->index[kind]);
}

bool segment_is_end_cached(struct file *f, int64_t end)
{
	return end == 0 || !f->ops->is_warm || f->ops->is_warm(f, end - 1, 1);
}

static bool is_index_cached(const struct index *ix)
{
	return ix->file &&
	       segment_is_end_cached(ix->file, (int64_t)ix->n_file * index_entry_bytes(ix->kind));
}

static bool may_overflow_tail(const struct index *ix, const struct segment_writer *w,
			      int32_t n_batches, int64_t bytes)
{
	int64_t room;

	if (!ix->tail || ix->broken)
		return false;
	room = INDEX_TAIL_BYTES / index_entry_bytes(ix->kind) - (int64_t)ix->tail->n;
	return n_batches > room && w->since_entry_bytes + bytes > (room + 1) * w->interval_bytes;
}

bool segment_can_index(const struct segment *s, const struct segment_writer *w, int32_t n_batches,
		       int64_t bytes)
{
	for (const struct index *ix = s->index; ix < s->index + INDEX_KINDS; ix++)
		if (may_overflow_tail(ix, w, n_batches, bytes) && !is_index_cached(ix))
			return false;
	return true;
}

void segment_prepare_indexes(const struct segment_home *home, struct segment *s,
			     const struct segment_writer *w, int32_t n_batches, int64_t bytes)
{
	if (s->bytes == 0)
		show_indexes(home, s);
	for (struct index *ix = s->index; ix < s->index + INDEX_KINDS; ix++) {
		enum err e;

		if (may_overflow_tail(ix, w, n_batches, bytes) &&
		    (e = open_index(home, s, ix->kind, true)) != ERR_NOFILES)
			ix->broken = e != ERR_OK || index_write_tail(ix) != ERR_OK;
	}
}

static void note_time(struct segment *s, const struct batch *batch)
{
	if (batch_newest_ms(batch) > s->max_time_ms) {
		s->max_time_ms = batch->max_timestamp_ms;
		s->max_time_offset = batch_last_offset(batch);
	}
}

/* The entry names the last offset of the batch that begins at `at`, as Kafka's does. */
void segment_note(const struct segment_home *home, struct segment *s, struct segment_writer *w,
		  const struct batch *view, int64_t at)
{
	ASSERT(s->max_time_ms != TIME_UNKNOWN);
	if (at == 0 && !w->must_not_wait)
		show_indexes(home, s);
	note_time(s, view);
	if (w->since_entry_bytes > w->interval_bytes) {
		struct index_entry entry = { batch_last_offset(view), at };

		(void)add_entry(home, s, w, INDEX_OFFSET, &entry);
		add_time(home, s, w);
		w->since_entry_bytes = 0;
	}
	w->since_entry_bytes += view->size;
}

enum err segment_open_indexes(const struct segment_home *home, struct segment *s)
{
	for (int kind = 0; kind < INDEX_KINDS; kind++)
		if (!s->index[kind].broken &&
		    open_index(home, s, (enum index_kind)kind, true) == ERR_NOFILES)
			return ERR_NOFILES;
	return ERR_OK;
}

/* The last time entry says how young the segment's youngest record is: retention asks only that. */
enum err segment_finish(const struct segment_home *home, struct segment *s,
			struct segment_writer *w)
{
	enum err e, e2;

	add_time(home, s, w);
	e = finish_index(home, s, INDEX_OFFSET);
	e2 = finish_index(home, s, INDEX_TIME);
	return e ? e : e2;
}

/* Reads headers only; the .log file is not changed. */
enum err segment_reindex(const struct segment_home *home, struct segment *s, int64_t until,
			 struct segment_writer *w, int64_t *end, int64_t *end_offset)
{
	enum log_walk_state state;
	struct log_walk hop;
	enum err e;

	for (int kind = 0; kind < INDEX_KINDS; kind++) {
		e = open_index(home, s, (enum index_kind)kind, true);
		if (e == ERR_OK)
			e = index_keep(&s->index[kind], 0);
		if (e != ERR_OK && e != ERR_NOSPACE)
			return e;
		if ((s->index[kind].broken = e != ERR_OK))
			forget_index(&s->index[kind]);
	}
	if ((e = segment_open(home, s)) != ERR_OK)
		return e;
	s->max_time_ms = TIME_NONE;
	s->max_time_offset = -1;
	w->since_entry_bytes = 0;
	w->last_time_ms = TIME_NONE;
	log_walk_init(&hop, s->file, 0, until, s->base);
	while ((state = log_walk_next(&hop)) == LOG_WALK_BATCH)
		segment_note(home, s, w, &hop.batch, hop.at);
	*end = hop.at;
	*end_offset = hop.next_offset;
	return state == LOG_WALK_FAILED ? hop.err : ERR_OK;
}

/* On a full disk the segment does without the index, and the next start retries. */
static enum err publish_index(const struct segment_home *draft, const struct segment_home *home,
			      struct index *ix)
{
	char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
	enum err e = ix->broken ? ERR_NOSPACE : ix->file->ops->sync(ix->file);

	segment_path(from, draft, ix->base, index_suffix(ix->kind));
	segment_path(to, home, ix->base, index_suffix(ix->kind));
	if (e == ERR_OK)
		e = home->env->files->rename(home->env, from, to);
	if (e != ERR_NOSPACE)
		return e;
	ix->broken = true;
	forget_index(ix);
	(void)segment_unlink_file(draft, ix->base, index_suffix(ix->kind));
	return ERR_OK;
}

enum err segment_replace_indexes(const struct segment_home *home, struct segment *s,
				 struct segment_writer *w)
{
	struct segment_home draft = *home;
	int64_t end, end_offset;
	enum err e = segment_open(home, s);

	draft.more = ".deleted"; /* a start removes such leftovers */
	if (e == ERR_OK)
		e = segment_reindex(&draft, s, s->bytes, w, &end, &end_offset);
	if (e == ERR_OK)
		e = segment_finish(&draft, s, w);
	for (int kind = 0; kind < INDEX_KINDS && !e; kind++)
		e = publish_index(&draft, home, &s->index[kind]);
	return e;
}

/* An entry must name the last offset of the batch it points
 * to; one that does not (or an index that cannot be read) sends the walk to the start. */
static enum err find_walk_start(const struct segment_home *home, struct segment *s, int64_t offset,
				struct index_entry *from)
{
	struct index_entry entry;
	int32_t at;
	enum err e;

	e = segment_search_index(home, s, INDEX_OFFSET, INDEX_BY_OFFSET, offset, &entry, &at);
	if (e != ERR_OK || at < 0)
		return e == ERR_CORRUPT ? ERR_OK : e;
	if ((e = segment_check_entry(home, s, &entry)) == ERR_OK)
		*from = entry;
	if (e != ERR_CORRUPT)
		return e;
	if (home->is_snapshot)
		return ERR_OK; /* the segment may have been truncated meanwhile */
	log_warn("log", "an index entry is invalid: reading from the start of the segment",
		 F_Z("dir", home->dir), F_I64("segment", s->base), F_I64("offset", entry.offset));
	return ERR_OK;
}

enum err segment_walk_towards(const struct segment_home *home, struct segment *s, int64_t offset,
			      struct log_walk *hop)
{
	struct index_entry from = { s->base, 0 };
	enum err e;

	if ((e = segment_open(home, s)) != ERR_OK ||
	    (e = find_walk_start(home, s, offset, &from)) != ERR_OK)
		return e;
	segment_walk_from(home, s, from.value, hop);
	return ERR_OK;
}

/* From the index to the header, then from header to header: at most
 * index.interval.bytes of them. */
enum err segment_seek(const struct segment_home *home, struct segment *s, int64_t offset,
		      struct log_walk *hop)
{
	enum log_walk_state state;
	enum err e = segment_walk_towards(home, s, offset, hop);

	if (e != ERR_OK)
		return e;
	while ((state = log_walk_next(hop)) == LOG_WALK_BATCH)
		if (batch_last_offset(&hop->batch) >= offset)
			return ERR_OK;
	if (state == LOG_WALK_FAILED)
		return hop->err;
	return state == LOG_WALK_END ? ERR_NOT_FOUND : ERR_CORRUPT;
}

void segment_walk_from(const struct segment_home *home, const struct segment *s, int64_t at,
		       struct log_walk *hop)
{
	log_walk_init(hop, s->file, at, s->bytes, s->base);
	hop->no_wait = home->no_wait;
}

/* The active index's size is known, so a search that ends in its tail needs no file. */
enum err segment_search_index(const struct segment_home *home, struct segment *s,
			      enum index_kind kind, enum index_field by, int64_t key,
			      struct index_entry *out, int32_t *at)
{
	struct index *ix = &s->index[kind];
	enum err e = segment_open_index(home, s, kind);

	if (e && !(home->no_wait && s->base == home->active_base))
		return e;
	ix->no_wait = home->no_wait;
	e = index_floor(ix, by, key, out, at);
	ix->no_wait = false;
	return e;
}

/* Cheap insurance against an index that lies: one read of 61 bytes. */
enum err segment_check_entry(const struct segment_home *home, const struct segment *s,
			     const struct index_entry *entry)
{
	struct log_walk hop;

	if (entry->value < 0 || entry->value >= s->bytes)
		return ERR_CORRUPT;
	segment_walk_from(home, s, entry->value, &hop);
	if (log_walk_next(&hop) == LOG_WALK_BATCH && batch_last_offset(&hop.batch) == entry->offset)
		return ERR_OK;
	return hop.err == ERR_PENDING ? ERR_PENDING : ERR_CORRUPT;
}

bool segment_entry_ok(const struct segment *s, const struct index_entry *entry)
{
	return segment_check_entry(&(struct segment_home){ 0 }, s, entry) == ERR_OK;
}

/* The last time entry; a closed segment's was written by segment_finish. */
enum err segment_max_time(const struct segment_home *home, struct segment *s)
{
	struct index *ix = &s->index[INDEX_TIME];
	struct index_entry last, previous = { .value = INT64_MIN };
	enum err e;

	if (s->max_time_ms != TIME_UNKNOWN)
		return ERR_OK;
	if (home->no_wait)
		return ERR_PENDING;
	if ((e = segment_open_index(home, s, INDEX_TIME)) != ERR_OK)
		return e;
	if (index_count(ix) == 0) {
		if (!s->dirty)
			index_close(ix);
		s->max_time_ms = TIME_NONE;
		return ERR_OK;
	}
	e = index_get(ix, index_count(ix) - 1, &last);
	if (e == ERR_OK && index_count(ix) > 1)
		e = index_get(ix, index_count(ix) - 2, &previous);
	if (!s->dirty)
		index_close(ix); /* retention asks thousands of segments, once each */
	if (e != ERR_OK)
		return e;
	s->max_time_ms = last.value;
	s->max_time_offset = last.offset;
	if (previous.value >= last.value && (e = segment_confirm_max_time(home, s)))
		s->max_time_ms = TIME_UNKNOWN;
	return e;
}

enum log_walk_state segment_raise_max_time(struct segment *s, struct log_walk *hop)
{
	enum log_walk_state state;

	while ((state = log_walk_next(hop)) == LOG_WALK_BATCH)
		note_time(s, &hop->batch);
	return state;
}

/* A damaged entry differs from its batch.  If entries are missing, the last batches are younger. */
enum err segment_confirm_max_time(const struct segment_home *home, struct segment *s)
{
	int64_t indexed_ms = s->max_time_ms;
	bool was_open = s->file != NULL, is_whole;
	struct log_walk hop;
	enum err e;

	if (s->is_time_checked)
		return ERR_OK;
	e = segment_seek(home, s, i64_max(s->max_time_offset, s->base), &hop);
	if (!e && batch_newest_ms(&hop.batch) != indexed_ms)
		e = ERR_CORRUPT;
	if (!e)
		e = segment_walk_towards(home, s, s->base + INT32_MAX, &hop);
	is_whole = !e && segment_raise_max_time(s, &hop) == LOG_WALK_END;
	if (e != ERR_NOFILES && s->file && (e || s->max_time_ms > indexed_ms)) {
		segment_walk_from(home, s, 0, &hop);
		is_whole = segment_raise_max_time(s, &hop) == LOG_WALK_END;
	}
	if (s->max_time_ms > indexed_ms)
		log_warn("log",
			 "a time index is damaged: the segment's age is taken from its batches",
			 F_Z("dir", home->dir), F_I64("segment", s->base));
	if (!was_open && !s->dirty)
		segment_close(s);
	if (e == ERR_NOFILES)
		return e;
	s->is_time_checked = true;
	s->has_unread_times = !is_whole;
	return ERR_OK;
}

static void add_time(const struct segment_home *home, struct segment *s, struct segment_writer *w)
{
	struct index_entry entry = { s->max_time_offset, s->max_time_ms };

	if (s->max_time_ms <= w->last_time_ms)
		return;
	if (add_entry(home, s, w, INDEX_TIME, &entry))
		w->last_time_ms = s->max_time_ms;
}

/* A full tail that cannot be written leaves the index broken, not the log: the index is dropped
 * when the segment is finished, and rebuilt from the log when it is next needed.  Without a
 * descriptor for it the entry is left out: the next one comes soon. */
static bool add_entry(const struct segment_home *home, struct segment *s, struct segment_writer *w,
		      enum index_kind kind, const struct index_entry *entry)
{
	struct index *ix = &s->index[kind];
	enum err e;

	if (ix->broken)
		return true;
	if (!ix->tail)
		take_tails(s, w);
	if (index_tail_full(ix)) {
		if (w->must_not_wait && !is_index_cached(ix))
			return false;
		e = open_index(home, s, kind, true);
		if (e == ERR_NOFILES)
			return false;
		if (e != ERR_OK || index_write_tail(ix) != ERR_OK) {
			ix->broken = true;
			return true;
		}
	}
	index_add(ix, entry);
	return true;
}

/* An index that could not be written is taken away, so that the next start rebuilds it. */
static enum err finish_index(const struct segment_home *home, struct segment *s,
			     enum index_kind kind)
{
	struct index *ix = &s->index[kind];
	enum err e = ERR_OK;

	if (!ix->broken) {
		e = open_index(home, s, kind, true);
		if (e == ERR_OK)
			e = index_write_tail(ix);
		ix->broken = e != ERR_OK;
	}
	if (!ix->broken)
		return ERR_OK;
	forget_index(ix);
	(void)segment_unlink_file(home, s->base, index_suffix(kind));
	return e == ERR_IO ? ERR_IO : ERR_OK;
}

static void forget_index(struct index *ix)
{
	index_close(ix);
	ix->n_file = 0;
	if (ix->tail)
		ix->tail->n = 0;
}

enum err segment_drop_broken(const struct segment_home *home, struct segment *s)
{
	enum err e = ERR_OK;

	for (int kind = 0; kind < INDEX_KINDS && !e; kind++)
		if (s->index[kind].broken && !s->index[kind].file)
			e = segment_unlink_file(home, s->base, index_suffix((enum index_kind)kind));
	return e;
}

enum err segment_unlink_file(const struct segment_home *home, int64_t base, const char *suffix)
{
	char path[SEGMENT_PATH_MAX];
	enum err e;

	segment_path(path, home, base, suffix);
	e = home->env->files->unlink(home->env, path);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}
