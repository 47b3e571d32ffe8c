/* log.c - opens a log, closes the files of an idle one, and closes it. */
#include "broker/log/append.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/state.h"
#include "common/base/crc32c.h"

/* An idle partition costs at most 4 KiB, of which this is the smaller part, and no descriptor. */
static_assert(sizeof(struct plog) + sizeof(struct segment) <= 896, "struct plog has grown");

static enum err sync_rest(struct plog *);

/* All the work is in recover.c; the config is taken as it is now and may change later. */
enum err plog_open(struct env *env, const struct plog_options *o, struct plog **out,
		   struct plog_recovery *rec)
{
	size_t dir_n = strlen(o->dir) + 1;
	struct plog *l;
	enum err e;

	ASSERT(dir_n + 64 < SEGMENT_PATH_MAX);
	*rec = (struct plog_recovery){ .corrupt_offset = -1 };
	l = mem_alloc(sizeof(*l) + dir_n);
	memcpy(l->dir, o->dir, dir_n);
	l->dir_hash = crc32c(0, l->dir, dir_n - 1);
	l->home = (struct segment_home){ .env = env, .dir = l->dir, .n_open = &l->files.n };
	list_init(&l->files.node);
	l->config = o->config;
	l->is_unnamed = true;
	plog_forget_positions(l);
	e = plog_load(l, o, rec);
	if (e == ERR_OK) {
		plog_rest(l);
		if (!plog_sleep(l) && o->is_crowded)
			e = plog_flush_now(l);
		if (e == ERR_NOSPACE)
			e = ERR_OK; /* its files stay open until there is space */
	}
	if (e != ERR_OK) {
		rec->ran_out = plog_ran_out(l);
		plog_drop(l);
		return e;
	}
	(void)plog_sleep(l);
	*out = l;
	return ERR_OK;
}

/* Also what an idle log need not remember: the newest batches, and the tails of the indexes, which
 * go into their files. */
bool plog_sleep(struct plog *l)
{
	struct segment *active = plog_active(l);
	bool is_clean = !active->dirty || l->failed;

	if (is_clean && !l->failed)
		(void)plog_fail(l, plog_release_prealloc(l));
	if (is_clean)
		(void)plog_fail(l, plog_sync_rests(l));
	if (is_clean && segment_spill(&l->home, active, &l->writer) == ERR_OK) {
		mem_free(l->recent);
		l->recent = NULL;
		l->n_recent = l->recent_head = 0;
	}
	return plog_close_clean_files(l);
}

bool plog_close_clean_files(struct plog *l)
{
	for (int32_t i = 0; i < l->n; i++)
		if (!l->v[i].dirty || l->failed)
			segment_close(&l->v[i]);
	return l->files.n == 0;
}

static bool has_index_tails(const struct plog *l)
{
	const struct index_tail *tails = l->writer.tails;

	return tails && (tails[INDEX_OFFSET].n > 0 || tails[INDEX_TIME].n > 0);
}

bool plog_must_write_to_sleep(const struct plog *l)
{
	return (!l->v[l->n - 1].dirty || l->failed) &&
	       (l->room.is_real || (l->is_marked && !l->flush && !l->owes_rewrite) ||
		has_index_tails(l));
}

void plog_cancel_closing(struct plog *l)
{
	open_files_flushed(&l->files);
}

bool plog_owes_rewrite(const struct plog *l)
{
	return l->owes_rewrite;
}

/* A flush that is under way would claim to have synced the removal of the point. */
enum err plog_catch_up(struct plog *l)
{
	enum err e;

	if ((e = plog_check_writable(l)) || (e = plog_write_buffer(l)) ||
	    (e = plog_settle_cut(l)) || (e = plog_rewrite(l)))
		return e;
	return l->flush && l->flush->is_unnamed ? ERR_OK
						: plog_fail(l, plog_forget_lowered(l, false));
}

bool plog_sleeps(const struct plog *l)
{
	return l->files.n == 0 && !l->rolled_unflushed;
}

void plog_share_files(struct plog *l, struct open_files *of, void *owner)
{
	l->owner = owner;
	open_files_join(of, &l->files);
}

void *plog_owner(const struct files_user *u)
{
	return CONTAINER_OF(u, const struct plog, files)->owner;
}

