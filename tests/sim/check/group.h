/* group.h - what is true of one consumer group, whoever coordinates it: what its members were told
 * and what they committed.  Members report here, and a report that contradicts an earlier one
 * breaks a rule.
 *
 * Only answers count.  What a coordinator says that was deposed and does not know it yet is true of
 * nothing, but what it says is committed must be so all the same. */
#pragma once
#include "tests/sim/workload/parts.h"

struct sim_group {
	char name[16];
	struct cluster *cluster;
	bool is_cooperative;
	bool is_next; /* of the consumer protocol: members go from generation to generation alone */
	int n_parts; /* that there were when they were divided last */
	int32_t generation; /* the newest whose assignments somebody was told */
	int64_t n_generations, n_commits;
	struct { /* of a partition: who was given it last */
		int32_t generation, member;
	} owner[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct offsets_said {
		int64_t v[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX]; /* -1: none */
	} asked, committed;
	struct offsets_said before_cut; /* sent to a coordinator that may not have known a cut */
};

struct sim_group *sim_group_new(struct cluster *, bool is_cooperative, bool is_next);
/* The leader epoch in which that broker coordinates the group, by the controller's word and by its
 * own; -1: it does not. */
int32_t sim_group_epoch(const struct sim_group *, int broker);
int32_t sim_coordinator_epoch(const struct cluster *, const char *group, int broker);
/* That broker's partition of __consumer_offsets, on the same condition; NULL. */
const struct partition *sim_coordinator_partition(const struct cluster *, const char *group,
						  int broker);

/* 51 */
void sim_group_assigned(struct sim_group *, int member, int32_t generation,
			const struct part_set *);
/* Was it given to another member in a later generation? */
bool sim_group_has_moved(const struct sim_group *, int member, int32_t generation, int topic,
			 int partition);
/* Of the classic protocol: an answer to what was asked when `newest` had begun. */
void sim_group_accepted(const struct sim_group *, int32_t generation, int32_t newest,
			const char *what);
/* 50, 59 */
void sim_group_commits(struct sim_group *, int coordinator, const struct offsets_said *);
/* The lowest position to which the log's cuts may lower that committed offset. */
int64_t sim_group_lower_offset(const struct sim_group *, int topic, int partition, int64_t offset);
void sim_group_committed(struct sim_group *, int topic, int partition, int64_t offset);
void sim_group_fetched(struct sim_group *, int topic, int partition, int64_t floor,
		       int64_t offset);
/* All partitions have an owner in one generation, and all was read and committed. */
bool sim_group_is_done(const struct sim_group *, char *why, size_t cap);
