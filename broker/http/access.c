/* access.c - see access.h. */
#include "broker/http/access.h"

#include "broker/client/authz.h"
#include "common/meta/security/users.h"
#include "common/web/json_write.h"
#include "kafka/apis.h"
#include "kafka/describe_client_quotas.h"
#include "kafka/describe_user_scram_credentials.h"

struct access_list {
	int key, version;
	enum acl_op op; /* on the cluster; checked here too, for a refusal that names the remedy */
	void (*put)(struct json *, const void *response);
	size_t error_at; /* of the response's error_code */
};
struct access_query {
	const struct access_list *list;
	struct web_call *call;
};

static void fill_list(void *arg, struct writer *w)
{
	const struct web_request *v = arg;
	const struct access_query *q = v->work;
	struct json j = { .w = w };

	json_object(&j, NULL);
	q->list->put(&j, q->call->response);
	json_close(&j);
}

static void on_described(struct web_request *v)
{
	const struct access_query *q = v->work;
	int16_t code = KERR_NETWORK_EXCEPTION;

	if (q->call->response)
		memcpy(&code, (const char *)q->call->response + q->list->error_at, sizeof(code));
	if (code == KERR_NONE)
		http_reply_long(v->ask, JSON_TYPE, fill_list, v);
	else
		http_say(v->ask, 503, "%s", kerr_text(code));
}

static void describe_list(struct web_request *v, const struct access_list *list, const void *in)
{
	struct access_query *q = v->work = WEB_REQUEST_NEW(v, struct access_query);

	if (!web_request_may(v, list->op, ACL_CLUSTER, ACL_THE_CLUSTER))
		return;
	q->list = list;
	q->call = web_call_broker(v, v->shard->broker->conf->node_id, list->key, list->version, in);
	web_await_calls(v, on_described);
}

static void put_users(struct json *j, const void *response)
{
	const struct describe_user_scram_credentials_response *out = response;

	json_array(j, "users");
	for (int32_t i = 0; i < out->n_results; i++) {
		const struct describe_user_scram_credentials_response_result *u = &out->results[i];

		json_object(j, NULL);
		json_str(j, "name", u->user);
		json_array(j, "credentials");
		for (int32_t k = 0; k < u->n_credential_infos; k++) {
			bool is_256 = u->credential_infos[k].mechanism == USER_SCRAM_256;

			json_object(j, NULL);
			json_str(j, "mechanism",
				 str_of(is_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"));
			json_i64(j, "iterations", u->credential_infos[k].iterations);
			json_close(j);
		}
		json_close(j);
		json_close(j);
	}
	json_close(j);
}

void access_get_users(struct web_request *v)
{
	static const struct access_list users = {
		.key = API_DESCRIBE_USER_SCRAM_CREDENTIALS,
		.op = ACL_DESCRIBE,
		.put = put_users,
		.error_at = offsetof(struct describe_user_scram_credentials_response, error_code)
	};

	describe_list(v, &users, WEB_SCHEMA_NEW(v, describe_user_scram_credentials_request, 1));
}

/* From the metadata, because DescribeAcls returns nothing until the ACLs are enforced. */
static void fill_acls(void *arg, struct writer *w)
{
	const struct web_request *v = arg;
	const struct meta_rows *acls = v->q->image->acls;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_bool(&j, "enforced",
		  has_authorizer(v->q) && !v->shard->broker->conf->authz_report_only);
	json_array(&j, "acls");
	for (int32_t i = 0; i < meta_rows_n(acls); i++) {
		const struct acl *a = acl_at(acls, i);

		json_object(&j, NULL);
		json_str(&j, "principal", a->principal);
		json_str(&j, "host", a->host);
		json_bool(&j, "allow", a->permission == ACL_ALLOW);
		json_str(&j, "operation", str_of(acl_op_name(a->op)));
		json_str(&j, "type", str_of(acl_type_name(a->type)));
		json_str(&j, "resource", a->resource);
		json_bool(&j, "prefixed", a->pattern == ACL_PREFIXED);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
}

void access_get_acls(struct web_request *v)
{
	if (web_request_may(v, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER))
		http_reply_long(v->ask, JSON_TYPE, fill_acls, v);
}

static void put_quotas(struct json *j, const void *response)
{
	const struct describe_client_quotas_response *out = response;

	json_array(j, "quotas");
	for (int32_t i = 0; i < out->n_entries; i++) {
		const struct describe_client_quotas_response_entry *e = &out->entries[i];

		for (int32_t k = 0; k < e->n_values; k++) {
			json_object(j, NULL);
			json_array(j, "entity");
			for (int32_t part = 0; part < e->n_entity; part++) {
				json_object(j, NULL);
				json_str(j, "type", e->entity[part].entity_type);
				json_str(j, "name",
					 e->entity[part].entity_name); /* null: default */
				json_close(j);
			}
			json_close(j);
			json_str(j, "quota", e->values[k].key);
			json_f64(j, "value", e->values[k].value);
			json_close(j);
		}
	}
	json_close(j);
}

void access_get_quotas(struct web_request *v)
{
	static const struct access_list quotas = {
		.key = API_DESCRIBE_CLIENT_QUOTAS,
		.version = 1,
		.op = ACL_DESCRIBE_CONFIGS,
		.put = put_quotas,
		.error_at = offsetof(struct describe_client_quotas_response, error_code)
	};

	describe_list(v, &quotas, WEB_SCHEMA_NEW(v, describe_client_quotas_request, 1));
}
