/* s3_test.c - the parts of the S3 store that send nothing. */
#include <stdlib.h>

#include "common/crypto/md5.h"
#include "common/store/s3_location.h"
#include "common/store/s3_response.h"
#include "common/store/sigv4.h"
#include "common/store/xml.h"
#include "tests/lib/test.h"

static struct arena mem = { .max_bytes = 1 << 24 };
static char why[STORE_WHY_BYTES];
#define WHY (&(struct text){ .at = why, .cap = sizeof(why) })

/* With the inputs of the examples in Amazon's description of the signature. */
static const char *sign_example(const char *path, const char *query, const char *range)
{
	const struct access_key key = { "ID",
					.secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY" };
	const char *empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
	struct sigv4_request request = {
		"examplebucket.s3.amazonaws.com", "us-east-1", empty, path, query, 1369353600
	};
	struct http_call call = { &mem, .method = "GET" };

	http_call_add_header(&call, "range", range);
	sigv4_sign_call(&call, &request, &key);
	return strrchr(call.headers[call.n_headers - 1].value, '=') + 1;
}

TEST(signatures_and_md5_have_the_known_answers)
{
	struct md5 *md5 = md5_begin();
	uint8_t sum[MD5_BYTES];

	EXPECT_Z(sign_example("/test.txt", "", "bytes=0-9"),
		 "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
	EXPECT_Z(sign_example("/", "max-keys=2&prefix=J", NULL),
		 "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
	EXPECT_Z(sigv4_encode_uri(&mem, STR("a/~ +\0\xff"), true), "a/~%20%2B%00%FF");
	md5_add_bytes(md5, STR("a"));
	md5_add_bytes(md5, STR("bc"));
	md5_finish(md5, sum);
	EXPECT_Z(sigv4_encode_hex(&mem, sum, MD5_BYTES), "900150983cd24fb0d6963f7d28e17f72");
}

static const char *locate_bucket(const char *url, const char *endpoint, const char *region)
{
	struct store_conf conf = { .endpoint = str_of(endpoint), .region = str_of(region) };
	struct s3_location at;

	if (s3_locate_bucket(&mem, str_of(url), &conf, &at, WHY))
		return why;
	return arena_printf(&mem, "%s%s/%s", at.origin, at.bucket_path, at.prefix).at;
}

TEST(bucket_is_located)
{
	clearenv();
	EXPECT_Z(locate_bucket("s3://b/p/q", "", "eu-west-1"),
		 "https://b.s3.eu-west-1.amazonaws.com/p/q/");
	EXPECT_Z(locate_bucket("s3://a.b", "", "cn-north-1"),
		 "https://s3.cn-north-1.amazonaws.com.cn/a.b/");
	EXPECT_Z(locate_bucket("s3://b", "http://[::1]:9/", ""), "http://[::1]:9/b/");
	EXPECT(strstr(locate_bucket("s3://b", "", ""), "set remote.storage.s3.region"));
	EXPECT(strstr(locate_bucket("s3://b", "", "a/b"), "must be a name"));
	EXPECT(strstr(locate_bucket("s3://b", "localhost:9", ""), "must be like https://"));
	EXPECT(strstr(locate_bucket("s3://b/../c", "", "r"), "no part of it"));
	EXPECT(strstr(locate_bucket("s3://id:hush@b", "", "r"), "without credentials") &&
	       !strstr(why, "hush"));
}

TEST(only_no_such_key_means_a_missing_object)
{
	struct http_call call = { &mem, .status = 404, .body = STR("") };
	enum s3_retry retry;

	EXPECT_EQ(s3_explain_error(&call, &retry, WHY), ERR_INVALID);
	call.body = STR("<Error><Code>NoSuchKey</Code><Token-0>hush</Token-0></Error>");
	EXPECT_EQ(s3_explain_error(&call, &retry, WHY), ERR_NOT_FOUND);
	EXPECT_Z(why, "the object is missing (HTTP 404 NoSuchKey)");
	call.status = 500;
	EXPECT_EQ(s3_explain_error(&call, &retry, WHY), ERR_IO);
}

TEST(incomplete_listing_and_dtd_are_refused)
{
	struct str body =
		STR("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>");
	struct s3_page page;

	EXPECT(!s3_parse_page(&mem, body, STR(""), &page));
	EXPECT(!xml_parse(&mem, STR("<a><b/>")));
	EXPECT(!xml_parse(&mem, STR("<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>")));
}

TEST(expiry_has_a_time_zone)
{
	struct str json = STR("{\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"b\","
			      "\"Expiration\":\"2013-05-24T02:00:00.25+02:00\"}");
	struct access_key key;

	EXPECT(!access_key_parse_json(&key, &mem, json));
	EXPECT_EQ(key.expires_s, 1369353600);
}
