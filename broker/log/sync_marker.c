/* sync_marker.c - the marker file "sync-under-way", which exists beside a log while its files are
 * being synced.
 *
 * A sync that fails leaves pages that the kernel calls clean though the device never got them
 * (fsyncgate).  A failed log stops its directory, which then vouches for nothing; but who is killed
 * between the two has told nobody, and what the next process syncs there succeeds without being
 * written.  So a log that finds this name writes what it scans again, and only then may its
 * recovery point pass it.  The name itself is never synced: with the power the page cache goes, and
 * the doubt.  Kafka ignores the file.
 *
 * Making and removing it costs more than a small sync: it stays while one follows the other. */
#include <stdio.h>

#include "broker/log/segment.h"
#include "broker/log/state.h"

#define FILE_NAME "sync-under-way"
#define CHUNK_BYTES (256 << 10)

static void path_of(char out[SEGMENT_PATH_MAX], const char *dir);

static enum err create(struct env *env, const char *dir)
{
	char path[SEGMENT_PATH_MAX];
	struct file *file;
	enum err e;

	path_of(path, dir);
	e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &file);
	if (e == ERR_OK)
		file_put(file);
	return e;
}

/* A full disk must not stop a sync, which is how it gets rid of what it has. */
enum err plog_sync_begins(struct env *env, const char *dir)
{
	enum err e = create(env, dir);

	return e == ERR_NOSPACE ? ERR_OK : e;
}

enum err plog_sync_mark(struct plog_flush *f)
{
	enum err e = f->is_marked ? ERR_OK : create(f->env, f->dir);

	f->is_marked = e == ERR_OK;
	return e == ERR_NOSPACE ? ERR_OK : e;
}

enum err plog_sync_rests(struct plog *l)
{
	if (!l->is_marked || l->flush || l->failed || l->owes_rewrite)
		return ERR_OK;
	l->is_marked = false;
	return plog_sync_ended(l->home.env, l->dir);
}

enum err plog_sync_ended(struct env *env, const char *dir)
{
	char path[SEGMENT_PATH_MAX];
	enum err e;

	path_of(path, dir);
	e = env->files->unlink(env, path);
	return e == ERR_NOT_FOUND || e == ERR_NOSPACE ? ERR_OK : e; /* it only costs a rewrite */
}

static enum err rewrite_segment(struct plog *l, struct segment *s, uint8_t *chunk)
{
	struct log_walk hop = { .at = 0 };
	size_t got = 1;
	enum err e = segment_open(&l->home, s);

	if (!e && s->base < l->recovery_point)
		e = segment_seek(&l->home, s, l->recovery_point, &hop);
	if (e == ERR_NOT_FOUND)
		return ERR_OK; /* all of it lies below the recovery point */
	s->dirty |= e == ERR_OK;
	for (int64_t at = hop.at; !e && got > 0 && at < s->bytes; at += (int64_t)got) {
		e = s->file->ops->read(s->file, chunk, (size_t)i64_min(s->bytes - at, CHUNK_BYTES),
				       at, &got);
		if (!e)
			e = s->file->ops->writev(s->file, &(struct file_iov){ chunk, got }, 1, at);
	}
	return e;
}

/* A copy-on-write file system needs space to overwrite.  A log that could not be rewritten at the
 * start is served all the same, and its recovery point stays until this has succeeded. */
enum err plog_rewrite(struct plog *l)
{
	int64_t left, total;
	uint8_t *chunk;
	enum err e;

	if (!l->owes_rewrite)
		return ERR_OK;
	e = l->home.env->files->space(l->home.env, l->dir, &left, &total);
	if (!e && left < plog_bytes_between(l, l->recovery_point, l->end) + CHUNK_BYTES)
		return ERR_NOSPACE;
	chunk = mem_alloc(CHUNK_BYTES);
	for (int32_t i = 0; i < l->n && !e; i++)
		if (!(e = segment_drop_broken(&l->home, &l->v[i])) &&
		    plog_segment_end(l, i) > l->recovery_point)
			e = rewrite_segment(l, &l->v[i], chunk);
	mem_free(chunk);
	l->owes_rewrite = e != ERR_OK;
	return plog_fail(l, e);
}

bool plog_sync_is_name(const char *name)
{
	return strcmp(name, FILE_NAME) == 0;
}

static void path_of(char out[SEGMENT_PATH_MAX], const char *dir)
{
	int n = snprintf(out, SEGMENT_PATH_MAX, "%s/" FILE_NAME, dir);

	ASSERT(n > 0 && n < SEGMENT_PATH_MAX);
}
