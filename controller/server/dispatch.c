/* dispatch.c - accepts connections and passes each request to the rpc_*.c that handles it.
 *
 * A peer is a broker (it registers: `link`), another controller (it says hello: `visitor`) or a
 * tool (neither).  A connection keeps its role: the state of a second role would end with the
 * first one. */
#include "common/base/log.h"
#include "common/audit/audit.h"
#include "common/base/text.h"
#include "common/env/tls.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/wire/kerr.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/balancer/load_store.h"
#include "controller/server/broker_disks.h"
#include "controller/server/kafka_port.h"
#include "controller/server/link.h"
#include "controller/server/quorum/quorum_reach.h"
#include "controller/server/session_audit.h"
#include "controller/server/suspects.h"

static void session_down(void *arg, struct rpc *, enum err);
static void session_call(void *arg, struct rpc *, uint64_t id, const ProtobufCMessage *);
static void session_push(void *arg, struct rpc *, const ProtobufCMessage *);
typedef void take_request(struct session *, uint64_t id, const Weir__Request *);
static take_request *taker_of(const Weir__Request *);
static void session_drained(void *arg, struct rpc *);
static void session_too_large(void *arg, struct rpc *, uint64_t id);
static bool session_kafka(void *arg, struct rpc *, struct str frame);
static void session_denied(void *arg, const ProtobufCMessage *);

static const struct rpc_events session_events = {
	.down = session_down,
	.call = session_call,
	.push = session_push,
	.drained = session_drained,
	.too_large = session_too_large,
	.kafka = session_kafka,
	.denied = session_denied,
	.replied = session_audit_on_reply,
};

void node_accept(void *arg, struct env *env, struct conn *conn)
{
	struct node *n = arg;
	struct session *s = mem_alloc(sizeof(*s));

	s->node = n;
	s->conn = conn;
	list_init(&s->audited);
	if (audit_is_on())
		env->peers->name(conn, s->address, sizeof(s->address));
	if (n->options->migrates_tls)
		env->peers->tls->allow_plaintext(conn);
	list_push_back(&n->sessions, &s->in_node);
	s->rpc = rpc_accept(env, conn, &weir__request__descriptor, &session_events, s);
	rpc_prove(s->rpc, &n->self);
}

/* A broker's connection ended: this is where a failover begins. */
static void session_down(void *arg, struct rpc *rpc, enum err why)
{
	struct session *s = arg;
	struct link *l = s->link;

	(void)rpc;
	if (why == ERR_DENIED)
		session_audit_record_refusal(s);
	session_end(s, SESSION_GONE);
	if (l != NULL)
		link_closed(l);
}

/* Anything a peer sends counts as a sign of life.  A standby decides nothing, but may be looked
 * at. */
static void session_call(void *arg, struct rpc *rpc, uint64_t id, const ProtobufCMessage *m)
{
	struct session *s = arg;
	struct node *n = s->node;
	const Weir__Request *q = (const Weir__Request *)(const void *)m;
	take_request *take = taker_of(q);
	bool may_serve = take == rpc_describe_call ? quorum_is_current(n->quorum) : n->is_active;
	bool must_resign = q->body_case == WEIR__REQUEST__BODY_REGISTER_BROKER &&
			   stale_log_note_broker(n, q->register_broker);

	if (s->link != NULL)
		link_contact(s->link);
	session_audit_begin(s, id, q);
	if (take == NULL)
		node_reply_error(rpc, id, KERR_UNSUPPORTED_VERSION,
				 "this controller does not support the request");
	else if (q->body_case == WEIR__REQUEST__BODY_DESCRIBE_QUORUM ||
		 take == session_audit_search ||
		 (may_serve && !must_resign && !stale_log_refuses(n, q)))
		take(s, id, q);
	else
		node_refuse(n, rpc, id);
	if (must_resign) /* last: it may end this session */
		node_resign(n);
}

static bool is_too_old(const struct node *n, int32_t id, struct text *why)
{
	return (mirrors_are_in_use(n->ctl.image) &&
		!quorum_knows(n->quorum, id, QUORUM_MIRRORS, why)) ||
	       (remote_logs_are_in_use(n->ctl.image) &&
		!quorum_knows(n->quorum, id, QUORUM_REMOTE_LOGS, why));
}

static void quorum_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	const Weir__AddVoter *add = quorum_get_add_voter(q);
	struct ctl_cmd cmd = { 0 };
	char why[256];
	struct text t;

	text_init(&t, why, sizeof(why));
	if (add && quorum_hears_of(s->node->quorum, add->id) && is_too_old(s->node, add->id, &t)) {
		node_reply_error(s->rpc, id, KERR_INVALID_REQUEST, why);
		return;
	}
	link_asks(s, q, &cmd);
	quorum_change(s->node->quorum, s->rpc, id, q, &cmd.asker);
}

