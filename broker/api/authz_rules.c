/* authz_rules.c - see authz_rules.h.  The rules are those of Kafka's brokers. */
#include "broker/api/authz_rules.h"

#include "kafka/add_partitions_to_txn.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/find_coordinator.h"
#include "kafka/init_producer_id.h"
#include "kafka/offset_fetch.h"
#include "kafka/produce.h"
#include "kafka/weir_compaction.h"
#include "kafka/weir_storage.h"

enum { CONFIG_TOPIC = 2, CONFIG_GROUP = 32 }; /* resource types of the APIs about configs */
enum { KEY_GROUP, KEY_TRANSACTION, KEY_SHARE };

struct rule {
	struct need whole[2]; /* all of them, or the request is refused */
	enum acl_op or_whole; /* this one on the cluster does instead of whole[0] */
	/* Each part of the array `part.field`.  Type 0: the part says itself what it is.  Without
	 * an operation the parts are there to be answered when the request is refused. */
	struct need part;
	const char *also;     /* a second array of parts without an operation */
	const char *answers;  /* the reply's array; NULL: one that is refused refuses them all */
	enum acl_op or_parts; /* this one on the cluster does for every part */
	bool is_atomic;       /* one that is refused: nothing is done for the others */
	struct need shown;    /* of the reply's array `shown.field` */
	enum acl_op or_shown;
};

#define CLUSTER(op) { ACL_##op, ACL_CLUSTER, NULL }
#define ON(op, type, field) { ACL_##op, ACL_##type, field }
#define OF_PARTS(field) { 0, (enum acl_type)0, field }
#define RULE(...)                                                                                  \
	return (struct rule)                                                                       \
	{                                                                                          \
		__VA_ARGS__                                                                        \
	}

static struct rule rule_of_data(const struct req *);
static struct rule rule_of_groups(const struct req *);
static struct rule rule_of_share_groups(const struct req *);
static struct rule rule_of_transactions(const struct req *);
static struct rule rule_of_admin(const struct req *);

