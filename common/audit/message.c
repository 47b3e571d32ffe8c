/* message.c - see message.h. */
#include "common/audit/message.h"

#include <math.h>

#include "common/base/uuid_pb.h"
#include "common/meta/remote_log.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/config/topic_conf.h"
#include "common/web/json_write.h"
#include "common/web/request.h"
#include "common/wire/schema_refuse.h"

#define REQUEST_BYTES (AUDIT_LINE_MAX / 2)

/* The allow list.  Texts that name a resource are recorded too: find_resource_kind. */
static const char public_texts[] =
	"name key type id host path principal resource feature member_id group_instance_id "
	"resource_name resource_name_filter principal_filter host_filter entity_type entity_name "
	"principal_name owner_principal_name owner renewers directories bootstrap topics "
	"excluded_topics groups replaces partition partitions replicas to "
	"offset time_ms shift";

struct summary {
	struct audit_event *event;
	const struct image *image;
	int version;
	struct writer writer;
	struct json json;
	int64_t config_type;    /* of the current resource */
	int64_t acl_type;       /* of the current ACL's resource */
	bool is_user_quota;     /* the current quota entity is a user */
	struct str config_name; /* the last name, which decides whether a value is public */
};
struct field {
	const char *parent, *name;
	const char *key; /* NULL in an array */
};

static bool is_among(const char *name, const char *words)
{
	struct str rest = str_of(words), wanted = str_of(name), word;

	while (str_cut(&rest, ' ', &word))
		if (str_eq(word, wanted))
			return true;
	return false;
}

static bool is_in_acl(const struct summary *s, struct field f)
{
	return is_among(f.parent, "creations filters create remove") &&
	       str_has_suffix(s->event->action, STR("Acls"));
}

/* ACLs and quotas belong to the cluster, but people search for their topics and users. */
static void add_subject(struct summary *s, struct field f, struct str text)
{
	if (is_among(f.parent, "entity")) {
		if (is_among(f.name, "type entity_type"))
			s->is_user_quota = str_eq(text, STR("user"));
		else if (s->is_user_quota)
			audit_add_resource(s->event, "users/", text);
	} else if (is_in_acl(s, f)) {
		if (is_among(f.name, "principal principal_filter") &&
		    str_skip_prefix(&text, STR("User:")))
			audit_add_resource(s->event, "users/", text);
		if (!is_among(f.name, "resource resource_name resource_name_filter"))
			return;
		if (s->acl_type == ACL_CLUSTER)
			audit_add_text(s->event, &s->event->resources, STR("cluster"));
		else if (s->acl_type >= ACL_TOPIC && s->acl_type <= ACL_USER)
			audit_add_resource(s->event, acl_kind((enum acl_type)s->acl_type), text);
	}
}

static const char *find_resource_kind(const struct summary *s, struct field f)
{
	static const struct {
		const char *kind, *fields, *parents_of_name;
	} kinds[] = {
		{ "topics/", "topic topic_name topic_names", "topics" },
		{ "groups/", "group group_id group_ids groups_names", "" },
		{ "transactions/", "transactional_id v3_and_below_transactional_id", "" },
		{ "users/", "", "users upsertions deletions" },
		{ "mirrors/", "mirror", "mirror" },
		{ "brokers/", "broker", "" },
	};
	bool is_name = is_among(f.name, "name resource_name");

	if (is_name && is_among(f.parent, "resources"))
		return s->config_type == IMAGE_TOPIC            ? "topics/"
		       : s->config_type == IMAGE_GROUP          ? "groups/"
		       : s->config_type == IMAGE_CLIENT_METRICS ? "client-metrics/"
								: "brokers/";
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (is_name ? is_among(f.parent, kinds[i].parents_of_name)
			    : is_among(f.name, kinds[i].fields))
			return kinds[i].kind;
	return NULL;
}

static bool is_public_config(struct str name)
{
	return conf_find(topic_conf_rows, topic_conf_n_rows, name) || group_conf_row(name) ||
	       conf_find(dynamic_conf_rows, dynamic_conf_n_rows, name);
}

static void put_text(struct summary *s, struct field f, struct str text)
{
	const char *kind = find_resource_kind(s, f);

	if (str_null(text))
		return;
	if (is_among(f.name, "name"))
		s->config_name = text;
	if (kind)
		audit_add_resource(s->event, kind, text);
	else
		add_subject(s, f, text);
	if (is_among(f.name, "value") && is_among(f.parent, "configs"))
		text = is_public_config(s->config_name) ? text : STR("(hidden)");
	else if (!kind && !is_among(f.name, public_texts))
		return;
	json_str(&s->json, f.key, audit_clip_text(text));
}

