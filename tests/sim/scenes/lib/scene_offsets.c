#include "tests/sim/scenes/lib/scene_offsets.h"

#include "broker/coord/group/commits.h"
#include "broker/shard/partition/partition.h"
#include "common/base/uuid_pb.h"
#include "controller/server/node.h"
#include "kafka/add_offsets_to_txn.h"
#include "kafka/end_txn.h"
#include "kafka/find_coordinator.h"
#include "kafka/init_producer_id.h"
#include "kafka/list_groups.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_delete.h"
#include "kafka/offset_fetch.h"
#include "kafka/offset_record.h"
#include "kafka/txn_offset_commit.h"
#include "tests/sim/scenes/lib/stage.h"

#define TRIES_MAX 100
#define APPLY_MS 200
#define TXN_TIMEOUT_MS 600000

struct exchange {
	struct stage *stage;
	enum api_key api;
	int version, broker;
	const void *request;
	/* of the response */
	int16_t code, epoch;
	int64_t number;
};

static struct str group_name(const struct stage *s)
{
	return str_of(s->grouping.group->name);
}

/* ---- requests -------------------------------------------------------------------------------- */

static void read_fetched(struct exchange *x, const struct offset_fetch_response *r)
{
	x->code = r->error_code;
	if (((const struct offset_fetch_request *)x->request)->n_topics < 0)
		x->number = r->n_topics;
	else if (r->n_topics > 0)
		x->number = r->topics[0].partitions[0].committed_offset;
}

static void read_response(struct exchange *x, const void *r)
{
	const struct offset_commit_response *commit = r;
	const struct txn_offset_commit_response *txn_commit = r;
	const struct init_producer_id_response *init = r;

	if (x->api == API_OFFSET_FETCH) {
		read_fetched(x, r);
	} else if (x->api == API_OFFSET_COMMIT) {
		x->code = commit->topics[0].partitions[0].error_code;
	} else if (x->api == API_TXN_OFFSET_COMMIT) {
		x->code = txn_commit->topics[0].partitions[0].error_code;
	} else if (x->api == API_INIT_PRODUCER_ID) {
		x->code = init->error_code;
		x->number = init->producer_id;
		x->epoch = init->producer_epoch;
	} else if (x->api == API_LIST_GROUPS) {
		x->code = ((const struct list_groups_response *)r)->error_code;
		x->number = ((const struct list_groups_response *)r)->n_groups;
	} else if (x->api == API_OFFSET_DELETE) {
		x->code = ((const struct offset_delete_response *)r)->error_code;
	} else if (x->api == API_FIND_COORDINATOR) {
		x->code = ((const struct find_coordinator_response *)r)->error_code;
	} else if (x->api == API_ADD_OFFSETS_TO_TXN) {
		x->code = ((const struct add_offsets_to_txn_response *)r)->error_code;
	} else {
		x->code = ((const struct end_txn_response *)r)->error_code;
	}
}

static void on_response(void *arg, enum err e, const void *response)
{
	struct exchange *x = arg;

	x->code = KERR_REQUEST_TIMED_OUT;
	if (!e)
		read_response(x, response);
	x->stage->is_done = true;
}

static void send_request(void *arg, void *unused)
{
	struct exchange *x = arg;

	(void)unused;
	client_ask(&x->stage->patient, x->broker, x->api, x->version, x->request, on_response, x);
}

