/* syncing.c - a file beside the log, "sync-under-way", from before its files are synced until the
 * device said yes.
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
	if (!l->is_marked || l->flush || l->failed)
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
	return e == ERR_NOT_FOUND ? ERR_OK : e;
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
