/* env.c - the few helpers of the seam that are the same in every world. */
#include "common/env/env.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "common/base/log.h"

#define PATH_BYTES 4096

void timer_init(struct timer *t, void (*fn)(void *arg), void *arg)
{
	heap_node_init(&t->node);
	t->at_us = 0;
	t->set = false;
	t->fn = fn;
	t->arg = arg;
}

/* Saturates: Kafka's "never" is INT64_MAX milliseconds. */
void timer_after_ms(struct env *env, struct timer *t, int64_t ms)
{
	ASSERT(ms >= 0);
	int64_t now = env_mono_us(env);
	int64_t at = ms < (INT64_MAX - now) / 1000 ? now + ms * 1000 : INT64_MAX;
	env->ops->timer_set(env, t, at);
}

void timer_clear(struct env *env, struct timer *t)
{
	if (t->set)
		env->ops->timer_clear(env, t);
}

const char *listen_text(enum err e)
{
	if (e == ERR_REFUSED)
		return "the address is in use";
	if (e == ERR_NOT_FOUND)
		return "the address does not belong to this machine";
	if (e == ERR_DENIED)
		return "permission denied: ports below 1024 need root";
	return err_text(e);
}

void env_give_way(struct env *env)
{
	if (env->ops && env->ops->give_way)
		env->ops->give_way();
}

void env_sleep_until(struct env *env, int64_t at_us)
{
	if (env->ops->sleep_until)
		env->ops->sleep_until(at_us);
}

void env_work_all(struct env *env, struct job *first)
{
	if (env->ops->work_all) {
		env->ops->work_all(env, first);
		return;
	}
	while (first) {
		struct job *j = first;

		first = j->next;
		j->home = env;
		j->work(j);
	}
}

/* relaxed is enough to add a reference: the caller has one already. */
struct file *file_get(struct file *f)
{
	uint32_t before = atomic_fetch_add_explicit(&f->refs, 1, memory_order_relaxed);
	ASSERT(before > 0);
	return f;
}

void file_put(struct file *f)
{
	if (!f)
		return;
	uint32_t before = atomic_fetch_sub_explicit(&f->refs, 1, memory_order_acq_rel);
	ASSERT(before > 0);
	if (before == 1)
		f->ops->close(f);
}

enum err file_begin(struct env *env, const char *path, unsigned flags, struct file **out)
{
	int64_t bytes = 0;
	enum err e;

	flags |= FILE_READ | FILE_WRITE;
	e = env->files->open(env, path, flags | FILE_CREATE | FILE_EXCLUSIVE, out);
	if (e != ERR_EXISTS)
		return e;
	if ((e = env->files->open(env, path, flags, out)) != ERR_OK)
		return e == ERR_NOT_FOUND ? ERR_IO : e; /* a link to nowhere */
	if ((e = (*out)->ops->size(*out, &bytes)) == ERR_OK && bytes == 0)
		return ERR_OK;
	if (e == ERR_OK)
		log_error("files",
			  "cannot create a file: a non-empty file of that name exists and is kept",
			  F_Z("path", path), F_I64("bytes", bytes));
	file_put(*out);
	*out = NULL;
	return ERR_IO;
}

struct uuid file_id(struct env *env, const char *path)
{
	struct uuid id = { { 0 } };

	if (env->files->file_id)
		env->files->file_id(env, path, &id);
	return id;
}

bool file_is_still(struct env *env, const char *path, struct uuid was)
{
	return uuid_is_zero(was) || uuid_eq(file_id(env, path), was);
}

enum err files_make_home(struct env *env, const char *path)
{
	char part[PATH_BYTES];
	size_t n = strlen(path);
	enum err e = ERR_OK;

	if (n == 0 || n >= sizeof(part))
		return ERR_INVALID;
	memcpy(part, path, n + 1);
	for (size_t i = 1; i <= n && !e; i++) {
		if (path[i] != '/' && path[i] != '\0')
			continue;
		part[i] = '\0';
		e = env->files->mkdir(env, part);
		part[i] = path[i];
	}
	return e;
}

int64_t env_wall_ms(struct env *e)
{
	int64_t own_ms = env_machine_wall_ms(e), tolerance_ms = atomic_load(&e->clock_tolerance_ms);
	int64_t cluster_ms;

	if (tolerance_ms == 0)
		return own_ms;
	cluster_ms = env_mono_ms(e) + atomic_load(&e->cluster_offset_ms);
	return llabs(own_ms - cluster_ms) <= tolerance_ms ? own_ms : cluster_ms;
}

/* The offset first: a reader that sees a tolerance sees an offset, too. */
void env_set_cluster_time(struct env *e, int64_t offset_ms, int64_t tolerance_ms)
{
	if (tolerance_ms > 0)
		atomic_store(&e->cluster_offset_ms, offset_ms);
	atomic_store(&e->clock_tolerance_ms, tolerance_ms);
}