static const char *name_acl_code(const char *field, int code)
{
	if (is_among(field, "operation"))
		return acl_op_name(code);
	if (is_among(field, "resource_type resource_type_filter"))
		return acl_type_name(code);
	if (is_among(field, "pattern resource_pattern_type pattern_type_filter"))
		return acl_pattern_name(code);
	return code == ACL_ALLOW ? "ALLOW" : code == ACL_DENY ? "DENY" : "ANY";
}

static void put_number(struct summary *s, struct field f, int64_t n)
{
	if (is_among(f.parent, "resources"))
		s->config_type = n;
	if (str_has_suffix(str_of(f.name), STR("timeout_ms")))
		return; /* it differs between retries, which could then not be merged */
	if (is_among(f.name, "resource_type resource_type_filter"))
		s->acl_type = n;
	if (is_in_acl(s, f))
		json_str(&s->json, f.key, str_of(name_acl_code(f.name, (int)n)));
	else
		json_i64(&s->json, f.key, n);
}

static void put_real(struct summary *s, struct field f, double x)
{
	if (isfinite(x))
		json_f64(&s->json, f.key, x);
}

static void put_uuid(struct summary *s, struct field f, struct uuid id)
{
	struct str name = s->image ? remote_logs_get_topic_name(s->image, id) : (struct str){ 0 };
	char text[UUID_TEXT];

	if (!str_null(name))
		audit_add_resource(s->event, "topics/", name);
	uuid_text(id, text);
	if (!uuid_is_zero(id))
		json_str(&s->json, f.key, str_of(text));
}

static bool has_space(struct summary *s)
{
	s->event->is_truncated |= writer_at(&s->writer) > REQUEST_BYTES;
	return !s->event->is_truncated;
}

static void begin_summary(struct summary *s)
{
	writer_init(&s->writer, s->event->env->bufs, 1024);
	s->json.w = &s->writer;
}

static void end_summary(struct summary *s)
{
	struct buf *b = writer_take(&s->writer);

	ASSERT(b);
	s->event->request = arena_str(s->event->mem, (struct str){ (const char *)b->at, b->len });
	if (s->event->resources.n == 0)
		audit_add_text(s->event, &s->event->resources, STR("cluster"));
	buf_put(b);
	writer_fini(&s->writer);
}

static const void *add_offset(const void *base, size_t bytes)
{
	return (const char *)base + bytes;
}

/* ---- Kafka's messages ------------------------------------------------------------------------ */

static void put_kafka_struct(struct summary *, struct field, const struct schema *, const void *);

static void put_kafka_value(struct summary *s, struct field f, const struct schema_row *row,
			    const void *at)
{
	switch (row->kind) {
	case KIND_BOOL: json_bool(&s->json, f.key, *(const bool *)at); break;
	case KIND_I8: put_number(s, f, *(const int8_t *)at); break;
	case KIND_I16: put_number(s, f, *(const int16_t *)at); break;
	case KIND_U16: put_number(s, f, *(const uint16_t *)at); break;
	case KIND_I32: put_number(s, f, *(const int32_t *)at); break;
	case KIND_I64: put_number(s, f, *(const int64_t *)at); break;
	case KIND_F64: put_real(s, f, *(const double *)at); break;
	case KIND_UUID: put_uuid(s, f, *(const struct uuid *)at); break;
	case KIND_STR: put_text(s, f, *(const struct str *)at); break;
	case KIND_STRUCT:
		if (row->is_array)
			put_kafka_struct(s, f, row->sub, at);
		break;
	default: break;
	}
}

static void put_kafka_struct(struct summary *s, struct field self, const struct schema *schema,
			     const void *m)
{
	json_object(&s->json, self.key);
	for (const struct schema_row *r = schema->rows; r < schema->rows + schema->n_rows; r++) {
		struct field f = { self.name, r->name, r->is_array ? NULL : r->name };
		struct schema_parts p;

		if (s->version < r->vmin || s->version > r->vmax)
			continue;
		if (!r->is_array) {
			put_kafka_value(s, f, r, add_offset(m, r->at));
		} else if (schema_parts(schema, s->version, m, r->name, &p) && p.n > 0) {
			json_array(&s->json, r->name);
			for (int32_t i = 0; i < p.n && has_space(s); i++)
				put_kafka_value(s, f, r, p.at + (size_t)i * p.size);
			json_close(&s->json);
		}
	}
	json_close(&s->json);
}

