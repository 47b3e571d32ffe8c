#include "common/meta/config/ip_overrides.h"

#include "tests/lib/test.h"

TEST(an_address_matches_in_any_spelling)
{
	struct str list = STR("10.0.0.1:5, [fd00::7]:0,::1:3,host:9,10.0.0.2:1,10.0.0.2:2,");

	EXPECT_EQ(ip_overrides_find(list, STR("10.0.0.1")), 5);
	EXPECT_EQ(ip_overrides_find(list, STR("[::ffff:10.0.0.1]")), 5);
	EXPECT_EQ(ip_overrides_find(list, STR("fd00:0:0::7")), 0);
	EXPECT_EQ(ip_overrides_find(list, STR("[::1]")), 3);
	EXPECT_EQ(ip_overrides_find(list, STR("10.0.0.2")), 2);
	EXPECT_EQ(ip_overrides_find(list, STR("10.0.0.10")), -1);
	EXPECT_EQ(ip_overrides_find(STR(""), STR("10.0.0.1")), -1);
}

TEST(an_unusable_entry_is_named)
{
	static const char *const wrong[] = { "host:9", "10.0.0.1", "10.0.0.1:-1", "10.0.0.1:x",
					     ":1" };
	char why[256];

	EXPECT_OK(ip_overrides_check(STR(""), why, sizeof(why)));
	EXPECT_OK(ip_overrides_check(STR("10.0.0.1:5, [::1]:0,"), why, sizeof(why)));
	for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
		EXPECT_EQ(ip_overrides_check(str_of(wrong[i]), why, sizeof(why)), ERR_INVALID);
		EXPECT(strstr(why, wrong[i]) != NULL);
	}
}
