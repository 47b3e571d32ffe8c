/* Rights: the rules one by one, and against a reading of them that looks at every ACL. */
#include "broker/core/authz/authorizer.h"

#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/lib/test.h"

#include <stdio.h>
#include <time.h>

static const char *const no_one = "10.0.0.1";

static void give(struct meta_rows **t, struct acl a)
{
	Weir__AclRecord r;

	if (str_null(a.host))
		a.host = STR("*");
	if (!a.pattern)
		a.pattern = ACL_LITERAL;
	r = acl_record(&a);
	EXPECT_OK(acls_apply(t, &r));
}

/* Ends with the resource's name and, where it matters, more fields. */
#define GIVE(t, who, may, what, on, ...)                                                           \
	give(t, (struct acl){ .principal = STR(who),                                               \
			      .permission = ACL_##may,                                             \
			      .op = ACL_##what,                                                    \
			      .type = ACL_##on,                                                    \
			      .resource = __VA_ARGS__ })

static struct authz_verdict judge(const struct meta_rows *t, const char *who, enum acl_op op,
				  const char *topic, const char *host)
{
	struct authz_rules rules = { STR("User:admin; User:ops"), false };
	struct authz_ask ask = { str_of(who), str_of(host), op, ACL_TOPIC, str_of(topic) };

	return authz_judge(&rules, t, &ask);
}

static bool may(const struct meta_rows *t, const char *who, enum acl_op op, const char *topic)
{
	return judge(t, who, op, topic, no_one).is_allowed;
}

TEST(nobody_may_anything_but_super_users)
{
	struct meta_rows *t = NULL;

	EXPECT(!may(t, "User:alice", ACL_READ, "orders"));
	EXPECT(may(t, "User:admin", ACL_READ, "orders"));
	EXPECT(may(t, "User:ops", ACL_READ, "orders"));
	EXPECT(!may(t, "User:op", ACL_READ, "orders"));
	EXPECT(!may(t, "", ACL_READ, "orders"));
	GIVE(&t, "User:*", DENY, ALL, TOPIC, STR("*"));
	EXPECT(may(t, "User:admin", ACL_READ, "orders"));
	meta_rows_put(t);
}

TEST(names_prefixes_and_all)
{
	struct meta_rows *t = NULL;

	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("orders"));
	GIVE(&t, "User:b", ALLOW, READ, TOPIC, STR("orders-"), .pattern = ACL_PREFIXED);
	GIVE(&t, "User:c", ALLOW, READ, TOPIC, STR("*"));
	GIVE(&t, "User:a", ALLOW, READ, GROUP, STR("payments"));
	EXPECT(may(t, "User:a", ACL_READ, "orders"));
	EXPECT(!may(t, "User:a", ACL_READ, "orders-eu"));
	EXPECT(!may(t, "User:a", ACL_READ, "payments"));
	EXPECT(may(t, "User:b", ACL_READ, "orders-eu"));
	EXPECT(may(t, "User:b", ACL_READ, "orders-"));
	EXPECT(!may(t, "User:b", ACL_READ, "orders"));
	EXPECT(may(t, "User:c", ACL_READ, "anything"));
	meta_rows_put(t);
}

TEST(who_may_read_may_describe_and_who_must_not_read_may_too)
{
	struct meta_rows *t = NULL;

	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("x"));
	GIVE(&t, "User:b", ALLOW, DESCRIBE, TOPIC, STR("x"));
	GIVE(&t, "User:b", DENY, READ, TOPIC, STR("x"));
	GIVE(&t, "User:c", ALLOW, ALTER_CONFIGS, TOPIC, STR("x"));
	EXPECT(may(t, "User:a", ACL_DESCRIBE, "x"));
	EXPECT(!may(t, "User:a", ACL_DESCRIBE_CONFIGS, "x"));
	EXPECT(may(t, "User:b", ACL_DESCRIBE, "x"));
	EXPECT(may(t, "User:c", ACL_DESCRIBE_CONFIGS, "x"));
	EXPECT(!may(t, "User:c", ACL_DESCRIBE, "x"));
	meta_rows_put(t);
}

