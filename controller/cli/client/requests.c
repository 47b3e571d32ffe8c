/* requests.c - see requests.h. */
#include "controller/cli/client/requests.h"

#include "common/base/arena_pb.h"
#include "common/wire/header.h"

enum { METADATA_VERSION = 10, OFFSET_FETCH_VERSION = 7, CONFIGS_VERSION = 4, LOG_DIRS_VERSION = 4 };
enum { LIST_OFFSETS_VERSION = 5, FETCH_BY_NAME_VERSION = 12, FETCH_BY_ID_VERSION = 13 };
enum { CONSUMER_ID = -1, DEBUGGING_CONSUMER_ID = -2 };

struct kafka_call requests_make_call(enum api_key key, int version, const void *in, void *out)
{
	const struct kafka_api *api = api_find((int)key);

	return (struct kafka_call){ api->key, version, api->request, api->response, in, out };
}

struct kafka_call requests_build_metadata(struct arena *mem, const char *const *topics,
					  int n_topics, bool with_operations,
					  struct metadata_response *out)
{
	struct metadata_request *in = schema_new(&metadata_request_schema, mem, 1);

	in->allow_auto_topic_creation = false;
	in->include_cluster_authorized_operations = with_operations;
	in->include_topic_authorized_operations = with_operations;
	in->n_topics = n_topics;
	if (n_topics > 0)
		in->topics = schema_new(&metadata_request_topic_schema, mem, n_topics);
	for (int i = 0; i < n_topics; i++)
		in->topics[i].name = str_of(topics[i]);
	return requests_make_call(API_METADATA, METADATA_VERSION, in, out);
}

static int choose_list_offsets_version(int64_t timestamp)
{
	switch (timestamp) {
	case LIST_MAX_TIMESTAMP: return 7;
	case LIST_EARLIEST_LOCAL: return 8;
	case LIST_LATEST_TIERED: return 9;
	case LIST_EARLIEST_PENDING_UPLOAD: return 11;
	default: return LIST_OFFSETS_VERSION;
	}
}

struct kafka_call requests_build_list_offsets(struct arena *mem, const struct partition_query *v,
					      int n, enum read_limit limit,
					      struct list_offsets_response *out)
{
	struct list_offsets_request *in = schema_new(&list_offsets_request_schema, mem, 1);
	struct list_offsets_request_partition *p =
		schema_new(&list_offsets_request_partition_schema, mem, n);
	int version = LIST_OFFSETS_VERSION;

	in->replica_id = limit == UP_TO_LOG_END ? DEBUGGING_CONSUMER_ID : CONSUMER_ID;
	in->isolation_level = limit == UP_TO_LAST_STABLE;
	in->topics = schema_new(&list_offsets_request_topic_schema, mem, n);
	for (int i = 0; i < n; i++) {
		if (i == 0 || !str_eq(v[i].topic, v[i - 1].topic))
			in->topics[in->n_topics++] =
				(struct list_offsets_request_topic){ v[i].topic, &p[i], 0 };
		in->topics[in->n_topics - 1].n_partitions++;
		p[i].partition_index = v[i].partition;
		p[i].current_leader_epoch = v[i].leader_epoch;
		p[i].timestamp = v[i].position;
		version = i32_max(version, choose_list_offsets_version(v[i].position));
	}
	return requests_make_call(API_LIST_OFFSETS, version, in, out);
}

struct kafka_call requests_build_fetch(struct arena *mem, const struct partition_query *v, int n,
				       struct fetch_limits limits, struct fetch_response *out)
{
	struct fetch_request *in = schema_new(&fetch_request_schema, mem, 1);
	struct fetch_request_partition *p = schema_new(&fetch_request_partition_schema, mem, n);
	bool has_ids = n > 0 && !uuid_is_zero(v->topic_id);

