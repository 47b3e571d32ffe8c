/* broker_snapshot.h - builds a metadata snapshot from any broker over Kafka's protocol, for use
 * when no controller responds.  Works with Apache Kafka's brokers, too. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/client/sock.h"

/* The state that broker knows as records: brokers, topics, partitions, topic configs.  What only
 * the metadata log has (broker and partition epochs, racks' history) is not in it. */
must_check enum err broker_snapshot_load(struct cli *, struct addr broker, Weir__Snapshot **,
					 Weir__ControllerState **);
