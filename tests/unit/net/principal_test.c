/* ssl.principal.mapping.rules: different subjects must not become one user by mistake. */
#include "common/net/principal.h"

#include "tests/lib/test.h"

/* Returns the name, "denied", or the reason why the rules are refused. */
static const char *map_subject(const char *rules, const char *subject)
{
	static char out[PRINCIPAL_MAX];
	struct principal_rules *r = principal_rules_new(str_of(rules), out, sizeof(out));
	bool is_denied;
	size_t n;

	if (!r)
		return out;
	is_denied = !principal_of(r, str_of(subject), out, &n);
	principal_rules_free(r);
	return is_denied ? "denied" : out;
}

TEST(replacements_refer_to_groups_as_in_java)
{
	static const char subject[] = "CN=alice,O=Acme";

	EXPECT_Z(map_subject("RULE:^CN=(?<cn>[^,]+).*$/${cn}/", subject), "alice");
	EXPECT_Z(map_subject("RULE:CN=(?<cn>.*),O=(.*)/${cn}@$2/L", subject), "alice@acme");
	EXPECT_Z(map_subject("RULE:CN=(?<no>x)?(.*),.*/${no}$20\\$\\//", subject), "alice0$/");
	EXPECT_Z(map_subject("RULE:CN=(.*),.*/$1$2/", subject), "alice$2");
	EXPECT_Z(map_subject("RULE:CN=.*/$0/", subject), subject);
	EXPECT_Z(map_subject("RULE:CN=alice,.*/admin/", subject), "admin");
}

TEST(a_reference_to_no_group_is_refused)
{
	static const char *const bad[] = {
		"RULE:CN=(?<cn>.*)/${name}/", "RULE:CN=(?<cn>.*)/$1${cn/", "RULE:CN=(.*)/${1}/",
		"RULE:CN=(?<cn>.*)/$cn/",     "RULE:CN=(.*)/$2/",          "RULE:CN=.*/$1/",
		"RULE:CN=(.*)/\\1/",
	};

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (!strstr(map_subject(bad[i], "CN=a"), "group of its pattern"))
			FAIL("%s gives %s", bad[i], map_subject(bad[i], "CN=a"));
}

TEST(only_an_empty_subject_gives_an_empty_name)
{
	EXPECT_Z(map_subject("DEFAULT", ""), "");
	EXPECT_Z(map_subject("RULE:CN=(.*)/$1/,DEFAULT", ""), "");
	EXPECT_Z(map_subject("RULE:CN=(.*)/$1/", ""), "denied");
	EXPECT_Z(map_subject("RULE:(x?).*/$1/", "CN=a"), "denied");
}

TEST(a_match_that_is_given_up_does_not_fall_through_to_the_next_rule)
{
	EXPECT_Z(map_subject("RULE:CN=(a|aa)+[bc]/$1/,DEFAULT",
			     "CN=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!b"),
		 "denied");
}
