/* logdir.c - the directories of partitions, as one level of names; the names are in logdir.h.
 *
 * The listing is taken first and acted upon afterwards, because removing and renaming while a
 * directory is being read may skip or repeat names. */
#include "broker/log/format/logdir.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include <stdio.h>

#define FILE_NAME_MAX 255
#define DELETE "-delete"
#define FUTURE "-future"

/* Names to act upon once the listing is over: the directory must not change under it. */
struct names {
	char (*v)[LOGDIR_NAME_MAX];
	int32_t n, cap;
};

static void note(void *arg, const struct file_name *);
static void join(char out[SMALL_PATH_MAX], const char *dir, const char *name);

enum err logdir_lock(struct env *env, const char *dir, struct file **lock)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	if ((e = files_make_home(env, dir)) != ERR_OK)
		return e;
	join(path, dir, ".lock");
	if ((e = env->files->open(env, path, FILE_READ | FILE_WRITE | FILE_CREATE, lock)) != ERR_OK)
		return e;
	if ((e = (*lock)->ops->lock(*lock)) != ERR_OK) {
		file_put(*lock);
		*lock = NULL;
	}
	return e;
}

/* The last dash separates: topics may contain dashes and digits. */
bool logdir_parse(struct str name, struct str *topic, int32_t *partition)
{
	size_t at = name.n;

	while (at > 0 && name.at[at - 1] >= '0' && name.at[at - 1] <= '9')
		at--;
	if (at == name.n || at < 2 || name.at[at - 1] != '-')
		return false;
	if (parse_i32((struct str){ name.at + at, name.n - at }, partition) != ERR_OK)
		return false;
	*topic = (struct str){ name.at, at - 1 };
	return true;
}

static bool may_have_manifest(struct env *env, const char *dir, const char *name)
{
	char path[SMALL_PATH_MAX];
	struct file *file;
	enum err e;

	snprintf(path, sizeof(path), "%s/%s/" LOGDIR_MANIFEST, dir, name);
	if (!(e = env->files->open(env, path, FILE_READ, &file)))
		file_put(file);
	return e != ERR_NOT_FOUND;
}

enum err logdir_scan(struct env *env, const char *dir, void (*each)(void *arg, const char *name),
		     void *arg)
{
	struct names names = { 0 };
	enum err e = env->files->list(env, dir, note, &names);

	for (int32_t i = 0; i < names.n && !e; i++) {
		struct str name = str_of(names.v[i]), topic;
		int32_t partition;

		if (str_has_suffix(name, str_of(DELETE))) {
			if (logdir_deleted_parse(name, &topic))
				each(arg, names.v[i]);
			if (!may_have_manifest(env, dir, names.v[i]) &&
			    (e = logdir_remove(env, dir, names.v[i])) == ERR_NOSPACE)
				e = ERR_OK; /* a broker starts on any full disk */
			continue;
		}
		if (logdir_is_stray(names.v[i]))
			log_warn("log",
				 "a stray partition is kept but not served: see weir trash list",
				 F_Z("dir", dir), F_Z("name", names.v[i]));
		else if (!logdir_parse(name, &topic, &partition) &&
			 !str_has_suffix(name, str_of(FUTURE)))
			continue;
		each(arg, names.v[i]);
	}
	mem_free(names.v);
	return e;
}

bool logdir_is_stray(const char *name)
{
	return str_has_suffix(str_of(name), STR("-stray"));
}

bool logdir_is_deleted(const char *name)
{
	return str_has_suffix(str_of(name), str_of(DELETE));
}

static size_t get_room(const char *suffix)
{
	return FILE_NAME_MAX - 1 - 32 - strlen(suffix);
}

/* The name is cut so that it still fits in 255 bytes with id and suffix. */
static void add_suffix(const char *name, struct uuid id, const char *suffix,
		       char out[LOGDIR_NAME_MAX])
{
	char hex[33];

	for (int i = 0; i < 16; i++)
		snprintf(hex + 2 * i, 3, "%02x", id.b[i]);
	snprintf(out, LOGDIR_NAME_MAX, "%.*s.%s%s", (int)get_room(suffix), name, hex, suffix);
}

