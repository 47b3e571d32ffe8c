/* verify_dir.c - a log directory: whose it is, its partitions, and what its checkpoints say of
 * them. */
#include "broker/log/check/verify.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/log/adopt.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/clean_marker.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/position_file.h"
#include "broker/log/journal/journal.h"
#include "common/base/map.h"

struct known {
	struct verify_log log;
	char path[SMALL_PATH_MAX];
};
struct whole {
	struct verify *v;
	const char *dir;
	bool was_closed;
	struct verify_names names; /* none where one partition alone is meant */
	struct strmap logs;        /* name -> struct known */
};

static enum err is_in_use(struct verify *, const char *dir);
static bool has_file(struct verify *, const char *dir, const char *name);
static void check_partition(struct whole *, const char *name);
static void check_partitions(struct whole *);
static void check_checkpoints(struct whole *);
static void free_logs(struct whole *);
static void tell(const struct whole *, const char *name, const char *what);

static void check_journal(const struct whole *w)
{
	const char *damage;
	char text[96];

	if (w->was_closed || journal_check(w->v->env, w->dir, &damage) != ERR_CORRUPT)
		return;
	snprintf(text, sizeof(text), "%s: logs may lack their newest records", damage);
	tell(w, JOURNAL_FILE, text);
}

enum err verify_dir(struct verify *v, const char *dir)
{
	struct verify_place place;
	struct whole w = { .v = v, .dir = place.dir };
	enum err e = verify_place(v, dir, &place);

	if (e == ERR_OK && !v->unfit)
		e = is_in_use(v, place.dir);
	if (e == ERR_OK && !place.partition)
		e = verify_list(v, place.dir, &w.names);
	if (e != ERR_OK)
		return e;
	w.was_closed = has_file(v, place.dir, CLEAN_MARKER_FILE);
	v->journals += !w.was_closed && has_file(v, place.dir, JOURNAL_FILE);
	check_journal(&w);
	strmap_init(&w.logs, 1);
	if (place.partition)
		check_partition(&w, place.partition);
	else
		check_partitions(&w);
	check_checkpoints(&w);
	free_logs(&w);
	verify_names_free(&w.names);
	return e;
}

/* A lock file that is not there is not made. */
static enum err is_in_use(struct verify *v, const char *dir)
{
	char path[SMALL_PATH_MAX + 8];
	struct file *lock;
	enum err e;

	snprintf(path, sizeof(path), "%s/.lock", dir);
	if (v->env->files->open(v->env, path, FILE_READ | FILE_WRITE, &lock) != ERR_OK)
		return ERR_OK;
	e = lock->ops->lock(lock);
	file_put(lock);
	return e == ERR_LOCKED ? e : ERR_OK;
}

static bool has_file(struct verify *v, const char *dir, const char *name)
{
	char path[SMALL_PATH_MAX + 24];
	struct file *marker;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	if (v->env->files->open(v->env, path, FILE_READ, &marker) != ERR_OK)
		return false;
	file_put(marker);
	return true;
}

/* ---- partitions ------------------------------------------------------------------------------ */

static void check_partition(struct whole *w, const char *name)
{
	struct known *k = mem_alloc(sizeof(*k));

	snprintf(k->path, sizeof(k->path), "%s/%s", w->dir, name);
	k->log = (struct verify_log){ .dir = k->path, .was_closed = w->was_closed };
	verify_log(w->v, &k->log);
	strmap_put(&w->logs, str_of(name), k);
}

static void check_partitions(struct whole *w)
{
	for (int32_t i = 0; i < w->names.n; i++)
		if (w->names.v[i].is_dir && verify_is_log(w->names.v[i].name) &&
		    strcmp(w->names.v[i].name, ADOPT_METADATA) != 0)
			check_partition(w, w->names.v[i].name);
}

static void free_logs(struct whole *w)
{
	STRMAP_FOR (slot, &w->logs)
		mem_free(slot->value);
	strmap_fini(&w->logs);
}

/* ---- checkpoints ----------------------------------------------------------------------------- */

