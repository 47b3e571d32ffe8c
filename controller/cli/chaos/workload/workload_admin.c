/* workload_admin.c - see workload_admin.h. */
#include "controller/cli/chaos/workload/workload_admin.h"

#include <stdio.h>

struct admin_call {
	struct workload_admin *admin;
	rd_kafka_AdminOptions_t *options;
	rd_kafka_queue_t *queue;
	rd_kafka_event_t *result;
};

static struct admin_call begin_call(struct workload_admin *admin, rd_kafka_admin_op_t op)
{
	struct admin_call call = { admin, rd_kafka_AdminOptions_new(admin->kafka, op),
				   rd_kafka_queue_new(admin->kafka), NULL };

	rd_kafka_AdminOptions_set_request_timeout(call.options, admin->timeout_ms, admin->message,
						  sizeof(admin->message));
	/* Only requests about topics have this one. */
	rd_kafka_AdminOptions_set_operation_timeout(call.options, admin->timeout_ms, admin->message,
						    sizeof(admin->message));
	return call;
}

static rd_kafka_resp_err_t keep_error(struct admin_call *call, rd_kafka_resp_err_t e,
				      const char *message)
{
	snprintf(call->admin->message, sizeof(call->admin->message), "%s",
		 message ? message : rd_kafka_err2str(e));
	return e;
}

static rd_kafka_resp_err_t await_result(struct admin_call *call)
{
	call->result = rd_kafka_queue_poll(call->queue, 2 * call->admin->timeout_ms);
	if (!call->result)
		return keep_error(call, RD_KAFKA_RESP_ERR__TIMED_OUT, NULL);
	return keep_error(call, rd_kafka_event_error(call->result),
			  rd_kafka_event_error_string(call->result));
}

static void end_call(struct admin_call *call)
{
	rd_kafka_event_destroy(call->result);
	rd_kafka_queue_destroy(call->queue);
	rd_kafka_AdminOptions_destroy(call->options);
}

static rd_kafka_resp_err_t await_topic_result(
	struct admin_call *call,
	const rd_kafka_topic_result_t **(*get_topics)(const rd_kafka_event_t *, size_t *))
{
	rd_kafka_resp_err_t e = await_result(call);
	size_t n = 0;
	const rd_kafka_topic_result_t **topics = e ? NULL : get_topics(call->result, &n);

	if (n > 0)
		e = keep_error(call, rd_kafka_topic_result_error(topics[0]),
			       rd_kafka_topic_result_error_string(topics[0]));
	end_call(call);
	return e;
}

static bool has_config(const char *const *configs, const char *name)
{
	for (; configs && *configs; configs++)
		if (strncmp(*configs, name, strlen(name)) == 0 && (*configs)[strlen(name)] == '=')
			return true;
	return false;
}

/* Retention must delete nothing, and compaction must have closed segments to work on. */
static void set_configs(rd_kafka_NewTopic_t *topic, const char *const *given, bool is_compacted)
{
	static const struct {
		const char *name, *value;
		bool is_for_compaction;
	} defaults[] = {
		{ "retention.ms", "-1", false },
		{ "retention.bytes", "-1", false },
		{ "segment.ms", "1000", true },
		{ "min.cleanable.dirty.ratio", "0.01", true },
		{ "min.compaction.lag.ms", "0", true },
		{ "delete.retention.ms", "31536000000", true },
	};

	rd_kafka_NewTopic_set_config(topic, "cleanup.policy", is_compacted ? "compact" : "delete");
	for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
		if ((is_compacted || !defaults[i].is_for_compaction) &&
		    !has_config(given, defaults[i].name))
			rd_kafka_NewTopic_set_config(topic, defaults[i].name, defaults[i].value);
	for (; given && *given; given++) {
		int n = (int)strcspn(*given, "=");
		char name[256];

		snprintf(name, sizeof(name), "%.*s", n, *given);
		if (strcmp(name, "cleanup.policy") != 0)
			rd_kafka_NewTopic_set_config(topic, name, *given + n + ((*given)[n] != 0));
	}
}