void plog_moved(struct plog *l, const char *dir)
{
	size_t n = strlen(dir) + 1;

	ASSERT(n <= strlen(l->dir) + 1);
	memcpy(l->dir, dir, n);
}

/* A start that made the indexes anew left them in memory, whatever was flushed since. */
static bool has_unwritten_entries(const struct plog *l)
{
	return has_index_tails(l) || l->writer.last_time_ms < l->v[l->n - 1].max_time_ms;
}

/* Writes all that a closed log has, but syncs none of it. */
static enum err finish_files(struct plog *l)
{
	enum err e = l->failed ? ERR_IO : plog_write_buffer(l);

	ASSERT(!l->flush);
	if (!e && l->has_torn_tail)
		e = plog_settle_cut(l);
	if (!e)
		e = plog_rewrite(l);
	if (!e && l->is_blank)
		return segment_finish(&l->home, plog_active(l), &l->writer);
	if (!e && (plog_active(l)->dirty || l->fresh_bytes > 0 || has_unwritten_entries(l))) {
		e = segment_finish(&l->home, plog_active(l), &l->writer);
		plog_active(l)->dirty = l->names_changed = true;
		if (!e)
			e = plog_release_prealloc(l);
	}
	return e ? e : segment_drop_broken(&l->home, plog_active(l));
}

/* A finished index and a sync of everything, so that the clean marker may be written.  A log that
 * never had anything may vanish with the power: it begins again with nothing. */
enum err plog_close(struct plog *l)
{
	enum err e = finish_files(l);

	if (!e && !l->is_blank)
		e = sync_rest(l);
	if (!e)
		plog_journal_close(l);
	plog_drop(l);
	return e;
}

/* Thousands of logs are prepared at once, so they cannot keep their indexes open. */
enum err plog_prepare_close(struct plog *l)
{
	enum err e = finish_files(l);

	plog_rest(l);
	return e;
}

enum err plog_close_synced(struct plog *l)
{
	struct env *env = l->home.env;
	enum err e = ERR_OK;

	for (int32_t i = 0; i < l->n && !e; i++)
		if (l->v[i].dirty && l->v[i].file)
			e = l->v[i].file->ops->check_written(l->v[i].file);
	/* The next start must not trust the page cache (sync_marker.c). */
	if (e && (plog_sync_begins(env, l->dir) || plog_is_shortage(e)))
		e = ERR_IO;
	if (!e && l->is_marked)
		e = plog_sync_ended(env, l->dir);
	if (!e && l->is_lowered && !(e = plog_forget_lowered(l, true)))
		e = env->files->sync_dir(env, l->dir);
	if (!e)
		plog_journal_close(l);
	plog_drop(l);
	return e;
}

static enum err sync_rest(struct plog *l)
{
	bool is_dirty = false;
	struct env *env = l->home.env;
	struct plog_flush mark = { .env = env, .dir = l->dir };
	enum err e = ERR_OK;

	for (int32_t i = 0; i < l->n; i++)
		is_dirty |= l->v[i].dirty;
	if (is_dirty)
		e = plog_sync_mark(&mark);
	for (int32_t i = 0; i < l->n && !e; i++)
		if (l->v[i].dirty)
			e = plog_sync_segment(&l->v[i]);
	if (e == ERR_NOSPACE && !mark.is_marked)
		return ERR_IO; /* a lost write that the next start would not know of */
	if (!e && (is_dirty || l->is_marked))
		e = plog_sync_ended(env, l->dir);
	if (!e)
		e = plog_forget_lowered(l, true);
	if (!e && l->names_changed)
		e = l->is_unnamed ? plog_sync_home(env, l->dir) : env->files->sync_dir(env, l->dir);
	return e;
}

void plog_drop(struct plog *l)
{
	ASSERT(!l->flush);
	for (int32_t i = 0; i < l->n; i++)
		segment_close(&l->v[i]);
	open_files_leave(&l->files);
	plog_journal_free(l);
	mem_free(l->writer.tails);
	mem_free(l->recent);
	mem_free(l->cache.late);
	mem_free(l->check.runs);
	mem_free(l->v);
	mem_free(l->doomed);
	mem_free(l);
}
