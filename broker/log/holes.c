/* holes.c - a file beside the log, "has-holes", from before the first offset is missing in it.
 *
 * In a log that was never compacted a hole between two batches is damage, and a start cuts it
 * there.  The topic's cleanup.policy does not tell: it may have changed since.  Followers get the
 * holes with the batches, and with them this file.  Its name becomes durable with the log's next
 * sync of names, which whatever is compacted or fetched waits for.  Kafka ignores the file.
 *
 * Holes lie within segments: each ends where the next begins, so a start still sees that the power
 * took the end of one.  Not so in what Kafka has compacted: of an adopted log the file has the
 * offset up to which that was. */
#include "broker/log/holes.h"

#include "broker/log/dir_listing.h"
#include "broker/log/format/small_file.h"
#include "broker/log/state.h"

#include <stdio.h>

#define OFFSET_BYTES 24

enum err plog_expect_holes(struct plog *l)
{
	char path[SEGMENT_PATH_MAX];
	struct env *env = l->home.env;
	struct file *file;
	enum err e;
	int n;

	if (l->has_holes)
		return ERR_OK;
	if (l->home.loan)
		return ERR_PENDING;
	n = snprintf(path, sizeof(path), "%s/" HOLES_FILE, l->dir);
	ASSERT(n > 0 && n < SEGMENT_PATH_MAX);
	e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &file);
	if (e != ERR_OK)
		return e;
	file_put(file);
	l->has_holes = l->names_changed = true;
	return ERR_OK;
}

enum err holes_adopt(struct env *env, const char *dir)
{
	struct plog_names names = { 0 };
	char text[OFFSET_BYTES];
	const struct found *last;
	enum err e = plog_names_read(env, dir, &names);

	if (e != ERR_OK)
		return e;
	last = plog_names_last(&names, ".log", INT64_MAX);
	snprintf(text, sizeof(text), "%lld\n", last ? (long long)last->base : 0);
	plog_names_free(&names);
	return small_file_write(env, dir, HOLES_FILE, text, strlen(text));
}

enum err holes_adopted(struct env *env, const char *dir, int64_t *upto)
{
	struct str rest, line;
	char *text;
	enum err e = small_file_read(env, dir, HOLES_FILE, OFFSET_BYTES, &text, &rest.n);

	*upto = 0;
	if (e != ERR_OK)
		return e == ERR_NOT_FOUND || e == ERR_LIMIT ? ERR_OK : e;
	rest.at = text;
	if (!small_file_line(&rest, &line) || parse_i64(line, upto) != ERR_OK)
		*upto = 0;
	mem_free(text);
	return ERR_OK;
}

enum err plog_may_follow(const struct plog *l, int64_t end, int64_t base, bool *may)
{
	int64_t adopted;
	enum err e;

	*may = base == end;
	if (base <= end || !plog_has_holes(l))
		return ERR_OK;
	e = holes_adopted(l->home.env, l->dir, &adopted);
	*may = !holes_is_whole(adopted, end, base);
	return e;
}

enum err plog_find_emptied(const struct plog *l, int64_t *from, int64_t *to)
{
	for (int32_t i = 0; i + 1 < l->n; i++) {
		int64_t base = l->v[i].base, end = l->v[i + 1].base;
		bool is_hole;
		enum err e;

		if (l->v[i].bytes > 0 || end <= i64_max(*to, l->start))
			continue;
		if ((e = plog_may_follow(l, base, end, &is_hole)))
			return e;
		if (!is_hole) {
			*from = i64_max(base, l->start);
			*to = end;
			return ERR_OK;
		}
	}
	return ERR_NOT_FOUND;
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
