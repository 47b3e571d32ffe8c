/* Every API in every version, asked by somebody who lacks one right after the other, and by
 * somebody who has only that one.  The table below is Kafka's, in words. */
#include "broker/api/authz_rules.h"

#include "common/base/log.h"
#include "common/base/text.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "tests/lib/test.h"
#include "tests/unit/api/api_rig.h"

#include <stdio.h>

/* Rights that let see it. */
#define SEEN(type) type ":READ " type ":WRITE " type ":DELETE " type ":ALTER " type ":DESCRIBE"

/* needs: what nobody can do without.  alone: a single right that is enough.  Empty: none. */
static const struct row {
	int key, min, max;
	const char *needs, *alone;
} table[] = {
	{ API_PRODUCE, 3, 13, "TOPIC:WRITE TRANSACTIONAL_ID:WRITE", "" },
	{ API_FETCH, 4, 18, "CLUSTER:CLUSTER_ACTION",
	  "CLUSTER:CLUSTER_ACTION" }, /* of a follower */
	{ API_LIST_OFFSETS, 0, 11, "TOPIC:DESCRIBE", SEEN("TOPIC") },
	{ API_METADATA, 0, 13, "", "*" },
	{ API_OFFSET_COMMIT, 1, 10, "TOPIC:READ GROUP:READ", "" },
	{ API_OFFSET_FETCH, 1, 7, "TOPIC:DESCRIBE GROUP:DESCRIBE", "" },
	{ API_OFFSET_FETCH, 8, 10, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_FIND_COORDINATOR, 0, 6, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_JOIN_GROUP, 0, 9, "GROUP:READ", "GROUP:READ" },
	{ API_HEARTBEAT, 0, 4, "GROUP:READ", "GROUP:READ" },
	{ API_LEAVE_GROUP, 0, 5, "GROUP:READ", "GROUP:READ" },
	{ API_SYNC_GROUP, 0, 5, "GROUP:READ", "GROUP:READ" },
	{ API_DESCRIBE_GROUPS, 0, 6, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_LIST_GROUPS, 0, 5, "", "*" },
	{ API_SASL_HANDSHAKE, 0, 1, "", "*" },
	{ API_API_VERSIONS, 0, 5, "", "*" },
	{ API_CREATE_TOPICS, 0, 7, "", "TOPIC:CREATE CLUSTER:CREATE" },
	{ API_DELETE_TOPICS, 0, 6, "", "TOPIC:DELETE CLUSTER:DELETE" },
	{ API_DELETE_RECORDS, 0, 2, "TOPIC:DELETE", "TOPIC:DELETE" },
	{ API_INIT_PRODUCER_ID, 0, 5, "TRANSACTIONAL_ID:WRITE", "TRANSACTIONAL_ID:WRITE" },
	{ API_OFFSET_FOR_LEADER_EPOCH, 0, 4, "", SEEN("TOPIC") " CLUSTER:CLUSTER_ACTION" },
	{ API_ADD_PARTITIONS_TO_TXN, 0, 3, "TOPIC:WRITE TRANSACTIONAL_ID:WRITE", "" },
	{ API_ADD_PARTITIONS_TO_TXN, 4, 5, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
	{ API_ADD_OFFSETS_TO_TXN, 0, 4, "GROUP:READ TRANSACTIONAL_ID:WRITE", "" },
	{ API_END_TXN, 0, 5, "TRANSACTIONAL_ID:WRITE", "TRANSACTIONAL_ID:WRITE" },
	{ API_WRITE_TXN_MARKERS, 0, 2, "", "CLUSTER:ALTER CLUSTER:CLUSTER_ACTION" },
	{ API_TXN_OFFSET_COMMIT, 0, 6, "TOPIC:READ GROUP:READ TRANSACTIONAL_ID:WRITE", "" },
	{ API_DESCRIBE_ACLS, 0, 3, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_CREATE_ACLS, 0, 3, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_DELETE_ACLS, 0, 3, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_DESCRIBE_CONFIGS, 0, 4, "TOPIC:DESCRIBE_CONFIGS",
	  "TOPIC:DESCRIBE_CONFIGS TOPIC:ALTER_CONFIGS" },
	{ API_ALTER_CONFIGS, 0, 2, "TOPIC:ALTER_CONFIGS", "TOPIC:ALTER_CONFIGS" },
	{ API_ALTER_REPLICA_LOG_DIRS, 0, 2, "", "*" }, /* the handler asks */
	{ API_DESCRIBE_LOG_DIRS, 0, 5, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_SASL_AUTHENTICATE, 0, 2, "", "*" },
	{ API_CREATE_PARTITIONS, 0, 3, "TOPIC:ALTER", "TOPIC:ALTER" },
	/* The handlers ask: tests/e2e/delegation.py. */
	{ API_CREATE_DELEGATION_TOKEN, 0, 3, "", "*" },
	{ API_RENEW_DELEGATION_TOKEN, 0, 2, "", "*" },
	{ API_EXPIRE_DELEGATION_TOKEN, 0, 2, "", "*" },
	{ API_DESCRIBE_DELEGATION_TOKEN, 0, 3, "", "*" },
	{ API_DELETE_GROUPS, 0, 3, "GROUP:DELETE", "GROUP:DELETE" },
	{ API_ELECT_LEADERS, 0, 2, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_INCREMENTAL_ALTER_CONFIGS, 0, 1, "TOPIC:ALTER_CONFIGS", "TOPIC:ALTER_CONFIGS" },
	{ API_ALTER_PARTITION_REASSIGNMENTS, 0, 1, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_LIST_PARTITION_REASSIGNMENTS, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_OFFSET_DELETE, 0, 0, "TOPIC:READ GROUP:DELETE", "" },
	{ API_DESCRIBE_CLIENT_QUOTAS, 0, 1, "CLUSTER:DESCRIBE_CONFIGS",
	  "CLUSTER:DESCRIBE_CONFIGS CLUSTER:ALTER_CONFIGS" },
	{ API_ALTER_CLIENT_QUOTAS, 0, 1, "CLUSTER:ALTER_CONFIGS", "CLUSTER:ALTER_CONFIGS" },
	{ API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_ALTER_USER_SCRAM_CREDENTIALS, 0, 0, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_DESCRIBE_QUORUM, 0, 2, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_UPDATE_FEATURES, 0, 2, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_DESCRIBE_CLUSTER, 0, 2, "", "*" },
	{ API_DESCRIBE_PRODUCERS, 0, 0, "TOPIC:READ", "TOPIC:READ" },
	{ API_UNREGISTER_BROKER, 0, 0, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_DESCRIBE_TRANSACTIONS, 0, 0, "TRANSACTIONAL_ID:DESCRIBE", SEEN("TRANSACTIONAL_ID") },
	{ API_LIST_TRANSACTIONS, 0, 2, "", "*" },
	{ API_CONSUMER_GROUP_HEARTBEAT, 0, 1, "TOPIC:DESCRIBE GROUP:READ", "" },
	{ API_CONSUMER_GROUP_DESCRIBE, 0, 1, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_GET_TELEMETRY_SUBSCRIPTIONS, 0, 0, "", "*" },
	{ API_PUSH_TELEMETRY, 0, 0, "", "*" },
	{ API_LIST_CONFIG_RESOURCES, 0, 1, "CLUSTER:DESCRIBE_CONFIGS",
	  "CLUSTER:DESCRIBE_CONFIGS CLUSTER:ALTER_CONFIGS" },
	{ API_DESCRIBE_TOPIC_PARTITIONS, 0, 0, "", "*" },
	{ API_SHARE_GROUP_HEARTBEAT, 1, 1, "TOPIC:DESCRIBE GROUP:READ", "" },
	{ API_SHARE_GROUP_DESCRIBE, 1, 1, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_SHARE_FETCH, 1, 2, "GROUP:READ", "GROUP:READ" }, /* the handlers check the topics */
	{ API_SHARE_ACKNOWLEDGE, 1, 2, "GROUP:READ", "GROUP:READ" },
	{ API_INITIALIZE_SHARE_GROUP_STATE, 0, 0, "CLUSTER:CLUSTER_ACTION",
	  "CLUSTER:CLUSTER_ACTION" },
	{ API_READ_SHARE_GROUP_STATE, 0, 0, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
	{ API_WRITE_SHARE_GROUP_STATE, 0, 1, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
	{ API_DELETE_SHARE_GROUP_STATE, 0, 0, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
	{ API_READ_SHARE_GROUP_STATE_SUMMARY, 0, 1, "CLUSTER:CLUSTER_ACTION",
	  "CLUSTER:CLUSTER_ACTION" },
	{ API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1, "GROUP:DESCRIBE", SEEN("GROUP") },
	{ API_ALTER_SHARE_GROUP_OFFSETS, 0, 0, "TOPIC:READ GROUP:READ", "" },
	{ API_DELETE_SHARE_GROUP_OFFSETS, 0, 0, "TOPIC:READ GROUP:DELETE", "" },
	{ API_ADD_RAFT_VOTER, 0, 1, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_REMOVE_RAFT_VOTER, 0, 0, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_UNREGISTER_CONTROLLER, 0, 0, "CLUSTER:ALTER", "CLUSTER:ALTER" },
	{ API_WEIR_CONTROL, 0, 0, "", "*" },
	{ API_WEIR_APPEND, 0, 0, "TOPIC:WRITE CLUSTER:ALTER", "" },
	{ API_WEIR_STORAGE, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_WEIR_SLOW_REQUESTS, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_WEIR_CLIENTS, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_WEIR_CLIENT_METRICS, 0, 0, "CLUSTER:DESCRIBE", SEEN("CLUSTER") },
	{ API_WEIR_COMPACTION, 0, 0, "", SEEN("TOPIC") " " SEEN("CLUSTER") },
	{ API_WEIR_MIRROR_STATUS, 0, 0, "", SEEN("CLUSTER") " CLUSTER:CLUSTER_ACTION" },
	{ API_WEIR_REPLICATE, 0, 0, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
	{ API_WEIR_MIRROR_OFFSETS, 0, 0, "CLUSTER:CLUSTER_ACTION", "CLUSTER:CLUSTER_ACTION" },
};

static const enum acl_type types[] = { ACL_TOPIC, ACL_GROUP, ACL_CLUSTER, ACL_TRANSACTIONAL_ID };

/* ---- a request about one of each ------------------------------------------------------------- */

#define NAME STR("named")
static const struct uuid topic_id = { { 7 } };

static void aim(const struct schema *, int version, uint8_t *at, struct arena *);

static void aim_value(const struct schema_row *row, int version, uint8_t *at, struct arena *a)
{
	if (row->kind == KIND_STRUCT)
		aim(row->sub, version, at, a);
	else if (row->kind == KIND_STR)
		*(struct str *)(void *)at = NAME;
	else if (row->kind == KIND_UUID)
		*(struct uuid *)(void *)at = topic_id;
	else if (row->kind == KIND_I8 && strcmp(row->name, "resource_type") == 0)
		*(int8_t *)at = ACL_TOPIC;
}

/* One element in each array, the topic's name in each text, its id in each id. */
static void aim(const struct schema *s, int version, uint8_t *at, struct arena *a)
{
	for (int i = 0; i < s->n_rows; i++) {
		const struct schema_row *row = &s->rows[i];
		uint8_t *one = arena_must(a, row->kind == KIND_STRUCT ? row->sub->size : 32);

		if (version < row->vmin || version > row->vmax)
			continue;
		if (!row->is_array) {
			if (row->kind != KIND_STRUCT || row->null_min > row->null_max)
				aim_value(row, version, at + row->at, a);
			continue;
		}
		if (row->kind == KIND_STRUCT)
			schema_init(row->sub, one);
		aim_value(row, version, one, a);
		*(uint8_t **)(void *)(at + row->at) = one;
		*(int32_t *)(void *)(at + row->n_at) = 1;
	}
}

static struct image *image_with_topic(void)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord r = WEIR__TOPIC_RECORD__INIT;
	struct image *im = image_new();

	r.name = (char[]){ "named" };
	r.id = (ProtobufCBinaryData){ 16, (uint8_t *)(uintptr_t)topic_id.b };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	m.topic = &r;
	EXPECT_OK(image_apply(im, &m));
	return im;
}

static void add(struct image *im, enum acl_type type, enum acl_op op,
		enum acl_permission permission)
{
	struct acl a = { .type = (uint8_t)type,
			 .resource = type == ACL_CLUSTER ? ACL_THE_CLUSTER : STR("*"),
			 .pattern = ACL_LITERAL,
			 .principal = CALLER_ANONYMOUS,
			 .host = STR("*"),
			 .op = (uint8_t)op,
			 .permission = (uint8_t)permission };
	Weir__AclRecord r = acl_record(&a);

	EXPECT_OK(acls_apply(&im->acls, &r));
}

/* Is nothing of it refused?  The reply is complete, and must be one that can be sent. */
static bool is_admitted(struct api_rig *r, const struct kafka_api *wire, int version,
			struct image *im)
{
	struct req q = { .shard = &r->shard,
			 .wire = wire,
			 .head = { .api_key = wire->key, .api_version = (int16_t)version },
			 .image = im,
			 .caller = caller_new((struct who){ CALLER_ANONYMOUS, STR("127.0.0.1") }) };
	struct writer w;
	bool ok;

	arena_init(&q.arena, 1 << 20);
	q.in = arena_must(&q.arena, wire->request->size);
	q.out = arena_must(&q.arena, wire->response->size);
	schema_init(wire->request, q.in);
	schema_init(wire->response, q.out);
	aim(wire->request, version, q.in, &q.arena);
	if (wire->key == API_FETCH)
		((struct fetch_request *)q.in)->replica_id =
			((struct fetch_request *)q.in)->replica_state.replica_id = 3;
	ok = authz_rules_admit(&q) && !q.withheld;
	authz_rules_complete(&q);
	writer_init(&w, r->fake.env.bufs, 256);
	schema_encode(wire->response, version, q.out, &w);
	EXPECT(!w.bad);
	writer_fini(&w);
	caller_put(q.caller);
	arena_fini(&q.arena);
	return ok;
}

static const struct row *row_of(int key, int version)
{
	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		if (table[i].key == key && version >= table[i].min && version <= table[i].max)
			return &table[i];
	return NULL;
}

static bool is_in(const char *list, const char *word)
{
	struct str rest = str_of(list), one;

	while (str_cut(&rest, ' ', &one))
		if (str_eq(one, str_of(word)))
			return true;
	return false;
}

static void quiet(void *arg, const char *line, size_t n)
{
	(void)arg;
	(void)line;
	(void)n;
}

static void try_right(struct api_rig *r, const struct kafka_api *wire, int version,
		      enum acl_type type, enum acl_op op)
{
	const struct row *row = row_of(wire->key, version);
	struct image *all = image_with_topic(), *one = image_with_topic();
	char word[64];
	bool without, alone;

	(void)snprintf(word, sizeof(word), "%s:%s", acl_type_name((int)type), acl_op_name((int)op));
	for (size_t t = 0; t < ARRAY_LEN(types); t++)
		add(all, types[t], ACL_ALL, ACL_ALLOW);
	add(all, type, op, ACL_DENY);
	add(one, type, op, ACL_ALLOW);
	without = is_admitted(r, wire, version, all);
	alone = is_admitted(r, wire, version, one);
	if (without == is_in(row->needs, word))
		FAIL("%s version %d %s without %s", wire->name, version,
		     without ? "works" : "is refused", word);
	if (alone != (strcmp(row->alone, "*") == 0 || is_in(row->alone, word)))
		FAIL("%s version %d %s with %s alone", wire->name, version,
		     alone ? "works" : "is refused", word);
	image_put(all);
	image_put(one);
}

static void try_rights(struct api_rig *r, const struct kafka_api *wire, int version)
{
	for (size_t t = 0; t < ARRAY_LEN(types); t++)
		for (int op = ACL_READ; op <= ACL_IDEMPOTENT_WRITE; op++)
			try_right(r, wire, version, types[t], (enum acl_op)op);
}

static bool is_served(int key, int version)
{
	const struct api *api = api_row(key);

	return api && version >= api->min && version <= api->max;
}

TEST(every_api_in_every_version_asks_for_its_rights_and_no_others)
{
	struct api_rig r;

	api_rig_begin(&r);
	r.conf.authorizer = STR("weir");
	log_set_sink(quiet, NULL);
	for (int i = 0; i < KAFKA_APIS; i++) {
		const struct kafka_api *wire = &kafka_apis[i];

		if (wire->key >= 20000) /* stored, and no request */
			continue;
		for (int v = wire->min; v <= wire->max; v++) {
			if (row_of(wire->key, v))
				try_rights(&r, wire, v);
			else if (is_served(wire->key, v))
				FAIL("%s version %d has no row here", wire->name, v);
		}
	}
	log_set_sink(NULL, NULL);
	api_rig_end(&r);
}