static void tell(const struct whole *w, const char *name, const char *what)
{
	char path[SMALL_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", w->dir, name);
	w->v->fault(w->v->arg, path, -1, what);
}

/* Deleted, moved or put aside: under NAME.ID-fate it lies there longer than checkpoints take to
 * forget it.  A long name is cut before the dot. */
static bool was_retired(const struct whole *w, const char *name)
{
	for (int32_t i = 0; i < w->names.n; i++) {
		const char *other = w->names.v[i].name, *dot = strrchr(other, '.');
		size_t n = dot ? (size_t)(dot - other) : 0;

		if (n > 0 && strncmp(other, name, n) == 0 &&
		    (name[n] == 0 || strlen(other) == LOGDIR_NAME_MAX - 1))
			return true;
		if (n > LOGDIR_UNCUT_MAX && logdir_is_stray(other) &&
		    other[LOGDIR_UNCUT_MAX] == '-' && strncmp(other, name, LOGDIR_UNCUT_MAX) == 0)
			return true;
	}
	return false;
}

/* Once for each; one that had no records may never have reached the device. */
static void check_missing(struct whole *w, const char *name, int64_t offset)
{
	struct known *k;
	char what[160];

	if (w->names.n == 0 || offset == 0 || (!w->was_closed && was_retired(w, name)))
		return;
	snprintf(what, sizeof(what),
		 "the directory is missing, and its log had reached offset %lld%s",
		 (long long)offset,
		 w->was_closed
			 ? ""
			 : "; this is expected if it was deleted just before the broker stopped");
	tell(w, name, what);
	k = mem_alloc(sizeof(*k));
	k->log.is_damaged = true;
	snprintf(k->path, sizeof(k->path), "%s", name);
	strmap_put(&w->logs, str_of(k->path), k);
}

/* What was on the device once is still there, unless somebody took it away. */
static void check_end(struct whole *w, const struct checkpoint_row *row, bool was_synced)
{
	char name[LOGDIR_NAME_MAX + 16], what[160];
	const struct known *k;

	snprintf(name, sizeof(name), "%.*s-%d", (int)row->topic.n, row->topic.at, row->partition);
	k = strmap_find(&w->logs, str_of(name));
	if (!k)
		check_missing(w, name, row->offset);
	if (!k || !was_synced || k->log.end >= row->offset || k->log.was_lowered ||
	    k->log.is_damaged)
		return;
	snprintf(what, sizeof(what),
		 "the log ends at offset %lld, and was on the device up to %lld: records are "
		 "missing",
		 (long long)k->log.end, (long long)row->offset);
	tell(w, name, what);
}

static void check_checkpoints(struct whole *w)
{
	static const char *const files[] = { CHECKPOINT_RECOVERY_POINT, CHECKPOINT_HIGH_WATERMARK,
					     CHECKPOINT_LOG_START,      CHECKPOINT_COMPACTED,
					     CHECKPOINT_TOMBSTONES,     CHECKPOINT_LOSS_EPOCH };
	struct env *env = w->v->env;
	struct position_file position;
	struct meta_properties meta;
	enum err e;

	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		struct checkpoint c;

		e = checkpoint_read(env, w->dir, files[i], &c);
		if (e != ERR_OK)
			tell(w, files[i],
			     verify_text(e, "it is not a list of partitions and offsets, or fails "
					    "its checksum"));
		for (int32_t k = 0; i < 2 && k < c.n; k++)
			check_end(w, &c.v[k], i == 0);
		checkpoint_fini(&c);
	}
	e = meta_properties_read(env, w->dir, &meta);
	if (e != ERR_OK && e != ERR_NOT_FOUND)
		tell(w, "meta.properties",
		     verify_text(e, "it does not identify the node and the cluster"));
	e = position_file_read(env, w->dir, &position);
	if (e != ERR_OK && e != ERR_NOT_FOUND)
		tell(w, POSITION_FILE, verify_text(e, "it fails its checksum"));
}

/* ---- names ----------------------------------------------------------------------------------- */

static void take_name(void *arg, const struct file_name *f)
{
	struct verify_names *names = arg;
	size_t n = strlen(f->name) + 1;

	if (names->n == names->cap) {
		names->cap = names->cap ? 2 * names->cap : 16;
		names->v = mem_grow(names->v, (size_t)names->cap * sizeof(*names->v));
	}
	names->v[names->n++] = (struct verify_name){ memcpy(mem_alloc(n), f->name, n), f->is_dir };
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct verify_name *)a)->name, ((const struct verify_name *)b)->name);
}

enum err verify_list(struct verify *v, const char *dir, struct verify_names *out)
{
	enum err e;

	*out = (struct verify_names){ 0 };
	e = v->env->files->list(v->env, dir, take_name, out);
	if (e != ERR_OK)
		verify_names_free(out);
	else if (out->n > 0)
		qsort(out->v, (size_t)out->n, sizeof(*out->v), by_name);
	return e;
}

void verify_names_free(struct verify_names *names)
{
	for (int32_t i = 0; i < names->n; i++)
		mem_free(names->v[i].name);
	mem_free(names->v);
	*names = (struct verify_names){ 0 };
}

bool verify_has(const struct verify_names *names, const char *name)
{
	const struct verify_name key = { .name = (char *)(uintptr_t)name };

	return names->n > 0 &&
	       bsearch(&key, names->v, (size_t)names->n, sizeof(*names->v), by_name);
}

const char *verify_text(enum err e, const char *what)
{
	return e == ERR_IO || e == ERR_NOFILES || e == ERR_NOT_FOUND ? "it cannot be read" : what;
}
