/* read.c - where the bytes of a range of offsets lie.
 *
 * Finding the beginning: the ring of recent batches (tail readers, no I/O), the cursors (a
 * sequential reader goes on where it stopped), else the offset index and a hop.
 * Finding the end: the end of the segment when all of it is wanted, else the ring, else the index
 * and a hop over the last few batches only. */
#include "broker/log/holes.h"
#include "broker/log/lookup.h"
#include "broker/log/state.h"

#define VERIFY_BYTES (64 << 10)
#define UNVERIFIED INT64_MIN /* in place of the highest leader epoch */
#define BARE_MAX 1000 /* batches without records that one read passes; each may be a file to open */

/* The first batch of a read. */
struct spot {
	int32_t segment;
	int64_t at, size;
	int64_t base_offset, next_offset;
};
struct limits {
	int64_t bound;   /* no batch that reaches it */
	int64_t at_most; /* position past which nothing is given */
};
struct boundary {
	int64_t at, next_offset;
};

static enum err find_span(struct plog *, int64_t offset, int n_bare, int64_t bound,
			  int64_t max_bytes, bool min_one, struct plog_read *);
static const struct recent_batch *recent(const struct plog *, uint32_t k);
static int64_t recent_size(const struct plog *, uint32_t k);
static enum err find_spot(struct plog *, int64_t offset, struct spot *);
static bool recent_spot(const struct plog *, int64_t offset, struct spot *);
static enum err cursor_spot(struct plog *, int64_t offset, struct spot *);
static void keep_cursor(struct plog *, int64_t offset, int64_t next_offset, int32_t segment,
			int64_t at);
static enum err find_end(struct plog *, const struct spot *, const struct limits *,
			 struct boundary *);
static bool recent_end(const struct plog *, const struct spot *, const struct limits *,
		       struct boundary *);
static enum err hop_from(struct plog *, const struct spot *, const struct limits *,
			 struct boundary *);
static enum err indexed_start(struct plog *, const struct spot *, const struct limits *,
			      int64_t *from);
static int64_t guess_position(const struct plog *, int32_t segment, int64_t offset);

static bool is_in_page_cache(const struct plog_read *span)
{
	return !span->file->ops->is_warm || span->file->ops->is_warm(span->file, span->at, span->n);
}

/* It was appended so recently that it is taken to be cached. */
static bool is_hot(const struct plog *l, const struct plog_read *span, int32_t segment)
{
	int64_t from_end = -span->at, hot_bytes = plog_count_hot(l, span->cached_us);

	for (int32_t i = segment; i < l->n && from_end <= hot_bytes; i++)
		from_end += l->v[i].bytes;
	return from_end <= hot_bytes;
}

static bool is_trusted(const struct plog *l, const struct plog_read *span, int32_t segment)
{
	return !l->home.is_snapshot && (span->first_offset >= l->check.trusted_from ||
					(l->home.no_wait && is_hot(l, span, segment)));
}

/* A shard would wait for a bad sector at each attempt to send it.  It counts as damage, which the
 * scrubber repairs. */
static enum err load_span(const struct plog_read *span)
{
	struct log_walk walk = { .file = span->file };
	enum err e = ERR_OK;
	uint8_t *chunk;

	span->file->ops->warm(span->file, span->at, span->n);
	if (is_in_page_cache(span))
		return ERR_OK;
	chunk = mem_alloc(VERIFY_BYTES);
	for (int64_t done = 0; done < span->n && !e; done += VERIFY_BYTES)
		e = log_walk_read(&walk, chunk, (size_t)i64_min(VERIFY_BYTES, span->n - done),
				  span->at + done);
	mem_free(chunk);
	return e ? ERR_CORRUPT : ERR_OK;
}

static void note_read(struct plog *l, int64_t offset, int32_t segment, const struct plog_read *span)
{
	plog_note_reader(l, offset, segment, span);
	keep_cursor(l, offset, span->next_offset, segment, span->at + span->n);
}

static enum err check_span(struct plog *l, struct log_lookup *q, int32_t segment)
{
	struct known_epochs epochs = { (int32_t)q->key[2], (const void *)q->data.at,
				       (int32_t)(q->data.n / sizeof(*epochs.v)) };

