/* recover.c - recovers a log from the files in its directory: finds its start and its end.
 *
 * The directory is listed once; sizes come with the names, and only the last segment is opened when
 * the shutdown was clean.
 *
 *   tidy: clear_leftovers, finish_swaps (again while names change) -> build_segments
 *     -> drop_stray_snapshots -> plog_cap_point -> settle_end: trust (clean) or plog_scan (crash)
 *     -> remember_corruption -> plog_replay for the producers
 *
 * Leftovers, in Kafka's order:
 *   .deleted          unlinked: retention had given it up
 *   .cleaned          unlinked: compaction had not finished writing; and with it every .swap at or
 *                     above its base, whose group is incomplete
 *   .log.swap         complete: replaces the originals it covers, then loses the suffix
 *   index, no .log    unlinked; but see replace_lost_logs
 *   .log, no index    the index is rebuilt
 *   .corrupt          kept for a person to look at; while the log ends below it, it is
 * incomplete */
#include "broker/log/dir_listing.h"
#include "broker/log/journal/log_journal.h"
#include "broker/log/start_marker.h"
#include "broker/log/state.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "common/base/text.h"
#include <stdio.h>

static enum err begin_empty(struct plog *l, int64_t offset)
{
	struct segment fresh;
	enum err e;

	segment_init(&fresh, offset, 0);
	if ((e = segment_create(&l->home, &fresh, FILE_KEPT)) != ERR_OK)
		return e;
	*plog_push_segment(l, offset, 0) = fresh;
	l->names_changed = true;
	l->is_blank = offset == 0;
	return ERR_OK;
}

/* What a thousand new partitions cost is mostly this. */
static enum err begin_new(struct plog *l)
{
	enum err e = begin_empty(l, 0);

	return e == ERR_OK ? plog_activate(l) : e;
}

/* A directory that is not there is made, durably: a partition must not vanish with the power. */
static enum err list_dir(struct plog *l, struct plog_names *names)
{
	struct env *env = l->home.env;
	char parent[SEGMENT_PATH_MAX];
	char *slash;
	enum err e;

	plog_names_free(names);
	e = plog_names_read(env, l->dir, names);
	if (e == ERR_NOT_FOUND) {
		if ((e = env->files->mkdir(env, l->dir)) != ERR_OK)
			return e;
		snprintf(parent, sizeof(parent), "%s", l->dir);
		slash = strrchr(parent, '/');
		if (slash && slash != parent) {
			*slash = '\0';
			e = env->files->sync_dir(env, parent);
		}
	}
	return e;
}

static enum err unlink_found(struct plog *l, const struct found *f, bool *changed)
{
	char path[SEGMENT_PATH_MAX];
	enum err e;

	segment_path(path, &l->home, f->base, f->suffix);
	e = l->home.env->files->unlink(l->home.env, path);
	if (e == ERR_NOSPACE && str_has_suffix(str_of(f->suffix), STR(".deleted")))
		return ERR_OK; /* nothing reads it; the next start retries */
	*changed = true;
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static bool is_leftover(const struct plog_names *names, const struct found *f)
{
	bool is_index =
		found_is(f, ".index") || found_is(f, ".timeindex") || found_is(f, ".txnindex");
	bool has_log = plog_names_find(names, f->base, ".log") ||
		       plog_names_find(names, f->base, ".log.swap");

	return str_has_suffix(str_of(f->suffix), STR(".deleted")) ||
	       str_has_suffix(str_of(f->suffix), STR(".cleaned")) ||
	       (!has_log && (is_index || str_has_suffix(str_of(f->suffix), STR(".swap"))));
}

/* Files that a crash left half way; what is unlinked here nobody could read any more. */
static enum err clear_leftovers(struct plog *l, const struct plog_names *names, bool *changed)
{
	int64_t cleaned_from = INT64_MAX;
	enum err e = ERR_OK;