/* No default, so that an API without a rule does not compile. */
static struct rule rule_of(const struct req *q)
{
	switch ((enum api_key)q->head.api_key) {
	case API_PRODUCE:
	case API_FETCH:
	case API_LIST_OFFSETS:
	case API_DELETE_RECORDS:
	case API_OFFSET_FOR_LEADER_EPOCH:
	case API_DESCRIBE_PRODUCERS:
	case API_WEIR_APPEND:
	case API_WEIR_REPLICATE:
	case API_WEIR_COMPACTION:
	case API_WEIR_MIRROR_STATUS:
	case API_WEIR_MIRROR_OFFSETS:
	case API_WEIR_SLOW_REQUESTS:
	case API_WEIR_CLIENTS:
	case API_WEIR_CLIENT_METRICS:
	case API_WEIR_STORAGE: return rule_of_data(q);
	case API_OFFSET_COMMIT:
	case API_OFFSET_FETCH:
	case API_OFFSET_DELETE:
	case API_FIND_COORDINATOR:
	case API_JOIN_GROUP:
	case API_HEARTBEAT:
	case API_LEAVE_GROUP:
	case API_SYNC_GROUP:
	case API_CONSUMER_GROUP_HEARTBEAT:
	case API_DESCRIBE_GROUPS:
	case API_CONSUMER_GROUP_DESCRIBE:
	case API_LIST_GROUPS:
	case API_DELETE_GROUPS: return rule_of_groups(q);
	case API_SHARE_GROUP_HEARTBEAT:
	case API_SHARE_GROUP_DESCRIBE:
	case API_SHARE_FETCH:
	case API_SHARE_ACKNOWLEDGE:
	case API_INITIALIZE_SHARE_GROUP_STATE:
	case API_READ_SHARE_GROUP_STATE:
	case API_WRITE_SHARE_GROUP_STATE:
	case API_DELETE_SHARE_GROUP_STATE:
	case API_READ_SHARE_GROUP_STATE_SUMMARY:
	case API_DESCRIBE_SHARE_GROUP_OFFSETS:
	case API_ALTER_SHARE_GROUP_OFFSETS:
	case API_DELETE_SHARE_GROUP_OFFSETS: return rule_of_share_groups(q);
	case API_INIT_PRODUCER_ID:
	case API_ADD_PARTITIONS_TO_TXN:
	case API_ADD_OFFSETS_TO_TXN:
	case API_END_TXN:
	case API_WRITE_TXN_MARKERS:
	case API_TXN_OFFSET_COMMIT:
	case API_DESCRIBE_TRANSACTIONS:
	case API_LIST_TRANSACTIONS: return rule_of_transactions(q);
	case API_CREATE_TOPICS:
	case API_DELETE_TOPICS:
	case API_CREATE_PARTITIONS:
	case API_DESCRIBE_ACLS:
	case API_CREATE_ACLS:
	case API_DELETE_ACLS:
	case API_DESCRIBE_CONFIGS:
	case API_ALTER_CONFIGS:
	case API_INCREMENTAL_ALTER_CONFIGS:
	case API_LIST_CONFIG_RESOURCES:
	case API_DESCRIBE_LOG_DIRS:
	case API_ELECT_LEADERS:
	case API_ALTER_PARTITION_REASSIGNMENTS:
	case API_LIST_PARTITION_REASSIGNMENTS:
	case API_DESCRIBE_CLIENT_QUOTAS:
	case API_ALTER_CLIENT_QUOTAS:
	case API_DESCRIBE_USER_SCRAM_CREDENTIALS:
	case API_ALTER_USER_SCRAM_CREDENTIALS:
	case API_DESCRIBE_QUORUM:
	case API_UPDATE_FEATURES:
	case API_UNREGISTER_BROKER:
	case API_UNREGISTER_CONTROLLER:
	case API_ADD_RAFT_VOTER:
	case API_REMOVE_RAFT_VOTER: return rule_of_admin(q);
	/* Nothing is needed, or the handler asks for each thing that it shows or does. */
	case API_API_VERSIONS:
	case API_SASL_HANDSHAKE:
	case API_SASL_AUTHENTICATE:
	case API_METADATA:
	case API_DESCRIBE_CLUSTER:
	case API_DESCRIBE_TOPIC_PARTITIONS:
	case API_ALTER_REPLICA_LOG_DIRS:
	case API_CREATE_DELEGATION_TOKEN:
	case API_RENEW_DELEGATION_TOKEN:
	case API_EXPIRE_DELEGATION_TOKEN:
	case API_DESCRIBE_DELEGATION_TOKEN:
	case API_GET_TELEMETRY_SUBSCRIPTIONS:
	case API_PUSH_TELEMETRY:
	case API_WEIR_CONTROL:
	/* What is stored, and no request. */
	case API_OFFSET_RECORD:
	case API_GROUP_RECORD:
	case API_CONSUMER_EPOCH_RECORD:
	case API_CONSUMER_MEMBER_RECORD:
	case API_CONSUMER_TARGET_EPOCH_RECORD:
	case API_CONSUMER_TARGET_RECORD:
	case API_CONSUMER_CURRENT_RECORD:
	case API_CONSUMER_PATTERN_RECORD:
	case API_SHARE_MEMBER_RECORD:
	case API_SHARE_EPOCH_RECORD:
	case API_SHARE_TARGET_EPOCH_RECORD:
	case API_SHARE_TARGET_RECORD:
	case API_SHARE_CURRENT_RECORD:
	case API_SHARE_PARTITIONS_RECORD:
	case API_SHARE_SNAPSHOT_RECORD:
	case API_SHARE_UPDATE_RECORD:
	case API_TXN_RECORD:
	case API_CONSUMER_PROTOCOL: break;
	}
	return (struct rule){ 0 };
}

static bool is_follower(const struct req *q)
{
	const struct fetch_request *in = q->in;

	return (q->head.api_version >= 15 ? in->replica_state.replica_id : in->replica_id) >= 0;
}

