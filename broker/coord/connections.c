/* connections.c - opens a connection on first use and keeps it while the shard runs. */
#include "broker/coord/connections.h"

#include "broker/shard/base/shard.h"

struct line {
	struct list node;
	struct shard *shard;
	struct peer_client *remote;
	int32_t broker;
	enum connection_kind kind;
};
struct connections {
	struct shard *shard;
	const char *log_area;
	int64_t silence_ms;
	struct list all;
};

static bool find(void *arg, struct peer_addr *to)
{
	const struct line *l = arg;

	return broker_addr(l->shard->broker, l->shard->image, l->broker, to);
}

struct connections *connections_new(struct shard *s, const char *log_area, int64_t silence_ms)
{
	struct connections *all = mem_alloc(sizeof(*all));

	all->shard = s;
	all->log_area = log_area;
	all->silence_ms = silence_ms;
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
							 .area = all->log_area,
							 .name = STR("coordinator"),
							 .patience_ms = all->silence_ms,
							 .find = find },
				    l);
	list_push_back(&all->all, &l->node);
	return l->remote;
}
