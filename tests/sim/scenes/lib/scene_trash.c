/* scene_trash.c - see scene_trash.h. */
#include "tests/sim/scenes/lib/scene_trash.h"

#include "cluster/rpc.pb-c.h"
#include "common/base/arena_pb.h"
#include "common/base/uuid_pb.h"
#include "controller/cli/model/trash/trash_plan.h"
#include "kafka/weir_control.h"
#include "tests/sim/scenes/lib/scene_admin.h"
#include "tests/sim/scenes/lib/stage.h"

#define COPIES_MAX 32

struct exchange {
	struct stage *stage;
	struct arena *mem;
	int broker;
	const Weir__Request *request;
	const Weir__Response *response; /* NULL: none, or an error */
	enum err err;
};

static void take_response(void *arg, enum err e, const void *reply)
{
	const struct weir_control_response *r = reply;
	struct exchange *x = arg;
	ProtobufCAllocator mem = arena_pb(x->mem);

	x->stage->is_done = true;
	x->err = e;
	if (!e && !r->error_code)
		x->response =
			weir__response__unpack(&mem, r->payload.n, (const uint8_t *)r->payload.at);
}

static void send_request(void *arg, void *unused)
{
	struct exchange *x = arg;
	uint8_t *at = arena_must(x->mem, weir__request__get_packed_size(x->request));
	struct weir_control_request q = { .payload = { (char *)at,
						       weir__request__pack(x->request, at) } };

	(void)unused;
	client_ask(&x->stage->prompt, x->broker, API_WEIR_CONTROL, 0, &q, take_response, x);
}

static bool is_answered(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

static const Weir__Response *try_request(struct stage *s, struct arena *mem, int broker,
					 const Weir__Request *request)
{
	struct exchange x = { s, mem, broker, request, NULL, ERR_OK };

	/* The first one may meet a connection to a process that has lost its power. */
	for (int attempt = 0; attempt < 2 && !x.response; attempt++) {
		s->is_done = false;
		actor_do(&s->prompt.machine->actor[0], send_request, &x, NULL);
		stage_wait(s, is_answered, "", "the response about the trash");
	}
	return x.response;
}

static const Weir__TrashEntries *try_trash(struct stage *s, struct arena *mem, int broker,
					   Weir__TrashRequest *m)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__Response *response;

	request.body_case = WEIR__REQUEST__BODY_TRASH;
	request.trash = m;
	response = try_request(s, mem, broker, &request);
	return response ? response->trash : NULL;
}

static const Weir__TrashEntries *ask_trash(struct stage *s, struct arena *mem, int broker,
					   Weir__TrashRequest *m)
{
	const Weir__TrashEntries *entries = try_trash(s, mem, broker, m);

	expect(s, entries != NULL, "a response about the trash");
	return entries;
}

void delete_topic(struct stage *s)
{
	begin_delete(s, leader(s));
	then_done(s);
}

bool can_list_trash(struct stage *s, int broker)
{
	Weir__TrashRequest m = WEIR__TRASH_REQUEST__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	struct arena mem;
	struct exchange x = { s, &mem, broker, &request, NULL, ERR_OK };

	request.body_case = WEIR__REQUEST__BODY_TRASH;
	request.trash = &m;
	arena_init(&mem, SIZE_MAX);
	s->is_done = false;
	actor_do(&s->prompt.machine->actor[0], send_request, &x, NULL);
	stage_wait(s, is_answered, "", "the response about the trash");
	expect(s, !x.err, "a response about the trash");
	arena_fini(&mem);
	return x.response != NULL;
}

void purge_trash(struct stage *s, int broker)
{
	Weir__TrashRequest m = WEIR__TRASH_REQUEST__INIT;
	struct arena mem;

	story_tell(s->cluster->world, "---- %c purges its trash ----", stage_letter(broker));
	arena_init(&mem, SIZE_MAX);
	m.has_purge = m.purge = true;
	expect(s, ask_trash(s, &mem, broker, &m)->n_entries > 0, "an entry to be purged");
	arena_fini(&mem);
}

static const struct trash_item *find_item(struct stage *s, struct arena *mem)
{
	struct trash_copy *copies = arena_must(mem, sizeof(*copies) * COPIES_MAX);
	Weir__TrashRequest m = WEIR__TRASH_REQUEST__INIT;
	struct trash_item *items;
	int32_t n = 0;

	for (int b = 0; b < s->cluster->n_brokers; b++) {
		const Weir__TrashEntries *list;

		if (!image_broker_active(s->cluster->decided, b + 1))
			continue;
		list = ask_trash(s, mem, b, &m);
		for (size_t i = 0; i < list->n_entries && n < COPIES_MAX; i++)
			copies[n++] = (struct trash_copy){ b + 1, list->entries[i] };
	}
	expect(s, trash_plan_items(mem, copies, n, &items) == 1, "one topic in the trash");
	return items;
}