	if (q->key[2] != UNVERIFIED)
		return plog_verify_span(l, segment, q->in.bound, &epochs, &q->out.span);
	return q->key[1] & PLOG_READ_ORDERED ? plog_check_order(l, segment, &q->out.span) : ERR_OK;
}

/* The key is the offset, the flags except PLOG_READ_MIN_ONE, and the highest leader epoch. */
static enum err run_read(struct plog *l, struct log_lookup *q)
{
	struct plog_read *span = &q->out.span;
	int64_t offset = q->key[0], flags = q->key[1];
	enum err e = find_span(l, offset, flags & PLOG_READ_RECORDS ? BARE_MAX : 0, q->in.bound,
			       q->in.max_bytes, q->in.min_one, span);
	int32_t segment;

	q->bytes = e == ERR_PENDING
			   ? i64_min(q->in.max_bytes, plog_bytes_between(l, offset, q->in.bound))
			   : span->n;
	if (e == ERR_PENDING)
		plog_distrust_segment(l, plog_segment_of(l, offset));
	if (e || span->n == 0)
		return e;
	segment = plog_segment_of(l, span->first_offset);
	if (l->home.is_snapshot)
		e = load_span(span);
	if (l->home.is_snapshot || l->home.no_wait)
		span->cached_us = env_mono_us(l->home.env);
	if (l->home.no_wait && !is_hot(l, span, segment) && !is_in_page_cache(span)) {
		plog_distrust_segment(l, segment);
		e = ERR_PENDING;
	}
	if (!e && !is_trusted(l, span, segment))
		e = check_span(l, q, segment);
	if (e || l->home.is_snapshot) {
		file_put(span->file);
		span->file = NULL;
	} else {
		note_read(l, offset, segment, span);
	}
	return e;
}

static bool accept_read(struct plog *l, struct log_lookup *q, const struct log_lookup *done)
{
	struct plog_read *span = &q->out.span;
	int32_t segment = plog_segment_of(l, span->first_offset);
	bool is_one_batch = span->n > done->in.max_bytes;

	if (span->n == 0)
		return q->in.bound <= done->in.bound && q->in.max_bytes <= done->in.max_bytes &&
		       q->in.min_one == done->in.min_one;
	if (span->next_offset > q->in.bound || !l->v[segment].file ||
	    (span->n > q->in.max_bytes && !(q->in.min_one && is_one_batch)))
		return false;
	span->file = file_get(l->v[segment].file);
	span->cold = true;
	if (q->key[2] != UNVERIFIED)
		plog_note_verified(l, segment, span);
	note_read(l, q->key[0], segment, span);
	return true;
}

static enum err read_span(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes,
			  unsigned flags, const struct known_epochs *epochs, struct plog_read *out)
{
	struct log_lookup q = {
		.run = run_read,
		.accept = accept_read,
		.key = { offset, flags & ~(unsigned)PLOG_READ_MIN_ONE, UNVERIFIED },
		.in = { .bound = i64_min(bound, l->end),
			.max_bytes = max_bytes,
			.min_one = flags & PLOG_READ_MIN_ONE },
	};
	enum err e;

	if (epochs) {
		q.key[2] = epochs->max;
		q.data = (struct str){ (const char *)epochs->v,
				       (size_t)epochs->n * sizeof(*epochs->v) };
	}
	e = plog_look_up(l, &q);
	*out = e ? (struct plog_read){ .first_offset = offset, .next_offset = offset } : q.out.span;
	return e;
}

enum err plog_read_verified(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes,
			    unsigned flags, const struct known_epochs *epochs,
			    struct plog_read *out)
{
	return read_span(l, offset, bound, max_bytes, flags, epochs, out);
}

enum err plog_read_with(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes,
			unsigned flags, struct plog_read *out)
{
	return read_span(l, offset, bound, max_bytes, flags, NULL, out);
}

enum err plog_read(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes, bool min_one,
		   struct plog_read *out)
{
	return plog_read_with(l, offset, bound, max_bytes, min_one ? PLOG_READ_MIN_ONE : 0, out);
}

enum err plog_locate(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes,
		     struct plog_read *out)
{
	return find_span(l, offset, 0, bound, max_bytes, true, out);
}

static enum err run_find_span(struct plog *l, struct log_lookup *q)
{
	enum err e = plog_locate(l, q->key[0], q->in.bound, q->in.max_bytes, &q->out.span);