static void unregister_controller(struct session *s, uint64_t id, const Weir__Request *q)
{
	char why[160];
	struct text t;
	int32_t code;

	text_init(&t, why, sizeof(why));
	code = quorum_unregister(s->node->quorum, q->unregister_controller->id, &t);
	node_reply_error(s->rpc, id, code, code == KERR_NONE ? NULL : why);
}

static take_request *taker_of(const Weir__Request *q)
{
	switch (q->body_case) {
	case WEIR__REQUEST__BODY_REGISTER_BROKER:
	case WEIR__REQUEST__BODY_ALTER_PARTITION:
	case WEIR__REQUEST__BODY_ASSIGN_DIRS:
	case WEIR__REQUEST__BODY_REPORT_LOST:
	case WEIR__REQUEST__BODY_REPORT_DIVERGENCE:
	case WEIR__REQUEST__BODY_ALLOCATE_PRODUCER_IDS: return rpc_broker_call;
	case WEIR__REQUEST__BODY_HOLD_BROKER:
	case WEIR__REQUEST__BODY_DRAIN_BROKER:
	case WEIR__REQUEST__BODY_UNREGISTER_BROKER: return rpc_service_call;
	case WEIR__REQUEST__BODY_CREATE_TOPICS:
	case WEIR__REQUEST__BODY_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_CREATE_PARTITIONS:
	case WEIR__REQUEST__BODY_ALTER_CONFIGS:
	case WEIR__REQUEST__BODY_ELECT_LEADERS:
	case WEIR__REQUEST__BODY_REASSIGN_PARTITIONS:
	case WEIR__REQUEST__BODY_CHECK_REASSIGNMENT:
	case WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_ALTER_USERS:
	case WEIR__REQUEST__BODY_ALTER_ACLS:
	case WEIR__REQUEST__BODY_ALTER_DELEGATION:
	case WEIR__REQUEST__BODY_ALTER_QUOTAS:
	case WEIR__REQUEST__BODY_ALTER_BALANCER:
	case WEIR__REQUEST__BODY_ALTER_HOSTS:
	case WEIR__REQUEST__BODY_UPDATE_FEATURES: return rpc_admin_call;
	case WEIR__REQUEST__BODY_DESCRIBE_BALANCER: return balancer_describe_call;
	case WEIR__REQUEST__BODY_ALTER_MIRROR:
	case WEIR__REQUEST__BODY_ALTER_MIRROR_TOPICS:
	case WEIR__REQUEST__BODY_SYNC_MIRROR: return rpc_mirror_call;
	case WEIR__REQUEST__BODY_ALTER_TIER: return rpc_tier_call;
	case WEIR__REQUEST__BODY_PURGE_TIER: return rpc_purge_call;
	case WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER:
	case WEIR__REQUEST__BODY_DESCRIBE_HOSTS:
	case WEIR__REQUEST__BODY_READ_LOG:
	case WEIR__REQUEST__BODY_READ_SNAPSHOT:
	case WEIR__REQUEST__BODY_DESCRIBE_QUORUM: return rpc_describe_call;
	case WEIR__REQUEST__BODY_CHECK_ADD_VOTER:
	case WEIR__REQUEST__BODY_CHECK_REMOVE_VOTER:
	case WEIR__REQUEST__BODY_CHECK_TRANSFER_LEADER:
	case WEIR__REQUEST__BODY_ADD_VOTER:
	case WEIR__REQUEST__BODY_REMOVE_VOTER:
	case WEIR__REQUEST__BODY_TRANSFER_LEADER: return quorum_call;
	case WEIR__REQUEST__BODY_UNREGISTER_CONTROLLER: return unregister_controller;
	case WEIR__REQUEST__BODY_SEARCH_AUDIT: return session_audit_search;
	case WEIR__REQUEST__BODY_TRASH:
	case WEIR__REQUEST__BODY_READ_KNOWN:
	case WEIR__REQUEST__BODY_DESCRIBE_LAG:
	case WEIR__REQUEST__BODY_DESCRIBE_USAGE:
	case WEIR__REQUEST__BODY_READ_POSITIONS:
	case WEIR__REQUEST__BODY_CHECK_AUTHZ:
	case WEIR__REQUEST__BODY_HEARTBEAT:
	case WEIR__REQUEST__BODY_LOAD_REPORT:
	case WEIR__REQUEST__BODY_LOOKED:
	case WEIR__REQUEST__BODY_ENVELOPE_RESPONSE:
	case WEIR__REQUEST__BODY_PULSE:
	case WEIR__REQUEST__BODY_DISK_REPORT:
	case WEIR__REQUEST__BODY_HELLO:
	case WEIR__REQUEST__BODY_RAFT:
	case WEIR__REQUEST__BODY_PROVE:
	case WEIR__REQUEST__BODY__NOT_SET:
	case _WEIR__REQUEST__BODY__CASE_IS_INT_SIZE: break;
	}
	return NULL;
}

