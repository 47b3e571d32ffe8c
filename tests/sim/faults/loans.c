/* loans.c - see loans.h. */
#include "tests/sim/faults/loans.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"

#define PAUSE_US_MAX 100000

static enum err change_nothing(struct log_change *c, struct plog *log)
{
	(void)c;
	ASSERT(!plog_is_lent(log));
	return ERR_OK;
}

static void end_loan(struct log_change *c, enum err e)
{
	ASSERT((e == ERR_OK || e == ERR_CLOSED) && !plog_is_lent(c->p->log));
	mem_free(c);
}

void loans_borrow_log(struct partition *p)
{
	struct log_change *c = mem_alloc(sizeof(*c));

	*c = (struct log_change){ .work = change_nothing, .end = end_loan };
	log_change_submit(p, c);
}

static void borrow_some(void *shard, void *world)
{
	struct shard *s = shard;

	MAP_FOR (slot, &s->partitions) {
		struct partition *p = slot->value;

		if (!s->is_stopping && p->state == PARTITION_OPEN && list_empty(&p->changes) &&
		    world_odds(world, STREAM_DISK, 1, 2))
			loans_borrow_log(p);
	}
}

static void choose_shard(void *cluster, void *unused)
{
	struct cluster *c = cluster;
	struct world *w = c->world;
	struct sim_node *n = c->broker[world_chance(w, STREAM_DISK, (uint64_t)c->n_brokers)];

	(void)unused;
	if (c->is_quiet)
		return;
	if (n->broker && !n->is_stopping) {
		const struct broker *b = &n->broker->broker;
		struct shard *s = b->shards[world_chance(w, STREAM_DISK, (uint64_t)b->n_shards)];

		actor_do(actor_of(s->env), borrow_some, s, w);
	}
	loans_begin(c);
}

void loans_begin(struct cluster *c)
{
	struct world *w = c->world;

	world_at(w, w->now_us + 1 + (int64_t)world_chance(w, STREAM_DISK, PAUSE_US_MAX),
		 choose_shard, c, NULL);
}