static struct rule rule_of_data(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_PRODUCE:
		RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "transactional_id") },
		     .part = ON(WRITE, TOPIC, "topic_data"), .answers = "responses");
	case API_FETCH: /* consumers: fetch_plan.c, for a session remembers topics */
		if (is_follower(q))
			RULE(.whole = { CLUSTER(CLUSTER_ACTION) }, .part = OF_PARTS("topics"),
			     .answers = "responses");
		break;
	case API_LIST_OFFSETS: RULE(.part = ON(DESCRIBE, TOPIC, "topics"), .answers = "topics");
	case API_DELETE_RECORDS: RULE(.part = ON(DELETE, TOPIC, "topics"), .answers = "topics");
	case API_OFFSET_FOR_LEADER_EPOCH:
		RULE(.part = ON(DESCRIBE, TOPIC, "topics"), .answers = "topics",
		     .or_parts = ACL_CLUSTER_ACTION);
	case API_DESCRIBE_PRODUCERS: RULE(.part = ON(READ, TOPIC, "topics"), .answers = "topics");
	case API_WEIR_APPEND: /* it writes markers and producer ids: more than a producer may */
		RULE(.whole = { CLUSTER(ALTER) }, .part = ON(WRITE, TOPIC, "topics"),
		     .answers = "topics");
	case API_WEIR_COMPACTION:
		if (((const struct weir_compaction_request *)q->in)->begin)
			RULE(.part = ON(ALTER, TOPIC, "topics"), .answers = "topics",
			     .or_parts = ACL_ALTER);
		RULE(.part = ON(DESCRIBE, TOPIC, "topics"), .answers = "topics",
		     .or_parts = ACL_DESCRIBE);
	case API_WEIR_REPLICATE:
	case API_WEIR_MIRROR_OFFSETS: RULE(.whole = { CLUSTER(CLUSTER_ACTION) });
	case API_WEIR_MIRROR_STATUS: /* a mirror's manager asks as a broker */
		if (authz_allows(q, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_THE_CLUSTER))
			break;
		RULE(.whole = { CLUSTER(DESCRIBE) });
	case API_WEIR_CLIENT_METRICS:
	case API_WEIR_SLOW_REQUESTS:
	case API_WEIR_CLIENTS: RULE(.whole = { CLUSTER(DESCRIBE) });
	case API_WEIR_STORAGE:
		if (((const struct weir_storage_request *)q->in)->only_topics)
			RULE(.shown = ON(DESCRIBE, TOPIC, "topics"));
		RULE(.whole = { CLUSTER(DESCRIBE) });
	default: break;
	}
	return (struct rule){ 0 };
}

/* A mirror must know all local names to keep the source's ACLs off them.  A broker's right reveals
 * nothing more here: it also fetches the coordinators' topics. */
static bool is_mirror_manager(const struct req *q)
{
	return str_eq(q->head.client_id, STR("mirror-manager")) &&
	       authz_allows(q, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_THE_CLUSTER);
}

static struct rule rule_of_coordinator(const struct req *q)
{
	const struct find_coordinator_request *in = q->in;
	enum acl_type type = in->key_type == KEY_TRANSACTION ? ACL_TRANSACTIONAL_ID : ACL_GROUP;

	if (in->key_type == KEY_SHARE)
		RULE(.whole = { CLUSTER(CLUSTER_ACTION) }, .part = OF_PARTS("coordinator_keys"),
		     .answers = "coordinators");
	if (q->head.api_version < 4)
		RULE(.whole = { { ACL_DESCRIBE, type, "key" } });
	RULE(.part = { ACL_DESCRIBE, type, "coordinator_keys" }, .answers = "coordinators");
}

