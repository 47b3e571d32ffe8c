/* record_client.c - see record_client.h. */
#include "controller/cli/records/record_client.h"

#include "controller/cli/base/times.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/client/permission_note.h"
#include "controller/cli/records/record_format.h"

#define RETRY_MS 100
#define PROBE_MS 2000

static bool set_user_property(struct cli *cli, rd_kafka_conf_t *conf, const char *text,
			      const struct record_property *properties, size_t n)
{
	const char *equals = strchr(text, '='), *name;

	if (!equals) { /* the text is not repeated, because it may be a password */
		cli_fail(cli, CLI_USAGE,
			 "--property needs KEY=VALUE, for example client.id=import");
		return false;
	}
	name = cli_z(cli, (struct str){ text, (size_t)(equals - text) });
	for (size_t i = 0; i < n; i++) {
		if (properties[i].is_fixed && strcmp(properties[i].name, name) == 0) {
			cli_fail(cli, CLI_USAGE,
				 "--property cannot change %s; see the flags in: weir %s -h", name,
				 cli->cmd->path);
			return false;
		}
	}
	return rdkafka_set_property(cli, conf, name, equals + 1);
}

rd_kafka_conf_t *record_client_new_conf(struct cli *cli, const struct record_property *properties,
					size_t n)
{
	rd_kafka_conf_t *conf = rdkafka_new_conf(cli, NULL);
	const char *text;
	bool ok = conf && rdkafka_set_property(cli, conf, "allow.auto.create.topics", "false");

	for (size_t i = 0; ok && i < n; i++)
		ok = !properties[i].value ||
		     rdkafka_set_property(cli, conf, properties[i].name, properties[i].value);
	for (int i = 0; ok && (text = cli_flag_at(cli, "property", i)); i++)
		ok = set_user_property(cli, conf, text, properties, n);
	if (!ok && conf)
		rd_kafka_conf_destroy(conf);
	return ok ? conf : NULL;
}

