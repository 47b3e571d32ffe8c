/* record_lookup.c - see record_lookup.h. */
#include "controller/cli/records/record_lookup.h"

#include "controller/cli/records/stop_signal.h"

#define POLL_MS 100

static bool open_client(struct record_lookup *l)
{
	static const struct record_property properties[] = {
		{ "isolation.level", "read_uncommitted", true },
		{ "enable.partition.eof", "true", true },
		{ "auto.offset.reset", "error", true },
		{ "check.crcs", "true", false },
		{ "max.partition.fetch.bytes", "16384", false }, /* a larger batch still arrives */
		{ "fetch.wait.max.ms", "1", false },
		{ "socket.nagle.disable", "true", false },
	};
	rd_kafka_conf_t *conf = record_client_new_conf(l->cli, properties, ARRAY_LEN(properties));

	l->client = conf ? rdkafka_new_client(l->cli, RD_KAFKA_CONSUMER, conf) : NULL;
	return l->client != NULL;
}

static rd_kafka_resp_err_t await_record(rd_kafka_topic_t *topic, int32_t partition, int64_t offset,
					int64_t deadline_ms, rd_kafka_message_t **found)
{
	while (cli_now_ms() < deadline_ms && !stop_signal_is_overdue()) {
		rd_kafka_message_t *m = rd_kafka_consume(topic, partition, POLL_MS);
		rd_kafka_resp_err_t e;

		if (!m)
			continue;
		e = m->err;
		if (!e && m->offset == offset) {
			*found = m;
			return e;
		}
		rd_kafka_message_destroy(m);
		if (!e || e == RD_KAFKA_RESP_ERR__PARTITION_EOF ||
		    e == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET)
			return RD_KAFKA_RESP_ERR__NOENT;
		if (!record_client_is_transient(e))
			return e;
	}
	return RD_KAFKA_RESP_ERR__TIMED_OUT;
}

rd_kafka_resp_err_t record_lookup_read(struct record_lookup *l, const char *topic,
				       int32_t partition, int64_t offset, int64_t timeout_ms,
				       rd_kafka_message_t **found)
{
	int64_t deadline_ms = cli_now_ms() + timeout_ms;
	struct record_topic t = { .name = topic };
	rd_kafka_resp_err_t e;

	*found = NULL;
	if ((!l->client && !open_client(l)) ||
	    !(t.handle = rd_kafka_topic_new(l->client, topic, NULL)))
		return RD_KAFKA_RESP_ERR__INVALID_ARG;
	e = record_client_describe_topic(l->client, &t, timeout_ms); /* the leader may be new */
	if (e == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || (!e && partition >= t.n_partitions))
		e = RD_KAFKA_RESP_ERR__NOENT;
	if (!e && rd_kafka_consume_start(t.handle, partition, offset))
		e = rd_kafka_last_error();
	if (!e) {
		e = await_record(t.handle, partition, offset, deadline_ms, found);
		rd_kafka_consume_stop(t.handle, partition);
	}
	rd_kafka_topic_destroy(t.handle);
	rd_kafka_poll(l->client, 0);
	return e;
}

void record_lookup_close(struct record_lookup *l)
{
	if (l->client)
		rd_kafka_destroy_flags(l->client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
	l->client = NULL;
}
