/* probe.h - finds the targets of faults, and tells whether a cluster has recovered.
 *
 * It uses Kafka's protocol alone, so it works with any cluster.  Nothing is printed, and the
 * responses are not kept in cli->mem. */
#pragma once
#include "controller/cli/chaos/chaos_plan.h"
#include "controller/cli/chaos/check/history.h"

#define PROBE_TOPICS_MAX 16

struct probe {
	struct cli *cli;
	const char *bootstrap;
	const char *topics[PROBE_TOPICS_MAX]; /* of the workload */
	int n_topics;
	int32_t replication_factor;
	bool checks_all_topics; /* also the internal ones must recover */
	int32_t n_brokers;      /* at the start */
	bool has_quorum;        /* DescribeQuorum worked at the start */
	int64_t epoch_sum;      /* of all leaders, when probe_is_recovered last succeeded */
};

struct probe_target {
	int32_t id, port;
	bool is_broker;
	char host[256];    /* empty: unknown */
	const char *topic; /* NULL: the node has no partition of the workload */
	int32_t partition;
};

struct probe_partition {
	int32_t leader; /* -1: none */
	int32_t n_in_sync, n_replicas;
	int32_t replicas[16];
};

/* Counts the brokers of the healthy cluster.  False: none responds, and `why` has the cause. */
must_check bool probe_start(struct probe *, struct text *why);
/* Whether all brokers are back, all replicas in sync and all controllers caught up. */
must_check bool probe_is_recovered(struct probe *, struct text *why);
must_check bool probe_find_target(struct probe *, enum target_kind, uint64_t seed,
				  struct probe_target *, struct text *why);
must_check bool probe_describe_partition(struct probe *, const char *topic, int32_t partition,
					 struct probe_partition *);
/* Fetches the partition from each replica: OK if they are equal, UNKNOWN if one cannot be read.
 * Replicas are compacted independently, so the topic must not be a compacted one. */
enum history_outcome probe_compare_replicas(struct probe *, const char *topic, int32_t partition,
					    struct text *why);
/* The lowest offset that any replica has on its disk; -1: a replica does not say. */
int64_t probe_get_local_start(struct probe *, const char *topic, int32_t partition);
/* Begins to move a partition of the workload to random brokers. */
must_check bool probe_reassign_partition(struct probe *, uint64_t seed, struct text *why);
