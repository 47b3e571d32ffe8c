/* Mirrors as the controller decides them: validation, fencing, epochs, configs and limits. */
#include <stdio.h>

#include "common/meta/restoring.h"
#include "controller/server/recover.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#define CREATE WEIR__ALTER_MIRROR__ACTION__CREATE
#define UPDATE WEIR__ALTER_MIRROR__ACTION__UPDATE

static void start_with_copy(struct ctlworld *w)
{
	kit_start(w);
	EXPECT_OK(kit_create_mirror(w, "m"));
	EXPECT_OK(kit_create_copy(w, "m", "t"));
}

static const Weir__MirrorRecord *get_mirror(struct ctlworld *w)
{
	return mirror_find(w->ctl.image, STR("m"));
}

static const struct image_partition *get_partition(struct ctlworld *w, int32_t number)
{
	return ctlworld_partition(w, STR("t"), number);
}

static void expect_invalid(struct ctlworld *w, Weir__MirrorRecord m, const char *words)
{
	EXPECT_EQ(kit_alter_mirror(w, CREATE, m), KERR_INVALID_REQUEST);
	if (w->status.message == NULL || strstr(w->status.message, words) == NULL ||
	    strstr(w->status.message, "secret") != NULL)
		FAIL("expected '%s' and no secret in: %s", words, w->status.message);
}

TEST(an_invalid_mirror_is_refused_with_the_cause)
{
	static const char *const addresses[] = { "", "a", ":1", "a:0", "a:65536", "u:secret@a:1" };
	static char big[MIRROR_OPTIONS_MAX + 2];
	Weir__MirrorRecord m;
	struct ctlworld w;

	kit_start(&w);
	memset(big, 'x', sizeof(big) - 1);
	expect_invalid(&w, kit_mirror("a b"), "name");
	expect_invalid(&w, kit_mirror("-a"), "name");
	expect_invalid(&w, kit_mirror(big), "name");
	for (size_t i = 0; i < ARRAY_LEN(addresses); i++) {
		m = kit_mirror("m");
		m.bootstrap = (char *[]){ KIT_TEXT(addresses[i]) };
		expect_invalid(&w, m, "HOST:PORT");
	}
	m = kit_mirror("m");
	m.source_cluster_id = KIT_TEXT("cluster");
	expect_invalid(&w, m, "this cluster's id");
	m = kit_mirror("m");
	m.groups = big;
	expect_invalid(&w, m, "pattern");
	m = kit_mirror("m");
	m.source_options.len--;
	expect_invalid(&w, m, "malformed");
	m.source_options = (ProtobufCBinaryData){ sizeof(big) - 1, (uint8_t *)big };
	expect_invalid(&w, m, "CA certificates");
	EXPECT(!mirrors_are_in_use(w.ctl.image));
	kit_end(&w);
}

TEST(mirrors_have_unique_names_and_a_limit)
{
	struct ctlworld w;
	char name[16];

	kit_start(&w);
	for (int i = 0; i <= MIRRORS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "m%d", i);
		EXPECT_EQ(kit_create_mirror(&w, name),
			  i < MIRRORS_MAX ? KERR_NONE : KERR_POLICY_VIOLATION);
	}
	EXPECT_EQ(kit_create_mirror(&w, "m7"), KERR_DUPLICATE_RESOURCE);
	EXPECT_EQ(kit_alter_mirror(&w, UPDATE, kit_mirror("x")), KERR_RESOURCE_NOT_FOUND);
	kit_end(&w);
}

