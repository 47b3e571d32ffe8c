/* http_fuzz.c - arbitrary bytes as the head of an HTTP request, and as batches that the console is
 * to show: never out of bounds, whole wherever it is cut, and what is written is JSON. */
#include "broker/http/offset_ranges.h"
#include "broker/http/records_json.h"
#include "common/base/text_search.h"
#include "common/base/json_read.h"
#include "common/web/job_text.h"
#include "common/web/request.h"
#include "common/web/state.h"

#define MEMORY_BYTES ((size_t)256 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static struct arena mem;

static void is_within(struct str part, struct str all)
{
	ASSERT(str_null(part) || (part.at >= all.at && part.at + part.n <= all.at + all.n));
}

static void as_parts(struct str query, struct str authorization, struct str host)
{
	struct str text = http_text(&mem, query, "t");
	Weir__ReadLog range = state_range(query, 5000);

	ASSERT(str_null(text) || strlen(text.at) == text.n);
	ASSERT(range.from >= 0 && range.count >= 0 && range.from + range.count <= 5000);
	ASSERT(http_plain_token(&mem, authorization).n <= authorization.n);
	(void)http_host_is_plain(host);
}

static void as_ranges(struct str text)
{
	struct offset_range v[OFFSET_RANGES_MAX];
	int n = offset_ranges_parse(text, v);

	for (int i = 0; i < n; i++)
		ASSERT(v[i].partition >= 0 && v[i].from >= 0 && v[i].from <= v[i].to);
}

static void as_request(struct str head)
{
	struct http_request r;
	bool is_whole = false;
	const char *why;

	for (size_t n = 1; n <= head.n && !is_whole; n++)
		is_whole = http_is_whole((struct str){ head.at, n }, n - 1);
	ASSERT(is_whole == http_is_whole(head, 0));
	if (http_parse(head, &r, &why))
		return;
	ASSERT(r.path.at[0] == '/');
	is_within(r.path, head);
	is_within(r.query, head);
	is_within(r.host, head);
	is_within(r.rest, head);
	ASSERT(r.content_bytes <= HTTP_CONTENT_BYTES_MAX);
	is_within(r.authorization, head);
	as_parts(r.query, r.authorization, r.host);
}

static void search_second_half(struct str all)
{
	struct text_search search = { .text = { all.at + all.n / 2, all.n - all.n / 2 } };

	ASSERT(text_search_matches(&search, all));
	text_search_fini(&search);
	search = (struct text_search){ .text = STR("absent") };
	(void)text_search_matches(&search, all);
	text_search_fini(&search);
}

static void fill(void *batches, struct writer *w)
{
	struct fetch_response_aborted_transaction aborted = { 0 };
	struct records_json x = {
		*(struct str *)batches, &aborted, 1, .from = 1, .count = 5, .to = 100
	};
	struct json j = { .w = w };

	json_array(&j, NULL);
	records_json_put(&j, &mem, &x);
	x = (struct records_json){ x.batches, .count = 5, .to = 100, .text = STR("a"),
				   .decoding.is_on = true };
	records_json_put(&j, &mem, &x);
	json_close(&j);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str all = { (const char *)bytes, size_min(n, HTTP_HEAD_BYTES_MAX) };
	struct json_value *v;
	struct job_text p;
	size_t at;

	arena_init(&mem, MEMORY_BYTES);
	as_request(all);
	as_ranges(all);
	search_second_half(all);
	as_request(arena_printf(&mem, "POST /\nContent-Length:%.*s", (int)all.n, all.at));
	/* Nobody has to guess the words in front. */
	as_request(arena_printf(&mem, "GET /\nHost:%.*s", (int)all.n, all.at));
	as_parts(all, arena_printf(&mem, "Basic %.*s", (int)all.n, all.at), all);
	job_text_write(&p, fill, &all);
	ASSERT(!json_read(&mem, (struct str){ (const char *)p.text->at, p.text->len }, &v, &at));
	job_text_fini(&p);
	arena_fini(&mem);
	return 0;
}
