/* Requests that ask for too much are refused in words, whatever a client sends. */
#include "common/wire/kerr.h"
#include "tests/lib/test.h"
#include "tests/story/ctlworld.h"

#include <stdio.h>

static int32_t create(struct ctlworld *w, int32_t n_topics, int32_t partitions, const char *value)
{
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;
	struct ctl_cmd cmd = { .kind = CTL_CREATE_TOPICS, .create_topics = &m };
	Weir__CreateTopic *t = mem_alloc((size_t)n_topics * sizeof(*t));
	Weir__CreateTopic **v = mem_alloc((size_t)n_topics * sizeof(void *));
	Weir__Config c = WEIR__CONFIG__INIT, *configs[] = { &c };
	char(*names)[24] = mem_alloc((size_t)n_topics * sizeof(*names));
	const Weir__Response *r;
	int32_t code;

	c.name = (char[]){ "leader.replication.throttled.replicas" };
	c.value = (char *)(uintptr_t)value;
	for (int32_t i = 0; i < n_topics; i++) {
		(void)snprintf(names[i], sizeof(names[i]), "topic-%d", i);
		t[i] = (Weir__CreateTopic)WEIR__CREATE_TOPIC__INIT;
		t[i].name = names[i];
		t[i].partitions = partitions;
		t[i].configs = configs;
		t[i].n_configs = value != NULL;
		v[i] = &t[i];
	}
	m.topics = v;
	m.n_topics = (size_t)n_topics;
	r = ctlworld_do(w, &cmd);
	code = r != NULL ? r->topics->topics[n_topics - 1]->code : -1;
	mem_free(t);
	mem_free(v);
	mem_free(names);
	return code;
}

static void one_broker(struct ctlworld *w)
{
	ctlworld_init(w);
	ctlworld_register(w, 1, NULL, true, false);
	ctlworld_broker(w, CTL_UNFENCE, 1, "caught up");
}

TEST(partitions_of_one_request_are_bounded_together)
{
	struct ctlworld w;

	one_broker(&w);
	EXPECT_EQ(create(&w, 1, 10001, NULL), KERR_POLICY_VIOLATION);
	EXPECT_EQ(create(&w, 3, 4000, NULL), KERR_POLICY_VIOLATION);
	EXPECT_EQ(w.ctl.image->n_topics, 2);
	EXPECT_EQ(create(&w, 10001, 1, NULL), -1);
	EXPECT_EQ(w.ctl.image->n_topics, 2);
	ctlworld_fini(&w);
}

/* It must fit a frame between controllers, or it could never be committed. */
TEST(what_one_request_writes_is_bounded)
{
	struct ctlworld w;
	char *big = mem_alloc(32768);

	for (int i = 0; i < 32767; i++)
		big[i] = "0:1,"[i % 4];
	one_broker(&w);
	EXPECT_EQ(create(&w, 300, 1, big), -1);
	EXPECT_EQ(w.ctl.image->n_topics, 0);
	EXPECT_EQ(create(&w, 200, 1, big), KERR_NONE);
	EXPECT_EQ(w.ctl.image->n_topics, 200);
	ctlworld_fini(&w);
	mem_free(big);
}

/* Topics and configs name their requester in the log; partitions do not. */
TEST(a_batch_fits_a_frame_with_the_name_of_its_requester)
{
	struct ctlworld w;

	one_broker(&w);
	w.requester_bytes = 1 << 20;
	EXPECT_EQ(create(&w, 16, 1, NULL), -1);
	EXPECT_EQ(w.status.code, KERR_POLICY_VIOLATION);
	EXPECT_EQ(create(&w, 4, 100, NULL), KERR_NONE);
	ctlworld_fini(&w);
}

/* An empty name is the cluster; a NULL value removes the config. */
static int32_t set_min_isr(struct ctlworld *w, const char *topic, const char *value)
{
	Weir__AlterConfigsResource resource = WEIR__ALTER_CONFIGS_RESOURCE__INIT, *all = &resource;
	Weir__AlterConfig config = WEIR__ALTER_CONFIG__INIT, *configs = &config;
	Weir__AlterConfigs m = WEIR__ALTER_CONFIGS__INIT;
	const Weir__Response *r;

	config.name = (char[]){ "min.insync.replicas" };
	config.value = (char *)(uintptr_t)value;
	config.op = value ? WEIR__CONFIG_OP__CONFIG_SET : WEIR__CONFIG_OP__CONFIG_DELETE;
	resource.type = topic[0] ? IMAGE_TOPIC : IMAGE_BROKER;
	resource.name = (char *)(uintptr_t)topic;
	resource.configs = &configs;
	resource.n_configs = 1;
	m.resources = &all;
	m.n_resources = 1;
	r = ctlworld_do(w, &(struct ctl_cmd){ .kind = CTL_ALTER_CONFIGS, .alter_configs = &m });
	return r ? r->configs->resources[0]->code : w->status.code;
}