TEST(an_update_keeps_the_credentials_but_not_for_a_new_address)
{
	Weir__MirrorRecord m = WEIR__MIRROR_RECORD__INIT;
	struct ctlworld w;

	start_with_copy(&w);
	m.name = KIT_TEXT("m");
	m.topics = KIT_TEXT("");
	m.has_bytes_per_second = true;
	m.bytes_per_second = 7;
	EXPECT_OK(kit_alter_mirror(&w, UPDATE, m));
	EXPECT(get_mirror(&w)->topics == NULL && get_mirror(&w)->bytes_per_second == 7);
	EXPECT_EQ(get_mirror(&w)->source_options.len, kit_mirror("m").source_options.len);
	m.bootstrap = (char *[]){ KIT_TEXT("[::1]:9092") };
	m.n_bootstrap = 1;
	EXPECT_EQ(kit_alter_mirror(&w, UPDATE, m), KERR_INVALID_REQUEST);
	m.has_source_options = true;
	EXPECT_OK(kit_alter_mirror(&w, UPDATE, m));
	EXPECT(!get_mirror(&w)->has_source_options);
	m.source_cluster_id = KIT_TEXT("third");
	EXPECT_EQ(kit_alter_mirror(&w, UPDATE, m), KERR_INCONSISTENT_CLUSTER_ID);
	kit_end(&w);
}

TEST(old_nodes_and_mirrors_exclude_each_other)
{
	Weir__MirrorRecord record = kit_mirror("m");
	Weir__AlterMirror m = WEIR__ALTER_MIRROR__INIT;
	struct ctl_cmd with_old_voter = { CTL_ALTER_MIRROR, .old_voter = "old",
					  .alter_mirror = &m };
	struct ctlworld w;

	kit_start(&w);
	m.action = CREATE;
	m.mirror = &record;
	EXPECT_EQ(kit_decide(&w, with_old_voter), KERR_UNSUPPORTED_VERSION);
	EXPECT_OK(kit_create_topic(&w, "own"));
	w.registers_old = true;
	ctlworld_register(&w, 4, NULL, true, false);
	EXPECT_EQ(kit_create_mirror(&w, "m"), KERR_UNSUPPORTED_VERSION);
	EXPECT(strstr(w.status.message, "broker 4") != NULL);
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(SEAL), "own", NULL),
		  KERR_UNSUPPORTED_VERSION);
	w.registers_old = false; /* the same process, which an old controller had registered */
	ctlworld_register(&w, 4, NULL, false, false);
	EXPECT_OK(kit_create_mirror(&w, "m"));
	record = kit_mirror("n");
	EXPECT_OK(kit_decide(&w, with_old_voter));
	EXPECT_OK(kit_alter_mirror(&w, WEIR__ALTER_MIRROR__ACTION__DELETE, record));
	EXPECT_OK(kit_create_copy(&w, "m", "t"));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(FAIL_OVER), NULL, NULL));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(FAILED_OVER)));
	EXPECT_OK(kit_alter_mirror(&w, WEIR__ALTER_MIRROR__ACTION__DELETE, kit_mirror("m")));
	w.registers_old = true;
	ctlworld_register(&w, 4, NULL, true, false);
	EXPECT_EQ(w.status.code, KERR_INVALID_REGISTRATION);
	EXPECT_OK(kit_delete_topic(&w, "t"));
	ctlworld_register(&w, 4, NULL, true, false);
	EXPECT_OK(w.status.code);
	kit_end(&w);
}

TEST(a_copy_never_replaces_a_topic)
{
	struct ctlworld w;
	int64_t n_log;

	start_with_copy(&w);
	EXPECT_OK(kit_create_mirror(&w, "n"));
	EXPECT_OK(kit_create_topic(&w, "own"));
	n_log = w.n_log;
	EXPECT_OK(kit_create_copy(&w, "m", "t"));
	EXPECT_EQ(kit_create_copy(&w, "n", "t"), KERR_TOPIC_ALREADY_EXISTS);
	EXPECT_EQ(kit_create_copy(&w, "m", "own"), KERR_TOPIC_ALREADY_EXISTS);
	EXPECT_EQ(kit_create_topic(&w, "t"), KERR_TOPIC_ALREADY_EXISTS);
	EXPECT_EQ(kit_create_copy(&w, "m", "__consumer_offsets"), KERR_INVALID_TOPIC_EXCEPTION);
	EXPECT_EQ(kit_create_copy(&w, "m", "../x"), KERR_INVALID_TOPIC_EXCEPTION);
	EXPECT_EQ(kit_set_state(&w, "n", "t", MIRROR_STATE(DETACHED)), KERR_UNKNOWN_TOPIC_ID);
	EXPECT_EQ(w.n_log, n_log);
	kit_end(&w);
}

