/* record_client.h - the client and some flags of `weir topics produce`, `consume` and `redrive`. */
#pragma once
#include "controller/cli/client/rdkafka_client.h"
#include "controller/cli/records/topic_record.h"

struct record_property {
	const char *name, *value;
	bool is_fixed; /* the command depends on it, so --property may not change it */
};

/* Returns a configuration with these properties, then those of --property.  A property with a NULL
 * value is not set.  NULL: an error was printed. */
rd_kafka_conf_t *record_client_new_conf(struct cli *, const struct record_property *, size_t n);

struct record_topic {
	const char *name;
	rd_kafka_topic_t *handle; /* the caller destroys it, also after an error */
	int32_t n_partitions;
	int32_t broker; /* the leader of one of its partitions; -1: none has one */
};

/* Looks up a topic, and never creates it.  Returns an exit code. */
must_check int record_client_open_topic(struct cli *, rd_kafka_t *, const char *name,
					struct record_topic *);
/* Updates n_partitions of an open topic, with one request and no message. */
rd_kafka_resp_err_t record_client_describe_topic(rd_kafka_t *, struct record_topic *,
						 int64_t timeout_ms);
/* Fills the record with views of the message.  An error: its headers cannot be read. */
rd_kafka_resp_err_t record_client_view_message(const rd_kafka_message_t *, struct record_headers *,
					       struct topic_record *);
/* Queues a copy of the record; its delivery report has `opaque`. */
rd_kafka_resp_err_t record_client_produce(rd_kafka_t *, const struct record_topic *,
					  const struct topic_record *, void *opaque);
/* Returns the cause of a failed write, which may be an error of the whole producer. */
rd_kafka_resp_err_t record_client_find_write_error(rd_kafka_t *, rd_kafka_resp_err_t);
/* Returns advice about a failed write, or NULL. */
const char *record_client_find_write_hint(rd_kafka_resp_err_t);
/* After an error was printed: if ACLs refused the topic, names the one that is missing. */
void record_client_note_refusal(struct cli *, rd_kafka_resp_err_t, const char *operation,
				const char *topic);
/* librdkafka does not say which broker caused a timeout, so this probes them all and names those
 * that do not respond. */
void record_client_name_silent(struct cli *);
/* Whether the same request may succeed after an election or a reconnection. */
bool record_client_is_transient(rd_kafka_resp_err_t);
/* Reads a flag with backslash escapes; null if it is absent.  False: an error was printed. */
must_check bool record_client_read_escaped(struct cli *, const char *flag, struct str *);