/* The requester's long name makes 15 topics reach the limit. */
TEST(a_change_that_cannot_be_split_names_a_way_out)
{
	struct ctlworld w;

	one_broker(&w);
	for (int32_t id = 2; id <= 3; id++) {
		ctlworld_register(&w, id, NULL, true, false);
		ctlworld_broker(&w, CTL_UNFENCE, id, "caught up");
	}
	w.options.default_replication_factor = w.options.default_min_insync = -1;
	EXPECT_EQ(create(&w, 15, 1, NULL), KERR_NONE);
	w.requester_bytes = 1 << 20;
	for (int is_removal = 0; is_removal <= 1; is_removal++) {
		EXPECT_EQ(set_min_isr(&w, "", is_removal ? NULL : "3"), KERR_POLICY_VIOLATION);
		EXPECT(w.status.message && strstr(w.status.message, "set it on topics first"));
		EXPECT_EQ(set_min_isr(&w, "topic-0", "2"), KERR_NONE);
		EXPECT_EQ(set_min_isr(&w, "", is_removal ? NULL : "3"), KERR_NONE);
		EXPECT_EQ(set_min_isr(&w, "topic-0", NULL), KERR_NONE);
	}
	ctlworld_fini(&w);
}

TEST(texts_are_bounded)
{
	struct ctlworld w;
	char *big = mem_alloc(1 << 20);

	for (int i = 0; i < 1 << 20; i++)
		big[i] = "0:1,"[i % 4];
	big[(1 << 20) - 1] = 0;
	one_broker(&w);
	EXPECT_EQ(create(&w, 1, 1, big), KERR_INVALID_CONFIG);
	big[32767] = 0;
	EXPECT_EQ(create(&w, 1, 1, big), KERR_NONE);
	ctlworld_register(&w, 2, big, true, false);
	EXPECT(image_broker(w.ctl.image, 2) == NULL);
	ctlworld_fini(&w);
	mem_free(big);
}

TEST(a_throttle_is_written_once_for_each_topic_in_any_order_of_partitions)
{
	enum { TOPICS = 2, BROKERS = 2, MOVES = 40 };
	Weir__ReassignPartitions m = WEIR__REASSIGN_PARTITIONS__INIT;
	Weir__ReassignPartition moves[MOVES], *list[MOVES];
	Weir__BrokerIds target = WEIR__BROKER_IDS__INIT;
	char names[TOPICS][8] = { "topic-0", "topic-1" };
	struct ctlworld w;
	int64_t before;

	one_broker(&w);
	EXPECT_EQ(create(&w, TOPICS, MOVES / TOPICS, NULL), KERR_NONE);
	ctlworld_register(&w, 2, NULL, true, false);
	target.id = (int32_t[]){ 2 };
	target.n_id = 1;
	for (int32_t i = 0; i < MOVES; i++) {
		weir__reassign_partition__init(list[i] = &moves[i]);
		moves[i].topic = names[i % TOPICS];
		moves[i].partition = i / TOPICS;
		moves[i].replicas = &target;
	}
	m.partitions = list;
	m.n_partitions = MOVES;
	m.has_throttle = true;
	m.throttle = 1000;
	before = w.n_log;
	EXPECT(ctlworld_do(&w, &(struct ctl_cmd){ .kind = CTL_REASSIGN, .reassign = &m }));
	EXPECT_EQ(w.n_log - before, MOVES + 2 * (TOPICS + BROKERS));
	ctlworld_fini(&w);
}

TEST(a_topic_that_is_refused_after_its_placement_counts_towards_the_limit)
{
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;
	Weir__RestoredTopic invalid = WEIR__RESTORED_TOPIC__INIT;
	Weir__CreateTopic topics[2], *list[2];
	char names[2][2] = { "a", "b" };
	const Weir__Response *r;
	struct ctlworld w;

	for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
		weir__create_topic__init(list[i] = &topics[i]);
		topics[i].name = names[i];
		topics[i].partitions = 6000;
		topics[i].restored = &invalid;
	}
	m.topics = list;
	m.n_topics = ARRAY_LEN(list);
	one_broker(&w);
	r = ctlworld_do(&w, &(struct ctl_cmd){ .kind = CTL_CREATE_TOPICS, .create_topics = &m });
	EXPECT_EQ(r->topics->topics[0]->code, KERR_INVALID_REQUEST);
	EXPECT_EQ(r->topics->topics[1]->code, KERR_POLICY_VIOLATION);
	ctlworld_fini(&w);
}