static struct rule rule_of_groups(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_OFFSET_COMMIT:
		RULE(.whole = { ON(READ, GROUP, "group_id") }, .part = ON(READ, TOPIC, "topics"),
		     .answers = "topics");
	case API_OFFSET_FETCH: /* from version 8 the topics of each group: offsets.c */
		if (q->head.api_version < 2) /* it names its topics, and only they have errors */
			RULE(.whole = { ON(DESCRIBE, GROUP, "group_id") },
			     .part = ON(DESCRIBE, TOPIC, "topics"), .answers = "topics");
		if (q->head.api_version < 8)
			RULE(.whole = { ON(DESCRIBE, GROUP, "group_id") },
			     .part = ON(DESCRIBE, TOPIC, "topics"), .answers = "topics",
			     .shown = ON(DESCRIBE, TOPIC, "topics"));
		RULE(.part = ON(DESCRIBE, GROUP, "groups"), .answers = "groups");
	case API_OFFSET_DELETE:
		RULE(.whole = { ON(DELETE, GROUP, "group_id") }, .part = ON(READ, TOPIC, "topics"),
		     .answers = "topics");
	case API_FIND_COORDINATOR: return rule_of_coordinator(q);
	case API_JOIN_GROUP:
	case API_HEARTBEAT:
	case API_LEAVE_GROUP:
	case API_SYNC_GROUP: RULE(.whole = { ON(READ, GROUP, "group_id") });
	case API_CONSUMER_GROUP_HEARTBEAT:
		RULE(.whole = { ON(READ, GROUP, "group_id") },
		     .part = ON(DESCRIBE, TOPIC, "subscribed_topic_names"));
	case API_DESCRIBE_GROUPS: RULE(.part = ON(DESCRIBE, GROUP, "groups"), .answers = "groups");
	case API_CONSUMER_GROUP_DESCRIBE: /* and what they read: groups.c */
		RULE(.part = ON(DESCRIBE, GROUP, "group_ids"), .answers = "groups");
	case API_LIST_GROUPS:
		if (is_mirror_manager(q))
			break;
		RULE(.shown = ON(DESCRIBE, GROUP, "groups"), .or_shown = ACL_DESCRIBE);
	case API_DELETE_GROUPS:
		RULE(.part = ON(DELETE, GROUP, "groups_names"), .answers = "results");
	default: break;
	}
	return (struct rule){ 0 };
}

static struct rule rule_of_share_groups(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_SHARE_GROUP_HEARTBEAT:
		RULE(.whole = { ON(READ, GROUP, "group_id") },
		     .part = ON(DESCRIBE, TOPIC, "subscribed_topic_names"));
	case API_SHARE_GROUP_DESCRIBE:
		RULE(.part = ON(DESCRIBE, GROUP, "group_ids"), .answers = "groups");
	case API_ALTER_SHARE_GROUP_OFFSETS:
		RULE(.whole = { ON(READ, GROUP, "group_id") }, .part = ON(READ, TOPIC, "topics"),
		     .answers = "responses");
	case API_DELETE_SHARE_GROUP_OFFSETS:
		RULE(.whole = { ON(DELETE, GROUP, "group_id") }, .part = ON(READ, TOPIC, "topics"),
		     .answers = "responses");
	case API_SHARE_FETCH:
	case API_SHARE_ACKNOWLEDGE: /* the handlers check topics, which a session remembers */
		RULE(.whole = { ON(READ, GROUP, "group_id") });
	case API_DESCRIBE_SHARE_GROUP_OFFSETS:
		RULE(.part = ON(DESCRIBE, GROUP, "groups"), .answers = "groups");
	default:
		RULE(.whole = { CLUSTER(CLUSTER_ACTION) }, .part = OF_PARTS("topics"),
		     .answers = "results");
	}
}