	if (l->home.is_snapshot) {
		file_put(q->out.span.file);
		q->out.span.file = NULL;
	}
	return e;
}

enum err plog_find_span(struct plog *l, int64_t offset, int64_t bound, int64_t max_bytes,
			struct plog_read *out)
{
	struct log_lookup q = { .run = run_find_span,
				.accept = accept_read,
				.key = { offset },
				.in = { .bound = bound, .max_bytes = max_bytes, .min_one = true } };
	enum err e = plog_look_up(l, &q);

	*out = e ? (struct plog_read){ 0 } : q.out.span;
	return e;
}

/* A header of size 0 stands for none. */
static enum err run_read_header(struct plog *l, struct log_lookup *q)
{
	struct plog_read span;
	struct log_walk walk;
	enum err e = plog_locate(l, q->key[0], q->in.bound, 1, &span);

	if (e || span.n == 0)
		return e;
	plog_walk_span(l, &span, &walk);
	if (log_walk_next(&walk) == LOG_WALK_BATCH)
		q->out.header = walk.batch;
	else
		e = walk.err ? walk.err : ERR_CORRUPT;
	q->out.header.at = NULL;
	file_put(span.file);
	return e;
}

static bool accept_header(struct plog *l, struct log_lookup *q, const struct log_lookup *done)
{
	return q->out.header.size > 0 || done->in.bound == l->end;
}

enum err plog_read_header(struct plog *l, int64_t offset, struct batch *out)
{
	struct log_lookup q = { .run = run_read_header,
				.accept = accept_header,
				.key = { offset },
				.in.bound = l->end };
	enum err e = plog_look_up(l, &q);

	if (e || q.out.header.size == 0)
		return e ? e : ERR_NOT_FOUND;
	*out = q.out.header;
	return ERR_OK;
}

/* The last one below the bound is not passed: the reader needs it to get there.  An error behind
 * one is left for the next read, at the offset where it is. */
static enum err pass_bare(struct plog *l, int n, int64_t bound, struct spot *spot)
{
	enum err e = ERR_OK;
	struct spot next;

	while (n-- > 0 && spot->size == BATCH_HEADER_BYTES && spot->next_offset < bound &&
	       (e = find_spot(l, spot->next_offset, &next)) == ERR_OK && next.next_offset <= bound)
		*spot = next;
	return e == ERR_PENDING ? e : ERR_OK;
}

/* No record byte is touched: the answer is a file and a range, which the connection sends. */
static enum err find_span(struct plog *l, int64_t offset, int n_bare, int64_t bound,
			  int64_t max_bytes, bool min_one, struct plog_read *out)
{
	struct limits limits = { i64_min(bound, l->end), 0 };
	struct boundary end;
	struct spot spot;
	enum err e;

	*out = (struct plog_read){ .first_offset = offset, .next_offset = offset };
	if (l->failed)
		return ERR_IO;
	if (offset < l->start || offset > l->end)
		return ERR_NOT_FOUND;
	if (offset >= limits.bound)
		return ERR_OK;
	if ((e = find_spot(l, offset, &spot)) != ERR_OK)
		return e == ERR_NOT_FOUND ? ERR_OK : plog_fail(l, e);
	if ((e = pass_bare(l, n_bare, limits.bound, &spot)) || (e = plog_use(l, spot.segment)))
		return plog_fail(l, e);
	if (spot.next_offset > limits.bound || (spot.size > max_bytes && !min_one))
		return ERR_OK;
	limits.at_most = spot.at + i64_min(i64_max(max_bytes, spot.size), INT32_MAX);
	if ((e = find_end(l, &spot, &limits, &end)) != ERR_OK)
		return plog_fail(l, e);
	ASSERT(end.at >= spot.at + spot.size && end.at <= l->v[spot.segment].bytes);
	*out = (struct plog_read){
		.file = file_get(l->v[spot.segment].file),
		.at = spot.at,
		.n = end.at - spot.at,
		.first_offset = spot.base_offset,
		.next_offset = end.next_offset,
	};
	return ERR_OK;
}

int64_t plog_bytes_between(const struct plog *l, int64_t from, int64_t to)
{
	int32_t first, last;
	int64_t bytes;

	from = i64_max(from, l->start);
	to = i64_min(to, l->end);
	if (from >= to)
		return 0;
	first = plog_segment_of(l, from);
	last = plog_segment_of(l, to);
	bytes = guess_position(l, last, to) - guess_position(l, first, from);
	for (int32_t i = first; i < last; i++)
		bytes += l->v[i].bytes;
	return i64_max(bytes, 1);
}

