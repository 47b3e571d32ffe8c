/* scan.c - after an unclean stop: check every batch that was not known to be on the device.
 *
 *   plog_scan -> scan_from, each segment: find_start -> resume_writer -> scan_segment
 *     -> finish_segment, or at the first bad batch salvage_tail
 *
 * Checked are length, magic, CRC, offsets without gap (ascending in compacted logs), and leader
 * epochs, which never go back.  The indexes are made good on the way, and what was checked is
 * synced at once, so that the next start need not do it again.  One window of 256 KiB is all the
 * memory. */
#include "broker/log/holes.h"
#include "broker/log/scan.h"
#include "common/base/crc32c.h"
#include "common/base/log.h"
#include "common/base/mark.h"

#define CRC_FROM 21

/* See plog_rewrite. */
static enum err defer_if_full(struct scan *sc, enum err e)
{
	sc->l->owes_rewrite |= e == ERR_NOSPACE;
	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* What was checked is synced at once, so that the recovery point may pass it. */
static enum err finish_segment(struct scan *sc, struct segment *s)
{
	enum err e = segment_finish(&sc->l->home, s, &sc->l->writer);

	if (e == ERR_OK)
		e = defer_if_full(sc, segment_drop_broken(&sc->l->home, s));
	if (e == ERR_OK)
		e = defer_if_full(sc, plog_sync_segment(s));
	segment_detach(s);
	segment_close(s);
	s->dirty = false;
	return e;
}

/* A segment that ends at the recovery point is on the device, but maybe not its indexes; if it does
 * not end there, bytes were lost or names have come back, and it must be scanned, too. */
static enum err reindex_before(struct scan *sc, int32_t i, bool *whole)
{
	struct plog *l = sc->l;
	struct segment *s = &l->v[i];
	int64_t end, end_offset;
	enum err e;

	segment_attach(s, &l->writer, l->config.index_interval_bytes);
	e = segment_reindex(&l->home, s, s->bytes, &l->writer, &end, &end_offset);
	sc->rec->indexes_rebuilt++;
	if (e == ERR_OK)
		e = plog_may_follow(l, end_offset, l->v[i + 1].base, whole);
	if (e == ERR_OK) {
		sc->next_offset = end_offset;
		*whole = *whole && end == s->bytes;
		return finish_segment(sc, s);
	}
	segment_detach(s);
	return e;
}

/* Whether offsets from `expected` on may be missing before the batch.  A cleanly closed log
 * ended at its recovery point, so no gap of compaction leads beyond that. */
static bool may_follow_gap(const struct scan *sc, int64_t expected, const struct batch *b)
{
	int64_t point = sc->options->recovery_point;

	return plog_has_holes(sc->l) &&
	       !(sc->options->clean && expected < point && batch_last_offset(b) >= point);
}

/* The scan begins at the batch that reaches the recovery point.  Only headers are read up to there,
 * so where one does not follow from the last, either may be damaged: it then begins at the last. */
static enum err find_start(struct scan *sc, struct segment *s, int64_t *at)
{
	int64_t expected = s->base;
	enum log_walk_state state;
	struct log_walk hop;
	enum err e;

	*at = 0;
	if (s->base >= sc->from || s->bytes == 0)
		return ERR_OK;
	if ((e = segment_walk_towards(&sc->l->home, s, sc->from, &hop)) != ERR_OK)
		return e;
	for (int64_t first = hop.at; (state = log_walk_next(&hop)) == LOG_WALK_BATCH;) {
		bool is_indexed = hop.at == first && first > 0;

		if (hop.batch.base_offset != expected && !is_indexed &&
		    !may_follow_gap(sc, expected, &hop.batch))
			return ERR_OK;
		*at = hop.at;
		sc->next_offset = hop.batch.base_offset;
		if ((expected = hop.next_offset) > sc->from)
			return ERR_OK;
	}
	if (state == LOG_WALK_END && expected == sc->from) {
		*at = hop.at;
		sc->next_offset = expected;
	}
	return state == LOG_WALK_FAILED ? hop.err : ERR_OK;
}

/* Up to `at`, from the last time entry on: entries wait in memory, and a crash may have left the
 * file of one index further behind than the other's. */
static enum err note_times(struct segment *s, int64_t at)
{
	struct index_entry from = { s->base, 0 };
	struct log_walk hop;
	int32_t i;
	enum err e = index_floor(&s->index[INDEX_OFFSET], INDEX_BY_OFFSET, s->max_time_offset,
				 &from, &i);

	if (e != ERR_OK)
		return e;
	log_walk_init(&hop, s->file, i < 0 ? 0 : from.value, at, s->base);
	(void)segment_raise_max_time(s, &hop);
	return hop.err;
}

/* ERR_CORRUPT: missing, not ascending (pages lost with the power), or pointing nowhere. */
static enum err trust_index(struct scan *sc, struct segment *s, int64_t at)
{
	struct index_entry last[INDEX_KINDS] = { { s->base, 0 }, { -1, TIME_NONE } };
	const int64_t value_end[INDEX_KINDS] = { s->bytes, INT64_MAX };
	const int64_t below[INDEX_KINDS] = { at, sc->next_offset };

