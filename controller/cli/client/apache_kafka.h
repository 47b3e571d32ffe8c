/* apache_kafka.h - `weir` pointed at a cluster that is not Weir.
 *
 * Commands that need only Kafka's protocol work there, so that offsets can be exported before a
 * migration, for example.  All others fail with a message that says so. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/client/sock.h"

/* For a node that has just closed a connection in response to a request of Weir's own: whether it
 * is a broker or controller of Apache Kafka, or of another server of its protocol. */
bool apache_kafka_detect(struct cli *, struct addr, int64_t deadline_ms);
/* Whether Kafka's protocol provides all that the running command reads. */
bool apache_kafka_supports(const struct cli *);
/* Prints the error of a command that does not work with that node; returns the exit code. */
int apache_kafka_fail(struct cli *, struct addr);
