/* Pattern subscriptions under ACLs: each member gets only topics that it may describe. */
#include "tests/lib/test.h"
#include "tests/unit/core/groupworld.h"

static struct group_world w;

static void set_up_world(void)
{
	gworld_set_up(&w);
	w.conf.enforces_acls = true;
	w.conf.authz = (struct authz_rules){ .super_users = STR("User:root") };
	gworld_topic(&w, 0, 2);
	gworld_topic(&w, 1, 2);
}

static void set_access(const char *principal, const char *host, const char *topic, bool is_allowed)
{
	Weir__AclRecord record = acl_record(&(struct acl){ .type = ACL_TOPIC,
							   .pattern = ACL_LITERAL,
							   .op = ACL_READ,
							   .permission = ACL_ALLOW,
							   .resource = str_of(topic),
							   .principal = str_of(principal),
							   .host = str_of(host) });

	record.has_removed = true;
	record.removed = !is_allowed;
	EXPECT_OK(acls_apply(&w.image->acls, &record));
	w.topics++;
}

/* The first round lets the group notice a change. */
static void settle_group(struct client *c, int n)
{
	for (int i = 0; i < n; i++)
		gworld_beat(&w, &c[i], true);
	EXPECT(gworld_settle(&w, c, n) >= 0);
}

static const char *describe_owned(const struct client *c)
{
	static char text[100];

	return client_text(c, text, sizeof(text));
}

TEST(a_pattern_follows_grants_and_revocations)
{
	struct client c = { .id = "a", .pattern = "t.*", .principal = "User:alice" };

	set_up_world();
	set_access("User:alice", "*", "t0", true);
	settle_group(&c, 1);
	EXPECT_Z(describe_owned(&c), "t0:0,1");
	EXPECT(!consumer_reads(w.group, STR("t1")));
	set_access("User:alice", "*", "t1", true);
	settle_group(&c, 1);
	EXPECT_Z(describe_owned(&c), "t0:0,1 t1:0,1");
	set_access("User:alice", "*", "t0", false);
	settle_group(&c, 1);
	EXPECT_Z(describe_owned(&c), "t1:0,1");
	gworld_tear_down(&w);
}

TEST(members_with_one_pattern_are_authorized_each_by_itself)
{
	struct client c[] = { { .id = "a", .pattern = "t.*", .principal = "User:alice" },
			      { .id = "r", .pattern = "t.*", .principal = "User:root" } };

	set_up_world();
	set_access("User:alice", "*", "t1", true);
	settle_group(c, 2);
	EXPECT_Z(describe_owned(&c[0]), "t1:0,1");
	EXPECT_Z(describe_owned(&c[1]), "t0:0,1");
	set_access("User:alice", "*", "t1", false); /* the group's topics stay the same */
	settle_group(c, 2);
	EXPECT_EQ(client_owns(&c[0]), 0);
	EXPECT_EQ(client_owns(&c[1]), 4);
	gworld_take_over(&w);
	settle_group(c, 2);
	EXPECT_EQ(c[0].n_given, 2); /* nothing since its first assignment */
	EXPECT_EQ(client_owns(&c[1]), 4);
	gworld_tear_down(&w);
}

TEST(acls_that_name_a_host_tell_members_of_one_principal_apart)
{
	struct client c[] = {
		{ .id = "a", .pattern = "t.*", .principal = "User:alice", .host = "/10.0.0.1" },
		{ .id = "b", .pattern = "t.*", .principal = "User:alice", .host = "/10.0.0.2" }
	};

	set_up_world();
	set_access("User:alice", "10.0.0.1", "t1", true);
	set_access("User:alice", "10.0.0.2", "t0", true);
	settle_group(c, 2);
	EXPECT_Z(describe_owned(&c[0]), "t1:0,1");
	EXPECT_Z(describe_owned(&c[1]), "t0:0,1");
	gworld_tear_down(&w);
}

TEST(a_new_coordinator_neither_rebalances_nor_adds_denied_topics)
{
	struct client c[] = { { .id = "a", .pattern = "t.*", .principal = "User:alice" },
			      { .id = "b", .pattern = "t.*", .principal = "User:alice" } };
	struct consumer_now now;
	int32_t epoch;

	set_up_world();
	set_access("User:alice", "*", "t0", true);
	settle_group(c, 2);
	epoch = w.group->epoch;
	gworld_take_over(&w);
	now = gworld_now(&w);
	consumer_refresh(w.group, &now); /* before it has heard from any member */
	settle_group(c, 2);
	EXPECT_EQ(w.group->epoch, epoch);
	EXPECT_EQ(client_owns(&c[0]) + client_owns(&c[1]), 2);
	gworld_tear_down(&w);
}

TEST(a_member_that_is_exempt_from_acls_gets_every_match)
{
	struct client c = { .id = "a", .pattern = "t.*", .principal = "" };

	set_up_world();
	settle_group(&c, 1);
	EXPECT_EQ(client_owns(&c), 4);
	gworld_tear_down(&w);
}
