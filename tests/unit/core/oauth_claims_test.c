/* Claims of tokens: for whom, from whom, until when. */
#include "broker/authn/core/oauth_claims.h"

#include <jansson.h>

#include "tests/lib/test.h"

#define NOW_MS 1700000000000

static const struct oauth_conf conf = { .audiences = { "kafka, weir", 11 },
					.issuer = { "https://login.example.org", 25 },
					.user_claim = { "sub", 3 },
					.skew_s = 30 };

static const char *judge(const struct oauth_conf *c, const char *claims, struct oauth_identity *out)
{
	static json_t *v; /* owns the texts of the result */

	json_decref(v);
	v = json_loads(claims, 0, NULL);
	EXPECT(v != NULL);
	return oauth_check_claims(c, v, NOW_MS, out);
}

#define GOOD "\"iss\":\"https://login.example.org\",\"aud\":\"weir\",\"sub\":\"alice\""
#define TIMES "\"iat\":1699999000,\"exp\":1700000600"

TEST(a_good_token_names_a_user_and_an_end)
{
	struct oauth_identity is;

	if (!EXPECT(!judge(&conf, "{" GOOD "," TIMES "}", &is)))
		return;
	EXPECT_STR(is.user, "alice");
	EXPECT_EQ(is.ends_ms, 1700000600000);
}

TEST(audiences_may_be_a_list_and_times_may_have_fractions)
{
	struct oauth_identity is;

	EXPECT(!judge(&conf,
		      "{\"iss\":\"https://login.example.org\",\"aud\":[\"x\",\"kafka\"],\"sub\":"
		      "\"a\",\"iat\":1699999000.5,\"exp\":1700000600.5}",
		      &is));
	EXPECT_EQ(is.ends_ms, 1700000600500);
}

TEST(what_is_missing_or_wrong_is_said)
{
	static const struct {
		const char *claims, *says;
	} bad[] = {
		{ "{" GOOD ",\"iat\":1699999000}", "exp" },
		{ "{" GOOD ",\"exp\":1700000600}", "iat" },
		{ "{" GOOD ",\"iat\":1699999000,\"exp\":1699999970}", "has expired" },
		{ "{" GOOD ",\"iat\":1700000601,\"exp\":1700000600}", "before it was issued" },
		{ "{" GOOD "," TIMES ",\"nbf\":1700000031}", "not valid yet" },
		{ "{" GOOD ",\"iat\":\"1\",\"exp\":1700000600}", "iat" },
		{ "{\"iss\":\"x\",\"aud\":\"weir\",\"sub\":\"alice\"," TIMES "}",
		  "issuer: its iss is \"x\"" },
		{ "{\"iss\":\"https://login.example.org\",\"sub\":\"alice\"," TIMES "}",
		  "audience: its aud is missing" },
		{ "{\"iss\":\"https://login.example.org\",\"aud\":\"kafka, "
		  "weir\",\"sub\":\"a\"," TIMES "}",
		  "audience" },
		{ "{\"iss\":\"https://login.example.org\",\"aud\":\"weir\"," TIMES "}", "no user" },
		{ "{\"iss\":\"https://login.example.org\",\"aud\":\"weir\",\"sub\":\" \"," TIMES
		  "}",
		  "no user" },
	};
	struct oauth_identity is;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		const char *why = judge(&conf, bad[i].claims, &is);

		if (!why || !strstr(why, bad[i].says))
			FAIL("%s: \"%s\" does not say \"%s\"", bad[i].claims, why ? why : "good",
			     bad[i].says);
	}
}

/* 29 s after its end a token lets in still: clocks differ. */
TEST(clocks_may_differ_a_little)
{
	struct oauth_identity is;

	EXPECT(!judge(&conf, "{" GOOD ",\"iat\":1699999000,\"exp\":1699999971}", &is));
	EXPECT(!judge(&conf, "{" GOOD "," TIMES ",\"nbf\":1700000030}", &is));
}