void audit_read_kafka_request(struct audit_event *e, const struct image *image,
			      const struct schema *schema, int version, const void *request)
{
	struct summary s = { .event = e, .image = image, .version = version };

	begin_summary(&s);
	put_kafka_struct(&s, (struct field){ .name = "request" }, schema, request);
	end_summary(&s);
}

/* A code of 0 counts as a success only if no code is nested below it.  Returns whether a code
 * was found. */
static bool count_kafka_results(struct audit_event *e, const struct schema *schema, const void *m,
				struct str name, int64_t *record_bytes)
{
	const int16_t *code = NULL;
	bool has_nested = false;

	for (const struct schema_row *r = schema->rows; r < schema->rows + schema->n_rows; r++) {
		const void *at = add_offset(m, r->at);
		int32_t n = r->is_array ? *(const int32_t *)add_offset(m, r->n_at) : 0;

		if (r->kind == KIND_I16 && is_among(r->name, "error_code partition_error_code"))
			code = at;
		else if (r->kind == KIND_RECORDS)
			*record_bytes += i32_max(((const struct records *)at)->n, 0);
		else if (r->kind == KIND_STR &&
			 is_among(r->name, "name topic topic_name resource_name group_id user"))
			name = *(const struct str *)at;
		for (int32_t i = 0; r->kind == KIND_STRUCT && i < n; i++)
			has_nested |= count_kafka_results(
				e, r->sub,
				add_offset(*(const void *const *)at, (size_t)i * r->sub->size),
				name, record_bytes);
	}
	if (code && (*code || !has_nested))
		audit_add_result(e, name, *code);
	return code || has_nested;
}

int64_t audit_read_kafka_response(struct audit_event *e, const struct schema *schema, const void *m)
{
	int64_t record_bytes = 0;

	(void)count_kafka_results(e, schema, m, (struct str){ 0 }, &record_bytes);
	return record_bytes;
}

/* ---- the control plane's messages ------------------------------------------------------------ */

static size_t count_values(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *d)
{
	const void *quantifier = add_offset(m, d->quantifier_offset);

	if (d->label == PROTOBUF_C_LABEL_REPEATED)
		return *(const size_t *)quantifier;
	if (d->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)
		return *(const uint32_t *)quantifier == d->id;
	if (d->type == PROTOBUF_C_TYPE_MESSAGE || d->type == PROTOBUF_C_TYPE_STRING)
		return *(const void *const *)add_offset(m, d->offset) != NULL;
	return d->label == PROTOBUF_C_LABEL_REQUIRED || *(const protobuf_c_boolean *)quantifier;
}

static const void *find_values(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *d)
{
	const void *at = add_offset(m, d->offset);

	return d->label == PROTOBUF_C_LABEL_REPEATED ? *(const void *const *)at : at;
}

static void put_control_message(struct summary *, struct field, const ProtobufCMessage *);

static void put_control_value(struct summary *s, struct field f, const ProtobufCFieldDescriptor *d,
			      const void *v, size_t i)
{
	const ProtobufCEnumValue *named;
	struct uuid id;

	switch ((int)d->type) {
	case PROTOBUF_C_TYPE_BOOL: json_bool(&s->json, f.key, ((const int *)v)[i]); break;
	case PROTOBUF_C_TYPE_INT32: put_number(s, f, ((const int32_t *)v)[i]); break;
	case PROTOBUF_C_TYPE_INT64: put_number(s, f, ((const int64_t *)v)[i]); break;
	case PROTOBUF_C_TYPE_DOUBLE: put_real(s, f, ((const double *)v)[i]); break;
	case PROTOBUF_C_TYPE_STRING: put_text(s, f, str_of(((const char *const *)v)[i])); break;
	case PROTOBUF_C_TYPE_ENUM:
		named = protobuf_c_enum_descriptor_get_value(d->descriptor, ((const int *)v)[i]);
		json_str(&s->json, f.key, str_of(named ? named->name : NULL));
		break;
	case PROTOBUF_C_TYPE_BYTES:
		if (is_among(f.name, "id topic_id") &&
		    uuid_of((const ProtobufCBinaryData *)v + i, &id))
			put_uuid(s, f, id);
		break;
	case PROTOBUF_C_TYPE_MESSAGE:
		put_control_message(s, f, ((const ProtobufCMessage *const *)v)[i]);
		break;
	default: break;
	}
}

