/* request_audit.c - see request_audit.h. */
#include "broker/client/request_audit.h"

#include "broker/client/authz.h"
#include "broker/client/client.h"
#include "common/audit/message.h"
#include "common/base/arena_pb.h"
#include "common/base/crc32c.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/init_producer_id.h"
#include "kafka/offset_commit.h"
#include "kafka/weir_compaction.h"
#include "kafka/weir_control.h"

#define NOT_RECORDED (-1)
#define DENIALS_MAX 100 /* of one request; further ones are only counted */
#define ACLS_MAX 100
#define ROUTINE_COMMIT_MS 60000
#define ROUTINE_AFTER_COMMITS 20 /* a script may reset a group several times */

/* ---- which requests are recorded ------------------------------------------------------------- */

static bool is_follower(const struct req *q)
{
	const struct fetch_request *in = q->in;

	return (q->head.api_version >= 15 ? in->replica_state.replica_id : in->replica_id) >= 0;
}

static bool is_coordinator(const struct req *q)
{
	return q->client->listener == q->shard->broker->conf->inter_broker &&
	       (!q->client->authn || q->caller->is_broker) &&
	       str_eq(q->head.client_id, STR("coordinator"));
}

/* Tools abort a transaction with the request that starts a producer. */
static bool is_fencing_tool(const struct req *q)
{
	const struct init_producer_id_request *in = q->in;

	return !str_null(in->transactional_id) &&
	       (str_eq(q->head.client_id, STR("weir")) ||
		str_has_prefix(q->head.client_id, STR("adminclient")));
}

static bool is_member_commit(const struct offset_commit_request *in)
{
	return in->generation_id_or_member_epoch >= 0;
}

static bool is_query(const struct req *q)
{
	struct str name = str_of(q->wire->name);

	return str_has_prefix(name, STR("Describe")) || str_has_prefix(name, STR("List")) ||
	       str_has_prefix(name, STR("Read"));
}

/* A new API counts as administration until it is listed here, unless its name says otherwise. */
static int find_category(const struct req *q)
{
	switch (q->head.api_key) {
	case API_FETCH: return is_follower(q) ? NOT_RECORDED : AUDIT_READ;
	case API_OFFSET_COMMIT: return is_member_commit(q->in) ? AUDIT_READ : AUDIT_ADMIN;
	case API_LEAVE_GROUP: return q->client->audit.is_member ? AUDIT_READ : AUDIT_ADMIN;
	case API_INIT_PRODUCER_ID: return is_fencing_tool(q) ? AUDIT_ADMIN : AUDIT_WRITE;
	case API_WRITE_TXN_MARKERS: return is_coordinator(q) ? AUDIT_WRITE : AUDIT_ADMIN;
	case API_WEIR_COMPACTION:
		return ((const struct weir_compaction_request *)q->in)->begin ? AUDIT_ADMIN
									      : NOT_RECORDED;
	case API_JOIN_GROUP:
	case API_SYNC_GROUP:
	case API_CONSUMER_GROUP_HEARTBEAT:
	case API_SHARE_GROUP_HEARTBEAT:
	case API_SHARE_FETCH:
	case API_SHARE_ACKNOWLEDGE: return AUDIT_READ;
	case API_PRODUCE:
	case API_ADD_PARTITIONS_TO_TXN:
	case API_ADD_OFFSETS_TO_TXN:
	case API_TXN_OFFSET_COMMIT:
	case API_END_TXN:
	case API_INITIALIZE_SHARE_GROUP_STATE:
	case API_WRITE_SHARE_GROUP_STATE:
	case API_DELETE_SHARE_GROUP_STATE:
	case API_WEIR_MIRROR_OFFSETS: return AUDIT_WRITE;
	/* Their handlers deny a group for its topics, which only the response shows. */
	case API_CONSUMER_GROUP_DESCRIBE:
	case API_SHARE_GROUP_DESCRIBE: return AUDIT_DENIAL;
	case API_METADATA: /* this and the next three have their own hooks */
	case API_WEIR_CONTROL:
	case API_SASL_HANDSHAKE:
	case API_SASL_AUTHENTICATE:
	case API_API_VERSIONS:
	case API_HEARTBEAT:
	case API_FIND_COORDINATOR:
	case API_OFFSET_FETCH:
	case API_OFFSET_FOR_LEADER_EPOCH:
	case API_GET_TELEMETRY_SUBSCRIPTIONS:
	case API_PUSH_TELEMETRY:
	case API_WEIR_STORAGE:
	case API_WEIR_CLIENTS:
	case API_WEIR_CLIENT_METRICS:
	case API_WEIR_SLOW_REQUESTS:
	case API_WEIR_MIRROR_STATUS:
	case API_WEIR_REPLICATE: return NOT_RECORDED;
	default: return is_query(q) ? NOT_RECORDED : AUDIT_ADMIN;
	}
}

