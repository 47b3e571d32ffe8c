/* connection_pool.c - see connection_pool.h.
 *
 * A write is not sent twice, so a connection is reused only if it was in use a moment ago and its
 * broker has not closed it: a firewall may have dropped an older one. */
#include "controller/cli/client/connection_pool.h"

#include <poll.h>
#include <unistd.h>

#define KEPT_MAX 64
#define IDLE_MS_MAX 2000

struct kept_connection {
	struct kafka kafka;
	char host[256];
	int64_t returned_ms;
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
static bool is_fresh(const struct kept_connection *kept)
{
	struct pollfd events = { .fd = kept->kafka.fd, .events = POLLIN };

	return cli_now_ms() - kept->returned_ms < IDLE_MS_MAX && poll(&events, 1, 0) == 0;
}

void connection_pool_take_idle(struct kafka *k, struct cli *cli, struct addr to)
{
	struct connection_pool *pool = cli->connections;

	*k = (struct kafka){ .cli = cli, .fd = -1, .to = to };
	for (int i = 0; is_usable(pool) && i < pool->n; i++) {
		struct kept_connection *kept = &pool->v[i];

		if (kept->kafka.to.port != to.port || strcmp(kept->host, to.host) != 0)
			continue;
		*k = kept->kafka;
		k->cli = cli;
		k->to = to;
		if (!is_fresh(kept))
			kafka_close(k);
		*kept = pool->v[--pool->n];
		return;
	}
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
	kept->returned_ms = cli_now_ms();
	memcpy(kept->host, k->to.host, strlen(k->to.host) + 1);
	k->fd = -1;
	k->tls = NULL;
}