static struct rule rule_of_transactions(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_INIT_PRODUCER_ID:
		if (str_null(((const struct init_producer_id_request *)q->in)->transactional_id))
			RULE(.whole = { CLUSTER(IDEMPOTENT_WRITE) });
		RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "transactional_id") });
	case API_ADD_PARTITIONS_TO_TXN:
		if (q->head.api_version >= 4)
			RULE(.whole = { CLUSTER(CLUSTER_ACTION) });
		RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "v3_and_below_transactional_id") },
		     .part = ON(WRITE, TOPIC, "v3_and_below_topics"),
		     .answers = "results_by_topic_v3_and_below", .is_atomic = true);
	case API_ADD_OFFSETS_TO_TXN:
		RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "transactional_id"),
				ON(READ, GROUP, "group_id") });
	case API_END_TXN: RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "transactional_id") });
	case API_WRITE_TXN_MARKERS:
		RULE(.whole = { CLUSTER(ALTER) }, .or_whole = ACL_CLUSTER_ACTION,
		     .part = OF_PARTS("markers"), .answers = "markers");
	case API_TXN_OFFSET_COMMIT:
		RULE(.whole = { ON(WRITE, TRANSACTIONAL_ID, "transactional_id"),
				ON(READ, GROUP, "group_id") },
		     .part = ON(READ, TOPIC, "topics"), .answers = "topics");
	case API_DESCRIBE_TRANSACTIONS:
		RULE(.part = ON(DESCRIBE, TRANSACTIONAL_ID, "transactional_ids"),
		     .answers = "transaction_states",
		     .shown = ON(DESCRIBE, TOPIC, "transaction_states.topics"));
	case API_LIST_TRANSACTIONS:
		if (is_mirror_manager(q))
			break;
		RULE(.shown = ON(DESCRIBE, TRANSACTIONAL_ID, "transaction_states"));
	default: break;
	}
	return (struct rule){ 0 };
}

static struct rule rule_of_topics(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_CREATE_TOPICS:
		RULE(.part = ON(CREATE, TOPIC, "topics"), .answers = "topics",
		     .or_parts = ACL_CREATE);
	case API_DELETE_TOPICS:
		RULE(.part = { ACL_DELETE, ACL_TOPIC,
			       q->head.api_version >= 6 ? "topics" : "topic_names" },
		     .answers = "responses", .or_parts = ACL_DELETE);
	case API_CREATE_PARTITIONS: RULE(.part = ON(ALTER, TOPIC, "topics"), .answers = "results");
	case API_DESCRIBE_CONFIGS:
		RULE(.part = { ACL_DESCRIBE_CONFIGS, (enum acl_type)0, "resources" },
		     .answers = "results");
	case API_ALTER_CONFIGS:
	case API_INCREMENTAL_ALTER_CONFIGS:
		RULE(.part = { ACL_ALTER_CONFIGS, (enum acl_type)0, "resources" },
		     .answers = "responses");
	default: break;
	}
	return (struct rule){ 0 };
}

