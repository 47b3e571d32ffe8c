/* When the source's positions, group configs and deletions take effect here. */
#include "broker/core/group/copied_position.h"
#include "broker/mirror/core/config_rules.h"
#include "broker/mirror/core/topic_rules.h"
#include "common/meta/mirrors.h"
#include "tests/lib/test.h"

TEST(progress_in_a_copy_stays_until_the_source_moves)
{
	struct copied_position source = { .offset = 10 };

	EXPECT_EQ(copied_position_judge(source, 20, false), POSITION_REPLACED);
	EXPECT_EQ(copied_position_judge(source, 5, true), POSITION_REPLACED);
	EXPECT_EQ(copied_position_judge(source, 20, true), POSITION_KEPT_AHEAD);
	source.has_moved = true;
	EXPECT_EQ(copied_position_judge(source, 20, true), POSITION_REPLACED);
}

TEST(only_a_new_commit_raises_a_position_in_a_promoted_topic)
{
	struct copied_position source = { .offset = 10, .is_promoted = true };

	EXPECT_EQ(copied_position_judge(source, 5, false), POSITION_KEPT_BEHIND);
	EXPECT_EQ(copied_position_judge(source, -1, false), POSITION_KEPT_BEHIND);
	source.has_moved = true;
	EXPECT_EQ(copied_position_judge(source, 5, false), POSITION_REPLACED);
	EXPECT_EQ(copied_position_judge(source, 20, false), POSITION_KEPT);
}

TEST(a_group_config_follows_unless_it_was_changed_here)
{
	struct group_config_memory m = { 0 };
	const struct str unset = { 0 };

	EXPECT_EQ(mirror_judge_group_config(&m, unset, STR("own")), GROUP_CONFIG_KEEP);
	EXPECT_EQ(mirror_judge_group_config(&m, STR("a"), unset), GROUP_CONFIG_COPY);
	EXPECT_EQ(mirror_judge_group_config(&m, STR("b"), STR("a")), GROUP_CONFIG_COPY);
	EXPECT_EQ(mirror_judge_group_config(&m, STR("b"), STR("a")), GROUP_CONFIG_COPY);
	EXPECT_EQ(mirror_judge_group_config(&m, STR("b"), STR("b")), GROUP_CONFIG_KEEP);
	EXPECT_EQ(mirror_judge_group_config(&m, STR("b"), STR("a")), GROUP_CONFIG_CONFLICT);
	EXPECT_EQ(mirror_judge_group_config(&m, unset, STR("b")), GROUP_CONFIG_COPY);
}

TEST(a_deletion_needs_evidence_that_the_source_kept_its_metadata)
{
	EXPECT(mirror_absence_is_deletion((struct mirror_absence){ .was_seen = true }));
	EXPECT(mirror_absence_is_deletion((struct mirror_absence){ .has_other_topics = true }));
	EXPECT(!mirror_absence_is_deletion((struct mirror_absence){ 0 }));
	EXPECT(!mirror_absence_is_deletion((struct mirror_absence){ true, true, true }));
}

static bool matches_group(const char *text, struct str id)
{
	char why[200];
	struct topic_pattern *pattern = mirror_compile_groups(str_of(text), why, sizeof(why));
	bool matches = pattern && topic_pattern_matches(pattern, id);

	topic_pattern_free(pattern);
	return matches;
}

TEST(a_group_id_may_have_any_byte)
{
	EXPECT(matches_group(".*", STR("a\n\xff\0")));
	EXPECT(matches_group(".*", STR("")));
	EXPECT(matches_group("x|app.*", STR("app\n")));
	EXPECT(!matches_group("app", STR("app\n")));
}
