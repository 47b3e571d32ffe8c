/* bench_cluster.h - the brokers and the topic of a benchmark.
 *
 * Functions that return an int block for up to --timeout, and return an exit code after printing
 * the error. */
#pragma once
#include "controller/cli/bench/bench.h"
#include "controller/cli/client/cluster.h"

struct bench_cluster {
	struct cli *cli;
	const char *topic;
	struct uuid topic_id;  /* zero if the cluster has none */
	int64_t *producer_ids; /* NULL: the producers are not idempotent */
	/* Of the partitions that the run uses, from 0 on: the last known, also while there is
	 * none. */
	int32_t *leaders;
	int32_t n_partitions, replication_factor;
	bool must_delete_topic; /* it was created, or may have been */
};

must_check int bench_cluster_create_topic(struct bench_cluster *, const struct bench_options *);
/* Waits until the partitions that the run uses have leaders. */
must_check int bench_cluster_load_topic(struct bench_cluster *, const struct bench_options *);
must_check int bench_cluster_delete_topic(struct bench_cluster *);
must_check int bench_cluster_init_producers(struct bench_cluster *, int32_t n);
/* Returns the free bytes of the fullest log directory, or -1 if no broker reports them. */
int64_t bench_cluster_measure_free_bytes(struct bench_cluster *);
void bench_cluster_fini(struct bench_cluster *);

/* Takes the addresses and leaders of a response.  Returns how many partitions changed leader. */
int32_t bench_cluster_apply_metadata(struct bench_cluster *, const struct metadata_response *);