static struct rule rule_of_admin(const struct req *q)
{
	switch ((int)q->head.api_key) {
	case API_DESCRIBE_ACLS:
	case API_LIST_PARTITION_REASSIGNMENTS:
	case API_DESCRIBE_QUORUM:
	case API_DESCRIBE_LOG_DIRS:
	case API_DESCRIBE_USER_SCRAM_CREDENTIALS: RULE(.whole = { CLUSTER(DESCRIBE) });
	case API_CREATE_ACLS:
		RULE(.whole = { CLUSTER(ALTER) }, .part = OF_PARTS("creations"),
		     .answers = "results");
	case API_DELETE_ACLS:
		RULE(.whole = { CLUSTER(ALTER) }, .part = OF_PARTS("filters"),
		     .answers = "filter_results");
	case API_LIST_CONFIG_RESOURCES:
	case API_DESCRIBE_CLIENT_QUOTAS: RULE(.whole = { CLUSTER(DESCRIBE_CONFIGS) });
	case API_ALTER_CLIENT_QUOTAS:
		RULE(.whole = { CLUSTER(ALTER_CONFIGS) }, .part = OF_PARTS("entries"),
		     .answers = "entries");
	case API_ALTER_USER_SCRAM_CREDENTIALS:
		RULE(.whole = { CLUSTER(ALTER) }, .part = OF_PARTS("upsertions"),
		     .also = "deletions", .answers = "results");
	case API_ELECT_LEADERS:
		RULE(.whole = { CLUSTER(ALTER) }, .part = OF_PARTS("topic_partitions"),
		     .answers = "replica_election_results");
	case API_ALTER_PARTITION_REASSIGNMENTS:
	case API_UPDATE_FEATURES:
	case API_UNREGISTER_BROKER:
	case API_UNREGISTER_CONTROLLER:
	case API_ADD_RAFT_VOTER:
	case API_REMOVE_RAFT_VOTER: RULE(.whole = { CLUSTER(ALTER) });
	default: return rule_of_topics(q);
	}
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* A producer without transactions may write with a right to any topic. */
static bool may_anyway(const struct req *q, const struct rule *r)
{
	if (r->or_whole && authz_allows(q, r->or_whole, ACL_CLUSTER, ACL_THE_CLUSTER))
		return true;
	return r->whole[0].op == ACL_IDEMPOTENT_WRITE &&
	       authz_allows(q, ACL_WRITE, ACL_TOPIC, (struct str){ 0 });
}

/* A null name, as the transactional id of a plain producer, asks for nothing. */
static bool has(struct req *q, const struct need *n, struct refusal *why)
{
	struct str name = ACL_THE_CLUSTER;

	if (n->field)
		name = schema_text(q->wire->request, q->in, n->field);
	if (!n->op || str_null(name) || authz_authorize(q, n->op, n->type, name))
		return true;
	*why = authz_refusal(q, n->op, n->type, name);
	return false;
}

/* The same for each part that was asked for. */
static void refuse_parts(struct req *q, const char *field, const char *answers,
			 const struct refusal *why)
{
	struct schema_parts p;
	struct refusal *each;

	if (!schema_parts(q->wire->request, q->head.api_version, q->in, field, &p))
		return;
	each = ARENA_NEW(q, struct refusal, p.n);
	for (int32_t i = 0; i < p.n; i++)
		each[i] = *why;
	schema_refuse_parts(q->wire->response, q->out, answers, &p, each, &q->arena);
}

/* Who wants no answer hears of a refusal by the end of his connection. */
static void close_silent(struct req *q)
{
	if (q->head.api_key == API_PRODUCE && ((const struct produce_request *)q->in)->acks == 0)
		q->answer = ANSWER_BY_CLOSING;
}

/* Where the reply has no place for an error of its own, each part says it. */
static void refuse_all(struct req *q, const struct rule *r, const struct refusal *why)
{
	close_silent(q);
	if (schema_refuse(q->wire->response, q->head.api_version, q->out, why) || !r->answers)
		return;
	refuse_parts(q, r->part.field, r->answers, why);
	if (r->also)
		refuse_parts(q, r->also, r->answers, why);
}

/* ---- parts ----------------------------------------------------------------------------------- */

struct asked {
	enum acl_type type;
	struct str name; /* null: an id that nobody knows, which the handler will say */
	struct str told; /* the name, if he knows it */
};

static struct asked asked_of(const struct req *q, const struct need *n,
			     const struct schema_parts *p, const void *part)
{
	struct uuid id = schema_part_id(p, part);
	struct str name = schema_part_name(p, part);
	struct asked a = { n->type, name, name };
	int kind = n->type ? 0 : schema_part_kind(p, part);
	const struct image_topic *t;

	if (!n->type)
		a.type = kind == CONFIG_TOPIC   ? ACL_TOPIC
			 : kind == CONFIG_GROUP ? ACL_GROUP
						: ACL_CLUSTER;
	if (a.type == ACL_CLUSTER)
		a.name = a.told = ACL_THE_CLUSTER;
	if (!uuid_is_zero(id)) {
		t = q->image ? image_topic_by_id(q->image, id) : NULL;
		a.name = t ? t->name : (struct str){ 0 };
	}
	return a;
}

/* As in Kafka, a caller that may describe a topic learns that there is none to delete. */
static struct refusal explain_denial(struct req *q, enum acl_op op, const struct asked *a)
{
	if (q->head.api_key == API_DELETE_TOPICS && q->image &&
	    !image_topic_named(q->image, a->name) &&
	    authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, a->name))
		return (struct refusal){ KERR_UNKNOWN_TOPIC_OR_PARTITION,
					 str_of(kerr_text(KERR_UNKNOWN_TOPIC_OR_PARTITION)) };
	return authz_refusal(q, op, a->type, a->told);
}

