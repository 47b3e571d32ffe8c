/* secret_watch.c - see secret_watch.h. */
#include "common/env/secret_watch.h"

#include "common/env/env.h"

#define RELOAD_MS 1000

struct secret_watch {
	struct env *env;
	struct secret *secret;
	struct timer timer;
	struct job job;
	struct secret loaded; /* the job's */
};

static void reload_secret(struct job *job)
{
	secret_renew(job->home, &CONTAINER_OF(job, struct secret_watch, job)->loaded);
}

static void finish_reload(struct job *job)
{
	struct secret_watch *w = CONTAINER_OF(job, struct secret_watch, job);

	w->secret->n = w->loaded.n;
	memcpy(w->secret->line, w->loaded.line, sizeof(w->loaded.line));
	timer_after_ms(w->env, &w->timer, RELOAD_MS);
}

static void start_reload(void *arg)
{
	struct secret_watch *w = arg;

	w->job = (struct job){ .work = reload_secret, .done = finish_reload };
	env_submit(w->env, &w->job);
}

struct secret_watch *secret_watch_start(struct env *env, struct secret *secret)
{
	struct secret_watch *w;

	if (secret->n == 0 || secret->is_sasl)
		return NULL;
	w = mem_alloc(sizeof(*w));
	*w = (struct secret_watch){ .env = env, .secret = secret, .loaded = *secret };
	timer_init(&w->timer, start_reload, w);
	timer_after_ms(env, &w->timer, RELOAD_MS);
	return w;
}

void secret_watch_free(struct secret_watch *w)
{
	if (w)
		timer_clear(w->env, &w->timer);
	mem_free(w);
}
