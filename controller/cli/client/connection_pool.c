/* connection_pool.c - see connection_pool.h.
 *
 * No request is sent twice.  Instead, a connection is reused only while it is young and its broker
 * has not closed it, so that a command that runs for hours meets neither an expired session nor a
 * connection that a firewall has dropped. */
#include "controller/cli/client/connection_pool.h"

#include <poll.h>
#include <unistd.h>

#define KEPT_MAX 64
#define AGE_MS_MAX 2000

struct kept_connection {
	struct kafka kafka;
	char host[256];
};
struct connection_pool {
	pid_t owner; /* other threads and forked children open their own connections */
	int n;
	struct kept_connection v[KEPT_MAX];
};

struct connection_pool *connection_pool_new(void)
{
	struct connection_pool *pool = mem_alloc(sizeof(*pool));

	pool->owner = gettid();
	return pool;
}

static bool is_usable(const struct connection_pool *pool)
{
	return pool && pool->owner == gettid();
}

void connection_pool_clear(struct connection_pool *pool)
{
	while (is_usable(pool) && pool->n > 0)
		kafka_close(&pool->v[--pool->n].kafka);
}

void connection_pool_free(struct connection_pool *pool)
{
	connection_pool_clear(pool);
	mem_free(pool);
}

/* With no request in flight, only the end of the connection makes it readable. */
static bool is_fresh(const struct kafka *k)
{
	struct pollfd events = { .fd = k->fd, .events = POLLIN };

	return cli_now_ms() - k->opened_ms < AGE_MS_MAX && poll(&events, 1, 0) == 0;
}

enum err connection_pool_take(struct kafka *k, struct cli *cli, struct addr to, int64_t deadline_ms)
{
	struct connection_pool *pool = cli->connections;

	for (int i = 0; is_usable(pool) && i < pool->n; i++) {
		struct kept_connection *kept = &pool->v[i];

		if (kept->kafka.to.port != to.port || strcmp(kept->host, to.host) != 0)
			continue;
		*k = kept->kafka;
		k->cli = cli;
		k->to = to;
		*kept = pool->v[--pool->n];
		if (is_fresh(k))
			return ERR_OK;
		kafka_close(k);
		break;
	}
	return kafka_open(k, cli, to, deadline_ms);
}

void connection_pool_return(struct kafka *k)
{
	struct connection_pool *pool = k->fd >= 0 ? k->cli->connections : NULL;
	struct kept_connection *kept;

	if (!is_usable(pool) || pool->n == KEPT_MAX || k->answered_id != k->correlation_id ||
	    strlen(k->to.host) >= sizeof(kept->host)) {
		kafka_close(k);
		return;
	}
	kept = &pool->v[pool->n++];
	kept->kafka = *k;
	memcpy(kept->host, k->to.host, strlen(k->to.host) + 1);
	k->fd = -1;
	k->tls = NULL;
}