struct withheld *authz_rules_withhold(struct req *q, const struct schema *s, void *message,
				      const struct need *n)
{
	struct withheld *w = NULL;
	struct schema_parts p;
	int32_t kept = 0;

	if (!n->op || !schema_parts(s, q->head.api_version, message, n->field, &p))
		return NULL;
	for (int32_t i = 0; i < p.n; i++) {
		uint8_t *part = p.at + (size_t)i * p.size;
		struct asked a = asked_of(q, n, &p, part);

		if (str_null(a.name) || authz_authorize(q, n->op, a.type, a.name)) {
			if (kept < i)
				memcpy(p.at + (size_t)kept * p.size, part, p.size);
			kept++;
			continue;
		}
		if (!w) {
			w = ARENA_NEW(q, struct withheld, 1);
			w->parts = p;
			w->parts.n = 0;
			w->parts.at = ARENA_NEW(q, uint8_t, (p.n - i) * (int64_t)p.size);
			w->why = ARENA_NEW(q, struct refusal, p.n - i);
		}
		memcpy(w->parts.at + (size_t)w->parts.n * p.size, part, p.size);
		w->why[w->parts.n++] = explain_denial(q, n->op, &a);
	}
	schema_parts_cut(s, message, n->field, kept);
	return w;
}

void authz_rules_give_back(struct req *q, const struct schema *s, void *reply, const char *field,
			   const struct withheld *w)
{
	if (w)
		schema_refuse_parts(s, reply, field, &w->parts, w->why, &q->arena);
}

/* Has he anything left to ask for?  A request for no parts at all is the handler's to answer. */
static bool is_left(struct req *q, const struct rule *r)
{
	struct schema_parts p;

	return !q->withheld ||
	       (schema_parts(q->wire->request, q->head.api_version, q->in, r->part.field, &p) &&
		p.n > 0);
}

bool authz_rules_admit(struct req *q)
{
	struct rule r = rule_of(q);
	struct refusal why;

	if ((!may_anyway(q, &r) && !has(q, &r.whole[0], &why)) || !has(q, &r.whole[1], &why)) {
		refuse_all(q, &r, &why);
		return false;
	}
	if (!r.part.op || (r.or_parts && authz_allows(q, r.or_parts, ACL_CLUSTER, ACL_THE_CLUSTER)))
		return true;
	q->withheld = authz_rules_withhold(q, q->wire->request, q->in, &r.part);
	if (q->withheld && !r.answers) {
		(void)schema_refuse(q->wire->response, q->head.api_version, q->out,
				    &q->withheld->why[0]);
		q->withheld = NULL;
		return false;
	}
	if (q->withheld && r.is_atomic) {
		refuse_parts(q, r.part.field, r.answers,
			     &(struct refusal){ KERR_OPERATION_NOT_ATTEMPTED, { NULL, 0 } });
		return false;
	}
	return is_left(q, &r);
}

/* ---- the reply ------------------------------------------------------------------------------- */

bool authz_rules_may_see(void *arg, const struct schema_parts *p, const void *part)
{
	const struct shown *s = arg;
	struct asked a = asked_of(s->q, &(struct need){ s->op, s->type, NULL }, p, part);

	return str_null(a.name) || authz_allows(s->q, s->op, s->type, a.name);
}

/* An offset of -1 would read as "nothing was committed". */
static void clear_denied_groups(struct offset_fetch_response *out)
{
	for (int32_t i = 0; i < out->n_groups; i++)
		if (out->groups[i].error_code == KERR_GROUP_AUTHORIZATION_FAILED)
			out->groups[i].n_topics = 0;
}

void authz_rules_complete(struct req *q)
{
	struct rule r = rule_of(q);
	struct shown s = { q, r.shown.op, r.shown.type };

	if (r.shown.op &&
	    !(r.or_shown && authz_allows(q, r.or_shown, ACL_CLUSTER, ACL_THE_CLUSTER)))
		schema_hide(q->wire->response, q->head.api_version, q->out, r.shown.field,
			    authz_rules_may_see, &s);
	if (!q->withheld)
		return;
	authz_rules_give_back(q, q->wire->response, q->out, r.answers, q->withheld);
	if (q->head.api_key == API_OFFSET_FETCH)
		clear_denied_groups(q->out);
	close_silent(q);
}
