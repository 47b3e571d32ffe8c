/* web_test.c - what leaves over HTTP is well formed, whatever names people chose. */
#include "common/web/http.h"
#include "common/web/json_write.h"
#include "common/web/prom.h"
#include "tests/lib/test.h"

static struct bufpool *pool;

static void begin(struct writer *w)
{
	pool = bufpool_new(1 << 20);
	writer_init(w, pool, 64);
}

static void expect_written(struct writer *w, const char *want)
{
	struct buf *b = writer_take(w);

	EXPECT_STR(((struct str){ (const char *)b->at, b->len }), want);
	buf_put(b);
	writer_fini(w);
	bufpool_free(pool);
}

TEST(labels_are_escaped)
{
	struct writer w;

	begin(&w);
	prom_sample(&w, "m",
		    PROM_LABELS({ .name = "group", .text = STR("a\"b\\c\nd\xff") },
				{ .name = "partition", .number = 7 }),
		    -1);
	expect_written(&w, "m{group=\"a\\\"b\\\\c\\nd\xef\xbf\xbd"
			   "~44252e593d633a2b\",partition=\"7\"} -1\n");
}

TEST(a_name_of_any_length_leaves_a_whole_line)
{
	char name[30000];
	struct writer w;
	struct buf *b;

	memset(name, 0xff, sizeof(name));
	begin(&w);
	prom_sample(&w, "m", PROM_LABELS({ .name = "group", .text = { name, sizeof(name) } }), 1);
	b = writer_take(&w);
	EXPECT(b->len < 8192);
	EXPECT(memcmp(b->at + b->len - 5, "\"} 1\n", 5) == 0);
	buf_put(b);
	writer_fini(&w);
	bufpool_free(pool);
}

TEST(json_nests_and_escapes)
{
	static const int32_t ids[] = { 1, 2 };
	struct json j = { 0 };
	struct writer w;

	begin(&w);
	j.w = &w;
	json_object(&j, NULL);
	json_str(&j, "a", STR("<\"\n>"));
	json_str(&j, "b", (struct str){ 0 });
	json_ids(&j, "c", ids, 2);
	json_array(&j, "d");
	json_object(&j, NULL);
	json_close(&j);
	json_i64(&j, NULL, INT64_MIN);
	json_close(&j);
	json_close(&j);
	expect_written(&w, "{\"a\":\"<\\\"\\n>\",\"b\":null,\"c\":[1,2],\"d\":[{},"
			   "-9223372036854775808]}");
}

TEST(numbers_of_a_query_are_found_or_not)
{
	EXPECT_EQ(http_number(STR("a=1&before=22"), "before", 9), 22);
	EXPECT_EQ(http_number(STR("before=2x"), "before", 9), 9);
	EXPECT_EQ(http_number(STR("before"), "before", 9), 9);
	EXPECT_EQ(http_number(STR(""), "before", 9), 9);
	EXPECT_EQ(http_number((struct str){ 0 }, "before", 9), 9);
}