/* ---- events ---------------------------------------------------------------------------------- */

static struct audit_event make_event(struct req *q, enum audit_category category)
{
	bool is_http = q->audit && str_has_prefix(q->audit->action, STR("/"));

	return (struct audit_event){ .env = q->shard->env,
				     .mem = &q->arena,
				     .category = category,
				     .via = is_http    ? "http"
					    : q->frame ? "broker"
						       : "controller",
				     .who = q->caller->who,
				     .client_id = q->head.client_id };
}

static struct audit_event *begin_event(struct req *q, enum audit_category category)
{
	struct audit_event *e = ARENA_NEW(q, struct audit_event, 1);

	*e = make_event(q, category);
	e->action = str_of(q->wire->name);
	return q->audit = e;
}

static void add_verdict(struct audit_event *e, const struct authz_verdict *v)
{
	const struct acl *a = v->acl;
	struct str text = str_of(authz_why_text(v));

	if (a)
		text = arena_printf(
			e->mem, "%s %.*s %s %s%.*s%s from %.*s", v->is_allowed ? "ALLOW" : "DENY",
			(int)a->principal.n, a->principal.at, acl_op_name(a->op),
			acl_kind((enum acl_type)a->type), (int)a->resource.n, a->resource.at,
			a->pattern == ACL_PREFIXED ? "*" : "", (int)a->host.n, a->host.at);
	audit_add_text(e, &e->acls, text);
}

/* Repeats an authorization whose verdict was not kept. */
static bool add_grant(const struct req *q, struct audit_event *e, enum acl_op op,
		      enum acl_type type, struct str name)
{
	struct authz_verdict v;

	if (!authz_applies(q))
		return true;
	v = authz_decide(q, &(struct authz_ask){ e->who.principal, e->who.host, op, type, name });
	if (v.is_allowed)
		add_verdict(e, &v);
	return v.is_allowed;
}

static bool has_records(const struct req *q)
{
	return q->head.api_key == API_PRODUCE || q->head.api_key == API_FETCH ||
	       q->head.api_key == API_SHARE_FETCH;
}

void request_audit_note_grant(const struct req *q, const struct authz_verdict *v)
{
	struct audit_event *e = q->audit;

	if (e && e->category != AUDIT_DENIAL && !has_records(q) && e->acls.n < ACLS_MAX)
		add_verdict(e, v);
}

void request_audit_record_denial(struct req *q, const struct authz_ask *ask,
				 const struct authz_verdict *v)
{
	struct audit_event e;

	if (!audit_is_on())
		return;
	e = make_event(q, AUDIT_DENIAL);
	e.action = q->audit ? q->audit->action : str_of(q->wire->name);
	e.operation = acl_op_name((int)ask->op);
	e.n_denied = !q->shard->broker->conf->authz_report_only;
	e.is_truncated = ++q->n_denials > DENIALS_MAX;
	if (!e.is_truncated) {
		if (ask->type == ACL_CLUSTER)
			audit_add_text(&e, &e.resources, STR("cluster"));
		else
			audit_add_resource(&e, acl_kind(ask->type), ask->name);
		add_verdict(&e, v);
	}
	audit_record(&e);
	if (q->audit && !e.is_truncated) {
		q->audit->n_denied += e.n_denied;
		add_verdict(q->audit, v);
	}
}