static void put_control_message(struct summary *s, struct field self, const ProtobufCMessage *m)
{
	json_object(&s->json, self.key);
	for (unsigned k = 0; k < m->descriptor->n_fields; k++) {
		const ProtobufCFieldDescriptor *d = &m->descriptor->fields[k];
		struct field f = { self.name, d->name, d->name };
		size_t n = count_values(m, d);

		if (n > 0 && d->label != PROTOBUF_C_LABEL_REPEATED) {
			put_control_value(s, f, d, find_values(m, d), 0);
		} else if (n > 0) {
			f.key = NULL;
			json_array(&s->json, d->name);
			for (size_t i = 0; i < n && has_space(s); i++)
				put_control_value(s, f, d, find_values(m, d), i);
			json_close(&s->json);
		}
	}
	json_close(&s->json);
}

void audit_read_control_request(struct audit_event *e, const struct image *image,
				const Weir__Request *m)
{
	const ProtobufCFieldDescriptor *d =
		protobuf_c_message_descriptor_get_field(m->base.descriptor, m->body_case);
	const ProtobufCMessage *body = *(const ProtobufCMessage *const *)find_values(&m->base, d);
	struct summary s = { .event = e, .image = image };

	e->action = str_of(body->descriptor->short_name);
	begin_summary(&s);
	put_control_message(&s, (struct field){ .name = "request" }, body);
	end_summary(&s);
}

static void count_control_results(struct audit_event *e, const ProtobufCMessage *m)
{
	struct str name = { 0 };

	for (unsigned k = 0; k < m->descriptor->n_fields; k++) {
		const ProtobufCFieldDescriptor *d = &m->descriptor->fields[k];
		const void *v = find_values(m, d);

		for (size_t i = 0; i < count_values(m, d); i++)
			if (d->type == PROTOBUF_C_TYPE_MESSAGE && !is_among(d->name, "status"))
				count_control_results(e, ((const ProtobufCMessage *const *)v)[i]);
			else if (d->type == PROTOBUF_C_TYPE_STRING &&
				 is_among(d->name, "name topic"))
				name = str_of(*(const char *const *)v);
			else if (d->type == PROTOBUF_C_TYPE_INT32 && is_among(d->name, "code"))
				audit_add_result(e, name, *(const int32_t *)v);
	}
}

void audit_read_control_response(struct audit_event *e, const Weir__Response *m)
{
	if (!m)
		e->is_unknown = true;
	else if (m->status->code)
		audit_add_result(e, (struct str){ 0 }, m->status->code);
	else
		count_control_results(e, &m->base);
}

/* A new request counts as a change until it is listed here. */
bool audit_is_control_change(const Weir__Request *m)
{
	const ProtobufCFieldDescriptor *d =
		protobuf_c_message_descriptor_get_field(m->base.descriptor, m->body_case);
	struct str name = str_of(d ? d->name : NULL);

	if (m->body_case == WEIR__REQUEST__BODY_TRASH)
		return m->trash->purge || m->trash->n_stage > 0;
	if (m->body_case == WEIR__REQUEST__BODY_ALTER_HOSTS)
		return m->alter_hosts->action_case != WEIR__ALTER_HOSTS__ACTION_REPORT;
	return d && !str_has_prefix(name, STR("describe_")) &&
	       !str_has_prefix(name, STR("read_")) && !str_has_prefix(name, STR("check_")) &&
	       !is_among(d->name, "search_audit register_broker prove");
}

/* ---- the console's requests ------------------------------------------------------------------ */

void audit_read_http_query(struct audit_event *e, struct str query)
{
	static const char *const names[] = { "group",    "topic",  "partition", "partitions",
					     "replicas", "to",     "offset",    "time_ms",
					     "shift",    "broker", "name",      "value" };
	/* Elsewhere a value may be that of a record. */
	const char *parent = str_has_suffix(e->action, STR("/configure")) ? "configs" : "request";
	struct summary s = { .event = e, .config_name = STR("") };

	begin_summary(&s);
	json_object(&s.json, NULL);
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		put_text(&s, (struct field){ parent, names[i], names[i] },
			 http_text(e->mem, query, names[i]));
	json_close(&s.json);
	end_summary(&s);
}
