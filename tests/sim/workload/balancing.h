/* balancing.h - runs with `--balancer yes`: balancer.mode=auto, with times and thresholds so small
 * that it moves replicas while the faults strike.  These functions do nothing in other runs. */
#pragma once
#include "tests/sim/swarm.h"

/* Gives the balancer work: disks of different sizes, or all replicas on the first brokers. */
void balancing_set_up(const struct swarm *, struct cluster *);
/* The first client sets the configs, and repeats that until they are committed. */
void balancing_begin(const struct swarm *, struct cluster *);
/* Rule 90.  Returns when, for some seconds, the cluster is whole, the plan is empty and nothing
 * moves. */
void balancing_await_rest(const struct swarm *, struct cluster *);
