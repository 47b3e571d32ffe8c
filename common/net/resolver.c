/* resolver.c - see resolver.h.  Threads are detached, and end when no request needs them. */
#include "common/net/resolver.h"
#include <pthread.h>

struct lookup_thread {
	struct resolver *resolver; /* NULL: this slot is free */
	struct peer_addr addr;
};
struct resolver {
	pthread_mutex_t lock;
	struct list requests; /* oldest first */
	struct lookup_thread threads[RESOLVER_THREADS_MAX];
	int refs; /* the owner and the threads */
	bool is_stopped;
};

struct resolver *resolver_new(void)
{
	struct resolver *r = mem_alloc(sizeof(*r));

	pthread_mutex_init(&r->lock, NULL);
	list_init(&r->requests);
	r->refs = 1;
	return r;
}

void resolver_stop(struct resolver *r)
{
	pthread_mutex_lock(&r->lock);
	r->is_stopped = true;
	pthread_mutex_unlock(&r->lock);
}

static void unlock_and_release(struct resolver *r)
{
	bool is_last = --r->refs == 0;

	pthread_mutex_unlock(&r->lock);
	if (!is_last)
		return;
	pthread_mutex_destroy(&r->lock);
	mem_free(r);
}

void resolver_free(struct resolver *r)
{
	pthread_mutex_lock(&r->lock);
	ASSERT(list_empty(&r->requests));
	unlock_and_release(r);
}

static bool serves_request(const struct lookup_thread *t, const struct name_request *q)
{
	return t->resolver && t->addr.port == q->addr.port &&
	       strcmp(t->addr.host, q->addr.host) == 0;
}

static bool is_in_progress(const struct resolver *r, const struct name_request *q)
{
	for (int i = 0; i < RESOLVER_THREADS_MAX; i++)
		if (serves_request(&r->threads[i], q))
			return true;
	return false;
}

static void post_result(struct lookup_thread *t, const struct name_result *found)
{
	LIST_FOR (q, &t->resolver->requests, struct name_request, node)
		if (serves_request(t, q)) {
			list_remove(&q->node);
			q->found = *found;
			env_post(q->home, &q->done);
		}
}

static bool take_next_request(struct lookup_thread *t)
{
	LIST_FOR (q, &t->resolver->requests, struct name_request, node)
		if (!is_in_progress(t->resolver, q)) {
			t->addr = q->addr;
			return true;
		}
	return false;
}

static void *run_lookups(void *arg)
{
	struct lookup_thread *t = arg;
	struct resolver *r = t->resolver;
	struct name_result found = { .n = 0 };

	pthread_setname_np(pthread_self(), "resolver");
	pthread_mutex_lock(&r->lock);
	do {
		pthread_mutex_unlock(&r->lock);
		found.n = addr_resolve(&t->addr, false, found.v, found.len);
		pthread_mutex_lock(&r->lock);
		if (r->is_stopped)
			break;
		post_result(t, &found);
	} while (take_next_request(t));
	t->resolver = NULL;
	unlock_and_release(r);
	return NULL;
}

static void start_thread(struct resolver *r, const struct peer_addr *addr)
{
	struct lookup_thread *t = r->threads;
	pthread_t id;

	while (t->resolver)
		t++;
	*t = (struct lookup_thread){ r, *addr };
	if (pthread_create(&id, NULL, run_lookups, t) != 0) {
		t->resolver = NULL;
		return;
	}
	pthread_detach(id);
	r->refs++;
}

enum err resolver_submit(struct resolver *r, struct name_request *q)
{
	bool has_thread;

	pthread_mutex_lock(&r->lock);
	if (r->refs <= RESOLVER_THREADS_MAX && !is_in_progress(r, q))
		start_thread(r, &q->addr);
	has_thread = r->refs > 1;
	if (has_thread)
		list_push_back(&r->requests, &q->node);
	pthread_mutex_unlock(&r->lock);
	return has_thread ? ERR_OK : ERR_LIMIT;
}

bool resolver_cancel(struct resolver *r, struct name_request *q)
{
	bool was_waiting;

	pthread_mutex_lock(&r->lock);
	was_waiting = !list_empty(&q->node);
	list_remove(&q->node);
	pthread_mutex_unlock(&r->lock);
	return was_waiting;
}