TEST(a_stale_manager_or_leader_changes_nothing)
{
	struct kit_change c;
	struct ctlworld w;
	int32_t manager;

	start_with_copy(&w);
	manager = mirror_find_manager(w.ctl.image, STR("m"));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), "t", NULL));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(STOPPING)));
	kit_prepare(&w, &c, KIT_KIND(SET_STATE), "t");
	c.m.has_state = true;
	c.m.state = MIRROR_STATE(PROMOTED);
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(DRAINING)));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(STOPPING)));
	EXPECT_EQ(kit_topic(&w, "t")->mirror->deadline_ms, KIT_WALL_MS + 1000);
	EXPECT_EQ(kit_sync(&w, "m", &c), KERR_INVALID_UPDATE_VERSION);
	c.m.generation = kit_topic(&w, "t")->mirror->generation;
	c.m.n_partitions = 1;
	EXPECT_EQ(kit_sync(&w, "m", &c), KERR_INVALID_REQUEST);
	c.m.n_partitions = 2;
	ctlworld_broker(&w, CTL_FENCE, manager, "test");
	EXPECT_EQ(kit_sync_from(&w, manager, "m", &c), KERR_NOT_COORDINATOR);
	ctlworld_broker(&w, CTL_FENCE, get_partition(&w, 1)->leader, "test");
	EXPECT_EQ(kit_sync(&w, "m", &c), KERR_FENCED_LEADER_EPOCH);
	EXPECT(mirror_topic_is_read_only(kit_topic(&w, "t")));
	kit_end(&w);
}

TEST(epochs_and_producer_ids_stay_above_the_source)
{
	struct kit_change c;
	struct ctlworld w;
	int32_t leader;

	start_with_copy(&w);
	kit_prepare(&w, &c, KIT_KIND(GROW), "t");
	c.create.partitions = 3;
	EXPECT_OK(kit_sync(&w, "m", &c));
	EXPECT(get_partition(&w, 2)->mirroring.is_copy);
	EXPECT_EQ(get_partition(&w, 2)->leader_epoch, MIRROR_EPOCH_HEADROOM);
	leader = get_partition(&w, 0)->leader;
	kit_prepare(&w, &c, KIT_KIND(RAISE_EPOCHS), "t");
	c.m.n_partitions = 1;
	c.ends[0].source_epoch = INT32_MAX;
	EXPECT_EQ(kit_sync_from(&w, leader, "m", &c), KERR_INVALID_REQUEST);
	c.ends[0].source_epoch = 700;
	EXPECT_EQ(kit_sync_from(&w, leader % 3 + 1, "m", &c), KERR_FENCED_LEADER_EPOCH);
	EXPECT_OK(kit_sync_from(&w, leader, "m", &c));
	EXPECT_EQ(get_partition(&w, 0)->leader_epoch, 700 + MIRROR_EPOCH_HEADROOM);
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), "t", NULL));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(STOPPING)));
	kit_prepare(&w, &c, KIT_KIND(SET_STATE), "t");
	c.m.has_state = true;
	c.m.state = MIRROR_STATE(PROMOTED);
	c.ends[0].highest_producer_id = 12000;
	c.ends[1].highest_producer_id = producer_id_as_restored(5);
	c.ends[1].source_epoch = 3000;
	EXPECT_OK(kit_sync(&w, "m", &c));
	EXPECT_EQ(w.ctl.image->next_producer_id, 13000);
	EXPECT_EQ(get_partition(&w, 0)->leader_epoch, 800 + MIRROR_EPOCH_JUMP);
	EXPECT_EQ(get_partition(&w, 1)->leader_epoch, 3000 + MIRROR_EPOCH_JUMP);
	EXPECT_EQ(get_partition(&w, 0)->leader, leader);
	kit_end(&w);
}

