/* s3_fuzz.c - S3's responses and URLs, and the formats of credentials. */
#include "common/store/access_key.h"
#include "common/store/s3_location.h"
#include "common/store/s3_response.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_key(const struct access_key *key, const char *problem)
{
	ASSERT(problem || (key->id[0] && key->secret[0] && !strpbrk(key->token, "\r\n")));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str input = { (const char *)bytes, n }, url;
	char buffer[STORE_WHY_BYTES];
	struct arena mem;
	struct http_call call = { &mem, .status = 206, .body = input, .content_range = input };
	struct store_conf conf = { .endpoint = input };
	struct s3_location location;
	struct access_key key = {};
	struct s3_page page;
	enum s3_retry retry;
	int64_t start, size;
	struct text why;

	arena_init(&mem, SIZE_MAX / 2);
	text_init(&why, buffer, sizeof(buffer));
	ASSERT(s3_explain_error(&call, &retry, &why) && !strchr(buffer, '\n'));
	ASSERT(!s3_parse_range(&call, &start, &size) || (start >= 0 && start <= size));
	if (s3_parse_page(&mem, input, STR("p/"), &page))
		for (int i = 0; i < page.n_entries; i++)
			ASSERT(page.entries[i].key.n > 2 && page.entries[i].bytes >= 0);
	if (str_cut(&conf.endpoint, ' ', &url) &&
	    !s3_locate_bucket(&mem, url, &conf, &location, &why))
		ASSERT(!strpbrk(location.host, "/@?#\r\n"));
	check_key(&key, access_key_parse_profile(&key, input, STR("a")));
	check_key(&key, access_key_parse_json(&key, &mem, input));
	check_key(&key, access_key_parse_xml(&key, &mem, input));
	arena_fini(&mem);
	return 0;
}
