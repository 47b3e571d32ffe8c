/* remote_file.c - see remote_file.h. */
#include "broker/shard/tier/remote_file.h"

#include <stdio.h>

#include "broker/log/format/small_file.h"

#define PATH_FORMAT "%s/.remote-cache.tmp"
#define CREATE_ATTEMPTS 100

/* All jobs use one name.  Each creates its file exclusively, so any of them may remove the name. */
enum err remote_file_create(struct env *env, const char *dir, int64_t free_bytes_min,
			    struct file **out)
{
	const unsigned flags =
		FILE_READ | FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE | FILE_KEPT | FILE_SECRET;
	char path[SMALL_PATH_MAX];
	int64_t free_bytes, total_bytes;
	enum err e = env->files->space(env, dir, &free_bytes, &total_bytes);

	if (e || free_bytes < free_bytes_min)
		return e ? e : ERR_NOSPACE;
	(void)snprintf(path, sizeof(path), PATH_FORMAT, dir);
	e = ERR_EXISTS;
	for (int i = 0; i < CREATE_ATTEMPTS && e == ERR_EXISTS; i++) {
		e = env->files->open(env, path, flags, out);
		(void)env->files->unlink(env, path);
	}
	return e;
}

void remote_file_remove_leftover(struct env *env, const char *dir)
{
	char path[SMALL_PATH_MAX];

	(void)snprintf(path, sizeof(path), PATH_FORMAT, dir);
	(void)env->files->unlink(env, path);
}

struct memory_file {
	struct file file;
	int64_t n;
	uint8_t bytes[];
};

static void close_memory(struct file *f)
{
	mem_free(CONTAINER_OF(f, struct memory_file, file));
}

static enum err write_memory(struct file *f, const struct file_iov *v, int n, int64_t at)
{
	struct memory_file *m = CONTAINER_OF(f, struct memory_file, file);

	for (int i = 0; i < n; i++) {
		if ((int64_t)v[i].n > m->n - at)
			return ERR_LIMIT;
		memcpy(m->bytes + at, v[i].at, v[i].n);
		at += (int64_t)v[i].n;
	}
	return ERR_OK;
}

static enum err read_memory(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	const struct memory_file *m = CONTAINER_OF(f, struct memory_file, file);

	at = i64_min(at, m->n);
	*got = size_min(n, (size_t)(m->n - at));
	memcpy(to, m->bytes + at, *got);
	return ERR_OK;
}

static void warm_memory(struct file *f, int64_t at, int64_t n)
{
	(void)f, (void)at, (void)n;
}

struct file *remote_file_create_in_memory(int64_t bytes)
{
	static const struct files_ops ops = {
		.close = close_memory,
		.writev = write_memory,
		.read = read_memory,
		.warm = warm_memory,
	};
	struct memory_file *m = mem_grow(NULL, sizeof(*m) + (size_t)bytes); /* not zeroed */

	*m = (struct memory_file){ .file = { .ops = &ops, .refs = 1, .fd = -1 }, .n = bytes };
	return &m->file;
}
