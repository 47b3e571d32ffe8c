#include "broker/log/segment_swap.h"

#include "broker/log/state.h"
#include "common/base/mark.h"

#include <stdio.h>

/* The .log last: with it the new segment is whole. */
static const char *const suffixes[] = { ".index", ".timeindex", ".txnindex", ".log" };

static enum err rename_all(struct plog *, int64_t base, const char *from, const char *to);
static enum err rename_one(struct plog *, int64_t base, const char *from, const char *to);
static int32_t first_of(const struct plog *, const struct plog_exchange *);
static enum err retire_old(struct plog *, int32_t first, int32_t n);
static void forget_cursors(struct plog *, const struct plog_exchange *);

enum err plog_exchange_begin(struct plog *l, struct plog_exchange *x)
{
	enum err e;

	ASSERT(l->exchange_end == 0 && x->n > 0 && x->n <= EXCHANGE_SEGMENTS_MAX);
	if ((e = plog_check_writable(l)))
		return e;
	if (first_of(l, x) < 0)
		return ERR_INVALID;
	if ((e = plog_revoke_journal(l, x->end)) != ERR_OK)
		return e;
	/* Whatever is renamed already is taken away with the .cleaned files that are left. */
	if ((e = rename_all(l, x->base, ".cleaned", ".swap")) != ERR_OK && e != ERR_NOSPACE)
		return e;
	l->exchange_base = x->base;
	l->exchange_end = x->end;
	/* The log goes on after a full disk, and a start would take a lone .swap for its index. */
	return e && plog_exchange_undo(l) == ERR_IO ? ERR_IO : e;
}

bool plog_exchange_fits(const struct plog *l, const struct plog_exchange *x)
{
	return first_of(l, x) >= 0;
}

void plog_exchange_work(struct plog_exchange *x)
{
	x->err = x->env->files->sync_dir(x->env, x->dir);
}

/* The log is borrowed, so a reader gets either the old segments or the new one.  There is no way
 * back from here: an error fails the log, and the next start completes the exchange. */
enum err plog_exchange_switch(struct plog *l, struct plog_exchange *x)
{
	int32_t i = first_of(l, x);
	struct segment *s;
	enum err e;

	if (l->failed)
		return ERR_IO;
	if (l->exchange_end == 0)
		return ERR_INVALID;
	ASSERT(i >= 0);
	if (x->err == ERR_NOFILES)
		return plog_exchange_undo(l) ? ERR_IO : ERR_NOFILES;
	if (x->err != ERR_OK)
		return plog_fail_midway(l, x->err);
	if ((e = retire_old(l, i, x->n)) != ERR_OK)
		return plog_fail_midway(l, e);
	l->home.has_swap = true;
	l->home.swap_base = x->base;
	s = &l->v[i];
	segment_init(s, x->base, x->bytes);
	s->max_time_ms = x->max_time_ms;
	s->max_time_offset = x->max_time_offset;
	memmove(s + 1, s + x->n, (size_t)(l->n - i - x->n) * sizeof(*s));
	l->n -= x->n - 1;
	forget_cursors(l, x);
	plog_distrust_segment(l, i);
	return ERR_OK;
}

/* Short of descriptors the order is left to the file system. */
static enum err finish(struct plog *l, enum err synced)
{
	enum err e;

	if (synced != ERR_OK && synced != ERR_NOFILES)
		return plog_fail_midway(l, synced);
	l->exchange_end = 0;
	l->home.has_swap = false;
	l->names_changed = true;
	e = rename_all(l, l->exchange_base, ".swap", "");
	return e == ERR_OK ? ERR_OK : plog_fail_midway(l, e);
}

enum err plog_exchange_end(struct plog *l, struct plog_exchange *x)
{
	if (l->failed)
		return ERR_IO;
	return l->home.has_swap ? finish(l, x->err) : ERR_OK;
}

static enum err sync_names(struct plog *l)
{
	return l->home.env->files->sync_dir(l->home.env, l->dir);
}

/* A .cleaned file makes a start discard all .swap files.  Without it, a start would take a lone
 * .log.swap for a whole segment without aborted transactions.  A full disk may refuse the longer
 * name, which must not stop the truncation that frees it. */
static enum err remove_swaps(struct plog *l, int64_t base)
{
	enum err renamed = rename_one(l, base, ".log.swap", ".log.cleaned"), e = ERR_OK;

