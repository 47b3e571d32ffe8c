/* share_faults.h - the share groups of a seed: their set-up, and the faults of their consumers. */
#pragma once
#include "tests/sim/faults/strike.h"

void share_faults_draw_swarm(struct swarm *, uint64_t seed);
void share_faults_set_up_broker(const struct swarm *, struct sim_node *);
void share_faults_add_topics(const struct swarm *, struct cluster *);
void share_faults_add_clients(const struct swarm *, struct cluster *);
void share_faults_draw(struct fault *, const struct swarm *, struct prng *);
strikes share_faults_kill, share_faults_dismiss, share_faults_reset;
void share_faults_heal(struct cluster *);
