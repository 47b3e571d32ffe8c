/* flush.c - from the page cache to the device, and how far that has got.
 *
 * A flush covers the oldest FLUSH_SEGMENTS_MAX dirty segments; with more the next one goes on.
 * Index files are synced only with finished segments: those of the active one are rebuilt from
 * the recovery point on after a crash, which a finished segment below it never is. */
#include <stdio.h>

#include "broker/log/format/partition_meta.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/state.h"
#include "common/base/log.h"

static void pin(struct plog_flush *, struct file *);
static enum err settle(struct plog *, const struct plog_flush *);

/* After a roll always: the recovery point then moves to the new segment, which bounds what a
 * restart has to scan.  Otherwise by flush.messages and flush.ms, which are "never" by default, as
 * in Kafka: replication is what acks=all promises, not the device. */
bool plog_flush_due(const struct plog *l, int64_t now_ms)
{
	if (l->failed || l->flush)
		return false;
	if (l->rolled_unflushed)
		return true;
	return l->dirty_since_ms != 0 && (l->end - l->recovery_point >= l->config.flush_messages ||
					  now_ms - l->dirty_since_ms >= l->config.flush_ms);
}

/* Takes references of the files, so that a truncation meanwhile may drop the segments. */
struct plog_flush *plog_flush_begin(struct plog *l)
{
	struct plog_flush *f;
	int32_t first = plog_segment_of(l, l->recovery_point);
	int n_segments = 0;

	if (l->failed || plog_write_buffer(l) != ERR_OK || l->flush || plog_rewrite(l) != ERR_OK)
		return NULL;
	while (first > 0 && l->v[first - 1].dirty)
		first--; /* rolled at the recovery point: only its indexes are new */
	f = mem_alloc(sizeof(*f));
	*f = (struct plog_flush){ .env = l->home.env,
				  .upto = l->end,
				  .active_base = plog_active(l)->base,
				  .generation = l->generation };
	for (int32_t i = first; i < l->n; i++) {
		struct segment *s = &l->v[i];

		if (!s->dirty)
			continue;
		if (n_segments++ == FLUSH_SEGMENTS_MAX) {
			f->upto = s->base;
			break;
		}
		pin(f, s->file);
		for (int kind = 0; kind < INDEX_KINDS && i < l->n - 1; kind++)
			pin(f, s->index[kind].file);
	}
	if (n_segments == 0 && !l->names_changed) {
		mem_free(f);
		return NULL;
	}
	f->dir = l->dir;
	f->active_bytes = n_segments > FLUSH_SEGMENTS_MAX ? 0 : plog_active(l)->bytes;
	f->names_changed = l->names_changed;
	f->is_unnamed = l->is_unnamed;
	f->is_marked = l->is_marked;
	f->keeps_mark = l->config.flushes_always;
	l->names_changed = false;
	l->dirty_since_ms = 0;
	l->rolled_unflushed = n_segments > FLUSH_SEGMENTS_MAX;
	l->flush = f;
	return f;
}

bool plog_flushes(const struct plog *l)
{
	return l->flush != NULL;
}

/* On a thread of the io pool.  The directory last: a name is durable only with it. */
void plog_flush_work(struct plog_flush *f)
{
	f->err = plog_sync_mark(f);
	for (int i = 0; i < f->n_files && !f->err; i++)
		f->err = f->files[i]->ops->sync(f->files[i]);
	f->has_lost_write = f->err == ERR_NOSPACE;
	if (f->names_changed && !f->err)
		f->err = f->env->files->sync_dir(f->env, f->dir);
	if (f->is_unnamed && !f->err)
		f->err = plog_sync_home(f->env, f->dir);
	if (!f->err)
		f->err = plog_write_journal_id(f);
	if (!f->err && !f->keeps_mark)
		f->err = plog_sync_ended(f->env, f->dir);
}

/* A partition is made without any sync: its first flush makes the directory durable together with
 * the first records that must not vanish with the power (KAFKA-3968). */
enum err plog_sync_home(struct env *env, const char *dir)
{
	const char *slash = strrchr(dir, '/');
	char parent[SEGMENT_PATH_MAX];
	enum err e = partition_meta_sync(env, dir);

	if (e != ERR_OK || !slash || slash == dir)
		return e;
	snprintf(parent, sizeof(parent), "%.*s", (int)(slash - dir), dir);
	return env->files->sync_dir(env, parent);
}

enum err plog_flush_end(struct plog *l, struct plog_flush *f)
{
	enum err e;

	ASSERT(f && f == l->flush);
	for (int i = 0; i < f->n_files; i++)
		file_put(f->files[i]);
	l->flush = NULL;
	l->is_marked = f->is_marked && f->keeps_mark;
	e = settle(l, f);
	mem_free(f);
	open_files_flushed(&l->files);
	return e;
}

/* Moves the recovery point, unless a truncation came in between; closed segments give up their
 * files. */
static enum err settle(struct plog *l, const struct plog_flush *f)
{
	/* No descriptor to begin or to end with, or no space for names, is no failed sync: all of
	 * it is done again. */
	if (plog_is_shortage(f->err) && !f->has_lost_write) {
		l->names_changed |= f->names_changed;
		l->rolled_unflushed = true; /* due, whatever the config says */
		return l->failed ? ERR_IO : f->err;
	}
	/* A full disk found at write-back is a lost write like any other: the log is failed.  The
	 * other logs of its directory go on, provided that the next start finds the mark. */
	if (f->err != ERR_OK)
		return plog_fail_midway(l, f->is_marked ? f->err : ERR_IO);
	if (l->failed)
		return ERR_IO;
	l->is_unnamed = l->is_unnamed && !f->is_unnamed;
	if (f->generation != l->generation)
		return ERR_OK; /* offsets were taken back meanwhile: the next flush will tell */
	l->recovery_point = i64_max(l->recovery_point, f->upto);
	plog_journal_note_flush(l, f);
	for (int32_t i = 0; i < l->n; i++) {
		struct segment *s = &l->v[i];

		if (plog_segment_end(l, i) > f->upto)
			break;
		if (s->base == f->active_base && i < l->n - 1)
			break; /* rolled meanwhile: its indexes are the next flush's */
		s->dirty = s->dirty && i == l->n - 1 && l->end > f->upto;
		if (!s->dirty && i < l->n - 1)
			segment_close(s);
	}
	/* A shard leaves this to plog_catch_up. */
	return l->files.home ? ERR_OK : plog_fail(l, plog_forget_lowered(l, false));
}

enum err plog_sync_segment(struct segment *s)
{
	enum err e = ERR_OK;

	if (s->file)
		e = s->file->ops->sync(s->file);
	for (int kind = 0; kind < INDEX_KINDS && !e; kind++)
		if (s->index[kind].file)
			e = s->index[kind].file->ops->sync(s->index[kind].file);
	return e;
}

static void pin(struct plog_flush *f, struct file *file)
{
	if (file)
		f->files[f->n_files++] = file_get(file);
}

enum err plog_flush_now(struct plog *l)
{
	enum err e = plog_write_buffer(l);
	struct plog_flush *f;

	if (e)
		return e;
	if (!(f = plog_flush_begin(l)))
		return l->owes_rewrite ? ERR_NOSPACE : ERR_OK;
	plog_flush_work(f);
	return plog_flush_end(l, f);
}
