/* Quotas: whose limit counts, and that the average over time is the limit whatever is used. */
#include "broker/core/quota/quota.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define SECOND 1000000

/* ---- whose limit ----------------------------------------------------------------------------- */

/* NULL: no such part; "*": the default. */
static void set(struct meta_rows **t, const char *user, const char *client, double value)
{
	const char *names[] = { user, client };
	Weir__QuotaEntity part[2], *list[2];
	Weir__QuotaRecord r = WEIR__QUOTA_RECORD__INIT;

	r.entity = list;
	for (int p = 0; p < 2; p++) {
		if (!names[p])
			continue;
		part[p] = (Weir__QuotaEntity)WEIR__QUOTA_ENTITY__INIT;
		part[p].type = (char *)(uintptr_t)quota_part_name((enum quota_part)p);
		part[p].name = strcmp(names[p], "*") ? (char *)(uintptr_t)names[p] : NULL;
		list[r.n_entity++] = &part[p];
	}
	r.key = (char *)(uintptr_t)quota_key_name(QUOTA_PRODUCED);
	r.has_value = value > 0;
	r.value = value;
	EXPECT_OK(quotas_apply(t, &r));
}

/* Taken away one after the other, the closest first, each leaves the next one to count. */
TEST(the_closest_quota_counts)
{
	static const struct {
		const char *user, *client;
		bool of_user, of_client;
	} order[] = {
		{ "alice", "app", true, true }, { "alice", "*", true, true },
		{ "alice", NULL, true, false }, { "*", "app", true, true },
		{ "*", "*", true, true },       { "*", NULL, true, false },
		{ NULL, "app", false, true },   { NULL, "*", false, true },
	};
	struct meta_rows *t = NULL;
	struct quota_share s;

	for (size_t i = 0; i < ARRAY_LEN(order); i++)
		set(&t, order[i].user, order[i].client, (double)(i + 1));
	set(&t, "bob", "app", 100);
	for (size_t i = 0; i < ARRAY_LEN(order); i++) {
		s = quota_of(t, STR("alice"), STR("app"), QUOTA_PRODUCED);
		EXPECT(s.limit == (double)(i + 1));
		EXPECT(s.of_user == order[i].of_user && s.of_client == order[i].of_client);
		EXPECT(quota_of(t, STR("alice"), STR("app"), QUOTA_CONSUMED).limit == 0);
		set(&t, order[i].user, order[i].client, 0);
	}
	EXPECT(quota_of(t, STR("alice"), STR("app"), QUOTA_PRODUCED).limit == 0);
	EXPECT(quota_of(NULL, STR("alice"), STR("app"), QUOTA_PRODUCED).limit == 0);
	meta_rows_put(t);
}

static void set_ip(struct meta_rows **t, const char *ip, double value)
{
	Weir__QuotaEntity part = WEIR__QUOTA_ENTITY__INIT, *list[] = { &part };
	Weir__QuotaRecord r = WEIR__QUOTA_RECORD__INIT;

	part.type = (char[]){ "ip" };
	part.name = (char *)(uintptr_t)ip;
	r.entity = list;
	r.n_entity = 1;
	r.key = (char *)(uintptr_t)quota_key_name(QUOTA_CONNECTIONS);
	r.has_value = true;
	r.value = value;
	EXPECT_OK(quotas_apply(t, &r));
}

TEST(a_user_may_be_named_as_a_principal)
{
	struct meta_rows *t = NULL;

	set(&t, "*", NULL, 1);
	set(&t, "User:alice", NULL, 2);
	EXPECT(quota_of(t, STR("alice"), STR("app"), QUOTA_PRODUCED).limit == 2);
	EXPECT(quota_of(t, STR("bob"), STR("app"), QUOTA_PRODUCED).limit == 1);
	set(&t, "alice", NULL, 3);
	EXPECT(quota_of(t, STR("alice"), STR("app"), QUOTA_PRODUCED).limit == 3);
	set(&t, "User:alice", "app", 4);
	EXPECT(quota_of(t, STR("alice"), STR("app"), QUOTA_PRODUCED).limit == 4);
	meta_rows_put(t);
}

static void take_value(void *value, const Weir__QuotaRecord *r)
{
	*(double *)value = r->value;
}

