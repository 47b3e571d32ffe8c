/* WeirControl(10000): the `weir` command's way to the controller through any broker.  The payload
 * is a packed Request of proto/cluster/rpc.proto, the answer's a packed Response.  What only a
 * broker may say in its own name is not passed on; what it knows itself it answers (lag.c). */
#include "broker/api/handlers.h"

#include "broker/api/admin/internal_topic_use.h"
#include "broker/api/weir/control_authz.h"
#include "broker/api/forward.h"
#include "broker/api/weir/known_metadata.h"
#include "broker/api/weir/lag.h"
#include "broker/api/security/quotas.h"
#include "broker/api/weir/weir_audit.h"
#include "broker/api/weir/weir_trash.h"
#include "broker/client/quota/charge.h"
#include "broker/client/request_audit.h"
#include "common/base/uuid_pb.h"
#include "common/rpc/pb_text.h"
#include "kafka/weir_control.h"

#define WAIT_MS 60000
#define UNPACKED_BYTES_MAX ((size_t)256 << 20)

static bool is_for_tools(const Weir__Request *);
static bool is_look(const Weir__Request *);
static bool is_within_quota(struct req *, const Weir__Request *);
static enum api_ret refuse(struct req *, enum kerr, struct str why);
static enum api_ret check_authz(struct req *, const Weir__CheckAuthz *);
static enum api_ret read_known(struct req *, const Weir__ReadSnapshot *);
static void answer(struct forward *);

/* A payload that filled the request's memory would leave none for the refusal. */
static Weir__Request *unpack_request(struct arena *a, struct str payload)
{
	size_t bytes_max = a->max_bytes;
	Weir__Request *m;

	a->max_bytes = size_min(bytes_max, a->used_bytes + UNPACKED_BYTES_MAX);
	m = ctl_unpack(&weir__request__descriptor, a, (const uint8_t *)payload.at, payload.n);
	a->max_bytes = bytes_max;
	return m;
}

enum api_ret handle_weir_control(struct req *q)
{
	const struct weir_control_request *in = q->in;
	struct refusal why;
	struct forward *f;
	Weir__Request *m = unpack_request(&q->arena, in->payload);

	if (!m || !pb_text_is_whole(&weir__request__descriptor, (const uint8_t *)in->payload.at,
				    in->payload.n))
		return refuse(q, KERR_INVALID_REQUEST,
			      STR("The payload is not a packed Request of Weir's control plane."));
	request_audit_begin_control(q, m);
	if (!q->image && !is_look(m) && m->body_case != WEIR__REQUEST__BODY_READ_KNOWN)
		return refuse(q, KERR_BROKER_NOT_AVAILABLE,
			      STR("This broker has no metadata: see `weir cluster health`."));
	if (!control_admit(q, m, &why))
		return refuse(q, (enum kerr)why.error, why.message);
	if (m->body_case == WEIR__REQUEST__BODY_CHECK_AUTHZ)
		return check_authz(q, m->check_authz);
	if (m->body_case == WEIR__REQUEST__BODY_READ_KNOWN)
		return read_known(q, m->read_known);
	if (m->body_case == WEIR__REQUEST__BODY_DESCRIBE_LAG)
		return lag_describe(q, m->describe_lag);
	if (m->body_case == WEIR__REQUEST__BODY_READ_POSITIONS)
		return lag_positions(q, m->read_positions);
	if (m->body_case == WEIR__REQUEST__BODY_DESCRIBE_USAGE)
		return quotas_describe_usage(q);
	if (m->body_case == WEIR__REQUEST__BODY_TRASH)
		return weir_trash_serve(q, m->trash);
	if (m->body_case == WEIR__REQUEST__BODY_SEARCH_AUDIT)
		return weir_audit_search(q, m);
	if (!is_for_tools(m))
		return refuse(q, KERR_INVALID_REQUEST,
			      STR("This broker does not know the request, or only a broker may "
				  "send it to the controller."));
	if (!is_within_quota(q, m))
		return refuse(q, KERR_THROTTLING_QUOTA_EXCEEDED,
			      arena_printf(&q->arena,
					   "The controller_mutation_rate quota is exceeded: try "
					   "again in %lld s; `weir quotas list` shows the quota.",
					   (long long)charge_partitions_ms(q) / 1000 + 1));
	f = forward_new(q, m->body_case, WAIT_MS);
	f->request = m;
	f->call.is_look = is_look(m);
	if (get_topic_deletions(m))
		return forward_topic_deletion(f, answer);
	return forward_go(f, answer);
}

