/* workload_admin.h - creates and deletes the topics and groups of a workload, with librdkafka.
 *
 * Each call sends one request and blocks for at most about `timeout_ms`. */
#pragma once
#include "controller/cli/chaos/workload/workload.h"

#include <librdkafka/rdkafka.h>

struct workload_admin {
	rd_kafka_t *kafka;
	int timeout_ms;
	char message[256]; /* of the last error */
};

enum topic_purpose { TOPIC_PLAIN, TOPIC_COMPACTED, TOPIC_DEAD_LETTERS };

static inline bool workload_tiers_topic(const struct workload_conf *conf,
					enum topic_purpose purpose)
{
	return conf->kinds & WORKLOAD_TIERING && purpose == TOPIC_PLAIN;
}

rd_kafka_resp_err_t workload_create_topic(struct workload_admin *, const struct workload_conf *,
					  const char *name, enum topic_purpose);
rd_kafka_resp_err_t workload_delete_topic(struct workload_admin *, const char *name);
rd_kafka_resp_err_t workload_delete_group(struct workload_admin *, const char *name);
/* True only if this broker responds, and describes the topic. */
bool workload_broker_has_topic(struct workload_admin *, int32_t broker, const char *name);