	in->max_wait_ms = limits.wait_ms;
	in->min_bytes = limits.wait_ms > 0;
	in->max_bytes = limits.total_bytes ? limits.total_bytes : INT32_MAX;
	in->isolation_level = limits.is_read_committed;
	in->topics = schema_new(&fetch_request_topic_schema, mem, n);
	for (int i = 0; i < n; i++) {
		if (i == 0 || !str_eq(v[i].topic, v[i - 1].topic))
			in->topics[in->n_topics++] =
				(struct fetch_request_topic){ v[i].topic, v[i].topic_id, &p[i], 0 };
		in->topics[in->n_topics - 1].n_partitions++;
		p[i].partition = v[i].partition;
		p[i].current_leader_epoch = v[i].leader_epoch;
		p[i].fetch_offset = v[i].position;
		p[i].partition_max_bytes = limits.partition_bytes;
	}
	return requests_make_call(API_FETCH, has_ids ? FETCH_BY_ID_VERSION : FETCH_BY_NAME_VERSION,
				  in, out);
}

struct kafka_call requests_build_offset_fetch(struct arena *mem, struct str group,
					      struct offset_fetch_response *out)
{
	struct offset_fetch_request *in = schema_new(&offset_fetch_request_schema, mem, 1);

	in->group_id = group;
	in->n_topics = -1;
	return requests_make_call(API_OFFSET_FETCH, OFFSET_FETCH_VERSION, in, out);
}

struct kafka_call requests_build_share_offsets(struct arena *mem, struct str group,
					       struct describe_share_group_offsets_response *out)
{
	struct describe_share_group_offsets_request *in =
		schema_new(&describe_share_group_offsets_request_schema, mem, 1);

	in->groups = schema_new(&describe_share_group_offsets_request_group_schema, mem, 1);
	in->n_groups = 1;
	in->groups->group_id = group;
	in->groups->n_topics = -1;
	return requests_make_call(API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, in, out);
}

struct kafka_call requests_build_describe_configs(struct arena *mem, int resource_type,
						  const struct str *names, int n, bool with_details,
						  struct describe_configs_response *out)
{
	struct describe_configs_request *in = schema_new(&describe_configs_request_schema, mem, 1);

	in->include_synonyms = in->include_documentation = with_details;
	in->resources = schema_new(&describe_configs_request_resource_schema, mem, n);
	in->n_resources = n;
	for (int i = 0; i < n; i++) {
		in->resources[i].resource_type = (int8_t)resource_type;
		in->resources[i].resource_name = names[i];
	}
	return requests_make_call(API_DESCRIBE_CONFIGS, CONFIGS_VERSION, in, out);
}

struct kafka_call requests_build_describe_log_dirs(bool with_partitions,
						   struct describe_log_dirs_response *out)
{
	static const struct describe_log_dirs_request all = { .n_topics = -1 }, none = { 0 };

	return requests_make_call(API_DESCRIBE_LOG_DIRS, LOG_DIRS_VERSION,
				  with_partitions ? &all : &none, out);
}

Weir__Request *requests_build_check_authz(struct arena *mem, const char *principal, int operation,
					  int resource_type, const char *resource)
{
	Weir__CheckAuthz *m = arena_must(mem, sizeof(*m));
	Weir__Request *request = arena_must(mem, sizeof(*request));

	weir__check_authz__init(m);
	m->principal = (char *)(uintptr_t)(principal ? principal : "");
	m->has_is_for_caller = m->is_for_caller = !principal;
	m->operation = operation;
	m->resource_type = resource_type;
	m->resource = (char *)(uintptr_t)resource;
	weir__request__init(request);
	request->body_case = WEIR__REQUEST__BODY_CHECK_AUTHZ;
	request->check_authz = m;
	return request;
}

struct kafka_call requests_build_control(struct arena *mem, const Weir__Request *request,
					 struct weir_control_response *out)
{
	struct weir_control_request *in = schema_new(&weir_control_request_schema, mem, 1);
	uint8_t *packed = arena_must(mem, weir__request__get_packed_size(request) + 1);

	in->payload = (struct str){ (const char *)packed, weir__request__pack(request, packed) };
	return requests_make_call(API_WEIR_CONTROL, 0, in, out);
}

Weir__Response *requests_unpack_control(struct arena *mem, const struct weir_control_response *from,
					Weir__Response__BodyCase expected)
{
	ProtobufCAllocator allocator = arena_pb(mem);
	Weir__Response *m = weir__response__unpack(&allocator, from->payload.n,
						   (const uint8_t *)from->payload.at);

	return m && m->body_case == expected ? m : NULL;
}