static void record_login(struct audit_event e, const char *failure)
{
	struct str why = str_of(failure);

	e.n_denied = failure != NULL;
	e.errors = (struct audit_texts){ &why, e.n_denied };
	e.client_id = (struct str){ 0 }; /* it would keep a guesser's attempts from being merged */
	audit_record(&e);
}

void request_audit_record_login(struct req *q, struct str mechanism, struct str user,
				const char *failure)
{
	struct audit_event e;

	if (!audit_is_on())
		return;
	e = make_event(q, AUDIT_LOGIN);
	e.action = mechanism;
	if (user.n > 0)
		e.who.principal = arena_printf(e.mem, "User:%.*s", (int)user.n, user.at);
	record_login(e, failure);
}

void request_audit_record_tls_login(const struct client *c, const char *failure)
{
	if (audit_is_on() && (failure || !str_eq(c->caller->who.principal, CALLER_ANONYMOUS)))
		record_login((struct audit_event){ .env = c->home->shard->env,
						   .category = AUDIT_LOGIN,
						   .action = STR("TLS"),
						   .via = "broker",
						   .who = c->caller->who },
			     failure);
}

/* ---- Kafka's requests ------------------------------------------------------------------------ */

/* A consumer that assigns its own partitions sends the same request as a reset, but it keeps
 * sending it, and moves forward. */
static bool is_repeated_commit(const struct req *q)
{
	struct str group = ((const struct offset_commit_request *)q->in)->group_id;
	uint32_t hash = crc32c(0, group.at, group.n);
	struct client *c = q->client;
	bool is_repeated = c->audit.group_hash == hash && c->heard_ms < c->audit.routine_until_ms;

	c->audit.group_hash = hash;
	c->audit.routine_until_ms = c->heard_ms + ROUTINE_COMMIT_MS;
	c->audit.n_repeats =
		is_repeated ? i32_min(c->audit.n_repeats + 1, ROUTINE_AFTER_COMMITS) : 0;
	return c->audit.n_repeats == ROUTINE_AFTER_COMMITS;
}

static void end_commit(const struct req *q, struct audit_event *e)
{
	e->is_routine = q->client && e->n_succeeded > 0 && is_repeated_commit(q);
	for (const struct audit_offset *o = e->offsets; o; o = o->next)
		e->is_routine &= o->to >= o->from;
	if (e->is_routine)
		e->offsets = NULL;
}

void request_audit_begin(struct req *q)
{
	const struct audit_conf *conf = &q->shard->broker->conf->audit;
	int16_t key = q->head.api_key;
	struct audit_event *e;
	int category;

	if (!audit_is_on())
		return;
	if (key == API_JOIN_GROUP || key == API_HEARTBEAT)
		q->client->audit.is_member = true;
	category = find_category(q);
	if (category == NOT_RECORDED || (category == AUDIT_READ && !conf->records_reads) ||
	    (category == AUDIT_WRITE && !conf->records_writes))
		return;
	e = begin_event(q, (enum audit_category)category);
	if (has_records(q))
		return;
	audit_read_kafka_request(e, q->image, q->wire->request, q->head.api_version, q->in);
	e->is_routine = key == API_WEIR_APPEND;
	if (category != AUDIT_ADMIN || e->is_routine || key == API_OFFSET_COMMIT)
		e->request = (struct str){ 0 }; /* it would keep repeats from being merged */
}

void request_audit_begin_control(struct req *q, const Weir__Request *m)
{
	if (audit_is_on() && audit_is_control_change(m))
		audit_read_control_request(begin_event(q, AUDIT_ADMIN), q->image, m);
}

