/* requests.h - builds the Kafka requests that several commands send.
 *
 * A builder sends nothing: it returns a call for cluster.h or for a single connection.  The request
 * is in the arena and points to the caller's strings.  Its version is one that Apache Kafka 2.8
 * supports, unless an argument needs a later one; the caller may set another. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/client/kafka_client.h"
#include "kafka/apis.h"
#include "kafka/describe_configs.h"
#include "kafka/describe_log_dirs.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/fetch.h"
#include "kafka/list_offsets.h"
#include "kafka/metadata.h"
#include "kafka/offset_fetch.h"
#include "kafka/weir_control.h"

/* Makes a call of any API from its request and response structs. */
struct kafka_call requests_make_call(enum api_key, int version, const void *in, void *out);

enum { METADATA_ALL_TOPICS = -1 };
/* Never creates a topic.  `with_operations` adds the operations that the ACLs allow the caller. */
struct kafka_call requests_build_metadata(struct arena *, const char *const *topics, int n_topics,
					  bool with_operations, struct metadata_response *);

/* One partition of ListOffsets or Fetch.  Neighbours of the same topic share an entry. */
struct partition_query {
	struct str topic;
	int32_t partition;
	int64_t position;     /* ListOffsets: a timestamp or one of LIST_*; Fetch: an offset */
	int32_t leader_epoch; /* that the leader must have; -1: any */
	struct uuid topic_id; /* if set, Fetch sends it instead of the name (version 13) */
};
enum { LIST_LATEST = -1, LIST_EARLIEST = -2, LIST_MAX_TIMESTAMP = -3 };
enum { LIST_EARLIEST_LOCAL = -4, LIST_LATEST_TIERED = -5, LIST_EARLIEST_PENDING_UPLOAD = -6 };
enum read_limit {
	UP_TO_HIGH_WATERMARK,
	UP_TO_LAST_STABLE,
	UP_TO_LOG_END, /* as a debugging consumer, to which followers respond too */
};
struct kafka_call requests_build_list_offsets(struct arena *, const struct partition_query *, int n,
					      enum read_limit, struct list_offsets_response *);

struct fetch_limits {
	int32_t partition_bytes;
	int32_t total_bytes; /* 0: unlimited */
	int32_t wait_ms;     /* for the first record */
	bool is_read_committed;
};
struct kafka_call requests_build_fetch(struct arena *, const struct partition_query *, int n,
				       struct fetch_limits, struct fetch_response *);

/* Requests all offsets of a group.  They arrive in `topics`, and an error in `error_code`. */
struct kafka_call requests_build_offset_fetch(struct arena *, struct str group,
					      struct offset_fetch_response *);
/* Requests all start offsets of a share group. */
struct kafka_call requests_build_share_offsets(struct arena *, struct str group,
					       struct describe_share_group_offsets_response *);

/* Requests all configs of `n` resources of one type; `with_details` adds their synonyms and
 * documentation. */
struct kafka_call requests_build_describe_configs(struct arena *, int resource_type,
						  const struct str *names, int n, bool with_details,
						  struct describe_configs_response *);

/* Version 4 (Kafka 3.3) is the first with the disks' sizes. */
struct kafka_call requests_build_describe_log_dirs(bool with_partitions,
						   struct describe_log_dirs_response *);

/* For link.h: would the broker authorize the operation?  A NULL principal is the caller. */
Weir__Request *requests_build_check_authz(struct arena *, const char *principal, int operation,
					  int resource_type, const char *resource);
/* Wraps one of Weir's own requests. */
struct kafka_call requests_build_control(struct arena *, const Weir__Request *,
					 struct weir_control_response *);
/* NULL: the payload is invalid, or has another body. */
Weir__Response *requests_unpack_control(struct arena *, const struct weir_control_response *,
					Weir__Response__BodyCase);