TEST(a_failover_needs_no_leader_and_ends_the_mirror)
{
	struct ctlworld w;
	int32_t epoch;

	start_with_copy(&w);
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PAUSE), NULL, NULL));
	for (int32_t id = 1; id <= 3; id++)
		ctlworld_broker(&w, CTL_FENCE, id, "test");
	epoch = get_partition(&w, 0)->leader_epoch;
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(FAIL_OVER), NULL, NULL));
	EXPECT_EQ(get_partition(&w, 0)->leader, -1);
	EXPECT_EQ(get_partition(&w, 0)->leader_epoch, epoch + MIRROR_EPOCH_JUMP);
	EXPECT(get_mirror(&w)->is_ended && !get_mirror(&w)->is_paused);
	for (int32_t id = 1; id <= 3; id++)
		ctlworld_broker(&w, CTL_UNFENCE, id, "test");
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(FAILED_OVER)));
	EXPECT_EQ(kit_create_copy(&w, "m", "u"), KERR_INVALID_REQUEST);
	kit_end(&w);
}

TEST(a_promotion_of_the_whole_mirror_is_all_or_nothing_and_can_be_given_up)
{
	struct ctlworld w;

	start_with_copy(&w);
	EXPECT_OK(kit_create_copy(&w, "m", "u"));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PAUSE), "u", NULL));
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), NULL, NULL), KERR_INVALID_REQUEST);
	EXPECT_EQ(kit_topic(&w, "t")->mirror->state, MIRROR_STATE(ACTIVE));
	EXPECT_OK(kit_set_state(&w, "m", "u", MIRROR_STATE(DETACHED)));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), NULL, NULL));
	EXPECT(get_mirror(&w)->is_ended);
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(ACTIVE)));
	EXPECT_OK(kit_create_copy(&w, "m", "v"));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), NULL, NULL));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), NULL, NULL));
	EXPECT(!get_mirror(&w)->is_ended);
	EXPECT_EQ(kit_topic(&w, "v")->mirror->state, MIRROR_STATE(ACTIVE));
	EXPECT_EQ(kit_topic(&w, "u")->mirror->state, MIRROR_STATE(DETACHED));
	kit_end(&w);
}

TEST(a_truncation_order_stays_for_a_replica_that_is_away)
{
	Weir__MirrorPartitionOrder o = WEIR__MIRROR_PARTITION_ORDER__INIT;
	struct ctlworld w;
	int32_t epoch;

	start_with_copy(&w);
	ctlworld_broker(&w, CTL_FENCE, 3, "test");
	o.has_truncate_offset = true;
	o.truncate_offset = 20;
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), "t", &o));
	o.truncate_offset = 21;
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), "t", &o), KERR_NOT_ENOUGH_REPLICAS);
	o.truncate_offset = 10;
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), "t", &o));
	epoch = get_partition(&w, 0)->leader_epoch;
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(REJOIN), "t", &o));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(FAIL_OVER), "t", NULL));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(FAILED_OVER)));
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), "t", &o), KERR_INVALID_REQUEST);
	EXPECT_EQ(get_partition(&w, 0)->mirroring.order_epoch, epoch);
	EXPECT_EQ(get_partition(&w, 0)->mirroring.truncate_offset, 10);
	EXPECT(!get_partition(&w, 1)->mirroring.has_truncation);
	kit_end(&w);
}

static int32_t set_config(struct ctlworld *w, const char *name, const char *value)
{
	Weir__AlterConfigsResource r = WEIR__ALTER_CONFIGS_RESOURCE__INIT, *resources = &r;
	Weir__AlterConfig c = WEIR__ALTER_CONFIG__INIT, *configs = &c;
	Weir__AlterConfigs m = WEIR__ALTER_CONFIGS__INIT;

	c.name = KIT_TEXT(name);
	c.value = KIT_TEXT(value);
	r.type = IMAGE_TOPIC;
	r.name = KIT_TEXT("t");
	r.configs = &configs;
	m.resources = &resources;
	m.n_resources = r.n_configs = 1;
	return kit_decide(w, (struct ctl_cmd){ CTL_ALTER_CONFIGS, .alter_configs = &m });
}

