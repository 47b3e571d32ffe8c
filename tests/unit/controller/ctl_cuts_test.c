/* The cuts that the controller records, and the committed offsets that follow from them. */
#include "broker/core/group/offset_cuts.h"
#include "common/meta/restoring.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#define EPOCH 1000 /* of the first restore from the trash */
#define LATER_MS (KIT_WALL_MS + LATE_COMMIT_MS)

static int32_t create_restored(struct ctlworld *w, Weir__CreateTopic t, int32_t partitions,
			       int64_t end)
{
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;

	t.name = KIT_TEXT("t");
	t.partitions = partitions;
	t.restored_ends = &end;
	m.topics = (Weir__CreateTopic *[]){ &t };
	m.n_topics = t.n_restored_ends = 1;
	return kit_decide(w, (struct ctl_cmd){ .kind = CTL_CREATE_TOPICS, .create_topics = &m });
}

static void undelete_topic(struct ctlworld *w, int64_t end)
{
	Weir__RestoredTopic restored = WEIR__RESTORED_TOPIC__INIT;
	Weir__BrokerIds holders = WEIR__BROKER_IDS__INIT;
	Weir__CreateTopic t = WEIR__CREATE_TOPIC__INIT;
	struct uuid id = kit_topic(w, "t")->id;

	restored.id = uuid_bytes(&id);
	restored.epoch = EPOCH;
	restored.holders = (Weir__BrokerIds *[]){ &holders };
	restored.n_holders = 1;
	t.restored = &restored;
	EXPECT_EQ(kit_delete_topic(w, "t"), KERR_NONE);
	EXPECT_EQ(create_restored(w, t, 1, end), KERR_NONE);
}

static int64_t find_position(struct ctlworld *w, const struct offsets *o)
{
	struct offset_entry lowered;

	return offsets_find_position(o, kit_topic(w, "t"), 0, &lowered)->offset;
}

/* Returns where the group continues afterwards. */
static int64_t commit_offset(struct ctlworld *w, struct offsets *o, int64_t offset, int32_t epoch,
			     int64_t wall_ms)
{
	const struct image_topic *t = kit_topic(w, "t");
	struct offset_entry e = { .offset = offset, .leader_epoch = epoch, .topic_id = t->id };

	offsets_stamp_commit(o, t, 0, wall_ms, &e);
	offsets_put(o, t->name, 0, &e);
	return find_position(w, o);
}

TEST(a_cut_outlasts_the_next_deletion)
{
	struct ctlworld w;
	struct offsets o;

	kit_start(&w);
	offsets_init(&o, 1);
	EXPECT_EQ(kit_create_topic(&w, "t"), KERR_NONE);
	EXPECT_EQ(commit_offset(&w, &o, 300, 0, 0), 300);
	undelete_topic(&w, 100);
	undelete_topic(&w, 500);
	EXPECT_EQ(find_position(&w, &o), 100);
	EXPECT_EQ(commit_offset(&w, &o, 600, -1, 0), 600);
	undelete_topic(&w, 550);
	EXPECT_EQ(find_position(&w, &o), 550);
	offsets_fini(&o);
	kit_end(&w);
}

TEST(a_late_commit_is_lowered_but_a_constant_epoch_holds_no_group_back)
{
	struct ctlworld w;
	struct offsets o;

	kit_start(&w);
	offsets_init(&o, 1);
	EXPECT_EQ(kit_create_topic(&w, "t"), KERR_NONE);
	undelete_topic(&w, 100);
	EXPECT_EQ(commit_offset(&w, &o, 90, 0, KIT_WALL_MS), 90);
	EXPECT_EQ(commit_offset(&w, &o, 200, 0, KIT_WALL_MS), 100);
	EXPECT_EQ(commit_offset(&w, &o, 200, EPOCH, KIT_WALL_MS), 200);
	EXPECT_EQ(commit_offset(&w, &o, 300, 0, KIT_WALL_MS), 100);
	EXPECT_EQ(commit_offset(&w, &o, 300, 0, LATER_MS), 100);
	EXPECT_EQ(commit_offset(&w, &o, 301, 0, LATER_MS), 301);
	offsets_fini(&o);
	kit_end(&w);
}

TEST(the_epochs_of_a_mirrors_source_do_not_date_a_commit)
{
	Weir__MirrorPartitionOrder order = WEIR__MIRROR_PARTITION_ORDER__INIT;
	struct ctlworld w;
	struct offsets o;

	kit_start(&w);
	offsets_init(&o, 1);
	EXPECT_EQ(kit_create_mirror(&w, "m"), KERR_NONE);
	EXPECT_EQ(kit_create_copy(&w, "m", "t"), KERR_NONE);
	EXPECT_EQ(commit_offset(&w, &o, 150, 0, KIT_WALL_MS), 150);
	order.has_truncate_offset = true;
	order.truncate_offset = 100;
	EXPECT_EQ(kit_alter_topic(&w, "m", KIT_ACTION(RESUME), "t", &order), KERR_NONE);
	EXPECT_EQ(commit_offset(&w, &o, 150, 0, KIT_WALL_MS), 100);
	EXPECT_EQ(commit_offset(&w, &o, 120, 0, KIT_WALL_MS), 120);
	offsets_fini(&o);
	kit_end(&w);
}

TEST(a_commit_during_a_backup_restore_stays_within_the_backup)
{
	Weir__CreateTopic t = WEIR__CREATE_TOPIC__INIT;
	Weir__Config mark = WEIR__CONFIG__INIT;
	struct ctlworld w;
	struct offsets o;

	kit_start(&w);
	offsets_init(&o, 1);
	mark.name = KIT_TEXT(RESTORE_CONFIG);
	mark.value = KIT_TEXT(RESTORE_RUNNING "b");
	t.configs = (Weir__Config *[]){ &mark };
	t.n_configs = 1;
	EXPECT_EQ(create_restored(&w, t, 2, 100), KERR_INVALID_REQUEST);
	EXPECT_EQ(create_restored(&w, t, 1, 100), KERR_NONE);
	EXPECT_EQ(commit_offset(&w, &o, 70, -1, LATER_MS), 70);
	EXPECT_EQ(commit_offset(&w, &o, 300, 1, LATER_MS), 100);
	offsets_fini(&o);
	kit_end(&w);
}