/* The batches of segment i end at `end`, below the offset that is read.  ERR_NOT_FOUND: compaction
 * may have left that gap.  Otherwise the file has lost its end, which no reader may skip. */
static enum err judge_segment_end(const struct plog *l, int32_t i, int64_t end)
{
	bool may_follow;
	enum err e;

	if (i == l->n - 1)
		return ERR_NOT_FOUND;
	if (l->home.no_wait && plog_has_holes(l))
		return ERR_PENDING;
	e = plog_may_follow(l, end, l->v[i + 1].base, &may_follow);
	return e ? e : may_follow ? ERR_NOT_FOUND : ERR_CORRUPT;
}

/* No CRC covers a base offset.  A reader would skip records, or wait for a batch beyond the end. */
static bool is_misplaced(const struct plog *l, int64_t offset, const struct spot *spot)
{
	return spot->next_offset <= offset ||
	       spot->next_offset > plog_segment_end(l, spot->segment) ||
	       (spot->base_offset > i64_max(offset, l->v[spot->segment].base) &&
		!plog_has_holes(l));
}

static enum err find_spot(struct plog *l, int64_t offset, struct spot *spot)
{
	enum err e = recent_spot(l, offset, spot) ? ERR_OK : cursor_spot(l, offset, spot);

	for (int32_t i = plog_segment_of(l, offset); i < l->n && e == ERR_NOT_FOUND; i++) {
		struct log_walk hop;

		if ((e = plog_use(l, i)))
			return e;
		e = segment_seek(&l->home, &l->v[i], offset, &hop);
		if (e == ERR_OK)
			*spot = (struct spot){ i, hop.at, hop.batch.size, hop.batch.base_offset,
					       hop.next_offset };
		else if (e == ERR_NOT_FOUND)
			e = judge_segment_end(l, i, hop.next_offset);
	}
	return !e && is_misplaced(l, offset, spot) ? ERR_CORRUPT : e;
}

/* Newest first: tail readers want the last batch or the one before. */
static bool recent_spot(const struct plog *l, int64_t offset, struct spot *spot)
{
	uint32_t k = l->n_recent;

	if (k == 0 || offset < recent(l, 0)->base_offset || offset >= l->end)
		return false;
	while (k > 0 && recent(l, k - 1)->next_offset > offset)
		k--;
	*spot = (struct spot){ l->n - 1, recent(l, k)->at, recent_size(l, k),
			       recent(l, k)->base_offset, recent(l, k)->next_offset };
	return true;
}

/* A cursor names the offset where some reader's last range ended; nearly always
 * it continues there. */
