/* Delegation tokens as the controller decides them, at times that the test chooses. */
#include "common/wire/kerr.h"
#include "controller/core/ctl.h"
#include "tests/lib/test.h"

static const struct ctl_options options;
static char alice[] = "alice", bob[] = "bob", carol[] = "carol";
static int64_t controller_ms; /* 0: not known */

static int32_t decide(struct ctl *c, const Weir__AlterDelegation *m, char *id)
{
	static uint64_t seed;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_DELEGATION,
			       .seed = ++seed,
			       .wall_ms = controller_ms,
			       .alter_delegation = m };
	struct ctl_result r;
	struct arena a;

	arena_init(&a, 1 << 20);
	ctl_result_init(&r, &a);
	ctl_decide(c, &cmd, &r);
	for (int32_t i = 0; i < r.n_records; i++)
		EXPECT_OK(ctl_replay(c, r.records[i]));
	if (r.status.code == KERR_NONE)
		memcpy(id, r.reply.delegation->id, UUID_TEXT);
	ctl_result_fini(&r);
	arena_fini(&a);
	return r.status.code;
}

/* For 100 ms, and Bob may renew it up to 1,000. */
static int32_t create(struct ctl *c, char *owner, int64_t now_ms, char *id)
{
	Weir__DelegationRecord d = WEIR__DELEGATION_RECORD__INIT;
	Weir__AlterDelegation m = WEIR__ALTER_DELEGATION__INIT;

	d.owner = d.requester = owner;
	d.renewers = (char *[]){ bob };
	d.n_renewers = 1;
	d.issued_ms = m.now_ms = now_ms;
	d.expires_ms = now_ms + 100;
	d.max_ms = now_ms + 1000;
	m.create = &d;
	return decide(c, &m, id);
}

static int32_t change(struct ctl *c, char *user, int64_t now_ms, char *id, int64_t expires_ms)
{
	Weir__AlterDelegation m = WEIR__ALTER_DELEGATION__INIT;

	m.now_ms = now_ms;
	m.id = id;
	m.user = user;
	m.has_expires_ms = expires_ms >= 0;
	m.expires_ms = expires_ms;
	return decide(c, &m, id);
}

TEST(a_token_is_renewed_by_its_people_in_time_and_not_for_ever)
{
	char id[UUID_TEXT];
	struct ctl c;

	ctl_init(&c, &options);
	EXPECT_EQ(create(&c, alice, 0, id), KERR_NONE);
	EXPECT_EQ(change(&c, carol, 50, id, 200), KERR_DELEGATION_TOKEN_OWNER_MISMATCH);
	EXPECT_EQ(change(&c, carol, 50, id, -1), KERR_DELEGATION_TOKEN_OWNER_MISMATCH);
	EXPECT_EQ(change(&c, bob, 99, id, 200), KERR_NONE);
	EXPECT_EQ(change(&c, alice, 199, id, INT64_MAX), KERR_NONE);
	EXPECT_EQ(delegation_at(c.image->delegations, 0)->expires_ms, 1000);
	EXPECT_EQ(change(&c, alice, 1000, id, 1100), KERR_DELEGATION_TOKEN_EXPIRED);
	EXPECT_EQ(change(&c, alice, 1000, id, -1), KERR_NONE);
	EXPECT_EQ(change(&c, alice, 1000, id, -1), KERR_DELEGATION_TOKEN_NOT_FOUND);
	ctl_fini(&c);
}

TEST(one_user_leaves_room_for_others_and_expired_tokens_go)
{
	char id[UUID_TEXT];
	struct ctl c;

	ctl_init(&c, &options);
	for (int i = 0; i < 1000; i++)
		EXPECT_EQ(create(&c, alice, 0, id), KERR_NONE);
	EXPECT_EQ(create(&c, alice, 99, id), KERR_POLICY_VIOLATION);
	EXPECT_EQ(create(&c, carol, 99, id), KERR_NONE);
	for (int i = 0; i < 10; i++)
		EXPECT_EQ(create(&c, alice, 100, id), KERR_NONE);
	EXPECT_EQ(meta_rows_n(c.image->delegations), 11);
	ctl_fini(&c);
}

TEST(a_broker_whose_clock_is_ahead_has_no_token_removed)
{
	char id[UUID_TEXT];
	struct ctl c;

	ctl_init(&c, &options);
	EXPECT_EQ(create(&c, alice, 0, id), KERR_NONE);
	controller_ms = 50;
	EXPECT_EQ(create(&c, carol, 5000, id), KERR_NONE);
	controller_ms = 0;
	EXPECT_EQ(meta_rows_n(c.image->delegations), 2);
	ctl_fini(&c);
}

TEST(an_hmac_names_its_token_and_every_byte_of_it_counts)
{
	struct str id = STR("MkU3OEVBNTcwNTJENDM2Qg");
	uint8_t bytes[DELEGATION_HMAC_BYTES];
	struct str hmac = { (char *)bytes, sizeof(bytes) };
	char found[UUID_TEXT];

	delegation_hmac(STR("secret"), id, bytes);
	EXPECT(delegation_id_of(STR("secret"), hmac, found) && str_eq(str_of(found), id));
	EXPECT(!delegation_id_of(STR("another"), hmac, found));
	for (size_t i = 0; i < sizeof(bytes); i++) {
		EXPECT(!delegation_id_of(STR("secret"), (struct str){ hmac.at, i }, found));
		bytes[i] ^= 1;
		EXPECT(!delegation_id_of(STR("secret"), hmac, found));
		bytes[i] ^= 1;
	}
}