TEST(one_that_denies_counts_more_than_all_that_allow)
{
	struct meta_rows *t = NULL;
	struct authz_verdict v;

	GIVE(&t, "User:a", ALLOW, ALL, TOPIC, STR("orders"));
	GIVE(&t, "User:*", DENY, WRITE, TOPIC, STR("ord"), .pattern = ACL_PREFIXED);
	EXPECT(may(t, "User:a", ACL_READ, "orders"));
	v = judge(t, "User:a", ACL_WRITE, "orders", no_one);
	EXPECT(!v.is_allowed);
	EXPECT_EQ(v.why, AUTHZ_ACL);
	EXPECT(v.acl && v.acl->permission == ACL_DENY);
	meta_rows_put(t);
}

TEST(addresses_are_compared_and_not_their_text)
{
	struct meta_rows *t = NULL;

	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("x"), .host = STR("::1"));
	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("x"), .host = STR("10.0.0.0/8"));
	GIVE(&t, "User:b", ALLOW, READ, TOPIC, STR("x"), .host = STR("some.host"));
	EXPECT(judge(t, "User:a", ACL_READ, "x", "0:0:0:0:0:0:0:1").is_allowed);
	EXPECT(judge(t, "User:a", ACL_READ, "x", "::ffff:10.9.9.9").is_allowed);
	EXPECT(!judge(t, "User:a", ACL_READ, "x", "11.0.0.1").is_allowed);
	EXPECT(!judge(t, "User:b", ACL_READ, "x", "some.host").is_allowed);
	EXPECT(!judge(t, "User:a", ACL_READ, "x", NULL).is_allowed);
	meta_rows_put(t);
}

TEST(the_first_acl_on_a_thing_locks_the_others_out)
{
	struct authz_rules open = { STR(""), true };
	struct authz_ask ask = { STR("User:b"), STR("::1"), ACL_READ, ACL_TOPIC, STR("orders") };
	struct meta_rows *t = NULL;

	EXPECT_EQ(authz_judge(&open, t, &ask).why, AUTHZ_NO_ACLS);
	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("payments"));
	EXPECT(authz_judge(&open, t, &ask).is_allowed);
	GIVE(&t, "User:a", ALLOW, READ, TOPIC, STR("ord"), .pattern = ACL_PREFIXED);
	EXPECT(!authz_judge(&open, t, &ask).is_allowed);
	meta_rows_put(t);
}

/* InitProducerId without a transactional id. */
TEST(a_right_to_any_topic_needs_one_that_nothing_denies)
{
	struct meta_rows *t = NULL;

	EXPECT(!may(t, "User:a", ACL_WRITE, NULL));
	GIVE(&t, "User:a", ALLOW, WRITE, TOPIC, STR("orders"));
	EXPECT(may(t, "User:a", ACL_WRITE, NULL));
	EXPECT(!may(t, "User:b", ACL_WRITE, NULL));
	EXPECT(!may(t, "User:a", ACL_READ, NULL));
	GIVE(&t, "User:a", DENY, WRITE, TOPIC, STR("ord"), .pattern = ACL_PREFIXED);
	EXPECT(!may(t, "User:a", ACL_WRITE, NULL));
	GIVE(&t, "User:a", ALLOW, ALL, TOPIC, STR("*"));
	EXPECT(may(t, "User:a", ACL_WRITE, NULL));
	GIVE(&t, "User:*", DENY, WRITE, TOPIC, STR("*"));
	EXPECT(!may(t, "User:a", ACL_WRITE, NULL));
	meta_rows_put(t);
}

/* ---- against all of them --------------------------------------------------------------------- */

static bool naive_op(const struct acl *a, enum acl_op op)
{
	if (a->op == ACL_ALL || a->op == op)
		return true;
	if (a->permission == ACL_DENY)
		return false;
	if (op == ACL_DESCRIBE)
		return a->op == ACL_READ || a->op == ACL_WRITE || a->op == ACL_DELETE ||
		       a->op == ACL_ALTER;
	return op == ACL_DESCRIBE_CONFIGS && a->op == ACL_ALTER_CONFIGS;
}

