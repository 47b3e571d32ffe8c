/* parts.h - partitions as members of a group speak of them: what one reads, in the bytes of the
 * consumer protocol, and how a leader divides them. */
#pragma once
#include "common/base/arena.h"
#include "tests/sim/world/cluster.h"

struct part_set {
	bool has[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
};
struct share { /* of a member */
	struct part_set had; /* by its own word */
	int32_t generation; /* in which it was given that; -1: it does not say */
	struct part_set gets;
};

bool parts_are_read(const struct sim_topic *); /* groups read it */
int parts_count(const struct cluster *);       /* how many there are to read */

struct env;
struct str parts_subscription(const struct cluster *, struct env *, struct arena *,
			      const struct share *);
struct str parts_assignment(const struct cluster *, struct env *, struct arena *,
			    const struct part_set *);
void parts_read_subscription(const struct cluster *, struct str, struct share *);
void parts_read_assignment(const struct cluster *, struct str, struct part_set *);

/* Evenly, each where it was if that is fair.  Cooperative (KIP-429): what one has to give up is
 * nobody's until the next generation. */
void parts_divide(const struct cluster *, struct share *, int n, bool is_cooperative);