	for (int32_t i = 0; i < names->n; i++)
		if (str_has_suffix(str_of(names->v[i].suffix), STR(".cleaned")))
			cleaned_from = i64_min(cleaned_from, names->v[i].base);
	/* A .swap without the .cleaned files of its like would be taken for whole. */
	for (int32_t i = names->n - 1; i >= 0 && !e; i--)
		if (str_has_suffix(str_of(names->v[i].suffix), STR(".swap")) &&
		    names->v[i].base >= cleaned_from)
			e = unlink_found(l, &names->v[i], changed);
	if (!e && *changed)
		e = l->home.env->files->sync_dir(l->home.env, l->dir);
	for (int32_t i = 0; i < names->n && !e; i++)
		if (is_leftover(names, &names->v[i]))
			e = unlink_found(l, &names->v[i], changed);
	return e;
}

/* Its producers' snapshot is as true as before. */
static enum err unlink_old(struct plog *l, int64_t base)
{
	static const char *const suffixes[] = { ".log", ".index", ".timeindex", ".txnindex" };
	struct env *env = l->home.env;
	char path[SEGMENT_PATH_MAX];
	enum err e = ERR_OK;

	for (size_t i = 0; i < ARRAY_LEN(suffixes) && (e == ERR_OK || e == ERR_NOT_FOUND); i++) {
		segment_path(path, &l->home, base, suffixes[i]);
		e = env->files->unlink(env, path);
	}
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* Originals first, then the renames with the .log last: cut short anywhere, the next start goes on.
 */
static enum err finish_swap(struct plog *l, const struct plog_names *names,
			    const struct found *swap)
{
	static const char *const suffixes[] = { ".index", ".timeindex", ".txnindex", ".log" };
	char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX], swapped[32];
	struct env *env = l->home.env;
	struct segment s;
	struct log_walk hop;
	enum err e;

	MARK(exchange_finished_by_a_start);
	segment_init(&s, swap->base, swap->bytes);
	segment_path(from, &l->home, swap->base, ".log.swap");
	if ((e = env->files->open(env, from, FILE_READ, &s.file)) != ERR_OK)
		return e;
	log_walk_init(&hop, s.file, 0, swap->bytes, swap->base);
	while (log_walk_next(&hop) == LOG_WALK_BATCH)
		;
	segment_close(&s);
	for (int32_t i = 0; i < names->n && !e; i++) {
		const struct found *f = &names->v[i];

		if (f->base >= swap->base && f->base < hop.next_offset && found_is(f, ".log"))
			e = unlink_old(l, f->base);
	}
	if (!e)
		e = env->files->sync_dir(env, l->dir);
	for (size_t i = 0; i < ARRAY_LEN(suffixes) && !e; i++) {
		snprintf(swapped, sizeof(swapped), "%s.swap", suffixes[i]);
		segment_path(from, &l->home, swap->base, swapped);
		segment_path(to, &l->home, swap->base, suffixes[i]);
		if (plog_names_find(names, swap->base, swapped))
			e = env->files->rename(env, from, to);
	}
	return e;
}

static enum err finish_index_swap(struct plog *l, const struct found *f)
{
	char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX], suffix[24];

	snprintf(suffix, sizeof(suffix), "%.*s", (int)(strlen(f->suffix) - strlen(".swap")),
		 f->suffix);
	segment_path(from, &l->home, f->base, f->suffix);
	segment_path(to, &l->home, f->base, suffix);
	return l->home.env->files->rename(l->home.env, from, to);
}

/* One at a time, since the names change.  An index alone: Kafka renames the .log first. */
static enum err finish_swaps(struct plog *l, const struct plog_names *names, bool *changed)
{
	for (int32_t i = 0; i < names->n; i++) {
		const struct found *f = &names->v[i];

		if (!str_has_suffix(str_of(f->suffix), STR(".swap")))
			continue;
		*changed = true;
		if (found_is(f, ".log.swap"))
			return finish_swap(l, names, f);
		if (!plog_names_find(names, f->base, ".log.swap"))
			return finish_index_swap(l, f);
	}
	return ERR_OK;
}

/* Without its first segment the log would start later, and all followers would delete these
 * records once it leads.  An empty file in its place is damage that is repaired like any other. */