/* There is no answer to a push: the connection ends, and with it what the broker was there for. */
static void refuse_hello(struct session *s, const Weir__Hello *m)
{
	struct link *l = s->link;

	log_warn("controller",
		 "closing a broker's connection that received a controller's hello: each node "
		 "needs its own connection",
		 F_I64("broker", l->id), F_I64("controller", m->id));
	session_end(s, SESSION_CLOSE);
	link_closed(l);
}

static void accept_hello(struct session *s, struct rpc *rpc, const Weir__Hello *m)
{
	controller_clear_refusal(s->node, m->id, true);
	s->visitor = quorum_hello(s->node->quorum, s->visitor, rpc, m);
}

/* A command, whose id is -1, is no node and does not count. */
static void session_denied(void *arg, const ProtobufCMessage *m)
{
	static const char why[] = "it lacks the cluster's secret; give it a copy of the "
				  "controllers' cluster.secret.file";
	const Weir__Request *q = (const Weir__Request *)(const void *)m;
	struct node *n = ((struct session *)arg)->node;

	if (q->body_case == WEIR__REQUEST__BODY_REGISTER_BROKER)
		controller_note_refusal(n, q->register_broker->id, false, why);
	else if (q->body_case == WEIR__REQUEST__BODY_HELLO)
		controller_note_refusal(n, q->hello->id, true, why);
	else if (q->body_case == WEIR__REQUEST__BODY_PROVE && q->prove->id >= 0)
		controller_note_refusal(n, q->prove->id, q->prove->is_controller, why);
}

static void take_pulse(struct session *s, const Weir__Request *q)
{
	struct node *n = s->node;

	if (n->is_active && s->visitor != NULL)
		quorum_take_relayed_pulse(n->quorum, s->visitor, links_find_last_contact_us(n));
	else if (n->is_active)
		suspects_pulse(n, q->pulse);
	else if (s->visitor == NULL && q->pulse->broker_epoch < 0)
		quorum_relay_pulse(n->quorum, q);
}

/* Heartbeats are taken as they arrive and wait for nothing, however long the log takes. */
static void session_push(void *arg, struct rpc *rpc, const ProtobufCMessage *m)
{
	struct session *s = arg;
	struct node *n = s->node;
	const Weir__Request *q = (const Weir__Request *)(const void *)m;

	if (q->body_case == WEIR__REQUEST__BODY_HEARTBEAT && n->is_active)
		link_heartbeat(s, q->heartbeat);
	else if (q->body_case == WEIR__REQUEST__BODY_LOOKED && n->is_active)
		suspects_looked(s, q->looked);
	else if (q->body_case == WEIR__REQUEST__BODY_LOAD_REPORT)
		load_store_add_report(s, q->load_report);
	else if (q->body_case == WEIR__REQUEST__BODY_ENVELOPE_RESPONSE)
		kafka_port_take_response(s, q->envelope_response);
	else if (q->body_case == WEIR__REQUEST__BODY_PULSE)
		take_pulse(s, q);
	else if (q->body_case == WEIR__REQUEST__BODY_DISK_REPORT)
		broker_disks_take_report(s, q->disk_report);
	else if (q->body_case == WEIR__REQUEST__BODY_HELLO && s->link != NULL)
		refuse_hello(s, q->hello);
	else if (q->body_case == WEIR__REQUEST__BODY_HELLO)
		accept_hello(s, rpc, q->hello);
	else if (q->body_case == WEIR__REQUEST__BODY_RAFT)
		quorum_message(n->quorum, s->visitor, q->raft);
}

static void session_too_large(void *arg, struct rpc *rpc, uint64_t id)
{
	(void)arg;
	node_reply_error(rpc, id, KERR_POLICY_VIOLATION,
			 "the request is too large: split it into several requests");
}

static void session_drained(void *arg, struct rpc *rpc)
{
	struct session *s = arg;

	(void)rpc;
	if (s->link != NULL)
		link_pump(s->link);
}

static bool session_kafka(void *arg, struct rpc *rpc, struct str frame)
{
	(void)rpc;
	return kafka_port_take(arg, frame);
}