/* Only the newest second of records stays on the disks. */
static void set_tier_configs(rd_kafka_NewTopic_t *topic, const char *const *given)
{
	static const char *const defaults[][2] = { { "remote.storage.enable", "true" },
						   { "segment.ms", "1000" },
						   { "local.retention.bytes", "1" } };

	for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
		if (!has_config(given, defaults[i][0]))
			rd_kafka_NewTopic_set_config(topic, defaults[i][0], defaults[i][1]);
}

rd_kafka_resp_err_t workload_create_topic(struct workload_admin *admin,
					  const struct workload_conf *conf, const char *name,
					  enum topic_purpose purpose)
{
	rd_kafka_NewTopic_t *topic =
		rd_kafka_NewTopic_new(name, conf->partitions, conf->replication_factor,
				      admin->message, sizeof(admin->message));
	struct admin_call call;

	if (!topic)
		return RD_KAFKA_RESP_ERR__INVALID_ARG;
	set_configs(topic, conf->topic_configs, purpose == TOPIC_COMPACTED);
	if (workload_tiers_topic(conf, purpose))
		set_tier_configs(topic, conf->topic_configs);
	if (purpose == TOPIC_DEAD_LETTERS)
		rd_kafka_NewTopic_set_config(topic, "errors.deadletterqueue.group.enable", "true");
	call = begin_call(admin, RD_KAFKA_ADMIN_OP_CREATETOPICS);
	rd_kafka_CreateTopics(admin->kafka, &topic, 1, call.options, call.queue);
	rd_kafka_NewTopic_destroy(topic);
	return await_topic_result(&call, rd_kafka_CreateTopics_result_topics);
}

rd_kafka_resp_err_t workload_delete_topic(struct workload_admin *admin, const char *name)
{
	struct admin_call call = begin_call(admin, RD_KAFKA_ADMIN_OP_DELETETOPICS);
	rd_kafka_DeleteTopic_t *topic = rd_kafka_DeleteTopic_new(name);

	rd_kafka_DeleteTopics(admin->kafka, &topic, 1, call.options, call.queue);
	rd_kafka_DeleteTopic_destroy(topic);
	return await_topic_result(&call, rd_kafka_DeleteTopics_result_topics);
}

rd_kafka_resp_err_t workload_delete_group(struct workload_admin *admin, const char *name)
{
	struct admin_call call = begin_call(admin, RD_KAFKA_ADMIN_OP_DELETEGROUPS);
	rd_kafka_DeleteGroup_t *group = rd_kafka_DeleteGroup_new(name);
	const rd_kafka_group_result_t **groups = NULL;
	rd_kafka_resp_err_t e;
	size_t n = 0;

	rd_kafka_DeleteGroups(admin->kafka, &group, 1, call.options, call.queue);
	rd_kafka_DeleteGroup_destroy(group);
	if (!(e = await_result(&call)))
		groups = rd_kafka_DeleteGroups_result_groups(call.result, &n);
	if (n > 0)
		e = keep_error(&call, rd_kafka_error_code(rd_kafka_group_result_error(groups[0])),
			       NULL);
	end_call(&call);
	return e;
}

bool workload_broker_has_topic(struct workload_admin *admin, int32_t broker, const char *name)
{
	struct admin_call call = begin_call(admin, RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS);
	rd_kafka_ConfigResource_t *topic =
		rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name);
	const rd_kafka_ConfigResource_t **described = NULL;
	size_t n = 0;
	bool has_topic;

	rd_kafka_AdminOptions_set_broker(call.options, broker, admin->message,
					 sizeof(admin->message));
	rd_kafka_DescribeConfigs(admin->kafka, &topic, 1, call.options, call.queue);
	rd_kafka_ConfigResource_destroy(topic);
	if (!await_result(&call))
		described = rd_kafka_DescribeConfigs_result_resources(call.result, &n);
	has_topic = n > 0 && !rd_kafka_ConfigResource_error(described[0]);
	end_call(&call);
	return has_topic;
}
