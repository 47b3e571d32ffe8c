/* Tokens that somebody signed: the examples of RFC 7515, appendix A, and what is none. */
#include "common/crypto/jwt.h"

#include <jose/jose.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/test.h"

#define CLAIMS                                                                                     \
	"eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp"  \
	"0cnVlfQ"
#define RS256                                                                                      \
	"eyJhbGciOiJSUzI1NiJ9." CLAIMS                                                             \
	".cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_"   \
	"O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK5h6xBArLIARN"  \
	"PvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZESc6BfI7noOPqvhJ1"  \
	"phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw"
#define ES256                                                                                      \
	"eyJhbGciOiJFUzI1NiJ9." CLAIMS                                                             \
	".DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q"
#define RSA_KEY                                                                                    \
	"{\"kty\":\"RSA\",\"n\":\"ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfH"  \
	"Qp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9"  \
	"wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQ"  \
	"Y4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAc"  \
	"DTW9gb54h4FRWyuXpoQ\",\"e\":\"AQAB\"}"
#define EC_KEY                                                                                     \
	"{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\"," \
	"\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}"

static struct jwks *keys_of(const char *json)
{
	struct jwks *keys = NULL;
	const char *why = jwks_read(str_of(json), &keys);

	EXPECT_Z(why ? why : "", "");
	return keys;
}

/* NULL: it is good. */
static const char *judge(struct str token, const struct jwks *keys)
{
	const char *why;
	struct jwt t;

	why = jwt_read(token, &t);
	if (!why)
		why = jwt_check(&t, keys);
	jwt_fini(&t);
	return why;
}

TEST(the_examples_of_the_rfc_are_good)
{
	struct jwks *both = keys_of("{\"keys\":[" RSA_KEY "," EC_KEY "]}");
	struct jwks *ec = keys_of("{\"keys\":[" EC_KEY "]}");

	EXPECT(!judge(STR(RS256), both));
	EXPECT(!judge(STR(ES256), both));
	EXPECT(!judge(STR(ES256), ec));
	EXPECT_Z(judge(STR(RS256), ec), "no key in the key set matches the token");
	jwks_put(both);
	jwks_put(ec);
}

/* One letter: 6 bits of the head, the claims or the signature. */
TEST(whatever_is_changed_is_noticed)
{
	static const char *const tokens[] = { RS256, ES256 };
	struct jwks *keys = keys_of("{\"keys\":[" RSA_KEY "," EC_KEY "]}");
	char text[1024];

	for (size_t t = 0; t < ARRAY_LEN(tokens); t++)
		for (size_t i = 0; tokens[t][i]; i++) {
			size_t n = strlen(tokens[t]);

			memcpy(text, tokens[t], n);
			text[i] = text[i] == 'A' ? 'B' : 'A';
			if (!judge((struct str){ text, n }, keys))
				FAIL("token %zu is good with another letter at %zu", t, i);
		}
	jwks_put(keys);
}

/* {"alg":"none"}, {"alg":"HS256"}: who can write such a token could be anybody. */
TEST(what_nobody_signed_is_refused)
{
	static const char says[] = "the token is not signed as RS, PS or ES with 256, 384 or 512";
	struct jwks *keys = keys_of("{\"keys\":[" RSA_KEY "]}");

	EXPECT_Z(judge(STR("eyJhbGciOiJub25lIn0." CLAIMS "."), keys), says);
	EXPECT_Z(judge(STR("eyJhbGciOiJIUzI1NiJ9." CLAIMS ".AAAA"), keys), says);
	EXPECT(judge(STR(""), keys) && judge(STR(".."), keys) && judge(STR("a.b.c.d"), keys));
	jwks_put(keys);
}

#define EC_POINT                                                                                   \
	"\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","

/* A provider withdraws its last key this way: the set is valid, and verifies nothing. */
TEST(a_set_without_usable_keys_verifies_no_token)
{
	static const char *const sets[] = {
		"{\"keys\":[]}",
		"{\"keys\":[1,null,[" EC_KEY "],{\"keys\":[" EC_KEY "]}]}",
		"{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"}]}",
		"{\"keys\":[{\"kty\":\"RSA\",\"e\":\"AQAB\"},{\"kty\":\"oct\",\"k\":\"AQAB\"}]}",
		"{\"keys\":[{" EC_POINT "\"y\":\"AQAB\"}]}",
		"{\"keys\":[{\"use\":\"enc\"," EC_POINT
		"\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}]}",
	};

	for (size_t i = 0; i < ARRAY_LEN(sets); i++) {
		struct jwks *keys = keys_of(sets[i]);

		EXPECT_EQ(jwks_count(keys), 0);
		EXPECT(judge(STR(ES256), keys) == JWT_NO_KEY);
		jwks_put(keys);
	}
}

