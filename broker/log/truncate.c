/* truncate.c - truncates a log, restarts it at another offset, or raises its start offset.
 *
 * Files are removed from the newest to the oldest, so that a crash half way leaves a log that ends
 * earlier, not one with a hole.
 *
 * A cut is synced before anything is written in its place.  Otherwise a power failure could mix old
 * and new bytes into a log that passes every check, because a batch's CRC covers neither its leader
 * epoch nor the batch before it. */
#include "broker/log/start_marker.h"
#include "broker/log/state.h"

static enum err boundary_at(struct plog *, int64_t offset, int64_t *end);
static enum err may_cut(struct plog *, int64_t offset);
static enum err drop_segments(struct plog *, int32_t keep);
static enum err cut_active(struct plog *, int64_t offset);
static enum err cut_index(struct plog *, enum index_kind, enum index_field, int64_t below);
static void note_cut(struct plog *);
static enum err mark_cut(struct plog *);
static enum err sync_cut(struct plog *);
static enum err sync_beginning(struct plog *);

/* What a follower does when the leader's history differs (follow_apply.c), and a leader never.
 * Order: the recovery point is lowered durably, the active segment's indexes are finished so that
 * all entries are in files, whole segments go, the last one is cut. */
enum err plog_truncate(struct plog *l, int64_t offset)
{
	int64_t end, bytes = plog_bytes(l);
	int32_t n = l->n;
	enum err e;

	ASSERT(offset >= 0);
	if ((e = plog_check_writable(l)))
		return e;
	if (offset >= l->end)
		return ERR_OK;
	if (offset < l->v[0].base)
		return plog_restart(l, offset);
	if ((e = plog_revoke_journal(l, INT64_MAX)) != ERR_OK)
		return e;
	if ((e = plog_exchange_undo(l)) != ERR_OK)
		return e;
	if ((e = boundary_at(l, offset, &end)) != ERR_OK ||
	    (e = plog_lower_point(l, end)) != ERR_OK)
		return plog_fail(l, e);
	if ((e = may_cut(l, offset)) != ERR_OK)
		return e;
	if (end < l->start && (e = start_marker_remove(l->home.env, l->dir)))
		return plog_fail(l, e);
	if ((e = mark_cut(l)) != ERR_OK)
		return plog_fail(l, e);
	e = segment_finish(&l->home, plog_active(l), &l->writer);
	if (e == ERR_OK)
		e = drop_segments(l, plog_segment_of(l, offset) + 1);
	if (e == ERR_OK)
		e = cut_active(l, offset);
	if (e == ERR_NOSPACE && l->n == n && plog_bytes(l) == bytes)
		return e; /* the first step was refused */
	note_cut(l);
	return e == ERR_OK ? sync_cut(l) : plog_fail_midway(l, e);
}

/* After a kill before the sync, the marker (sync_marker.c) makes the next start sync the cut. */
static enum err mark_cut(struct plog *l)
{
	enum err e = plog_sync_begins(l->home.env, l->dir);

	return e == ERR_NOFILES ? ERR_OK : e;
}

static enum err sync_cut(struct plog *l)
{
	struct segment *s = plog_active(l);
	enum err e = s->dirty && s->file ? s->file->ops->sync(s->file) : ERR_OK;

	if (!e && !l->flush && !l->is_marked && !l->owes_rewrite && !l->has_unsynced_cut)
		e = plog_sync_ended(l->home.env, l->dir);
	return e ? plog_fail_midway(l, e) : ERR_OK;
}

/* What the cut needs is opened before anything is changed; segments that go make room for the rest.
 */
static enum err may_cut(struct plog *l, int64_t offset)
{
	int32_t i = plog_segment_of(l, offset);
	enum err e = segment_open_indexes(&l->home, plog_active(l));

	if (e == ERR_OK && i < l->n - 1)
		e = segment_open_indexes(&l->home, &l->v[i]);
	return e;
}

/* A follower that is out of range below the leader's log start begins again there. */
enum err plog_restart(struct plog *l, int64_t offset)
{
	struct segment *fresh;
	int32_t n = l->n;
	enum err e;

	ASSERT(offset >= 0);
	if ((e = plog_check_writable(l)))
		return e;
	if ((e = plog_revoke_journal(l, INT64_MAX)) != ERR_OK)
		return e;
	if ((e = plog_exchange_undo(l)) != ERR_OK)
		return e;
	if (offset < l->start && (e = start_marker_remove(l->home.env, l->dir)))
		return plog_fail(l, e);
	/* What a failure or a crash leaves of the old segments is no damage.  A full disk must not
	 * keep a log that was deleted to free it: no old recovery point covers later offsets. */
	e = plog_lower_point(l, i64_min(offset, l->v[0].base));
	if (e != ERR_OK && (e != ERR_NOSPACE || offset < l->end))
		return plog_fail(l, e);
	l->is_blank = false;
	if ((e = drop_segments(l, 0)) != ERR_OK && l->n > 0)
		return e == ERR_NOSPACE && l->n == n ? e : plog_fail_midway(l, e);
	fresh = plog_push_segment(l, offset, 0); /* a failed log has an active segment, too */
	/* There is no way back to the old segments: even a full disk is the end of this log. */
	if (e != ERR_OK || (e = segment_create(&l->home, fresh, 0)) != ERR_OK)
		return plog_fail_midway(l, e);
	l->start = l->end = l->recovery_point = offset;
	l->fresh_bytes = 0;
	l->names_changed = true;
	e = plog_activate(l);
	note_cut(l);
	return e == ERR_OK && l->config.flushes_always ? sync_beginning(l) : e;
}