void request_audit_begin_creation(struct req *q, const Weir__Request *m)
{
	request_audit_begin_control(q, m);
	if (!q->audit || add_grant(q, q->audit, ACL_CREATE, ACL_CLUSTER, ACL_THE_CLUSTER))
		return;
	for (size_t i = 0; i < size_min(m->create_topics->n_topics, ACLS_MAX); i++)
		(void)add_grant(q, q->audit, ACL_CREATE, ACL_TOPIC,
				str_of(m->create_topics->topics[i]->name));
}

void request_audit_end_creation(struct req *q, const Weir__Response *m)
{
	if (!q->audit)
		return;
	q->audit->action = STR("AutoCreateTopics");
	q->audit->is_routine = !m; /* clients retry for as long as no controller responds */
	audit_read_control_response(q->audit, m);
	audit_record(q->audit);
	q->audit = NULL;
}

/* From the response, because the requests of a fetch session need not name their topics. */
static void record_topics(struct req *q)
{
	bool is_write = q->audit->category == AUDIT_WRITE;
	struct schema_parts p;

	if (!schema_parts(q->wire->response, q->head.api_version, q->out, "responses", &p))
		return;
	for (int32_t i = 0; i < p.n; i++) {
		const void *part = p.at + (size_t)i * p.size;
		const struct image_topic *t = image_topic_by_id(q->image, schema_part_id(&p, part));
		struct str name = t ? t->name : schema_part_name(&p, part);
		struct audit_event e = make_event(q, q->audit->category);

		if ((audit_read_kafka_response(&e, p.row->sub, part) == 0 && !is_write) ||
		    e.n_denied > 0 || str_null(name))
			continue;
		e.action = q->audit->action;
		audit_add_resource(&e, "topics/", name);
		(void)add_grant(q, &e, is_write ? ACL_WRITE : ACL_READ, ACL_TOPIC, name);
		audit_record(&e);
	}
}

static void read_response(struct req *q, struct audit_event *e)
{
	const struct weir_control_response *control = q->out;
	ProtobufCAllocator allocator = arena_pb(&q->arena);

	if (q->head.api_key == API_WEIR_CONTROL && !control->error_code)
		audit_read_control_response(
			e, weir__response__unpack(&allocator, control->payload.n,
						  (const uint8_t *)control->payload.at));
	else
		(void)audit_read_kafka_response(e, q->wire->response, q->out);
}

void request_audit_end(struct req *q)
{
	struct audit_event *e = q->audit;

	if (!e)
		return;
	if (has_records(q)) {
		if (q->client || e->category == AUDIT_WRITE)
			record_topics(q);
		return;
	}
	read_response(q, e);
	if (q->head.api_key == API_OFFSET_COMMIT && e->category == AUDIT_ADMIN)
		end_commit(q, e);
	if (e->offsets) {
		e->action = STR("ResetOffsets");
		e->request = (struct str){ 0 };
	}
	if (e->category != AUDIT_DENIAL || (e->n_denied > 0 && q->n_denials == 0))
		audit_record(e);
}

/* ---- the console's requests ------------------------------------------------------------------ */

void request_audit_begin_http(struct req *q, struct str path, struct str query, bool is_action)
{
	struct audit_event *e;

	if (!audit_is_on())
		return;
	e = begin_event(q, is_action ? AUDIT_ADMIN : AUDIT_DENIAL);
	e->action = path;
	e->via = "http";
	audit_read_http_query(e, query);
}

void request_audit_end_http(struct req *q, int status)
{
	struct audit_event *e = q->audit;

	if (!e)
		return;
	q->audit = NULL;
	e->who = q->caller->who;
	e->n_denied = status == 401 || status == 403;
	e->is_unknown = status == 0 || status == 503;
	if (status == 401) { /* so that all attempts without a login are merged */
		e->request = (struct str){ 0 };
		e->resources.n = 0;
	}
	if (status >= 400)
		audit_add_text(e, &e->errors, arena_printf(e->mem, "HTTP %d", status));
	if (e->category == AUDIT_ADMIN || (e->n_denied && q->n_denials == 0))
		audit_record(e);
}
