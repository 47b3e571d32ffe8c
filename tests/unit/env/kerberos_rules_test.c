#include "common/env/kerberos_rules.h"
#include "tests/lib/test.h"

static char message[512];

static struct kerberos_rules *parse_rules(const char *list)
{
	struct text why;

	text_init(&why, message, sizeof(message));
	return kerberos_rules_new(str_of(list), &why);
}

static void expect_user(const char *list, const char *principal, const char *wanted)
{
	struct kerberos_rules *rules = parse_rules(list);
	char user[KERBEROS_NAME_BYTES];
	const char *why =
		rules ? kerberos_rules_map(rules, STR("A.COM"), str_of(principal), user) : message;

	if (!rules || !str_eq(str_of(why ? NULL : user), str_of(wanted)))
		FAIL("%s with %s: %s", principal, list, why ? why : user);
	kerberos_rules_free(rules);
}

TEST(principals_get_the_users_that_kafka_gives_them)
{
	expect_user("DEFAULT", "app/h1@A.COM", "app");
	expect_user("DEFAULT", "alice@B.COM", NULL);
	expect_user("DEFAULT", "a/b/c@A.COM", NULL);
	expect_user("RULE:[1:$1@$0](.*@B.COM)s/@.*///L", "Alice@B.COM", "alice");
	expect_user("RULE:[1:$1@$0](.*@B.COM)s/@.*//L", "Alice@B.COM", "alice");
	expect_user("RULE:[2:$1_$2]s/\\./-/g/U", "app/h.x.y@A.COM", "APP_H-X-Y");
	expect_user("RULE:[1:$1]s/svc-(.*)/$1/", "svc-pay@A.COM", "pay");
	expect_user("RULE:[1:$1](ali)", "alice@A.COM", NULL);
	expect_user("RULE:[1:$1@$0],DEFAULT", "alice@A.COM", NULL);
	expect_user("RULE:[1:$1]", "admin@B.COM", "admin");
}

TEST(replacements_have_the_syntax_of_java)
{
	expect_user("RULE:[1:$1]s/a/x/", "banana@A.COM", "bxnana");
	expect_user("RULE:[1:$1]s/(b)/$12\\$/", "bob@A.COM", "b2$ob");
	expect_user("RULE:[1:$1]s/(x)?(?<rest>.+)/$1${rest}$0/", "bo@A.COM", "bobo");
	expect_user("RULE:[2:$2] , RULE:[1:$1](a|al)s/z//U", "al@A.COM", "AL");
}

TEST(a_doubtful_name_gets_no_user)
{
	char long_name[2 * KERBEROS_NAME_BYTES];

	memset(long_name, 'a', sizeof(long_name));
	memcpy(long_name + sizeof(long_name) - sizeof("@A.COM"), "@A.COM", sizeof("@A.COM"));
	expect_user("DEFAULT", long_name, NULL);
	expect_user("DEFAULT", "admin\\/x@A.COM", NULL);
	expect_user("DEFAULT", "admin\\@B.COM@A.COM", NULL);
	expect_user("DEFAULT", "@A.COM", NULL);
	expect_user("", "alice@A.COM", NULL);
	expect_user("RULE:[1:$1]s/.*//,DEFAULT", "alice@A.COM", NULL);
	expect_user("RULE:[1:$1]s/(a+)+$//,DEFAULT", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab@A.COM",
		    NULL);
}

TEST(a_malformed_rule_is_quoted)
{
	static const char *const lists[] = {
		"default",          "RULE:[:$1]",         "RULE:[1:$1",
		"RULE:[1:$2]",      "RULE:[1:$1]((a))",   "RULE:[1:$1]([)",
		"RULE:[1:$1]s/a/b", "RULE:[1:$1]s/a/$1/", "RULE:[1:$1]/X",
	};

	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		if (parse_rules(lists[i]) || !strstr(message, lists[i]))
			FAIL("%s: %s", lists[i], message);
}
