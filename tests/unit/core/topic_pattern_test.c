/* Regular expressions over topics' names: RE2's language, the whole name, and an end to it. */
#include "common/meta/topic_pattern.h"
#include "tests/lib/test.h"

static bool matches(const char *pattern, const char *name)
{
	char why[200] = "";
	struct topic_pattern *p = topic_pattern_new(str_of(pattern), why, sizeof(why));
	bool is = false;

	if (!p) {
		FAIL("%s: %s", pattern, why);
		return false;
	}
	is = topic_pattern_matches(p, str_of(name));
	topic_pattern_free(p);
	return is;
}

static const char *refusal(const char *pattern)
{
	static char why[200];
	struct topic_pattern *p = topic_pattern_new(str_of(pattern), why, sizeof(why));

	topic_pattern_free(p);
	return p ? "" : why;
}

TEST(the_whole_name_has_to_match)
{
	EXPECT(matches("orders", "orders"));
	EXPECT(!matches("orders", "orders-eu"));
	EXPECT(!matches("rders", "orders"));
	EXPECT(matches("a|ab", "ab")); /* not only the first way */
	EXPECT(matches("orders-(eu|us)[0-9]{1,3}", "orders-us17"));
	EXPECT(matches("(?i)ORDERS", "orders"));
	EXPECT(matches("(?P<what>\\w+)\\.\\Qa.b\\E", "x.a.b"));
	EXPECT(!matches("(?P<what>\\w+)\\.\\Qa.b\\E", "x.acb"));
	EXPECT(matches("[[:alpha:]]+", "abc"));
	EXPECT(matches("[]a]+", "a]"));
	EXPECT(matches("a+?b??", "aa"));
}

TEST(what_re2_does_not_know_is_refused_with_a_reason)
{
	static const char *const strange[] = { "(?=a)",   "(?!a)", "(?<=a)a", "(?<!a)a", "(?>a)",
					       "(a)\\1",  "a++",   "a*+",     "a{1,2}+", "(?R)",
					       "(*FAIL)", "\\Ka",  "(?(1)a)", "(?#x)" };

	for (size_t i = 0; i < ARRAY_LEN(strange); i++)
		if (!refusal(strange[i])[0])
			FAIL("%s is taken", strange[i]);
	EXPECT(strstr(refusal("(a"), "missing )") != NULL);
	EXPECT(strstr(refusal("a(?=b)"), "(?=") != NULL);
	EXPECT(refusal("[")[0] != 0);
}

TEST(re2_syntax_that_perl_refuses_is_accepted)
{
	EXPECT(matches("orders[\\w-.]*", "orders-eu.v1"));
	EXPECT(matches("[\\d-x]+", "1-x"));
	EXPECT(matches("orders-\\p{L}+", "orders-eu"));
	EXPECT(matches("[\\p{L}\\d]{1,249}", "orders1"));
	EXPECT(!matches("[\\p{L}\\d]{1,249}", "orders-1"));
	EXPECT(matches("caf.", "caf\xc3\xa9")); /* transactional ids are UTF-8 */
}

TEST(both_spellings_of_a_named_group_are_accepted)
{
	EXPECT(matches("(?<app>\\w+)-(?<region>eu|us)", "shop-eu"));
	EXPECT(matches("[[:alpha:]]\\Q.\\E(?<rest>.*)", "a.b"));
	EXPECT(!matches("[(?<a]", "P"));
	EXPECT(!matches("[](?<a]", "P"));
	EXPECT(!matches("[[:digit:](?<a]", "P"));
	EXPECT(matches("\\Q(?<a\\E", "(?<a"));
	EXPECT(matches("\\(?<a", "<a"));
}

TEST(patterns_that_make_other_engines_backtrack_get_the_right_result)
{
	char name[250] = "";

	memset(name, 'a', sizeof(name) - 1);
	EXPECT(!matches("(a|a|aa)+(a|aa)+[xy]", name));
	EXPECT(matches("(a|a|aa)+(a|aa)+[xy]|a*", name));
	EXPECT(!matches("([a-z]+\\.?)+\\.dlq", "warehouse.inventory.sequence"));
}

TEST(oversized_patterns_are_refused)
{
	char text[TOPIC_PATTERN_MAX + 2] = "";

	memset(text, 'a', TOPIC_PATTERN_MAX);
	EXPECT(matches(text, text));
	text[TOPIC_PATTERN_MAX] = 'a';
	EXPECT(strstr(refusal(text), "longer than 4096 bytes") != NULL);
	memset(text, 0, sizeof(text));
	for (size_t i = 0; i < 500; i++)
		memcpy(text + 8 * i, "a{1000}b", 8);
	EXPECT(strstr(refusal(text), "too large") != NULL);
	for (size_t i = 0; i < TOPIC_PATTERN_MAX; i++) /* grows most when it is rewritten */
		text[i] = "(?<"[i % 3];
	EXPECT(refusal(text)[0] != 0);
}
