/* rdkafka_client.h - librdkafka clients with the address and credentials of this run.
 *
 * The commands that produce and consume records use librdkafka, and so does the workload of
 * `weir chaos`, whose verdict must not depend on Weir's own protocol code.  Share consumers are
 * the exception: share_consumer.h.
 *
 * Call bootstrap_check_cluster first, because librdkafka retries in silence. */
#pragma once
#include "controller/cli/base/cli.h"

#include <librdkafka/rdkafka.h>

/* Returns a configuration with the TLS and SASL settings that the other commands use.  `bootstrap`
 * NULL: the address from the flags, the environment or the profile.  NULL: an error was printed. */
rd_kafka_conf_t *rdkafka_new_conf(struct cli *, const char *bootstrap);
/* False: librdkafka rejects the property, and an error was printed. */
must_check bool rdkafka_set_property(struct cli *, rd_kafka_conf_t *, const char *name,
				     const char *value);
/* Takes the configuration, also if it fails.  NULL: an error was printed. */
rd_kafka_t *rdkafka_new_client(struct cli *, rd_kafka_type_t, rd_kafka_conf_t *);
/* Prints the error after the formatted text, and returns the exit code for it. */
int rdkafka_fail(struct cli *, rd_kafka_resp_err_t, const char *fmt, ...) printf_like(3, 4);
