/* workload.h - the clients of a chaos run: a child process that works with any Kafka-compatible
 * cluster.  It touches only the topics and groups that it creates. */
#pragma once
#include "controller/cli/base/cli.h"

enum workload_kind {
	WORKLOAD_IDEMPOTENT = 1, /* producers, and consumers with assigned partitions */
	WORKLOAD_TRANSACTIONS = 2,
	WORKLOAD_GROUPS = 4,
	WORKLOAD_COMPACTION = 8,
	WORKLOAD_DELETION = 16, /* a topic is deleted and created again and again */
	WORKLOAD_QUEUE = 32,    /* a share group with a dead-letter topic */
	WORKLOAD_TIERING = 64,  /* the others use tiered topics, and one consumer lags */
};

struct workload_conf {
	const char *bootstrap; /* NULL: that of the flags or the profile */
	const char *prefix;    /* of the names of topics, groups and transactional ids */
	const char *history_path;
	uint32_t kinds;
	uint64_t seed;
	int32_t acks; /* -1 or 1 */
	int32_t rate; /* records per second, of all producers together */
	int32_t partitions, replication_factor;
	const char *const *topic_configs; /* "name=value"; ends with NULL */
};

/* Returns why the cluster cannot run WORKLOAD_QUEUE, in cli->mem; or NULL. */
const char *workload_find_queue_obstacle(struct cli *, const char *bootstrap);

/* All return an exit code.  The caller has one thread. */
struct workload;
/* Creates the topics, and returns when every producer has had an acknowledgement.  If it fails,
 * nothing is left and the workload is NULL.  The texts of the configuration must stay valid. */
must_check int workload_start(struct cli *, const struct workload_conf *, struct workload **);
bool workload_is_running(struct workload *);
/* The i-th topic that lasts for the whole run; NULL past the last. */
const char *workload_get_topic(const struct workload *, int i);
bool workload_is_compacted(const struct workload *, int i);
bool workload_is_tiered(const struct workload *, int i);
/* Describes a workload that has had no success since that time; NULL: all have. */
struct chaos_progress;
const char *workload_find_stalled(const struct workload *, const struct chaos_progress *,
				  int64_t since_us);
/* Stops the producers, reads all partitions from their start, and waits for the child to end. */
must_check int workload_finish(struct workload *, int64_t timeout_ms);
/* Kills the child if it still runs, and deletes the topics and groups unless they are kept. */
void workload_free(struct workload *, bool keeps_topics);