	for (int kind = 0; kind < INDEX_KINDS; kind++) {
		enum index_field by = kind == INDEX_OFFSET ? INDEX_BY_VALUE : INDEX_BY_OFFSET;
		struct index *ix = &s->index[kind];
		bool sane = false;
		int32_t i = -1;
		enum err e = segment_open_index(&sc->l->home, s, (enum index_kind)kind);

		if (e == ERR_OK && ix->file)
			e = index_sane(ix, value_end[kind], &sane);
		if (e == ERR_OK && sane)
			e = index_floor(ix, by, below[kind] - 1, &last[kind], &i);
		if (e == ERR_OK && sane)
			e = index_keep(ix, i + 1);
		if (e != ERR_OK || !sane)
			return e != ERR_OK ? e : ERR_CORRUPT;
		if (kind == INDEX_OFFSET && i >= 0 && !segment_entry_ok(s, &last[kind]))
			return ERR_CORRUPT;
	}
	sc->l->writer.since_entry_bytes = at - last[INDEX_OFFSET].value;
	sc->l->writer.last_time_ms = s->max_time_ms = last[INDEX_TIME].value;
	s->max_time_offset = last[INDEX_TIME].offset;
	return note_times(s, at);
}

/* Goes on with the indexes as they were at `at`, or makes them anew. */
static enum err resume_writer(struct scan *sc, struct segment *s, int64_t at)
{
	struct plog *l = sc->l;
	int64_t end, end_offset;
	enum err e = at > 0 && !sc->options->is_unsure ? trust_index(sc, s, at) : ERR_CORRUPT;

	if (e != ERR_CORRUPT && e != ERR_NOSPACE)
		return e;
	if (at > 0)
		MARK(index_rebuilt_after_a_crash);
	sc->rec->indexes_rebuilt++;
	return segment_reindex(&l->home, s, at, &l->writer, &end, &end_offset);
}

/* The epoch file is written in the background and may be behind the log, so a difference from it
 * is not enough: the epoch must also be impossible, or higher than that of the next batch. */
static enum err check_new_epoch(struct scan *sc, struct segment *s, int64_t at,
				const struct batch *b, bool *good)
{
	const struct plog_options *o = sc->options;
	int32_t saved = o->find_saved_epoch ? o->find_saved_epoch(o->arg, b->base_offset) : -1;
	struct batch next;
	bool has_next;
	enum err e;

	if (saved < 0 || saved == b->leader_epoch)
		return ERR_OK;
	e = scan_check_batch(sc, s, at + b->size, &next, &has_next);
	*good = b->leader_epoch >= -1 && b->leader_epoch <= o->leader_epoch &&
		!(has_next && next.leader_epoch >= 0 && next.leader_epoch < b->leader_epoch);
	return e;
}

/* From *at to the first bad batch or the end. */
static enum err scan_segment(struct scan *sc, struct segment *s, int64_t *at)
{
	while (*at < s->bytes) {
		struct batch b;
		bool good;
		enum err e = scan_check_batch(sc, s, *at, &b, &good);

		if (e == ERR_OK && good && b.leader_epoch != sc->epoch)
			e = check_new_epoch(sc, s, *at, &b, &good);
		if (e != ERR_OK || !good ||
		    (b.base_offset > sc->next_offset && !may_follow_gap(sc, sc->next_offset, &b)))
			return e;
		segment_note(&sc->l->home, s, &sc->l->writer, &b, *at);
		sc->next_offset = batch_last_offset(&b) + 1;
		sc->epoch = b.leader_epoch;
		sc->rec->bytes_scanned += b.size;
		*at += b.size;
	}
	return ERR_OK;
}

/* The same bytes to the same place: only what was written since a failed sync is synced again. */
static enum err write_again(struct scan *sc, struct segment *s, int64_t at, int64_t end)
{
	enum err e = ERR_OK;

	MARK(written_again_after_a_failed_sync);
	while (at < end && e == ERR_OK && !sc->l->owes_rewrite) {
		const uint8_t *bytes;
		int64_t got;

		e = scan_look(sc, s, at, i64_min(end - at, SCAN_WINDOW_BYTES), &bytes, &got);
		if (e == ERR_OK && got == 0)
			return ERR_CORRUPT;
		if (e == ERR_OK)
			e = s->file->ops->writev(s->file, &(struct file_iov){ bytes, (size_t)got },
						 1, at);
		at += got;
	}
	return defer_if_full(sc, e);
}

/* A backup that is copied over a log leaves the later segments in place.  One of them may begin
 * exactly where the backup ends, although the backup's last records were truncated since.  Its
 * epoch then is one that the backup's epoch file lacks. */
static enum err check_copy_continues(struct scan *sc, struct segment *s, bool *follows)
{
	const struct plog_options *o = sc->options;
	int32_t saved;
	struct batch first = { 0 };
	bool good = false;
	enum err e = segment_open(&sc->l->home, s);