/* NULL: no response, or an error. */
static const Weir__TrashEntries *try_staging(struct stage *s, struct arena *mem,
					     const struct trash_holder *h)
{
	Weir__TrashStage one = WEIR__TRASH_STAGE__INIT, *all[] = { &one };
	Weir__TrashRequest m = WEIR__TRASH_REQUEST__INIT;

	one.topic_id = uuid_bytes(&s->topic->id);
	one.directories = h->directories;
	one.n_directories = h->n_directories;
	m.stage = all;
	m.n_stage = 1;
	return try_trash(s, mem, h->broker - 1, &m);
}

static bool stage_holder(struct stage *s, struct arena *mem, const struct trash_holder *h)
{
	const Weir__TrashEntries *staged = try_staging(s, mem, h);

	expect(s, staged != NULL, "a response about the trash");
	return staged->n_entries == 1 && staged->entries[0]->end >= h->end_min;
}

void begin_undelete(struct stage *s, void (*before_staging)(struct stage *))
{
	struct trash_partition_plan plan;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	plan = trash_plan_partition(&mem, find_item(s, &mem), 0, s->cluster->decided);
	before_staging(s);
	for (int32_t i = 0; i < plan.n_holders; i++)
		(void)try_staging(s, &mem, &plan.holders[i]);
	arena_fini(&mem);
}

static void create_restored(struct stage *s, struct arena *mem, const struct trash_item *item,
			    struct image_ids *replica_ids, struct image_ids *holder_ids)
{
	Weir__BrokerIds replicas = WEIR__BROKER_IDS__INIT, holders = WEIR__BROKER_IDS__INIT;
	Weir__CreateTopic topic = WEIR__CREATE_TOPIC__INIT;
	Weir__RestoredTopic restored = WEIR__RESTORED_TOPIC__INIT;
	Weir__CreateTopics create = WEIR__CREATE_TOPICS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__TrashEntry *e = item->newest;
	const Weir__Response *response;

	replicas.id = replica_ids->v;
	replicas.n_id = (size_t)replica_ids->n;
	holders.id = holder_ids->v;
	holders.n_id = (size_t)holder_ids->n;
	restored.id = e->topic_id;
	restored.epoch = e->epoch + TRASH_EPOCH_GAP;
	restored.holders = (Weir__BrokerIds *[]){ &holders };
	topic.assignments = (Weir__BrokerIds *[]){ &replicas };
	topic.name = e->topic;
	topic.restored = &restored;
	topic.configs = arena_must(mem, sizeof(*topic.configs) * (e->n_configs + 1));
	for (size_t i = 0; i < e->n_configs; i++) {
		Weir__Config *c = topic.configs[topic.n_configs++] = arena_must(mem, sizeof(*c));

		weir__config__init(c);
		c->name = e->configs[i]->name;
		c->value = e->configs[i]->value;
	}
	create.topics = (Weir__CreateTopic *[]){ &topic };
	create.n_topics = topic.n_assignments = restored.n_holders = 1;
	request.body_case = WEIR__REQUEST__BODY_CREATE_TOPICS;
	request.create_topics = &create;
	response = try_request(s, mem, holder_ids->v[0] - 1, &request);
	expect(s, response && response->topics->topics[0]->code == KERR_NONE,
	       "the topic to be restored");
}

void undelete_topic(struct stage *s)
{
	struct image_ids holders = { .n = 0 };
	struct trash_partition_plan plan;
	const struct trash_item *item;
	struct arena mem;

	story_tell(s->cluster->world, "---- the topic is undeleted ----");
	arena_init(&mem, SIZE_MAX);
	item = find_item(s, &mem);
	plan = trash_plan_partition(&mem, item, 0, s->cluster->decided);
	for (int32_t i = 0; i < plan.n_holders; i++)
		if (stage_holder(s, &mem, &plan.holders[i]))
			holders.v[holders.n++] = plan.holders[i].broker;
	expect(s, holders.n > 0 && !plan.may_lack_records, "a complete replica in the trash");
	s->topic->may_return = true;
	create_restored(s, &mem, item, &plan.replicas, &holders);
	arena_fini(&mem);
}