static enum err replace_lost_logs(struct plog *l, const struct plog_names *names, int64_t start,
				  bool *changed)
{
	enum err e = ERR_OK;

	for (int32_t i = names->n - 1; i >= 0 && !e; i--) {
		struct segment lost;

		if (!plog_names_shows_lost_log(names, &names->v[i]) ||
		    plog_names_last(names, ".log", start))
			continue;
		segment_init(&lost, names->v[i].base, 0);
		log_error(
			"log",
			"a segment's .log file is missing, and an empty one takes its place until "
			"it is repaired: check the disk",
			F_Z("dir", l->dir), F_I64("segment", lost.base));
		e = segment_create(&l->home, &lost, 0);
		segment_close(&lost);
		*changed = true;
	}
	return e;
}

/* Each round of clearing changes names, so look again until nothing is left to clear. */
static enum err tidy(struct plog *l, struct plog_names *known, int64_t start,
		     struct plog_names *names)
{
	bool is_first = true; /* later rounds see what the clearing has left */
	enum err e = ERR_OK;

	if (known) {
		*names = *known;
		*known = (struct plog_names){ 0 };
	}
	for (bool changed = true; !e && changed; known = NULL) {
		changed = false;
		if (!known)
			e = list_dir(l, names);
		if (!e && is_first)
			e = replace_lost_logs(l, names, start, &changed);
		is_first = false;
		if (!e && !changed)
			e = clear_leftovers(l, names, &changed);
		if (!e && !changed)
			e = finish_swaps(l, names, &changed);
		l->names_changed = l->names_changed || changed;
	}
	return e;
}

static bool has_swap(const struct plog_names *names)
{
	for (int32_t i = 0; i < names->n; i++)
		if (str_has_suffix(str_of(names->v[i].suffix), STR(".swap")))
			return true;
	return false;
}

enum err plog_settle_exchanges(struct env *env, const char *dir, struct plog_names *names)
{
	size_t dir_n = strlen(dir) + 1;
	struct plog *l;
	enum err e;

	if (!has_swap(names))
		return ERR_OK;
	l = mem_alloc(sizeof(*l) + dir_n); /* tidy needs only the place of a log */
	memcpy(l->dir, dir, dir_n);
	l->home = (struct segment_home){ .env = env, .dir = l->dir };
	e = tidy(l, NULL, INT64_MAX, names);
	mem_free(l);
	return e ? e : env->files->sync_dir(env, dir);
}

/* Missing or misshapen index files of closed segments; the last one is the caller's business. */
static enum err reindex_missing(struct plog *l, const struct plog_names *names, int32_t i,
				struct plog_recovery *rec)
{
	struct segment *s = &l->v[i];
	const struct found *offsets = plog_names_find(names, s->base, ".index");
	const struct found *times = plog_names_find(names, s->base, ".timeindex");
	enum err e;

	if (i == l->n - 1 || s->bytes == 0)
		return ERR_OK;
	if (offsets && times && offsets->bytes % index_entry_bytes(INDEX_OFFSET) == 0 &&
	    times->bytes % index_entry_bytes(INDEX_TIME) == 0)
		return ERR_OK;
	segment_attach(s, &l->writer, l->config.index_interval_bytes);
	e = segment_replace_indexes(&l->home, s, &l->writer);
	segment_detach(s);
	segment_close(s);
	rec->indexes_rebuilt++;
	return e;
}

static enum err build_segments(struct plog *l, const struct plog_names *names,
			       struct plog_recovery *rec)
{
	enum err e = ERR_OK;

	for (int32_t i = 0; i < names->n; i++)
		if (found_is(&names->v[i], ".log"))
			plog_push_segment(l, names->v[i].base, names->v[i].bytes);
	for (int32_t i = 0; i < l->n && !e; i++)
		e = reindex_missing(l, names, i, rec);
	return e;
}

/* Producer snapshots of no segment; the newest may be that of a clean close, at the log's end. */
static enum err drop_stray_snapshots(struct plog *l, const struct plog_names *names)
{
	int32_t newest = -1;
	enum err e = ERR_OK;