static int64_t partitions_now(const struct req *q, const char *name, const ProtobufCBinaryData *id)
{
	const struct image_topic *t;
	struct uuid u = { 0 };

	if (!q->image || (!name && !(id && uuid_of(id, &u))))
		return 0;
	t = api_topic(q, str_of(name), u);
	return t ? t->n_partitions : 0;
}

/* Partitions cost the same as through Kafka's requests.  The connection never pauses for them: it
 * may be the one by which the quota is to be changed. */
static bool is_within_quota(struct req *q, const Weir__Request *m)
{
	int64_t n = 0;

	if (m->body_case == WEIR__REQUEST__BODY_CREATE_TOPICS && !m->create_topics->validate_only)
		for (size_t i = 0; i < m->create_topics->n_topics; i++) {
			const Weir__CreateTopic *t = m->create_topics->topics[i];

			if (partitions_now(q, t->name, NULL) == 0)
				n += i64_max(i64_max(t->partitions, (int64_t)t->n_assignments), 1);
		}
	if (m->body_case == WEIR__REQUEST__BODY_CREATE_PARTITIONS &&
	    !m->create_partitions->validate_only)
		for (size_t i = 0; i < m->create_partitions->n_topics; i++) {
			const Weir__CreatePartitionsTopic *t = m->create_partitions->topics[i];

			n += i64_max(t->count - partitions_now(q, t->name, NULL), 0);
		}
	if (m->body_case == WEIR__REQUEST__BODY_DELETE_TOPICS)
		for (size_t i = 0; i < m->delete_topics->n_topics; i++)
			n += partitions_now(q, m->delete_topics->topics[i]->name,
					    &m->delete_topics->topics[i]->id);
	return n == 0 || charge_partitions(q, (int32_t)i64_min(n, INT32_MAX), true);
}

/* Registration, heartbeats and AlterPartition are for brokers on their own connection. */
static bool is_for_tools(const Weir__Request *m)
{
	switch ((int)m->body_case) {
	case WEIR__REQUEST__BODY_CREATE_TOPICS:
	case WEIR__REQUEST__BODY_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_CREATE_PARTITIONS:
	case WEIR__REQUEST__BODY_ALTER_CONFIGS:
	case WEIR__REQUEST__BODY_ELECT_LEADERS:
	case WEIR__REQUEST__BODY_REASSIGN_PARTITIONS:
	case WEIR__REQUEST__BODY_UPDATE_FEATURES:
	case WEIR__REQUEST__BODY_ALTER_USERS:
	case WEIR__REQUEST__BODY_ALTER_ACLS:
	case WEIR__REQUEST__BODY_ALTER_QUOTAS:
	case WEIR__REQUEST__BODY_ALTER_MIRROR:
	case WEIR__REQUEST__BODY_ALTER_MIRROR_TOPICS:
	case WEIR__REQUEST__BODY_ALTER_BALANCER:
	case WEIR__REQUEST__BODY_DESCRIBE_BALANCER:
	case WEIR__REQUEST__BODY_ALTER_HOSTS:
	case WEIR__REQUEST__BODY_PURGE_TIER:
	case WEIR__REQUEST__BODY_DESCRIBE_HOSTS:
	case WEIR__REQUEST__BODY_UNREGISTER_BROKER:
	case WEIR__REQUEST__BODY_HOLD_BROKER:
	case WEIR__REQUEST__BODY_DRAIN_BROKER:
	case WEIR__REQUEST__BODY_CHECK_REASSIGNMENT:
	case WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_DESCRIBE_QUORUM:
	case WEIR__REQUEST__BODY_CHECK_ADD_VOTER:
	case WEIR__REQUEST__BODY_CHECK_REMOVE_VOTER:
	case WEIR__REQUEST__BODY_CHECK_TRANSFER_LEADER:
	case WEIR__REQUEST__BODY_ADD_VOTER:
	case WEIR__REQUEST__BODY_REMOVE_VOTER:
	case WEIR__REQUEST__BODY_TRANSFER_LEADER:
	case WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER:
	case WEIR__REQUEST__BODY_READ_LOG:
	case WEIR__REQUEST__BODY_READ_SNAPSHOT: return true;
	default: return false;
	}
}

