/* connections.c - made with the first question, kept as long as the shard runs. */
#include "broker/coord/txn/connections.h"

#include "broker/shard/base/shard.h"

#define PATIENCE_MS 1500 /* of silence, while an answer is due */

struct line {
	struct list node;
	struct shard *shard;
	struct remote *remote;
	int32_t broker;
	enum line_kind kind;
};
struct lines {
	struct shard *shard;
	struct list all;
};

static bool find(void *arg, struct peer_addr *to)
{
	const struct line *l = arg;

	return broker_addr(l->shard->broker, l->shard->image, l->broker, to);
}

struct lines *lines_new(struct shard *s)
{
	struct lines *all = mem_alloc(sizeof(*all));

	all->shard = s;
	list_init(&all->all);
	return all;
}

void lines_free(struct lines *all)
{
	LIST_FOR (l, &all->all, struct line, node) {
		remote_free(l->remote);
		mem_free(l);
	}
	mem_free(all);
}

struct remote *lines_to(struct lines *all, int32_t broker, enum line_kind kind)
{
	struct line *l;

	LIST_FOR (have, &all->all, struct line, node)
		if (have->broker == broker && have->kind == kind)
			return have->remote;
	l = mem_alloc(sizeof(*l));
	*l = (struct line){ .shard = all->shard, .broker = broker, .kind = kind };
	l->remote = remote_new(all->shard->env,
			       &(struct remote_conf){ .broker = broker,
						      .area = "txn",
						      .name = STR("coordinator"),
						      .patience_ms = PATIENCE_MS,
						      .find = find },
			       l);
	list_push_back(&all->all, &l->node);
	return l->remote;
}