void logdir_future_name(const char *name, struct uuid unique, char out[LOGDIR_NAME_MAX])
{
	add_suffix(name, unique, FUTURE, out);
}

static bool cut_suffix(struct str whole, const char *suffix, struct str *name)
{
	size_t tail = 1 + 32 + strlen(suffix);
	struct str topic;
	int32_t partition;

	if (!str_has_suffix(whole, str_of(suffix)) || whole.n <= tail ||
	    whole.at[whole.n - tail] != '.')
		return false;
	*name = (struct str){ whole.at, whole.n - tail };
	return logdir_parse(*name, &topic, &partition);
}

bool logdir_future_parse(struct str future, struct str *name)
{
	return cut_suffix(future, FUTURE, name);
}

bool logdir_deleted_parse(struct str deleted, struct str *name)
{
	return cut_suffix(deleted, DELETE, name);
}

bool logdir_stray_parse(struct str stray, struct str *name)
{
	return cut_suffix(stray, "-stray", name);
}

void logdir_retired_name(const char *name, struct uuid id, enum logdir_fate fate,
			 char out[LOGDIR_NAME_MAX])
{
	const char *number = strrchr(name, '-');
	char shortened[LOGDIR_NAME_MAX];

	/* A stray directory has no manifest, so the trash needs the partition in its name. */
	if (fate == LOGDIR_STRAY && number && number - name > LOGDIR_UNCUT_MAX &&
	    strlen(name) > get_room("-stray")) {
		snprintf(shortened, sizeof(shortened), "%.*s%s", LOGDIR_UNCUT_MAX, name, number);
		name = shortened;
	}
	add_suffix(name, id, fate == LOGDIR_DELETE ? DELETE : "-stray", out);
}

enum err logdir_rename(struct env *env, const char *dir, const char *name, struct uuid id,
		       enum logdir_fate fate, char out[LOGDIR_NAME_MAX])
{
	char from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	enum err e;

	logdir_retired_name(name, id, fate, out);
	join(from, dir, name);
	join(to, dir, out);
	e = env->files->rename(env, from, to);
	/* A full disk that has no space for the new name may still unlink. */
	return e == ERR_NOSPACE && fate == LOGDIR_DELETE ? env->files->rmdir(env, from) : e;
}

enum err logdir_retire(struct env *env, const char *dir, const char *name, struct uuid id,
		       enum logdir_fate fate, char out[LOGDIR_NAME_MAX])
{
	enum err e = logdir_rename(env, dir, name, id, fate, out);

	if (e)
		return e;
	/* Without a descriptor the name is what it should be all the same, until the power goes. */
	e = env->files->sync_dir(env, dir);
	return e == ERR_NOFILES || e == ERR_NOSPACE ? ERR_OK : e;
}

enum err logdir_set_aside(struct env *env, const char *dir, const char *name, struct uuid id,
			  char out[LOGDIR_NAME_MAX])
{
	return logdir_retire(env, dir, name, id, LOGDIR_STRAY, out);
}

enum err logdir_remove(struct env *env, const char *dir, const char *name)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	ASSERT(str_has_suffix(str_of(name), STR("-delete")));
	join(path, dir, name);
	e = env->files->rmdir(env, path);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static void note(void *arg, const struct file_name *name)
{
	struct names *names = arg;

	if (!name->is_dir || strlen(name->name) >= LOGDIR_NAME_MAX)
		return;
	if (names->n == names->cap) {
		names->cap = names->cap ? 2 * names->cap : 64;
		names->v = mem_grow(names->v, (size_t)names->cap * sizeof(*names->v));
	}
	snprintf(names->v[names->n++], LOGDIR_NAME_MAX, "%s", name->name);
}

static void join(char out[SMALL_PATH_MAX], const char *dir, const char *name)
{
	int n = snprintf(out, SMALL_PATH_MAX, "%s/%s", dir, name);

	ASSERT(n > 0 && n < SMALL_PATH_MAX);
}
