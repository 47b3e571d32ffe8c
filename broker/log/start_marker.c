/* start_marker.c - see start_marker.h. */
#include "broker/log/start_marker.h"

#include <stdio.h>

#include "broker/log/dir_listing.h"
#include "broker/log/state.h"

#define SUFFIX ".start"

bool start_marker_is_needed(const struct plog *l)
{
	return l->is_lowered;
}

bool start_marker_is_dir_unsynced(const struct plog *l)
{
	return l->is_unnamed;
}

/* A disk that refuses a new inode usually still takes a second name for an old one. */
static enum err create_marker(struct env *env, const char *dir, const char *path)
{
	char existing[SEGMENT_PATH_MAX];
	struct file *file;
	enum err e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &file);

	if (!e)
		file_put(file);
	if (e != ERR_NOSPACE || !env->files->link)
		return e;
	snprintf(existing, sizeof(existing), "%s/partition.metadata", dir);
	return env->files->link(env, existing, path) ? ERR_NOSPACE : ERR_OK;
}

enum err start_marker_put(struct env *env, const char *dir, int64_t start)
{
	char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
	struct segment_home home = { .dir = dir };
	const struct found *old;
	struct plog_names names;
	enum err e = plog_names_read(env, dir, &names);

	if (e)
		return e;
	old = plog_names_last(&names, SUFFIX, INT64_MAX);
	segment_path(to, &home, start, SUFFIX);
	if (!old) {
		e = create_marker(env, dir, to);
	} else if (old->base < start) {
		segment_path(from, &home, old->base, SUFFIX);
		e = env->files->rename(env, from, to);
	}
	plog_names_free(&names);
	return e;
}

enum err start_marker_remove(struct env *env, const char *dir)
{
	char path[SEGMENT_PATH_MAX];
	struct plog_names names;
	enum err e = plog_names_read(env, dir, &names);

	for (int32_t i = 0; !e && i < names.n; i++) {
		if (!found_is(&names.v[i], SUFFIX))
			continue;
		segment_path(path, &(struct segment_home){ .dir = dir }, names.v[i].base, SUFFIX);
		e = env->files->unlink(env, path);
	}
	plog_names_free(&names);
	/* Also without a marker: an earlier attempt may have failed after the unlink. */
	return e ? e : env->files->sync_dir(env, dir);
}

/* After a clean stop the checkpoint is exact.  A marker above it has outlived a release that
 * ignores markers, and that has truncated the log. */
enum err start_marker_apply(struct env *env, const struct plog_names *names, struct plog_options *o)
{
	const struct found *marker = plog_names_last(names, SUFFIX, INT64_MAX);

	if (!marker || marker->base <= o->start_offset)
		return ERR_OK;
	if (o->clean)
		return start_marker_remove(env, o->dir);
	o->start_offset = marker->base;
	return ERR_OK;
}
