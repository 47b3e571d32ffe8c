/* holes.c - a file beside the log, "has-holes", from before the first offset is missing in it.
 *
 * In a log that was never compacted a hole between two batches is damage, and a start cuts it
 * there.  The topic's cleanup.policy does not tell: it may have changed since.  Followers get the
 * holes with the batches, and with them this file.  Its name becomes durable with the log's next
 * sync of names, which whatever is compacted or fetched waits for.  Kafka ignores the file. */
#include "broker/log/holes.h"

#include "broker/log/state.h"

#include <stdio.h>

enum err plog_expect_holes(struct plog *l)
{
	char path[SEGMENT_PATH_MAX];
	struct env *env = l->home.env;
	struct file *file;
	enum err e;
	int n;

	if (l->has_holes)
		return ERR_OK;
	n = snprintf(path, sizeof(path), "%s/" HOLES_FILE, l->dir);
	ASSERT(n > 0 && n < SEGMENT_PATH_MAX);
	e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &file);
	if (e != ERR_OK)
		return e;
	file_put(file);
	l->has_holes = l->names_changed = true;
	return ERR_OK;
}

bool plog_was_compacted(const struct plog *l)
{
	return l->has_holes;
}

bool plog_has_holes(const struct plog *l)
{
	return l->has_holes || l->config.compacted;
}

bool plog_holes_is_name(const char *name)
{
	return strcmp(name, HOLES_FILE) == 0;
}