	for (int32_t i = names->n - 1; i >= 0 && !e; i--) {
		char path[SEGMENT_PATH_MAX];

		if (!found_is(&names->v[i], ".snapshot"))
			continue;
		if (newest < 0)
			newest = i;
		if (i == newest || plog_names_find(names, names->v[i].base, ".log"))
			continue;
		segment_path(path, &l->home, names->v[i].base, ".snapshot");
		e = l->home.env->files->unlink(l->home.env, path);
	}
	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* Sound: the indexes lead to the last batch.  Otherwise everything from the recovery point on is
 * checked.  A log that ends below its recovery point has lost what the device had promised. */
static enum err settle_end(struct plog *l, const struct plog_options *o, bool is_sound,
			   struct plog_recovery *rec)
{
	int64_t from = is_sound ? INT64_MAX : i64_max(o->recovery_point, 0), whole;
	enum err e = ERR_OK;

	if (is_sound) {
		e = plog_activate(l);
		if (e == ERR_OK)
			e = plog_find_end(l, &whole);
		if (e == ERR_OK && whole < plog_active(l)->bytes) {
			log_warn("log",
				 "a clean log does not end with a whole batch: checking its last "
				 "segment",
				 F_Z("dir", l->dir), F_I64("segment", plog_active(l)->base),
				 F_I64("whole", whole));
			from = plog_active(l)->base;
		} else if (o->recovery_point > plog_active(l)->base &&
			   o->recovery_point != l->end) {
			from = o->recovery_point; /* the last header may be damaged */
		}
	}
	if (e == ERR_OK && from != INT64_MAX)
		e = plog_scan(l, o, from, rec);
	if (e != ERR_OK)
		return e;
	if (o->recovery_point > l->end && !o->clean && rec->corrupt_offset < 0) {
		log_error("log", "synced data is gone: the log ends below its recovery point",
			  F_Z("dir", l->dir), F_I64("end", l->end),
			  F_I64("recovery_point", o->recovery_point));
		rec->corrupt_offset = l->end;
	}
	/* plog_scan has synced what it checked, but for the active segment. */
	l->recovery_point = i64_min(i64_max(from, plog_active(l)->base), l->end);
	/* The start may lie above what is left (a lost tail): nothing there can be served. */
	if (o->start_offset > l->end)
		return plog_restart(l, o->start_offset);
	l->start = i64_max(o->start_offset, l->v[0].base);
	return ERR_OK;
}

/* There is nothing to be checked.  Indexes with entries of lost bytes are made anew by a scan. */
static bool is_empty(const struct plog *l, const struct plog_names *names)
{
	for (int32_t i = 0; i < names->n; i++)
		if (str_has_suffix(str_of(names->v[i].suffix), STR("index")) &&
		    names->v[i].bytes > 0)
			return false;
	return l->n == 1 && l->v[0].bytes == 0;
}

/* A full disk has kept what was scanned from becoming durable. */
static void keep_point(struct plog *l, int64_t recovery_point)
{
	l->recovery_point = i64_max(recovery_point, l->v[0].base);
	l->owes_rewrite = l->rolled_unflushed = true;
}

/* What an earlier start has quarantined still counts until the log has grown past it again. */
static void remember_corruption(const struct plog *l, const struct plog_names *names,
				struct plog_recovery *rec)
{
	for (int32_t i = 0; i < names->n && rec->corrupt_offset < 0; i++)
		if (found_is(&names->v[i], ".log.corrupt") && names->v[i].base >= l->end)
			rec->corrupt_offset = l->end;
}

/* A log that comes back from the trash may have entries in the journal that is in use.  Where a
 * full disk refuses this, the id is that of a journal that is gone. */
static enum err drop_journal_id(struct plog *l)
{
	enum err e = plog_remove_journal_id(l->home.env, l->dir);

	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* The last process may have been killed between a cut and its sync, and the scan may have removed
 * segments.  What a full disk refuses is repeated by plog_rewrite or plog_settle_cut. */
static enum err sync_found_cuts(struct plog *l, bool was_syncing)
{
	struct segment *s = plog_active(l);
	enum err e = ERR_OK;

	if (was_syncing && !(e = segment_open(&l->home, s))) {
		e = s->file->ops->sync(s->file);
		l->owes_rewrite |= e == ERR_NOSPACE;
	}
	l->has_unsynced_cut |= was_syncing;
	if (!e && l->has_unsynced_cut)
		e = plog_settle_cut(l);
	return e == ERR_NOSPACE ? ERR_OK : e;
}

/* See the picture above; every step leaves a directory from which the next start
 * can begin again. */
enum err plog_load(struct plog *l, const struct plog_options *o, struct plog_recovery *rec)
{
	struct plog_options known = *o;
	struct plog_names names = { 0 };
	bool has_doubt;
	enum err e;