void record_client_note_refusal(struct cli *cli, rd_kafka_resp_err_t e, const char *operation,
				const char *topic)
{
	if (e == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
		permission_note_print(cli, operation, "topics", topic);
}

void record_client_name_silent(struct cli *cli)
{
	struct broker_addresses brokers;
	struct cluster_parts all;

	if (!link_find_brokers(cli, NULL, &brokers))
		return;
	cluster_set_bootstrap(cli, &brokers, 0);
	all = cluster_request_all(cli, requests_build_metadata(&cli->mem, NULL, 0, false, NULL),
				  PROBE_MS);
	for (int i = 0; i < all.n; i++)
		if (all.v[i].err)
			dispatch_warn_silent(cli, all.v[i].broker);
}

bool record_client_is_transient(rd_kafka_resp_err_t e)
{
	static const rd_kafka_resp_err_t transient[] = {
		RD_KAFKA_RESP_ERR__TRANSPORT,
		RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN,
		RD_KAFKA_RESP_ERR__TIMED_OUT,
		RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE,
		RD_KAFKA_RESP_ERR__WAIT_COORD,
		RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT,
		RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE,
		RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION,
		RD_KAFKA_RESP_ERR_REPLICA_NOT_AVAILABLE,
		RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE,
		RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR,
		RD_KAFKA_RESP_ERR_FENCED_LEADER_EPOCH,
		RD_KAFKA_RESP_ERR_UNKNOWN_LEADER_EPOCH,
		RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS,
		RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE,
		RD_KAFKA_RESP_ERR_NOT_COORDINATOR,
		RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT,
	};

	for (size_t i = 0; i < ARRAY_LEN(transient); i++)
		if (e == transient[i])
			return true;
	return false;
}

rd_kafka_resp_err_t record_client_describe_topic(rd_kafka_t *client, struct record_topic *t,
						 int64_t timeout_ms)
{
	const struct rd_kafka_metadata *m;
	rd_kafka_resp_err_t e = rd_kafka_metadata(client, 0, t->handle, &m, (int)timeout_ms);

	if (e)
		return e;
	e = m->topic_cnt == 1 ? m->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
	if (!e)
		t->n_partitions = i32_max(t->n_partitions, m->topics[0].partition_cnt);
	for (int i = 0; !e && i < m->topics[0].partition_cnt && t->broker < 0; i++)
		t->broker = m->topics[0].partitions[i].leader;
	rd_kafka_metadata_destroy(m);
	return e;
}

int record_client_open_topic(struct cli *cli, rd_kafka_t *client, const char *name,
			     struct record_topic *t)
{
	int64_t deadline_ms = cli_now_ms() + cli->timeout_ms;
	bool is_producer = rd_kafka_type(client) == RD_KAFKA_PRODUCER;
	rd_kafka_resp_err_t e;
	int code;

	*t = (struct record_topic){ name, *name ? rd_kafka_topic_new(client, name, NULL) : NULL, 0,
				    -1 };
	if (!t->handle)
		return cli_fail(cli, CLI_USAGE, "\"%s\" is not a topic name", name);
	while ((e = record_client_describe_topic(client, t,
						 i64_max(deadline_ms - cli_now_ms(), 1))) &&
	       record_client_is_transient(e) && cli_now_ms() + RETRY_MS < deadline_ms)
		cli_sleep_ms(RETRY_MS);
	if (e == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
		return cli_fail(cli, CLI_MISSING,
				"there is no topic %s; see weir topics list, or create it: weir "
				"topics create %s",
				name, name);
	code = e ? rdkafka_fail(cli, e, "look up topic %s", name) : CLI_OK;
	record_client_note_refusal(cli, e, is_producer ? "write" : "read", name);
	return code;
}

rd_kafka_resp_err_t record_client_view_message(const rd_kafka_message_t *m,
					       struct record_headers *space,
					       struct topic_record *record)
{
	struct topic_record_header *copies;
	rd_kafka_headers_t *headers;
	rd_kafka_resp_err_t e = rd_kafka_message_headers(m, &headers);

	*record = (struct topic_record){ .topic = str_of(rd_kafka_topic_name(m->rkt)),
					 .partition = m->partition,
					 .offset = m->offset,
					 .timestamp_ms = rd_kafka_message_timestamp(m, NULL),
					 .key = { m->key, m->key_len },
					 .value = { m->payload, m->len } };
	if (e)
		return e == RD_KAFKA_RESP_ERR__NOENT ? RD_KAFKA_RESP_ERR_NO_ERROR : e;
	record->n_headers = rd_kafka_header_cnt(headers);
	record->headers = copies = record_headers_reserve(space, record->n_headers);
	for (size_t i = 0; i < record->n_headers && !e; i++) {
		const void *value = NULL;
		const char *name = NULL;
		size_t n = 0;

		e = rd_kafka_header_get_all(headers, i, &name, &value, &n);
		copies[i] = (struct topic_record_header){ str_of(name), { value, n } };
	}
	return e;
}

rd_kafka_resp_err_t record_client_produce(rd_kafka_t *client, const struct record_topic *t,
					  const struct topic_record *r, void *opaque)
{
	rd_kafka_headers_t *headers = r->n_headers ? rd_kafka_headers_new(r->n_headers) : NULL;
	rd_kafka_resp_err_t e;

	for (size_t i = 0; i < r->n_headers; i++) {
		const struct topic_record_header *h = &r->headers[i];

		rd_kafka_header_add(headers, h->key.at, (ssize_t)h->key.n, h->value.at,
				    (ssize_t)h->value.n);
	}
	e = rd_kafka_producev(client, RD_KAFKA_V_RKT(t->handle), RD_KAFKA_V_PARTITION(r->partition),
			      RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
			      RD_KAFKA_V_KEY((void *)(uintptr_t)r->key.at, r->key.n),
			      RD_KAFKA_V_VALUE((void *)(uintptr_t)r->value.at, r->value.n),
			      RD_KAFKA_V_TIMESTAMP(i64_max(r->timestamp_ms, 0)),
			      RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_OPAQUE(opaque),
			      RD_KAFKA_V_END);
	if (e && headers)
		rd_kafka_headers_destroy(headers);
	return e;
}

rd_kafka_resp_err_t record_client_find_write_error(rd_kafka_t *client, rd_kafka_resp_err_t e)
{
	rd_kafka_resp_err_t fatal = rd_kafka_fatal_error(client, NULL, 0);

	e = fatal ? fatal : e;
	/* An idempotent producer that may write to no topic is refused its id with this code. */
	if (e == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)
		e = RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
	return e;
}

const char *record_client_find_write_hint(rd_kafka_resp_err_t e)
{
	if (e == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)
		return "its batch exceeds the topic's max.message.bytes; raise that, or send "
		       "smaller batches with --property batch.size=BYTES";
	if (e == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT)
		return "no acknowledgement within --timeout; check the partition's leader and ISR "
		       "with weir topics describe, and for full disks with weir cluster health";
	if (e == RD_KAFKA_RESP_ERR_INVALID_RECORD)
		return "a record of its batch was rejected; a compacted topic needs keys";
	if (e == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP)
		return "a timestamp in its batch is outside the topic's "
		       "message.timestamp.before.max.ms or after.max.ms; try --timestamp now";
	if (e == RD_KAFKA_RESP_ERR_POLICY_VIOLATION)
		return "a topic of a mirror is read-only until it is promoted; see weir mirror "
		       "list";
	return NULL;
}

bool record_client_read_escaped(struct cli *cli, const char *flag, struct str *out)
{
	const char *text = cli_flag(cli, flag), *problem;

	*out = (struct str){ 0 };
	problem = text ? record_format_unescape(&cli->mem, str_of(text), out) : NULL;
	if (problem)
		cli_fail(cli, CLI_USAGE, "--%s %s: %s", flag, text, problem);
	return !problem;
}