/* Its owner counts from now on as one who has all below on a disk, and may be elected for it. */
static enum err sync_beginning(struct plog *l)
{
	enum err e = l->home.env->files->sync_dir(l->home.env, l->dir);

	if (e == ERR_OK && l->is_unnamed)
		e = plog_sync_home(l->home.env, l->dir);
	return e == ERR_OK ? ERR_OK : plog_fail_midway(l, e);
}

/* Where the log will end: offset, or the base of the batch that reaches past it. */
static enum err boundary_at(struct plog *l, int64_t offset, int64_t *end)
{
	int32_t i = plog_segment_of(l, offset);
	struct log_walk hop;
	enum err e = plog_use(l, i);

	*end = offset;
	if (e == ERR_OK)
		e = segment_seek(&l->home, &l->v[i], offset, &hop);
	if (e == ERR_OK)
		*end = i64_min(offset, hop.batch.base_offset);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* Only a number moves here; retention deletes the segments below it, the checkpoint keeps it.  The
 * recovery point stays: what lies below the start in its segment is in the way of every reader. */
enum err plog_advance_start(struct plog *l, int64_t offset)
{
	if (l->failed)
		return ERR_IO;
	if (offset > l->end)
		return ERR_NOT_FOUND;
	l->start = i64_max(l->start, offset);
	return ERR_OK;
}

/* The name must be gone for good before a new file may take it. */
static enum err drop_segments(struct plog *l, int32_t keep)
{
	bool dropped = false;
	enum err e = ERR_OK;

	while (l->n > keep && !e) {
		if ((e = segment_unlink(&l->home, plog_active(l))) == ERR_NOSPACE)
			break;
		l->n--;
		l->has_torn_tail = false;
		dropped = true;
	}
	l->has_unsynced_cut |= dropped;
	if (e == ERR_OK && plog_is_shortage(e = plog_settle_cut(l)))
		e = ERR_OK;
	return e;
}

/* What is appended next must not find them back beside it after a power loss. */
enum err plog_settle_cut(struct plog *l)
{
	enum err e;

	if (l->has_torn_tail && ((e = plog_use(l, l->n - 1)) || (e = plog_cut_tail(l))))
		return plog_fail(l, e);
	if (!l->has_unsynced_cut)
		return ERR_OK;
	if ((e = l->home.env->files->sync_dir(l->home.env, l->dir)) == ERR_OK)
		l->has_unsynced_cut = false;
	return plog_fail(l, e);
}

/* On a copy-on-write file system truncating within a block needs a new block. */
enum err plog_cut_tail(struct plog *l)
{
	struct segment *s = plog_active(l);
	int64_t bytes;
	bool has_tail = s->file->ops->size(s->file, &bytes) != ERR_OK || bytes != s->bytes;
	enum err e = has_tail ? mark_cut(l) : ERR_OK;

	if (!e && (e = s->file->ops->truncate(s->file, s->bytes)) == ERR_NOSPACE && !has_tail)
		e = ERR_OK;
	s->dirty = true;
	l->has_torn_tail = e == ERR_NOSPACE;
	return !e && has_tail ? sync_cut(l) : e;
}

/* Everything from the first batch that reaches past `offset` on goes. */
static enum err cut_active(struct plog *l, int64_t offset)
{
	struct segment *s = plog_active(l);
	int64_t end = offset, whole;
	struct log_walk hop;
	enum err e;

	e = segment_seek(&l->home, s, offset, &hop);
	if (e == ERR_OK) {
		s->dirty = true;
		if ((e = s->file->ops->truncate(s->file, hop.at)) == ERR_NOSPACE)
			return e;
		if (e == ERR_OK)
			e = cut_index(l, INDEX_OFFSET, INDEX_BY_VALUE, hop.at);
		if (e == ERR_OK)
			e = cut_index(l, INDEX_TIME, INDEX_BY_OFFSET, hop.batch.base_offset);
		s->bytes = hop.at;
		s->max_time_ms = TIME_UNKNOWN;
		s->is_time_checked = s->has_unread_times = false;
		end = i64_min(offset, hop.batch.base_offset);
	}
	if (e != ERR_OK && e != ERR_NOT_FOUND) /* not found: only later segments reached that far */
		return e;
	e = plog_activate(l);
	if (e == ERR_OK)
		e = plog_find_end(l, &whole);
	l->end = end;
	return e;
}

/* The tails are in the files: plog_truncate finished the segment first. */
static enum err cut_index(struct plog *l, enum index_kind kind, enum index_field by, int64_t below)
{
	struct index *ix = &plog_active(l)->index[kind];
	struct index_entry entry;
	int32_t at;
	enum err e = segment_open_index(&l->home, plog_active(l), kind);

	if (e == ERR_OK)
		e = index_floor(ix, by, below - 1, &entry, &at);
	return e == ERR_OK ? index_keep(ix, at + 1) : e;
}

/* generation tells a flush under way that its offsets are no longer what they were. */
static void note_cut(struct plog *l)
{
	l->recovery_point = i64_min(l->recovery_point, l->end);
	l->start = i64_min(l->start, l->end);
	l->generation++;
	plog_journal_note_cut(l);
	plog_forget_positions(l);
}