TEST(no_limit_is_stored_in_the_range_of_older_releases)
{
	struct meta_rows *t = NULL;
	double stored = 0;

	set(&t, "alice", NULL, (double)INT64_MAX);
	quota_records(quota_at(t, 0), take_value, &stored);
	EXPECT(stored == 9.2e18);
	set(&t, "alice", NULL, stored);
	EXPECT(quota_at(t, 0)->limit[QUOTA_PRODUCED] == (double)INT64_MAX);
	meta_rows_put(t);
}

TEST(an_address_is_the_same_however_it_is_written)
{
	struct meta_rows *t = NULL;

	set(&t, "alice", NULL, 7);
	EXPECT(quota_of_ip(t, STR("10.0.0.1")) == 0);
	set_ip(&t, "0:0:0:0:0:0:0:1", 3);
	set_ip(&t, NULL, 5);
	EXPECT(quota_of_ip(t, STR("::1")) == 3);
	EXPECT(quota_of_ip(t, STR("10.0.0.1")) == 5);
	EXPECT(quota_of_ip(t, STR("sim-host")) == 0);
	meta_rows_put(t);
}

/* ---- how long -------------------------------------------------------------------------------- */

/* Uses whenever it may, in pieces of any size; how much in all. */
static double run(struct prng *p, double limit, double piece_max, int64_t for_us)
{
	int64_t now_us = 100 * (int64_t)SECOND, until_us = now_us + for_us;
	struct throttle t = { 0 };
	double sum = 0;

	while (now_us < until_us) {
		double n = (double)(1 + prng_below(p, (uint64_t)piece_max));

		sum += n;
		now_us += 1000 * quota_charge(&t, limit, n, now_us) + (int64_t)prng_below(p, 1000);
	}
	return sum;
}

TEST(the_average_is_the_limit_and_ten_seconds_are_free)
{
	struct prng p;

	for (uint64_t seed = 0; seed < 200; seed++) {
		double limit, piece, got;

		prng_seed(&p, seed);
		limit = (double)(100000 + prng_below(&p, 10000000));
		piece = limit * (double)(1 + prng_below(&p, 100)) / 50;
		got = run(&p, limit, piece, 100 * (int64_t)SECOND);
		EXPECT(got >= limit * 99 && got <= limit * 111 + piece);
	}
}

TEST(who_uses_less_never_waits)
{
	struct throttle t = { 0 };

	for (int64_t s = 100; s < 400; s++)
		EXPECT_EQ(quota_charge(&t, 1000, 999, s * SECOND), 0);
}

TEST(what_is_over_the_free_part_is_waited_for)
{
	struct throttle t = { 0 };

	EXPECT_EQ(quota_charge(&t, 1000, 10000, 100 * (int64_t)SECOND), 0);
	EXPECT_EQ(quota_charge(&t, 1000, 500, 100 * (int64_t)SECOND), 500);
	EXPECT_EQ(quota_pause(&t, 100 * (int64_t)SECOND + 400 * 1000), 100);
	EXPECT_EQ(quota_pause(&t, 101 * (int64_t)SECOND), 0);
}

/* However much somebody took, there is an end to it, and no number overflows. */
TEST(nobody_waits_for_ever)
{
	struct throttle t = { 0 };

	for (int i = 0; i < 100; i++)
		EXPECT(quota_charge(&t, 1e-300, 1e300, 100 * (int64_t)SECOND) <= 3600 * 1000);
	EXPECT_EQ(quota_pause(&t, (100 + 3600) * (int64_t)SECOND), 0);
}

TEST(a_fetch_gets_what_is_left_but_no_crumbs)
{
	struct throttle t = { 0 };
	int64_t now_us = 100 * (int64_t)SECOND;

	EXPECT_EQ(quota_room(&t, 1000, now_us), 10000);
	(void)quota_charge(&t, 1000, 9000, now_us);
	EXPECT_EQ(quota_room(&t, 1000, now_us), 1000);
	(void)quota_charge(&t, 1000, 990, now_us);
	EXPECT_EQ(quota_room(&t, 1000, now_us), 100);
	EXPECT(quota_room(&t, 9e18, now_us) > 0);
}
