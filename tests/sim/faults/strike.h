/* strike.h - what a fault needs to strike; nemesis.c calls each fault at its time. */
#pragma once
#include "tests/sim/swarm.h"

struct nemesis {
	const struct swarm *swarm;
	struct cluster *cluster;
	int64_t cut_until_us[WORLD_MACHINES_MAX][WORLD_MACHINES_MAX];
	/* The broker epoch in which it lost what it had; -1: all is there, or was fetched again. */
	int64_t lost_in[SIM_BROKERS_MAX];
	bool is_over;
	bool is_suspended; /* no new fault strikes while controllers are restored */
	bool has_rollback; /* a copy of controllers waits to be restored */
};
struct strike { /* one fault, with names resolved */
	struct nemesis *nemesis;
	const struct fault *fault;
	struct sim_node *node;        /* NULL: a client */
	struct member *member;        /* NULL: none of a group */
	struct txn_client *writer;    /* NULL: no transactional producer */
	struct sim_share_consumer *share_consumer; /* NULL: none */
	struct machine *machine, *to; /* to: NULL for everybody */
};
typedef bool strikes(struct strike *); /* false: it makes no sense now */

/* Is broker i in a new epoch, with a good disk, and in every ISR? */
bool nemesis_has_recovered(const struct nemesis *, int i);
/* May this broker lose records, too?  If so it counts as having lost them. */
bool nemesis_may_lose(struct nemesis *, const struct sim_node *);
/* May a sector of this replica be damaged?  If so its broker counts as having lost records. */
bool nemesis_may_damage(struct nemesis *, const struct sim_node *, struct uuid topic_id,
			int32_t partition);
/* Calls fn(a, b) when the fault's time is over. */
void nemesis_after(const struct strike *, happen *fn, void *a, void *b);
void nemesis_tell(const struct machine *, const char *what);
void nemesis_bring_up(void *node, void *unused);