static bool naive(const struct authz_rules *r, const struct meta_rows *t, const struct authz_ask *q)
{
	bool allowed = false, applies = false;
	struct ip ip;

	EXPECT(ip_parse(q->host, &ip));
	for (int32_t i = 0; i < meta_rows_n(t); i++) {
		const struct acl *a = acl_at(t, i);
		bool here = a->from == ACL_HOST_ANY ||
			    (a->from == ACL_HOST_RANGE && ip_range_has(&a->range, &ip));

		if (a->type != q->type || !acl_applies(a, q->name))
			continue;
		applies = true;
		if (!here || !naive_op(a, q->op) ||
		    (!str_eq(a->principal, q->principal) && !str_eq(a->principal, STR("User:*"))))
			continue;
		if (a->permission == ACL_DENY)
			return false;
		allowed = true;
	}
	return allowed || (!applies && r->allow_everyone);
}

/* Few letters and short names, so that prefixes of prefixes are common. */
static struct str draw_name(struct prng *p, char *at, bool may_be_all)
{
	size_t n = 1 + prng_below(p, 4);

	if (may_be_all && prng_chance(p, 1, 12))
		return STR("*");
	for (size_t i = 0; i < n; i++)
		at[i] = (char)('a' + prng_below(p, 2));
	return (struct str){ at, n };
}

static const char *const people[] = { "User:a", "User:b", "User:c", "User:*" };
static const char *const hosts[] = { "*", "10.0.0.1", "10.0.0.0/8", "::1", "*", "*" };

static struct acl draw_acl(struct prng *p, char *name)
{
	struct acl a = { .type = (uint8_t)(ACL_TOPIC + prng_below(p, 2)) };

	a.pattern = prng_chance(p, 1, 2) ? ACL_LITERAL : ACL_PREFIXED;
	a.op = (uint8_t)(ACL_ALL + prng_below(p, 10));
	a.permission = prng_chance(p, 1, 5) ? ACL_DENY : ACL_ALLOW;
	a.principal = str_of(people[prng_below(p, ARRAY_LEN(people))]);
	a.host = str_of(hosts[prng_below(p, ARRAY_LEN(hosts))]);
	a.resource = draw_name(p, name, a.pattern == ACL_LITERAL);
	return a;
}

TEST(judged_as_by_reading_every_acl)
{
	for (uint64_t seed = 1; seed <= 400 && !test_failed(); seed++) {
		struct authz_rules rules = { STR(""), seed % 2 == 0 };
		struct meta_rows *t = NULL;
		struct prng p;
		char name[8];

		prng_seed(&p, seed);
		for (uint64_t n = prng_below(&p, 40); n > 0; n--) {
			memset(name, 0, sizeof(name));
			give(&t, draw_acl(&p, name));
		}
		for (int i = 0; i < 50; i++) {
			struct authz_ask ask = { .principal = str_of(people[prng_below(&p, 3)]) };

			ask.host = str_of(prng_chance(&p, 1, 2) ? "10.0.0.1" : "::1");
			ask.op = (enum acl_op)(ACL_READ + prng_below(&p, 9));
			ask.type = prng_chance(&p, 1, 2) ? ACL_TOPIC : ACL_GROUP;
			ask.name = draw_name(&p, name, false);
			if (authz_judge(&rules, t, &ask).is_allowed != naive(&rules, t, &ask))
				FAIL("seed %llu: %.*s %s %.*s", (unsigned long long)seed,
				     (int)ask.principal.n, ask.principal.at,
				     acl_op_name((int)ask.op), (int)ask.name.n, ask.name.at);
		}
		meta_rows_put(t);
	}
}

/* Not timed, but counted: the search touches few of them, or this test would take minutes. */
TEST(ten_thousand_acls_are_no_burden)
{
	struct meta_rows *t = NULL;
	int n = 0;
	char name[32];

	for (int i = 0; i < 10000; i++) {
		snprintf(name, sizeof(name), "topic-%d", i);
		give(&t, (struct acl){ .type = ACL_TOPIC,
				       .resource = str_of(name),
				       .pattern = i % 2 ? ACL_LITERAL : ACL_PREFIXED,
				       .principal = STR("User:a"),
				       .op = ACL_READ,
				       .permission = ACL_ALLOW });
	}
	for (int i = 0; i < 1000000; i++) {
		snprintf(name, sizeof(name), "topic-%d", i % 10000);
		n += may(t, "User:a", ACL_READ, name);
	}
	EXPECT_EQ(n, 1000000);
	meta_rows_put(t);
}