static int32_t copy_config(struct ctlworld *w, const char *name, const char *value)
{
	Weir__Config config = WEIR__CONFIG__INIT, *list = &config;
	struct kit_change c;

	config.name = KIT_TEXT(name);
	config.value = KIT_TEXT(value);
	kit_prepare(w, &c, KIT_KIND(CONFIGURE), "t");
	c.create.configs = &list;
	c.create.n_configs = 1;
	return kit_sync(w, "m", &c);
}

TEST(copied_configs_and_partitions_belong_to_the_source_and_the_rest_to_clients)
{
	Weir__CreatePartitionsTopic t = WEIR__CREATE_PARTITIONS_TOPIC__INIT, *list = &t;
	Weir__CreatePartitions m = WEIR__CREATE_PARTITIONS__INIT;
	struct ctl_cmd grow = { CTL_CREATE_PARTITIONS, .create_partitions = &m };
	struct ctlworld w;

	t.name = KIT_TEXT("t");
	t.count = 5;
	m.topics = &list;
	m.n_topics = 1;
	start_with_copy(&w);
	EXPECT_OK(copy_config(&w, "retention.ms", "5"));
	EXPECT_EQ(copy_config(&w, "retention.ms", "soon"), KERR_INVALID_CONFIG);
	EXPECT_EQ(set_config(&w, "retention.ms", "6"), KERR_POLICY_VIOLATION);
	EXPECT_OK(set_config(&w, "retention.ms", "5"));
	EXPECT_OK(set_config(&w, "min.insync.replicas", "3"));
	EXPECT_OK(copy_config(&w, "min.insync.replicas", "1"));
	EXPECT_EQ(kit_topic(&w, "t")->n_configs, 1);
	EXPECT_STR(image_topic_config(kit_topic(&w, "t"), STR("min.insync.replicas")), "3");
	EXPECT_EQ(kit_decide(&w, grow), KERR_POLICY_VIOLATION);
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(FAIL_OVER), "t", NULL));
	EXPECT_OK(kit_set_state(&w, "m", "t", MIRROR_STATE(FAILED_OVER)));
	EXPECT_EQ(copy_config(&w, "retention.ms", "5"), KERR_INVALID_REQUEST);
	EXPECT_OK(set_config(&w, "retention.ms", "6"));
	EXPECT_OK(kit_decide(&w, grow));
	EXPECT(!get_partition(&w, 4)->mirroring.was_copy);
	kit_end(&w);
}

TEST(the_manager_deletes_a_copy_only_if_the_mirror_follows_deletions)
{
	Weir__MirrorRecord m = kit_mirror("m");
	struct kit_change c;
	struct ctlworld w;

	start_with_copy(&w);
	kit_prepare(&w, &c, KIT_KIND(DELETE), "t");
	EXPECT_EQ(kit_sync(&w, "m", &c), KERR_POLICY_VIOLATION);
	m.has_follows_deletions = m.follows_deletions = true;
	EXPECT_OK(kit_alter_mirror(&w, UPDATE, m));
	EXPECT_OK(kit_sync(&w, "m", &c));
	EXPECT(kit_topic(&w, "t") == NULL);
	EXPECT_OK(kit_create_copy(&w, "m", "t"));
	kit_end(&w);
}

TEST(a_mirror_remembers_deleted_topics_in_any_order)
{
	static const char *const names[] = { "t", "z", "a", "u" };
	struct ctlworld w;

	start_with_copy(&w);
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		EXPECT_OK(kit_create_copy(&w, "m", names[i]));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PAUSE), NULL, NULL));
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		EXPECT_OK(kit_delete_topic(&w, names[i]));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), NULL, NULL));
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		EXPECT_EQ(kit_create_copy(&w, "m", names[i]), KERR_POLICY_VIOLATION);
	EXPECT_OK(kit_create_copy(&w, "m", "b"));
	kit_end(&w);
}

