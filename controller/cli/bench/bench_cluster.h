/* bench_cluster.h - the brokers and the topic of a benchmark.
 *
 * Functions that return an int block for up to --timeout, and return an exit code after printing
 * the error. */
#pragma once
#include "common/env/env.h"
#include "controller/cli/bench/bench.h"
#include "controller/cli/client/kafka_client.h"
#include "kafka/metadata.h"

#define BENCH_NO_BROKER (-1)

struct bench_broker {
	int32_t id; /* BENCH_NO_BROKER: a bootstrap address */
	struct peer_addr addr;
};
struct bench_partition {
	int32_t leader, leader_epoch; /* the last known leader, also while there is none */
};
struct bench_cluster {
	struct cli *cli;
	struct bench_broker *brokers; /* the bootstrap addresses, then every broker ever seen */
	int32_t n_brokers, n_live_brokers, controller_id;
	const char *topic;
	struct bench_partition *partitions; /* those that the run uses, from partition 0 on */
	int32_t n_partitions, replication_factor;
	bool must_delete_topic; /* it was created, or may have been */

	struct kafka admin;
	int32_t next_broker;            /* the index at which `admin` connects next */
};

must_check int bench_cluster_connect(struct bench_cluster *, struct cli *);
must_check int bench_cluster_create_topic(struct bench_cluster *, const struct bench_options *);
/* Waits until the partitions that the run uses have leaders. */
must_check int bench_cluster_load_topic(struct bench_cluster *, const struct bench_options *);
must_check int bench_cluster_delete_topic(struct bench_cluster *);
/* Returns the free bytes of the fullest log directory, or -1 if no broker reports them. */
int64_t bench_cluster_measure_free_bytes(struct bench_cluster *);
void bench_cluster_fini(struct bench_cluster *);

/* The request refers to `topic`, which the caller keeps until it is sent. */
struct metadata_request bench_cluster_build_request(const struct bench_cluster *,
						    struct metadata_request_topic *topic);
/* Takes the addresses and leaders of a response.  Returns how many partitions changed leader. */
int32_t bench_cluster_apply_metadata(struct bench_cluster *, const struct metadata_response *);
/* NULL: unknown.  The pointer is valid until metadata is applied again. */
struct bench_broker *bench_cluster_find_broker(const struct bench_cluster *, int32_t id);