static bool is_done(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

static struct exchange call_broker(struct stage *s, int (*find_broker)(struct stage *),
				   enum api_key api, int version, const void *request)
{
	struct exchange x = { .stage = s, .api = api, .version = version, .request = request };

	for (int i = 0; i < TRIES_MAX; i++) {
		x.broker = find_broker(s);
		s->is_done = false;
		actor_do(&s->patient.machine->actor[0], send_request, &x, NULL);
		stage_wait(s, is_done, "", "a response about offsets");
		if (x.code == KERR_NONE)
			return x;
		pass_ms(s, RETRY_MS);
	}
	story_fail(EXIT_LIVENESS, "%s: API %d keeps failing: %s", s->name, api, kerr_name(x.code));
}

/* The transactions' topic is registered first: scene_group.c takes the last one for the groups'. */
static int find_txn_coordinator(struct stage *s)
{
	const struct sim_topic *t = &s->cluster->topic[s->cluster->n_topics - 2];

	return i32_max(cluster_decided(s->cluster, t, 0)->leader - 1, 0);
}

void open_offsets(struct stage *s, bool has_next_members)
{
	struct find_coordinator_request q;

	(void)cluster_txns_topic(s->cluster, 1, s->topic->min_isr);
	open_group(s, &(struct grouping){ .session_ms = 6000 });
	s->grouping.group->is_next = has_next_members;
	s->grouping.speech = has_next_members ? &member_next : NULL;
	schema_init(&find_coordinator_request_schema, &q);
	q.key = group_name(s);
	for (q.key_type = 0; q.key_type <= 1; q.key_type++)
		(void)call_broker(s, leader, API_FIND_COORDINATOR, 2, &q);
	wait_offsets_on(s, 3);
}

void commit_offset(struct stage *s, const char *name, int64_t offset)
{
	struct offset_commit_request_partition p;
	struct offset_commit_request_topic t = { .name = str_of(name),
						 .partitions = &p,
						 .n_partitions = 1 };
	struct offset_commit_request q;

	schema_init(&offset_commit_request_partition_schema, &p);
	schema_init(&offset_commit_request_schema, &q);
	p.committed_offset = offset;
	q.group_id = group_name(s);
	q.topics = &t;
	q.n_topics = 1;
	(void)call_broker(s, coordinator, API_OFFSET_COMMIT, 8, &q);
}

void delete_offset(struct stage *s, const char *name)
{
	struct offset_delete_request_partition p = { 0 };
	struct offset_delete_request_topic t = { .name = str_of(name),
						 .partitions = &p,
						 .n_partitions = 1 };
	struct offset_delete_request q = { .group_id = group_name(s), .topics = &t, .n_topics = 1 };

	(void)call_broker(s, coordinator, API_OFFSET_DELETE, 0, &q);
}

static struct open_txn init_producer(struct stage *s, const char *txn_id)
{
	struct init_producer_id_request q = { .transactional_id = str_of(txn_id),
					      .transaction_timeout_ms = TXN_TIMEOUT_MS };
	struct exchange x = call_broker(s, find_txn_coordinator, API_INIT_PRODUCER_ID, 1, &q);

	return (struct open_txn){ txn_id, x.number, x.epoch };
}

struct open_txn commit_offset_in_txn(struct stage *s, const char *txn_id, const char *name,
				     int64_t offset)
{
	struct open_txn txn = init_producer(s, txn_id);
	struct add_offsets_to_txn_request add = { str_of(txn_id), txn.producer_id, txn.epoch,
						  group_name(s) };
	struct txn_offset_commit_request_partition p = { .committed_offset = offset };
	struct txn_offset_commit_request_topic t = { .name = str_of(name),
						     .partitions = &p,
						     .n_partitions = 1 };
	struct txn_offset_commit_request q = { .transactional_id = str_of(txn_id),
					       .group_id = group_name(s),
					       .producer_id = txn.producer_id,
					       .producer_epoch = txn.epoch,
					       .topics = &t,
					       .n_topics = 1 };

	(void)call_broker(s, find_txn_coordinator, API_ADD_OFFSETS_TO_TXN, 1, &add);
	(void)call_broker(s, coordinator, API_TXN_OFFSET_COMMIT, 2, &q);
	return txn;
}

/* The next InitProducerId succeeds only when all markers are written. */
void end_txn(struct stage *s, struct open_txn txn, bool commits)
{
	struct end_txn_request q = { str_of(txn.id), txn.producer_id, txn.epoch, commits };

	(void)call_broker(s, find_txn_coordinator, API_END_TXN, 1, &q);
	(void)init_producer(s, txn.id);
}

static int64_t fetch_offsets(struct stage *s, const char *name)
{
	int32_t partition = 0;
	struct offset_fetch_request_topic t = { str_of(name), &partition, 1 };
	struct offset_fetch_request q = { .group_id = group_name(s),
					  .topics = name ? &t : NULL,
					  .n_topics = name ? 1 : -1 };

	return call_broker(s, coordinator, API_OFFSET_FETCH, 7, &q).number;
}

void expect_offset(struct stage *s, const char *name, int64_t offset)
{
	int64_t got = fetch_offsets(s, name);

	if (got != offset)
		story_fail(EXIT_SAFETY, "%s: the offset of %s is %lld, expected %lld", s->name,
			   name, (long long)got, (long long)offset);
}

int32_t count_listed_topics(struct stage *s)
{
	return (int32_t)fetch_offsets(s, NULL);
}

bool is_group_listed(struct stage *s)
{
	struct list_groups_request q = { 0 };

	return call_broker(s, coordinator, API_LIST_GROUPS, 2, &q).number > 0;
}

/* ---- metadata records ------------------------------------------------------------------------ */

static void append_now(void *node, void *records)
{
	Weir__MetadataRecord **v = records;

	node_append(node, v, v[1] ? 2 : 1, true, (struct who){ 0 });
}

static void append_metadata(struct stage *s, Weir__MetadataRecord *a, Weir__MetadataRecord *b)
{
	struct sim_node *n = cluster_active(s->cluster);
	Weir__MetadataRecord *v[] = { a, b };

	actor_do(&n->machine->actor[0], append_now, n->controller->node, v);
	pass_ms(s, APPLY_MS);
}

void add_topic(struct stage *s, const char *name, int id)
{
	Weir__MetadataRecord a = WEIR__METADATA_RECORD__INIT, b = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord topic = WEIR__TOPIC_RECORD__INIT;
	Weir__PartitionRecord partition = WEIR__PARTITION_RECORD__INIT;
	struct uuid uuid = { { 0x70, (uint8_t)id } };
	int32_t replica = leader(s) + 1;

	story_tell(s->cluster->world, "---- the topic %s has the id %d ----", name, id);
	topic.name = (char *)(uintptr_t)name;
	topic.id = partition.topic_id = uuid_bytes(&uuid);
	partition.replicas = partition.isr = &replica;
	partition.n_replicas = partition.n_isr = 1;
	partition.leader = replica;
	a.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	a.topic = &topic;
	b.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
	b.partition = &partition;
	s->cluster->n_gone = 0; /* an id may come back here, which rule 27 forbids */
	append_metadata(s, &a, &b);
}

void remove_topic(struct stage *s, int id)
{
	Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRemoveRecord removal = WEIR__TOPIC_REMOVE_RECORD__INIT;
	struct uuid uuid = { { 0x70, (uint8_t)id } };

	story_tell(s->cluster->world, "---- the topic with the id %d is deleted ----", id);
	removal.id = uuid_bytes(&uuid);
	record.body_case = WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE;
	record.topic_remove = &removal;
	append_metadata(s, &record, NULL);
}

/* ---- inside the coordinator ------------------------------------------------------------------ */

static struct coord *find_coord(struct stage *s)
{
	const struct sim_topic *t = &s->cluster->topic[s->cluster->n_topics - 1];

	return cluster_replica(s->cluster, coordinator(s), t, 0)->coord;
}

struct old_record {
	struct coord_write write;
	struct stage *stage;
	struct offset_record_key key;
	struct offset_record_value value;
};

static void on_old_written(struct coord_write *w, enum kerr e)
{
	CONTAINER_OF(w, struct old_record, write)->stage->is_done = e == KERR_NONE;
}

static void append_old_now(void *coord, void *record)
{
	struct old_record *r = record;

	coord_add_offset(coord, &r->key, 3, &r->value, false, 0);
	coord_write(coord, &r->write);
}

void append_old_offset(struct stage *s, const char *name, int64_t offset)
{
	struct coord *c = find_coord(s);
	struct old_record r = { .write = { .done = on_old_written },
				.stage = s,
				.key = { group_name(s), str_of(name), 0 },
				.value = { .offset = offset,
					   .metadata = STR(""),
					   .commit_timestamp = env_wall_ms(c->env) } };

	s->is_done = false;
	actor_do(CONTAINER_OF(c->env, struct actor, env), append_old_now, c, &r);
	stage_wait(s, is_done, "", "a record without a topic id");
}

int64_t find_stored_offset(struct stage *s, const char *name)
{
	const struct coord_group *g = coord_group(find_coord(s), group_name(s));
	const struct offset_entry *e = g ? offsets_find(&g->offsets, str_of(name), 0) : NULL;

	return e ? e->offset : -1;
}

int32_t count_stored_offsets(struct stage *s)
{
	const struct coord_group *g = coord_group(find_coord(s), group_name(s));

	return g ? g->offsets.n : 0;
}

void move_coordinator(struct stage *s)
{
	int x = lose_coordinator(s);

	wait_coordinated(s);
	start_node(s, x);
	wait_whole(s);
}