/* Without ctlworld's checks, whose cost grows with the square of the records. */
static int32_t decide_unchecked(struct ctlworld *w, struct ctl_cmd cmd)
{
	struct ctl_result r;
	int32_t n_done = 0;

	arena_reset(&w->arena);
	cmd.seed = w->seed++;
	ctl_result_init(&r, &w->arena);
	ctl_decide(&w->ctl, &cmd, &r);
	for (int32_t i = 0; i < r.n_records; i++)
		EXPECT_OK(ctl_replay(&w->ctl, r.records[i]));
	for (size_t i = 0; EXPECT_OK(r.status.code) && i < r.reply.mirror->n_topics; i++)
		if (r.reply.mirror->topics[i]->code == KERR_NONE)
			n_done++;
		else
			EXPECT_EQ(r.reply.mirror->topics[i]->code, KERR_THROTTLING_QUOTA_EXCEEDED);
	ctl_result_fini(&r);
	return n_done;
}

TEST(thousands_of_topics_are_created_in_batches_and_fail_over_at_once)
{
	enum { TOPICS = 3000 };
	static struct kit_change changes[TOPICS];
	static Weir__MirrorTopicChange *list[TOPICS];
	static char names[TOPICS][16];
	Weir__AlterMirrorTopics all = WEIR__ALTER_MIRROR_TOPICS__INIT;
	Weir__SyncMirror m = WEIR__SYNC_MIRROR__INIT;
	struct ctl_cmd sync = { CTL_SYNC_MIRROR, .sync_mirror = &m };
	struct ctlworld w;

	kit_start(&w);
	EXPECT_OK(kit_create_mirror(&w, "m"));
	for (int i = 0; i < TOPICS; i++) {
		(void)snprintf(names[i], sizeof(names[i]), "t%d", i);
		kit_prepare(&w, &changes[i], KIT_KIND(CREATE), names[i]);
		list[i] = &changes[i].m;
	}
	m.broker = mirror_find_manager(w.ctl.image, STR("m"));
	m.broker_epoch = ctlworld_epoch(&w, m.broker);
	m.mirror = all.mirror = KIT_TEXT("m");
	m.changes = list;
	m.n_changes = TOPICS;
	EXPECT_EQ(decide_unchecked(&w, sync), REQUEST_PARTITIONS_MAX / 4);
	EXPECT_EQ(decide_unchecked(&w, sync), TOPICS);
	all.action = KIT_ACTION(FAIL_OVER);
	EXPECT_EQ(decide_unchecked(&w, (struct ctl_cmd){ CTL_ALTER_MIRROR_TOPICS,
							 .alter_mirror_topics = &all }),
		  TOPICS);
	image_check(w.ctl.image);
	ctlworld_fini(&w);
}

static void apply_hidden(void *image, const Weir__MetadataRecord *m)
{
	record_hide_secrets(m);
	EXPECT_OK(image_apply(image, m));
}

/* Recovers from what a tool may see, into a directory that has `known`. */
static void recover_from_view(struct ctlworld *w, struct image *known)
{
	struct recover r = { .image = known, .home.cluster_id = "cluster" };
	struct image *view = image_new();

	image_dump(w->ctl.image, apply_hidden, view);
	EXPECT(mirror_lacks_options(mirror_find(view, STR("m"))));
	EXPECT(!mirror_lacks_options(get_mirror(w)));
	recover_replace(&r, view, "cluster");
	image_put(w->ctl.image);
	w->ctl.image = r.image;
}

TEST(a_repeated_promotion_resumes_no_mirror_without_credentials)
{
	struct ctlworld w;

	start_with_copy(&w);
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), NULL, NULL));
	recover_from_view(&w, NULL);
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(PROMOTE), NULL, NULL), KERR_INVALID_REQUEST);
	EXPECT(get_mirror(&w)->is_paused);
	ctlworld_fini(&w);
}

TEST(a_recovery_keeps_the_credentials_or_pauses_the_mirror)
{
	struct ctlworld w;

	start_with_copy(&w);
	recover_from_view(&w, image_clone(w.ctl.image));
	EXPECT(ctlworld_replays(&w));
	recover_from_view(&w, NULL);
	EXPECT(get_mirror(&w)->is_paused);
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), NULL, NULL), KERR_INVALID_REQUEST);
	EXPECT_OK(kit_alter_mirror(&w, UPDATE, kit_mirror("m")));
	EXPECT_OK(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), NULL, NULL));
	ctlworld_fini(&w);
}