	if (renamed == ERR_IO)
		return renamed;
	for (size_t i = 0; i < ARRAY_LEN(suffixes) && !e; i++) {
		char suffix[32];

		snprintf(suffix, sizeof(suffix), "%s.swap", suffixes[i]);
		e = segment_unlink_file(&l->home, base, suffix);
	}
	return e || renamed ? e : segment_unlink_file(&l->home, base, ".log.cleaned");
}

/* Truncated records must not come back with the new segment after a crash. */
enum err plog_exchange_undo(struct plog *l)
{
	enum err e;

	if (l->exchange_end == 0)
		return ERR_OK;
	if (l->home.has_swap) {
		e = finish(l, sync_names(l));
		return e == ERR_OK ? plog_fail(l, sync_names(l)) : e;
	}
	MARK(exchange_undone);
	l->exchange_end = 0;
	if ((e = remove_swaps(l, l->exchange_base)))
		return plog_fail_midway(l, e);
	return plog_fail(l, sync_names(l));
}

void plog_exchange_clear(struct plog_exchange *x)
{
	struct segment_home home = { .env = x->env, .dir = x->dir };
	char path[SEGMENT_PATH_MAX], name[32];

	for (int32_t i = 0; i < x->n; i++)
		for (size_t k = 0; k < ARRAY_LEN(suffixes); k++) {
			snprintf(name, sizeof(name), "%s.deleted", suffixes[k]);
			segment_path(path, &home, x->old[i], name);
			(void)x->env->files->unlink(x->env, path);
		}
}

void plog_exchange_forget(struct env *env, const char *dir, int64_t base)
{
	struct segment_home home = { .env = env, .dir = dir };
	char path[SEGMENT_PATH_MAX], name[32];

	for (size_t i = ARRAY_LEN(suffixes); i-- > 0;) {
		snprintf(name, sizeof(name), "%s.cleaned", suffixes[i]);
		segment_path(path, &home, base, name);
		(void)env->files->unlink(env, path);
	}
}

/* Where the old segments are, if they are still what was read; else -1. */
static int32_t first_of(const struct plog *l, const struct plog_exchange *x)
{
	int32_t i = plog_segment_of(l, x->base);
	int64_t bytes = 0;

	if (x->is_void || l->generation != x->generation || l->v[i].base != x->base ||
	    i + x->n >= l->n || l->v[i + x->n].base != x->end)
		return -1;
	for (int32_t k = i; k < i + x->n; k++)
		bytes += l->v[k].dirty ? -1 : l->v[k].bytes;
	return bytes == x->old_bytes ? i : -1;
}

static enum err rename_one(struct plog *l, int64_t base, const char *from, const char *to)
{
	char old[SEGMENT_PATH_MAX], fresh[SEGMENT_PATH_MAX];

	segment_path(old, &l->home, base, from);
	segment_path(fresh, &l->home, base, to);
	return l->home.env->files->rename(l->home.env, old, fresh);
}

static enum err rename_all(struct plog *l, int64_t base, const char *from, const char *to)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < ARRAY_LEN(suffixes) && !e; i++) {
		char old[32], fresh[32];

		snprintf(old, sizeof(old), "%s%s", suffixes[i], from);
		snprintf(fresh, sizeof(fresh), "%s%s", suffixes[i], to);
		e = rename_one(l, base, old, fresh);
		if (e == ERR_NOT_FOUND && strcmp(suffixes[i], ".txnindex") == 0)
			e = ERR_OK;
	}
	return e;
}

/* Not replaced by a rename, which would free their blocks in the loan: with `discard` that waits
 * for the device.  The producers' snapshot tells of what is before the segment, and stays. */
static enum err retire_first(struct plog *l, struct segment *s)
{
	segment_close(s);
	for (size_t i = ARRAY_LEN(suffixes); i-- > 0;) {
		char deleted[32];
		enum err e;

		snprintf(deleted, sizeof(deleted), "%s.deleted", suffixes[i]);
		e = rename_one(l, s->base, suffixes[i], deleted);
		if (e != ERR_OK && e != ERR_NOT_FOUND)
			return e;
	}
	return ERR_OK;
}

static enum err retire_old(struct plog *l, int32_t first, int32_t n)
{
	enum err e = retire_first(l, &l->v[first]);

	for (int32_t i = first + 1; i < first + n && !e; i++)
		e = segment_rename_deleted(&l->home, &l->v[i]);
	return e;
}

static void forget_cursors(struct plog *l, const struct plog_exchange *x)
{
	for (int i = 0; i < CURSORS_MAX; i++)
		if (l->cursors[i].segment_base >= x->base && l->cursors[i].segment_base < x->end)
			l->cursors[i].offset = -1;
}
