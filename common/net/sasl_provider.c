/* sasl_provider.c - the lifetimes of providers and exchanges, and the threads that run their steps.
 *
 * A call to a KDC cannot be interrupted.  So the threads are detached and belong to the process,
 * and an exchange that ends during its step is freed afterwards.  Steps for one host run one at a
 * time: the first gets the ticket for all, and retries cannot occupy every thread. */
#include "common/net/sasl_backend.h"

#include <stdlib.h>
#include <time.h>

#define SERVER_THREADS_MAX 4
#define CLIENT_THREADS_MAX 32

static struct pool {
	pthread_cond_t has_work;
	struct list queued, running;
	int n_threads, n_running;
} pools[SASL_ROLES];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t step_ended = PTHREAD_COND_INITIALIZER;

/* ---- providers and exchanges ----------------------------------------------------------------- */

static void release_provider(struct sasl_provider *base)
{
	struct net_provider *p = CONTAINER_OF(base, struct net_provider, base);

	if (atomic_fetch_sub(&p->refs, 1) > 1)
		return;
	p->backend->close(p);
	pthread_mutex_destroy(&p->lock);
	arena_fini(&p->mem);
	mem_free(p);
}

static struct sasl_provider *open_provider(const struct sasl_provider_conf *conf, struct text *why)
{
	struct net_provider *p = mem_alloc(sizeof(*p));

	p->base.ops = &net_sasl_providers;
	p->backend = conf->is_oauth ? &sasl_oauth_backend : &sasl_kerberos_backend;
	p->role = conf->role;
	p->refs = 1;
	arena_init(&p->mem, SIZE_MAX);
	pthread_mutex_init(&p->lock, NULL);
	if (p->backend->open(p, conf, why))
		return &p->base;
	release_provider(&p->base);
	return NULL;
}

static struct sasl_exchange *begin_exchange(struct sasl_provider *provider, const char *host)
{
	struct net_exchange *x = mem_alloc(sizeof(*x));

	x->base.ops = provider->ops;
	text_init(&x->base.why, x->why, sizeof(x->why));
	x->provider = CONTAINER_OF(provider, struct net_provider, base);
	x->provider->refs++;
	arena_init(&x->mem, SIZE_MAX);
	x->host = arena_c_string(&x->mem, str_of(host));
	return &x->base;
}

static void free_exchange(struct net_exchange *x)
{
	if (x->base.is_refused)
		x->provider->is_stale = true;
	if (x->provider->backend->end)
		x->provider->backend->end(x);
	release_provider(&x->provider->base);
	arena_fini(&x->mem);
	mem_free(x);
}

static void run_step(struct sasl_exchange *base, struct str in)
{
	struct net_exchange *x = CONTAINER_OF(base, struct net_exchange, base);

	base->out = (struct str){ 0 };
	if (base->why.n == 0)
		x->provider->backend->step(x, in);
	base->n_steps++;
}

/* ---- threads --------------------------------------------------------------------------------- */

static void deliver_result(struct mail *m)
{
	struct net_exchange *x = CONTAINER_OF(m, struct net_exchange, mail);

	pthread_mutex_lock(&lock); /* so the thread has left env_post before this actor can end */
	x->base.is_busy = false;
	pthread_mutex_unlock(&lock);
	if (x->is_abandoned)
		free_exchange(x);
	else
		x->done(x->arg);
}

static void post_result(struct net_exchange *x)
{
	list_remove(&x->node);
	x->stage = STEP_POSTED;
	x->mail.fn = deliver_result;
	if (x->is_abandoned) /* its actor may be gone */
		free_exchange(x);
	else if (x->home)
		env_post(x->home, &x->mail);
}

static bool is_host_busy(struct pool *pool, const char *host)
{
	LIST_FOR (x, &pool->running, struct net_exchange, node)
		if (strcmp(x->host, host) == 0)
			return true;
	return false;
}

static struct net_exchange *find_runnable(struct pool *pool)
{
	LIST_FOR (x, &pool->queued, struct net_exchange, node)
		if (!x->host || !is_host_busy(pool, x->host))
			return x;
	return NULL;
}

static void wake_thread(struct pool *);

