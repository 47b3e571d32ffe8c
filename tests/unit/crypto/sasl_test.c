#include "common/crypto/jaas.h"
#include "common/crypto/sasl.h"

#include "tests/lib/test.h"

static struct arena mem;

static void fresh(void)
{
	arena_fini(&mem);
	arena_init(&mem, 1 << 20);
}

/* ---- JAAS lines ------------------------------------------------------------------------------ */

TEST(a_line_of_kafkas_pages_is_read)
{
	struct jaas j;

	fresh();
	EXPECT(!jaas_read(&mem,
			  STR("org.apache.kafka.common.security.plain.PlainLoginModule required "
			      "username=\"admin\"   password='a\"b' user_alice=\"p;w=\\\\\\\"\"\n"
			      "  serviceName = kafka ; "),
			  &j));
	EXPECT_STR(j.module, "org.apache.kafka.common.security.plain.PlainLoginModule");
	EXPECT_EQ(j.n, 4);
	EXPECT_STR(jaas_get(&j, STR("username")), "admin");
	EXPECT_STR(jaas_get(&j, STR("password")), "a\"b");
	EXPECT_STR(jaas_get(&j, STR("user_alice")), "p;w=\\\"");
	EXPECT_STR(jaas_get(&j, STR("serviceName")), "kafka");
	EXPECT(str_null(jaas_get(&j, STR("user_bob"))));
}

TEST(a_broken_line_says_what_is_wrong)
{
	static const char *const bad[][2] = {
		{ "", "must be" },
		{ "Module", "must be" },
		{ "Module required", "semicolon" },
		{ "Module required a=\"b\"", "semicolon" },
		{ "Module required a=\"b;", "quote" },
		{ "Module required a;", "must be" },
		{ "Module required a=;", "without a value" },
		{ "Module required a=b; Other required c=d;", "more than one" },
	};
	struct jaas j;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		const char *why;

		fresh();
		why = jaas_read(&mem, str_of(bad[i][0]), &j);
		if (!why || !strstr(why, bad[i][1]))
			FAIL("%s: %s", bad[i][0], why ? why : "was taken");
	}
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static const char *read_plain(const char *at, size_t n, struct str *user, struct str *password)
{
	return sasl_read_plain((struct str){ at, n }, user, password);
}

TEST(plain_has_three_parts)
{
	struct str user, password;

	EXPECT(!read_plain("\0alice\0pw", 9, &user, &password));
	EXPECT_STR(user, "alice");
	EXPECT_STR(password, "pw");
	EXPECT(!read_plain("alice\0alice\0pw", 14, &user, &password));
	EXPECT(read_plain("bob\0alice\0pw", 12, &user, &password) != NULL);
	EXPECT(read_plain("\0alice\0", 7, &user, &password) != NULL);
	EXPECT(read_plain("\0\0pw", 4, &user, &password) != NULL);
	EXPECT(read_plain("\0alice", 6, &user, &password) != NULL);
	EXPECT(read_plain("\0alice\0pw\0", 10, &user, &password) != NULL);
	EXPECT(sasl_read_plain((struct str){ 0 }, &user, &password) != NULL);
}

/* RFC 7628, section 4.1. */
TEST(bearer_has_one_token)
{
	struct str authzid, jwt;

	EXPECT(!sasl_read_bearer(STR("n,a=user@example.com,\1host=server.example.com\1port=143\1"
				     "auth=Bearer vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\1\1"),
				 &authzid, &jwt));
	EXPECT_STR(authzid, "user@example.com");
	EXPECT_STR(jwt, "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==");
	EXPECT(sasl_read_bearer(STR("n,,\1auth=Basic x\1\1"), &authzid, &jwt) != NULL);
	EXPECT(sasl_read_bearer(STR("n,bob,\1auth=Bearer x\1\1"), &authzid, &jwt) != NULL);
	EXPECT(sasl_read_bearer(STR("n,,"), &authzid, &jwt) != NULL);
	EXPECT(sasl_read_bearer(STR("\1"), &authzid, &jwt) != NULL);
}

TEST(an_authorization_id_must_be_the_user)
{
	EXPECT(sasl_authzid_fits(STR(""), STR("alice")));
	EXPECT(sasl_authzid_fits(STR("a=b"), STR("a=b")));
	EXPECT(sasl_authzid_fits(STR("CN=3Da=2CO=3Db"), STR("CN=a,O=b")));
	EXPECT(!sasl_authzid_fits(STR("alic"), STR("alice")));
	EXPECT(!sasl_authzid_fits(STR("alice2"), STR("alice")));
}

TEST(a_client_speaks_each_mechanism)
{
	struct sasl_client c = { .mechanism = SASL_PLAIN,
				 .user = STR("alice"),
				 .password = STR("pw") };
	struct str out, none = { 0 };

	fresh();
	c.scram.arena = &mem;
	EXPECT(!sasl_step(&c, none, none, &out));
	EXPECT(str_eq(out, (struct str){ "\0alice\0pw", 9 }));
	EXPECT(!sasl_step(&c, none, STR(""), &out));
	EXPECT(str_null(out));
	c.mechanism = SASL_BEARER;
	c.step = 0;
	EXPECT(!sasl_step(&c, none, none, &out));
	EXPECT_STR(out, "n,,\1auth=Bearer pw\1\1");
	EXPECT(sasl_step(&c, none, STR("{\"status\":\"invalid_token\"}"), &out) != NULL);
	c.mechanism = SASL_SCRAM_512;
	c.step = 0;
	EXPECT(!sasl_step(&c, STR("x"), none, &out));
	EXPECT_STR(out, "n,,n=alice,r=x");
	EXPECT(sasl_step(&c, STR("x"), STR("r=y,s=AAAA,i=4096"), &out) != NULL);
}
