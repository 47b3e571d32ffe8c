/* Lookups that hang.  getaddrinfo is replaced: it finds nothing, and blocks until released. */
#include "common/net/resolver.h"
#include "tests/lib/test.h"
#include <netdb.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>

static sem_t entered, released;
static atomic_int n_lookups;
static int n_dialling;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
		struct addrinfo **pai)
{
	(void)name, (void)service, (void)req, (void)pai;
	n_lookups++;
	sem_post(&entered);
	sem_wait(&released);
	return EAI_NONAME;
}

static void on_frame(void *arg, struct conn *c, struct buf *b)
{
	(void)arg, (void)c;
	buf_put(b);
}

static void on_down(void *arg, struct conn *c, enum err why)
{
	(void)c;
	EXPECT_EQ(why, ERR_NOT_FOUND);
	if (--n_dialling == 0)
		loops_stop(arg);
}

static struct conn *dial_name(struct loops *loops, int number)
{
	static const struct conn_events events = { .frame = on_frame, .down = on_down };
	struct env *env = loops_env(loops, 0);
	struct peer_addr addr = { .port = 1 };

	(void)snprintf(addr.host, sizeof(addr.host), "host%d.invalid", number);
	return env->peers->dial(env, &addr, &events, loops);
}

TEST(lookups_are_shared_and_bounded_and_delay_no_stop)
{
	struct loops_options o = { .n_actors = 1, .n_io_threads = 1, .dial_timeout_ms = 600000 };
	const int n_names = RESOLVER_THREADS_MAX + 1;
	struct loops *loops;

	sem_init(&entered, 0, 0);
	sem_init(&released, 0, 0);
	EXPECT_OK(loops_new(&o, &loops));
	for (; n_dialling < 3 * n_names; n_dialling++)
		(void)dial_name(loops, n_dialling % n_names);
	for (int i = 0; i < 1000; i++)
		loops_env(loops, 0)->peers->close(dial_name(loops, i));
	for (int i = 0; i < n_names; i++) {
		sem_wait(&entered);
		sem_post(&released);
	}
	loops_run(loops);
	loops_free(loops);
	EXPECT_EQ(n_lookups, n_names);

	/* This lookup never ends. */
	EXPECT_OK(loops_new(&o, &loops));
	(void)dial_name(loops, 0);
	sem_wait(&entered);
	loops_stop(loops);
	loops_run(loops);
	loops_free(loops);
	EXPECT_EQ(n_dialling, 0);
}
