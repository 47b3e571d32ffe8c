/* What a group's offsets mean: current, lagging, stopped, stuck; when it will have caught up. */
#include "broker/coord/group/lag.h"

#include "tests/lib/test.h"

enum { NOW = 100 * 60000, STUCK = 120000 };
static const struct lag_rules rules = { .now_ms = NOW, .stuck_ms = STUCK };

struct fixture {
	struct lag_group group;
	struct lag_row row;
};

/* A partition with records up to 1,000, of which the group has committed so many. */
static void set_up(struct fixture *f, int64_t committed, int64_t next_age_ms, int64_t moved_ago_ms)
{
	*f = (struct fixture){ 0 };
	weir__group_lag__init(&f->group.said);
	weir__partition_lag__init(&f->row.said);
	weir__position__init(&f->row.at);
	f->group.said.members = 1;
	f->row.group = &f->group;
	f->row.is_read = true;
	f->row.said.committed = committed;
	f->row.at.has_end = f->row.at.has_next_ms = true;
	f->row.at.end = 1000;
	f->row.at.next_ms = NOW - next_age_ms;
	commit_rate_begin(&f->row.pace, NOW - moved_ago_ms);
	f->group.moved_ms = NOW - moved_ago_ms;
}

static Weir__LagStatus judged(struct fixture *f)
{
	lag_judge(&f->row, &rules);
	EXPECT_EQ(f->group.said.status, f->row.said.status);
	return f->row.said.status;
}

TEST(who_has_read_everything_is_current_however_long_ago)
{
	struct fixture f;

	set_up(&f, 1000, 0, 50 * 60000);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_CURRENT);
	EXPECT_EQ(f.row.said.records, 0);
	EXPECT(f.row.said.has_caught_up_in_ms && f.row.said.caught_up_in_ms == 0);
}

TEST(what_came_between_two_commits_is_no_lag)
{
	struct fixture f;

	set_up(&f, 990, 4000, 5000);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_CURRENT);
	EXPECT_EQ(f.row.said.records, 10);
	EXPECT_EQ(f.row.said.age_ms, 4000);
}

TEST(stuck_is_who_commits_nothing_while_records_wait)
{
	struct fixture f;

	set_up(&f, 500, 60000, STUCK - 1);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
	set_up(&f, 500, STUCK, STUCK);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_STUCK);
	EXPECT_EQ(f.row.said.still_ms, STUCK);
	/* nothing to do for an hour, then a record: it has waited as long as that is there */
	set_up(&f, 999, 30000, 60 * 60000);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
	EXPECT_EQ(f.row.said.still_ms, 30000);
}

TEST(one_partition_waits_longer_while_the_others_move)
{
	struct fixture f;

	set_up(&f, 500, 4 * STUCK, 4 * STUCK);
	f.group.moved_ms = NOW - 1000;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
	set_up(&f, 500, 5 * STUCK, 5 * STUCK);
	f.group.moved_ms = NOW - 1000;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_STUCK);
}

TEST(without_members_a_group_is_stopped_and_not_stuck)
{
	struct fixture f;

	set_up(&f, 500, 1000, 1000);
	f.row.is_read = false;
	f.row.is_left = true;
	f.group.said.members = 0;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_STOPPED);
	/* one that assigns itself has no members either, and works */
	set_up(&f, 500, 60000, 1000);
	f.row.is_read = false;
	f.group.said.members = 0;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
}

TEST(a_topic_that_no_member_reads_any_more_says_nothing_about_the_group)
{
	struct fixture f;

	set_up(&f, 500, STUCK, STUCK);
	f.row.is_read = false;
	lag_judge(&f.row, &rules);
	EXPECT_EQ(f.row.said.status, WEIR__LAG_STATUS__LAG_STOPPED);
	EXPECT_EQ(f.group.said.status, WEIR__LAG_STATUS__LAG_UNKNOWN);
}

TEST(the_end_is_foreseen_from_both_rates)
{
	struct fixture f;

	set_up(&f, 400, 20000, 10000);
	commit_rate_move(&f.row.pace, 200, NOW); /* 20 a second */
	f.row.at.lately = 100;                   /* and 10 come in */
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
	EXPECT_EQ(f.row.said.caught_up_in_ms, 60000);
	set_up(&f, 400, 20000, 10000);
	commit_rate_move(&f.row.pace, 200, NOW);
	f.row.at.lately = 200;
	lag_judge(&f.row, &rules);
	EXPECT(!f.row.said.has_caught_up_in_ms);
	EXPECT(!f.group.said.has_caught_up_in_ms);
}

TEST(records_that_retention_took_are_not_counted)
{
	struct fixture f;

	set_up(&f, 100, 20000, 1000);
	f.row.at.start = 800;
	lag_judge(&f.row, &rules);
	EXPECT_EQ(f.row.said.records, 200);
}

TEST(a_silent_leader_or_no_commit_leaves_it_unknown)
{
	struct fixture f;

	set_up(&f, 100, 20000, 1000);
	f.row.at.has_end = false;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_UNKNOWN);
	EXPECT(!f.group.said.has_records);
	set_up(&f, -1, 20000, 1000);
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_UNKNOWN);
	EXPECT(f.row.said.has_end && !f.row.said.has_records);
}

TEST(a_group_is_the_sum_and_the_worst_of_its_partitions)
{
	struct fixture f, other;

	set_up(&f, 900, 4000, STUCK);
	set_up(&other, 500, STUCK, STUCK);
	other.row.group = &f.group;
	lag_judge(&f.row, &rules);
	lag_judge(&other.row, &rules);
	EXPECT_EQ(f.group.said.records, 600);
	EXPECT_EQ(f.group.said.age_ms, STUCK);
	EXPECT_EQ(f.group.said.status, WEIR__LAG_STATUS__LAG_STUCK);
	EXPECT(!f.group.said.has_caught_up_in_ms);
}

TEST(a_share_group_lags_by_its_unfinished_records_and_is_never_stuck)
{
	Weir__ShareProgress progress = WEIR__SHARE_PROGRESS__INIT, sum = WEIR__SHARE_PROGRESS__INIT;
	struct fixture f;

	set_up(&f, -1, 2 * (int64_t)STUCK, 2 * (int64_t)STUCK);
	progress.state_epoch = 1;
	progress.start_offset = 500;
	progress.complete = 450;
	progress.is_counted = true;
	progress.in_flight = 7;
	f.row.at.share = &progress;
	f.group.said.share = &sum;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_LAGGING);
	EXPECT_EQ(f.row.said.committed, 500);
	EXPECT_EQ(f.group.said.records, 50);
	EXPECT_EQ(sum.in_flight, 7);
	f.row.at.start = 960;
	f.group.said.members = 0;
	EXPECT_EQ(judged(&f), WEIR__LAG_STATUS__LAG_STOPPED);
	EXPECT_EQ(f.row.said.records, 40);
	EXPECT_EQ(f.row.said.deleted_records, 10);
}