static void *run_steps(void *arg)
{
	struct pool *pool = arg;
	struct net_exchange *x;

	pthread_setname_np(pthread_self(), "sasl");
	pthread_mutex_lock(&lock);
	for (;;) {
		while (!(x = find_runnable(pool)))
			pthread_cond_wait(&pool->has_work, &lock);
		list_remove(&x->node);
		list_push_back(&pool->running, &x->node);
		x->stage = STEP_RUNNING;
		pool->n_running++;
		wake_thread(pool);
		pthread_mutex_unlock(&lock);
		run_step(&x->base, x->in);
		pthread_mutex_lock(&lock);
		pool->n_running--;
		post_result(x);
		pthread_cond_broadcast(&step_ended);
	}
	return NULL;
}

static void wake_thread(struct pool *pool)
{
	int max = pool == &pools[SASL_ROLE_SERVER] ? SERVER_THREADS_MAX : CLIENT_THREADS_MAX;
	pthread_t id;

	if (!find_runnable(pool))
		return;
	if (pool->n_running < pool->n_threads) {
		pthread_cond_signal(&pool->has_work);
	} else if (pool->n_threads < max && pthread_create(&id, NULL, run_steps, pool) == 0) {
		pthread_detach(id);
		pool->n_threads++;
	}
}

/* At exit the libraries free their state.  A step that is not hung gets a second to leave them. */
static void wait_for_steps(void)
{
	struct timespec until;
	int error = clock_gettime(CLOCK_REALTIME, &until);

	until.tv_sec++;
	pthread_mutex_lock(&lock);
	for (int i = 0; i < SASL_ROLES; i++)
		while (!error && pools[i].n_running > 0)
			error = pthread_cond_timedwait(&step_ended, &lock, &until);
	pthread_mutex_unlock(&lock);
}

static void init_pools(void)
{
	for (int i = 0; i < SASL_ROLES; i++) {
		pthread_cond_init(&pools[i].has_work, NULL);
		list_init(&pools[i].queued);
		list_init(&pools[i].running);
	}
	(void)atexit(wait_for_steps);
}

static void submit_step(struct sasl_exchange *base, struct str in, struct env *home,
			void (*done)(void *arg), void *arg)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct net_exchange *x = CONTAINER_OF(base, struct net_exchange, base);
	struct pool *pool = &pools[x->provider->role];

	ASSERT(!base->is_busy);
	base->is_busy = true;
	x->in = arena_str(&x->mem, in);
	x->home = home;
	x->done = done;
	x->arg = arg;
	pthread_once(&once, init_pools);
	pthread_mutex_lock(&lock);
	x->stage = STEP_QUEUED;
	list_push_back(&pool->queued, &x->node);
	wake_thread(pool);
	if (pool->n_threads == 0) {
		text_printf(&base->why, "a thread cannot be started: raise the limit of tasks");
		post_result(x);
	}
	pthread_mutex_unlock(&lock);
}

static bool fetch_credentials(struct sasl_exchange *base, int64_t timeout_ms)
{
	const struct net_exchange *x = CONTAINER_OF(base, struct net_exchange, base);
	struct timespec until;
	int error = clock_gettime(CLOCK_REALTIME, &until);

	until.tv_sec += (timeout_ms + 999) / 1000;
	submit_step(base, (struct str){ 0 }, NULL, NULL, NULL);
	pthread_mutex_lock(&lock);
	while (!error && x->stage != STEP_POSTED)
		error = pthread_cond_timedwait(&step_ended, &lock, &until);
	base->is_busy = x->stage != STEP_POSTED;
	pthread_mutex_unlock(&lock);
	return !base->is_busy;
}

static void end_exchange(struct sasl_exchange *base)
{
	struct net_exchange *x = CONTAINER_OF(base, struct net_exchange, base);
	bool is_in_use = false;

	if (base->is_busy) {
		pthread_mutex_lock(&lock);
		is_in_use = x->is_abandoned =
			x->stage == STEP_RUNNING || (x->stage == STEP_POSTED && x->home);
		if (x->stage == STEP_QUEUED)
			list_remove(&x->node);
		pthread_mutex_unlock(&lock);
	}
	if (!is_in_use)
		free_exchange(x);
}

const struct sasl_provider_ops net_sasl_providers = {
	.open = open_provider,
	.close = release_provider,
	.begin = begin_exchange,
	.step = run_step,
	.submit = submit_step,
	.fetch = fetch_credentials,
	.end = end_exchange,
};