/* The command answers by itself then, from what this broker knows. */
static bool is_look(const Weir__Request *m)
{
	return m->body_case == WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER ||
	       m->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT ||
	       m->body_case == WEIR__REQUEST__BODY_READ_LOG ||
	       m->body_case == WEIR__REQUEST__BODY_DESCRIBE_BALANCER ||
	       m->body_case == WEIR__REQUEST__BODY_DESCRIBE_HOSTS ||
	       m->body_case == WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
}

static bool is_broker_user(const struct req *q, struct str principal)
{
	const struct sasl_peer *peer = q->shard->env->as_peer;
	struct str type;

	return peer && sasl_uses_password(peer->mechanism) && str_cut(&principal, ':', &type) &&
	       str_eq(type, STR("User")) && str_eq(principal, peer->user);
}

/* For `weir acls test`, `weir acls explain` and dry runs. */
static enum api_ret check_authz(struct req *q, const Weir__CheckAuthz *m)
{
	struct weir_control_response *out = q->out;
	struct authz_ask ask = { str_of(m->principal), str_of(m->host), (enum acl_op)m->operation,
				 (enum acl_type)m->resource_type, str_of(m->resource) };
	Weir__AuthzVerdict said = WEIR__AUTHZ_VERDICT__INIT;
	Weir__Response answer = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	struct authz_verdict v;
	Weir__AclRecord acl;
	uint8_t *at;

	if (ask.op < ACL_ALL || ask.op >= ACL_OPS_END || ask.type < ACL_TOPIC ||
	    ask.type > ACL_USER)
		return refuse(q, KERR_INVALID_REQUEST,
			      STR("There is no such operation, or no such type of resource."));
	if (m->is_for_caller) {
		ask.principal = q->caller->who.principal;
		ask.host = q->caller->who.host;
		said.principal = forward_z(q, ask.principal);
	}
	v = authz_decide(q, &ask);
	said.allowed = v.is_allowed || (m->is_for_caller && !authz_applies(q));
	said.has_is_broker_user = true;
	said.is_broker_user = is_broker_user(q, ask.principal);
	said.has_is_super_user = said.is_super_user = v.why == AUTHZ_SUPER;
	said.enforced = has_authorizer(q) && !q->shard->broker->conf->authz_report_only;
	said.why = forward_z(q, str_of(authz_why_text(&v)));
	if (v.acl) {
		acl = acl_record(v.acl);
		said.acl = &acl;
	}
	if (!v.is_allowed && v.why != AUTHZ_ACL)
		said.way_out = forward_z(q, authz_remedy(&q->arena, &ask));
	answer.status = &ok;
	answer.body_case = WEIR__RESPONSE__BODY_AUTHZ_VERDICT;
	answer.authz_verdict = &said;
	at = ARENA_NEW(q, uint8_t, (int64_t)weir__response__get_packed_size(&answer));
	out->payload = (struct str){ (char *)at, weir__response__pack(&answer, at) };
	return API_DONE;
}

static enum api_ret read_known(struct req *q, const Weir__ReadSnapshot *m)
{
	struct weir_control_response *out = q->out;

	if (!q->image) /* the payload then has only the position in its log directories */
		(void)refuse(q, KERR_BROKER_NOT_AVAILABLE,
			     STR("This broker has not heard from a controller since it started."));
	out->payload = known_metadata_chunk(q, m);
	return API_DONE;
}

static enum api_ret refuse(struct req *q, enum kerr e, struct str why)
{
	struct weir_control_response *out = q->out;

	out->error_code = (int16_t)e;
	out->error_message = why;
	out->payload = STR("");
	return API_DONE;
}

/* What a controller told this broker instead of deciding: as it would tell it to the command. */
static struct str undecided(struct forward *f)
{
	Weir__Response answer = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	uint8_t *at;

	status.code = f->call.code;
	status.message = forward_z(f->q, f->call.message);
	status.has_answered_by = true;
	status.answered_by = f->call.undecided_by;
	answer.status = &status;
	at = arena_must(&f->q->arena, weir__response__get_packed_size(&answer));
	return (struct str){ (char *)at, weir__response__pack(&answer, at) };
}

/* Whatever the controller said goes back as it came, its refusals too. */
static void answer(struct forward *f)
{
	struct weir_control_response *out = f->q->out;

	if (f->call.reply)
		out->payload = control_show(
			f->q, f->call.response,
			arena_str(&f->q->arena, (struct str){ (const char *)f->call.reply->at,
							      f->call.reply->len }));
	else if (f->call.undecided_by >= 0)
		out->payload = undecided(f);
	else
		(void)refuse(f->q, (enum kerr)f->call.code, f->call.message);
}