	if (o->is_new)
		return begin_new(l);
	e = tidy(l, o->names, o->start_offset, &names);
	l->has_holes = names.has_holes;
	if (e == ERR_OK && names.has_journal_id)
		e = drop_journal_id(l);
	if (e == ERR_OK)
		e = plog_release_preallocs(l, &names);
	if (e == ERR_OK)
		e = build_segments(l, &names, rec);
	if (e == ERR_OK)
		e = drop_stray_snapshots(l, &names);
	if (e == ERR_OK)
		e = start_marker_apply(l->home.env, &names, &known);
	if (e == ERR_OK && l->n == 0)
		e = begin_empty(l, i64_max(known.start_offset, 0));
	if (e == ERR_OK && names.is_lowered)
		e = plog_cap_point(l, &known.recovery_point);
	known.is_unsure |= names.was_syncing;
	has_doubt = !o->clean && plog_bytes(l) > 0;
	if (e == ERR_OK && has_doubt)
		e = plog_sync_begins(l->home.env, l->dir);
	if (e == ERR_OK)
		e = settle_end(l, &known, o->clean || is_empty(l, &names), rec);
	if (e == ERR_OK && !o->clean)
		e = sync_found_cuts(l, names.was_syncing);
	/* The scan has moved the point past what no flush had covered. */
	if (e == ERR_OK && l->recovery_point > i64_max(known.recovery_point, l->start)) {
		e = l->owes_rewrite ? ERR_NOSPACE : plog_sync_home(l->home.env, l->dir);
		l->is_unnamed = e != ERR_OK;
		if (e == ERR_NOSPACE && !o->clean)
			keep_point(l, known.recovery_point);
		if (e == ERR_NOSPACE)
			e = ERR_OK;
	}
	if (e == ERR_OK && !l->owes_rewrite && (has_doubt || names.was_syncing))
		e = plog_sync_ended(l->home.env, l->dir);
	if (e == ERR_OK)
		remember_corruption(l, &names, rec);
	plog_names_free(&names);
	if (e == ERR_OK && o->replay)
		e = plog_replay(l,
				o->clean ? o->replay_from
					 : i64_min(o->replay_from, known.recovery_point),
				o->replay, o->arg);
	rec->segments = l->n;
	return e;
}

static void take_bytes(void *arg, const struct file_name *name)
{
	const char *suffix;
	int64_t base;

	if (!name->is_dir && segment_name(name->name, &base, &suffix) && !strcmp(suffix, ".log") &&
	    name->size_bytes > 0)
		*(bool *)arg = true;
}

enum err plog_has_records(struct env *env, const char *dir, bool *has_some)
{
	enum err e;

	*has_some = false;
	e = env->files->list(env, dir, take_bytes, has_some);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* One read of the index and a few hops: what makes a clean start cheap with many partitions. */
enum err plog_find_end(struct plog *l, int64_t *whole)
{
	struct segment *s = plog_active(l);
	struct index *ix = &s->index[INDEX_OFFSET];
	struct index_entry last = { s->base, 0 };
	enum log_walk_state state;
	struct log_walk hop;
	enum err e;

	*whole = 0;
	l->end = s->base;
	if (s->bytes == 0)
		return ERR_OK;
	e = segment_open_index(&l->home, s, INDEX_OFFSET);
	/* Without a time index, the newest record may be in any batch. */
	if (e == ERR_OK && index_count(ix) > 0 && s->max_time_ms != TIME_NONE)
		e = index_get(ix, index_count(ix) - 1, &last);
	if (e != ERR_OK)
		return e;
	if (!s->dirty)
		index_close(ix);
	log_walk_init(&hop, s->file, segment_entry_ok(s, &last) ? last.value : 0, s->bytes,
		      s->base);
	state = segment_raise_max_time(s, &hop);
	*whole = hop.at;
	l->end = hop.next_offset;
	return state == LOG_WALK_FAILED ? hop.err : ERR_OK;
}
