/* replica_selector.h - chooses the replica from which a consumer should read (KIP-392), as Kafka's
 * RackAwareReplicaSelector does. */
#pragma once
#include "broker/core/partition/replica.h"

#define REPLICA_SELECTOR_RACK_AWARE "org.apache.kafka.common.replica.RackAwareReplicaSelector"

/* On the leader.  `nearby` are the brokers in the consumer's rack.  Returns a follower among them
 * that is in sync and has `offset`, or -1 if the leader should serve the consumer itself. */
int32_t replica_select_follower(const struct replica *, const int32_t *nearby, int32_t n_nearby,
				int64_t offset);
