/* cluster_probe.h - read-only requests to a cluster of Weir, or of Apache Kafka 2.8 or later.
 *
 * Only silent leaders are reported on stderr.  Responses lie in the memory of the probe's cli. */
#pragma once
#include "controller/cli/client/cluster.h"
#include "kafka/api_versions.h"
#include "kafka/describe_producers.h"
#include "kafka/list_groups.h"

struct cluster_probe {
	struct cli *cli;
	struct addr at; /* the broker that responded */
	struct api_versions_response versions;
	struct metadata_response metadata; /* its topics are sorted by name */
	const char *problem;               /* of the last failure */
};

struct probed_partition {
	struct str topic;
	int32_t number;
	int64_t end; /* the high watermark; -1: unknown */
	const struct describe_producers_response_partition *producers; /* NULL: unknown */
};
struct probed_partitions { /* by topic and number */
	struct probed_partition *v;
	int32_t n;
};

/* Returns an exit code; `problem` then says why.  With `cluster_id`, no other cluster will do. */
must_check int cluster_probe_open(struct cluster_probe *, struct cli *, const char *cluster_id);
bool cluster_probe_supports(const struct cluster_probe *, int api_key, int version);
must_check bool cluster_probe_request(struct cluster_probe *, int32_t broker, struct kafka_call);

/* The partitions of those of the sorted topics that exist. */
struct probed_partitions cluster_probe_select(struct cluster_probe *, const struct str *topics,
					      int n);
struct probed_partition *cluster_probe_find_partition(struct probed_partitions, struct str topic,
						      int32_t number);
void cluster_probe_read_ends(struct cluster_probe *, struct probed_partitions);
void cluster_probe_read_producers(struct cluster_probe *, struct probed_partitions);

/* As ListOffsets: -1 if there is no such record.  These three return false after any error. */
must_check bool cluster_probe_find_offset(struct cluster_probe *, const struct probed_partition *,
					  int64_t timestamp_ms, int64_t *offset);
struct epoch_end {
	int32_t epoch; /* the highest one up to the requested one; -1: the log does not know */
	int64_t end;
};
must_check bool cluster_probe_find_epoch_end(struct cluster_probe *,
					     const struct probed_partition *, int32_t epoch,
					     struct epoch_end *);
/* Batches from `offset` on, uncommitted ones too.  The last one may be incomplete. */
must_check bool cluster_probe_fetch(struct cluster_probe *, const struct probed_partition *,
				    int64_t offset, int32_t max_bytes, struct records *);
/* The partition's error code is left to the caller. */
must_check bool cluster_probe_send_fetch(struct cluster_probe *, const struct probed_partition *,
					 int64_t offset, struct fetch_limits,
					 struct fetch_response_partition *);

struct probed_group {
	struct list_groups_response_group listed;
	int32_t coordinator;
};
/* Sorted by name.  False: the groups of some brokers are missing, and `problem` names them. */
must_check bool cluster_probe_list_groups(struct cluster_probe *, struct probed_group **,
					  int32_t *n);
