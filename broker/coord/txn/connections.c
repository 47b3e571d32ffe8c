/* connections.c - opens a connection on first use and keeps it while the shard runs. */
#include "broker/coord/txn/connections.h"

#include "broker/shard/base/shard.h"

#define PATIENCE_MS 1500 /* of silence, while an answer is due */

struct line {
	struct list node;
	struct shard *shard;
	struct peer_client *remote;
	int32_t broker;
	enum connection_kind kind;
};
struct connections {
	struct shard *shard;
	struct list all;
};

static bool find(void *arg, struct peer_addr *to)
{
	const struct line *l = arg;

	return broker_addr(l->shard->broker, l->shard->image, l->broker, to);
}

struct connections *connections_new(struct shard *s)
{
	struct connections *all = mem_alloc(sizeof(*all));

	all->shard = s;
	list_init(&all->all);
	return all;
}

void connections_free(struct connections *all)
{
	LIST_FOR (l, &all->all, struct line, node) {
		peer_client_free(l->remote);
		mem_free(l);
	}
	mem_free(all);
}

struct peer_client *connections_get(struct connections *all, int32_t broker,
				    enum connection_kind kind)
{
	struct line *l;

	LIST_FOR (have, &all->all, struct line, node)
		if (have->broker == broker && have->kind == kind)
			return have->remote;
	l = mem_alloc(sizeof(*l));
	*l = (struct line){ .shard = all->shard, .broker = broker, .kind = kind };
	l->remote = peer_client_new(all->shard->env,
				    &(struct peer_conf){ .broker = broker,
							 .area = "txn",
							 .name = STR("coordinator"),
							 .patience_ms = PATIENCE_MS,
							 .find = find },
				    l);
	list_push_back(&all->all, &l->node);
	return l->remote;
}
