/* verify_cluster.h - requests to the brokers of one side of `weir mirror verify`, with retries.
 *
 * All versions are those that Kafka 2.8 to 4.4 and Weir share.  Nothing is printed: after a failure
 * `code` and `why` tell the reason. */
#pragma once
#include "controller/cli/client/kafka_client.h"
#include "kafka/describe_configs.h"

#define VERIFY_ANY_BROKER (-1)

struct verify_broker {
	int32_t id; /* VERIFY_ANY_BROKER: a bootstrap address */
	char host[256];
	int32_t port;
	struct kafka connection;
};

struct verify_cluster {
	struct cli cli;   /* shares the owner's credentials; responses are in its own memory */
	const char *name; /* "the source" */
	const char *cluster_id; /* NULL: any */
	struct verify_broker **brokers;
	int32_t n_brokers, next_broker;
	int metadata_version; /* 0: not negotiated yet */
	/* the topic that was loaded last */
	struct str topic;
	struct uuid topic_id;
	int32_t *leaders, n_partitions;
	/* the last failure */
	bool has_failed; /* in the last verify_cluster_retry */
	int code;
	char why[768];
	bool is_final;     /* a retry cannot help */
	bool has_given_up; /* on an earlier request: later ones are retried only briefly */
	bool has_responded; /* to Metadata, with the right cluster id */
};

void verify_cluster_init(struct verify_cluster *, const struct cli *owner, const char *name);
void verify_cluster_add_address(struct verify_cluster *, struct addr);
void verify_cluster_fini(struct verify_cluster *);
/* Both retry.  `code` is CLI_MISSING if there is no such topic. */
must_check bool verify_cluster_load_topic(struct verify_cluster *, struct str topic);
must_check bool verify_cluster_describe_configs(struct verify_cluster *,
						struct describe_configs_response_result *);

/* These return false after they have noted a failure. */
must_check bool verify_cluster_connect(struct verify_cluster *, int32_t partition, struct kafka **);
bool verify_cluster_check_io(struct verify_cluster *, struct kafka *, enum err);
bool verify_cluster_check_code(struct verify_cluster *, int error_code, const char *operation);
/* Calls `attempt` until it succeeds, fails for good, or --timeout has passed.  Looks up the
 * leaders in between, and frees all earlier responses before each attempt. */
must_check bool verify_cluster_retry(struct verify_cluster *, bool (*attempt)(void *arg),
				     void *arg);
int64_t verify_cluster_get_deadline(const struct verify_cluster *); /* for one request */