TEST(other_documents_are_no_key_sets)
{
	struct jwks *keys = NULL;

	EXPECT(jwks_read(STR("[]"), &keys) && !keys);
	EXPECT(jwks_read(STR(""), &keys) && !keys);
	EXPECT(jwks_read(STR("{\"keys\":[" EC_KEY), &keys) && !keys);
	EXPECT(jwks_read(STR("{\"keys\":{}}"), &keys) && !keys);
	EXPECT(strstr(jwks_read(STR("{\"jwks_uri\":\"x\"}"), &keys), "discovery"));
}

static void expect_verifies(struct str file)
{
	struct jwks *keys = NULL;

	EXPECT(!jwks_read(file, &keys) && !judge(STR(ES256), keys));
	jwks_put(keys);
}

TEST(key_files_are_read_as_people_save_them)
{
	static const char plain[] = "{\"keys\":[" EC_KEY "]}\r\n";

	expect_verifies(STR("\xef\xbb\xbf{\r\n\t\"keys\":[" EC_KEY "]}\r\n"));
	expect_verifies(STR("{\"by\":\"J\xfcrgen\",\"keys\":[" EC_KEY "]}"));
	expect_verifies(STR("{\"keys\":[{" EC_POINT
			    "\"y\":\"x/FEzRu9m36HLN/tue659LNpXW6pCyStikYjKIWI5a0=\"}]}"));
	for (size_t is_big = 0; is_big < 2; is_big++) {
		char utf16[2 * sizeof(plain)] = { 0 };

		memcpy(utf16, is_big ? "\xfe\xff" : "\xff\xfe", 2);
		for (size_t i = 0; plain[i]; i++)
			utf16[2 + 2 * i + is_big] = plain[i];
		expect_verifies((struct str){ utf16, sizeof(utf16) });
		expect_verifies((struct str){ utf16 + 2, sizeof(utf16) - 2 });
	}
}

/* Signs empty claims under `header`, and checks that against the key with `members` added. */
static const char *sign_and_judge(const json_t *key, const char *header, const char *members)
{
	json_t *jws = json_pack("{s:s}", "payload", "e30");
	json_t *template = json_pack("{s:o}", "protected", json_loads(header, 0, NULL));
	json_t *set = json_pack("{s:[o]}", "keys", json_loads(members, 0, NULL));
	char token[1024], *text;
	struct jwks *keys;
	const char *why;

	EXPECT(jose_jws_sig(NULL, jws, template, key));
	snprintf(token, sizeof(token), "%s.e30.%s",
		 json_string_value(json_object_get(jws, "protected")),
		 json_string_value(json_object_get(jws, "signature")));
	json_object_update(json_array_get(json_object_get(set, "keys"), 0),
			   (json_t *)(uintptr_t)key);
	text = json_dumps(set, 0);
	keys = keys_of(text);
	why = judge(str_of(token), keys);
	jwks_put(keys);
	free(text);
	json_decref(set);
	json_decref(template);
	json_decref(jws);
	return why;
}

static json_t *generate_key(const char *template)
{
	json_t *key = json_loads(template, 0, NULL);

	EXPECT(jose_jwk_gen(NULL, key));
	return key;
}

TEST(each_allowed_algorithm_verifies_with_a_key_that_fits)
{
	json_t *rsa = generate_key("{\"kty\":\"RSA\"}");
	json_t *p384 = generate_key("{\"kty\":\"EC\",\"crv\":\"P-384\"}");
	json_t *p521 = generate_key("{\"kty\":\"EC\",\"crv\":\"P-521\"}");
	char header[32];

	for (int i = 0; i < 6; i++) {
		snprintf(header, sizeof(header), "{\"alg\":\"%cS%d\"}", "RP"[i % 2],
			 256 + i / 2 * 128);
		EXPECT(!sign_and_judge(rsa, header, "{}"));
	}
	EXPECT(!sign_and_judge(p384, "{\"alg\":\"ES384\"}", "{}"));
	EXPECT(!sign_and_judge(p521, "{\"alg\":\"ES512\",\"kid\":\"a\"}", "{\"kid\":\"a\"}"));
	EXPECT(sign_and_judge(p521, "{\"alg\":\"ES512\",\"kid\":\"a\"}", "{\"kid\":\"b\"}") ==
	       JWT_NO_KEY);
	EXPECT(sign_and_judge(rsa, "{\"alg\":\"RS512\"}", "{\"alg\":\"RS256\"}") == JWT_NO_KEY);
	EXPECT(strstr(sign_and_judge(rsa, "{\"alg\":\"RS256\",\"crit\":[\"b64\"]}", "{}"), "crit"));
	json_decref(rsa);
	json_decref(p384);
	json_decref(p521);
}

/* {"alg":"RS256","alg":"none"} */
TEST(a_duplicate_member_is_refused)
{
	struct jwks *keys = keys_of("{\"keys\":[" RSA_KEY "]}");

	EXPECT_Z(judge(STR("eyJhbGciOiJSUzI1NiIsImFsZyI6Im5vbmUifQ." CLAIMS "."), keys),
		 "the token is not a JSON Web Token");
	jwks_put(keys);
}