	sc->window_n = 0;
	if (e == ERR_OK)
		e = scan_check_batch(sc, s, 0, &first, &good);
	segment_close(s);
	/* Compaction may have removed the batches between the segment's base and this one. */
	saved = good ? o->find_saved_epoch(o->arg, first.base_offset) : -1;
	*follows = saved < 0 || first.leader_epoch <= i32_max(saved, sc->epoch);
	return e;
}

/* Segments are scanned in order; the last one is left attached and active. */
static enum err scan_from(struct scan *sc, int32_t first)
{
	struct plog *l = sc->l;
	bool whole = true;
	enum err e = ERR_OK;

	if (first > 0 && l->v[first].base >= sc->from) {
		e = reindex_before(sc, first - 1, &whole);
		first -= whole ? 0 : 1;
	}
	for (int32_t i = first; i < l->n && !e; i++) {
		struct segment *s = &l->v[i];
		int64_t at = 0, begin;
		bool follows = true;

		if (i > first && (e = plog_may_follow(l, sc->next_offset, s->base, &follows)))
			return e;
		if (i > first && follows && sc->options->may_be_mixed &&
		    (e = check_copy_continues(sc, s, &follows)))
			return e;
		if (!follows)
			return salvage_misplaced(sc, i);
		s->dirty = true;
		sc->next_offset = s->base;
		sc->window_n = 0;
		if ((e = segment_open(&l->home, s)) != ERR_OK)
			return e;
		segment_attach(s, &l->writer, l->config.index_interval_bytes);
		if ((e = find_start(sc, s, &at)) != ERR_OK ||
		    (e = resume_writer(sc, s, at)) != ERR_OK)
			return e;
		begin = at;
		if ((e = scan_segment(sc, s, &at)) != ERR_OK ||
		    (sc->options->is_unsure && (e = write_again(sc, s, begin, at)) != ERR_OK))
			return e;
		sc->rec->segments_scanned++;
		if (at < s->bytes)
			return salvage_tail(sc, i, at);
		if (i < l->n - 1)
			e = finish_segment(sc, s);
		else
			s->dirty = begin < at; /* below the recovery point it is on the device */
	}
	l->end = sc->next_offset;
	return e;
}

enum err plog_scan(struct plog *l, const struct plog_options *o, int64_t from,
		   struct plog_recovery *rec)
{
	struct scan sc = { .l = l, .options = o, .rec = rec, .from = from, .epoch = -1 };
	enum err e;

	sc.window = mem_alloc((size_t)SCAN_WINDOW_BYTES);
	e = scan_from(&sc, plog_segment_of(l, from));
	l->first_time_ms = TIME_UNKNOWN;
	mem_free(sc.window);
	return e;
}

static enum err check_crc(struct scan *sc, struct segment *s, int64_t at, const struct batch *b,
			  bool *good)
{
	int64_t end = at + b->size;
	uint32_t crc = 0, want = b->crc;

	for (at += CRC_FROM; at < end;) {
		const uint8_t *bytes;
		int64_t got;
		enum err e =
			scan_look(sc, s, at, i64_min(end - at, SCAN_WINDOW_BYTES), &bytes, &got);

		if (e != ERR_OK || got == 0)
			return e;
		crc = crc32c(crc, bytes, (size_t)got);
		at += got;
	}
	*good = crc == want;
	return ERR_OK;
}

/* The CRC last: everything else is read from the header. */
enum err scan_check_batch(struct scan *sc, struct segment *s, int64_t at, struct batch *b,
			  bool *good)
{
	const uint8_t *bytes;
	int64_t got;
	enum err e;

	*good = false;
	if (s->bytes - at < BATCH_HEADER_BYTES)
		return ERR_OK;
	e = scan_look(sc, s, at, BATCH_HEADER_BYTES, &bytes, &got);
	if (e != ERR_OK || batch_view(b, bytes, got) != BATCH_OK)
		return e;
	if (b->size > s->bytes - at || b->base_offset < sc->next_offset ||
	    batch_last_offset(b) - s->base > INT32_MAX)
		return ERR_OK;
	if (b->leader_epoch < sc->epoch && b->leader_epoch >= 0)
		return ERR_OK;
	return check_crc(sc, s, at, b, good);
}

/* Up to n bytes of the segment at `at`, valid until the next look. */
enum err scan_look(struct scan *sc, const struct segment *s, int64_t at, int64_t n,
		   const uint8_t **bytes, int64_t *got)
{
	int64_t end = i64_min(at + n, s->bytes);
	size_t filled;
	enum err e;

	ASSERT(n <= SCAN_WINDOW_BYTES);
	if (at < sc->window_at || end > sc->window_at + sc->window_n) {
		e = s->file->ops->read(s->file, sc->window,
				       (size_t)i64_min(SCAN_WINDOW_BYTES, s->bytes - at), at,
				       &filled);
		if (e != ERR_OK)
			return e;
		sc->window_at = at;
		sc->window_n = (int64_t)filled;
	}
	*bytes = sc->window + (at - sc->window_at);
	*got = i64_min(n, sc->window_at + sc->window_n - at);
	return ERR_OK;
}