static enum err cursor_spot(struct plog *l, int64_t offset, struct spot *spot)
{
	for (int i = 0; i < CURSORS_MAX; i++) {
		const struct read_cursor *c = &l->cursors[i];
		struct log_walk hop;
		int32_t k;

		if (c->offset != offset)
			continue;
		k = plog_segment_of(l, offset);
		if (l->v[k].base != c->segment_base || plog_use(l, k) != ERR_OK)
			return ERR_NOT_FOUND;
		segment_walk_from(&l->home, &l->v[k], c->at, &hop);
		if (log_walk_next(&hop) != LOG_WALK_BATCH)
			return hop.err == ERR_PENDING ? ERR_PENDING : ERR_NOT_FOUND;
		*spot = (struct spot){ k, hop.at, hop.batch.size, hop.batch.base_offset,
				       hop.next_offset };
		return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

/* Moves the reader's cursor on, or takes the one least recently made. */
static void keep_cursor(struct plog *l, int64_t offset, int64_t next_offset, int32_t segment,
			int64_t at)
{
	struct read_cursor *c = NULL;

	for (int i = 0; i < CURSORS_MAX && !c; i++)
		if (l->cursors[i].offset == offset)
			c = &l->cursors[i];
	if (!c)
		c = &l->cursors[l->next_cursor++ % CURSORS_MAX];
	*c = (struct read_cursor){ next_offset, l->v[segment].base, at };
}

/* Cheapest first: the segment's own end, the ring, an index entry and a few hops. */
static enum err find_end(struct plog *l, const struct spot *spot, const struct limits *limits,
			 struct boundary *end)
{
	const struct segment *s = &l->v[spot->segment];
	int64_t segment_end = plog_segment_end(l, spot->segment);

	if (limits->at_most >= s->bytes && limits->bound >= segment_end) {
		*end = (struct boundary){ s->bytes, segment_end };
		return ERR_OK;
	}
	if (recent_end(l, spot, limits, end))
		return ERR_OK;
	return hop_from(l, spot, limits, end);
}

/* The last batch of the ring that is within both limits. */
static bool recent_end(const struct plog *l, const struct spot *spot, const struct limits *limits,
		       struct boundary *end)
{
	uint32_t k = l->n_recent;

	if (spot->segment != l->n - 1)
		return false;
	for (; k > 0 && recent(l, k - 1)->at >= spot->at; k--) {
		const struct recent_batch *b = recent(l, k - 1);
		int64_t batch_end = b->at + recent_size(l, k - 1);

		if (batch_end <= limits->at_most && b->next_offset <= limits->bound) {
			*end = (struct boundary){ batch_end, b->next_offset };
			return true;
		}
	}
	return false;
}

/* From the last index entry that is surely within the limits; the first batch always is. */
static enum err hop_from(struct plog *l, const struct spot *spot, const struct limits *limits,
			 struct boundary *end)
{
	struct segment *s = &l->v[spot->segment];
	struct log_walk hop;
	int64_t from;
	enum err e;

	*end = (struct boundary){ spot->at + spot->size, spot->next_offset };
	if ((e = indexed_start(l, spot, limits, &from)) != ERR_OK)
		return e;
	segment_walk_from(&l->home, s, i64_max(from, end->at), &hop);
	while (log_walk_next(&hop) == LOG_WALK_BATCH) {
		*end = (struct boundary){ hop.at, i64_min(hop.batch.base_offset, limits->bound) };
		if (hop.next > limits->at_most || hop.next_offset > limits->bound)
			break;
		*end = (struct boundary){ hop.next, hop.next_offset };
	}
	return hop.err;
}

/* A position from the index that begins a batch at or before the end to be found, or 0.  Only the
 * limits that lie within the segment are looked up. */
static enum err indexed_start(struct plog *l, const struct spot *spot, const struct limits *limits,
			      int64_t *from)
{
	struct segment *s = &l->v[spot->segment];
	struct index_entry first = { -1, INT64_MAX }, entry;
	bool by_offset = limits->bound < plog_segment_end(l, spot->segment);
	int32_t at = 0;
	enum err e = ERR_OK;

	*from = 0;
	if (limits->at_most < s->bytes)
		e = segment_search_index(&l->home, s, INDEX_OFFSET, INDEX_BY_VALUE,
					 limits->at_most - 1, &first, &at);
	if (e == ERR_OK && at >= 0 && by_offset) {
		e = segment_search_index(&l->home, s, INDEX_OFFSET, INDEX_BY_OFFSET,
					 limits->bound - 1, &entry, &at);
		if (e == ERR_OK && at >= 0 && entry.value < first.value)
			first = entry;
	}
	if (e == ERR_OK && at >= 0 && (e = segment_check_entry(&l->home, s, &first)) == ERR_OK)
		*from = first.value;
	return e == ERR_CORRUPT ? ERR_OK : e;
}

/* Exact near the end, in proportion elsewhere: no I/O. */
static int64_t guess_position(const struct plog *l, int32_t segment, int64_t offset)
{
	const struct segment *s = &l->v[segment];
	int64_t end = plog_segment_end(l, segment);
	struct spot spot;

	if (offset >= end)
		return s->bytes;
	if (segment == l->n - 1 && recent_spot(l, offset, &spot))
		return spot.at;
	return (int64_t)((double)s->bytes * (double)i64_max(0, offset - s->base) /
			 (double)(end - s->base));
}

static const struct recent_batch *recent(const struct plog *l, uint32_t k)
{
	return &l->recent[(l->recent_head + k) % RECENT_MAX];
}

static int64_t recent_size(const struct plog *l, uint32_t k)
{
	int64_t end = k + 1 < l->n_recent ? recent(l, k + 1)->at : l->v[l->n - 1].bytes;

	return end - recent(l, k)->at;
}
