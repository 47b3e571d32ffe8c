/* records_test.c - format strings, JSON lines and input splitting for produce and consume. */
#include "controller/cli/records/record_format.h"
#include "controller/cli/records/record_json.h"
#include "controller/cli/records/record_splitter.h"
#include "tests/lib/test.h"

#define MEMORY_BYTES ((size_t)64 << 20)

static const struct topic_record_header headers[] = { { { "a", 1 }, { "1", 1 } },
						      { { "b", 1 }, { NULL, 0 } } };
static const struct topic_record sample = { { "orders", 6 }, 2,           41,
					    1577836800007,   { NULL, 0 }, { "\x01\xff", 2 },
					    headers,         2,           NULL };

static void expect_formatted(const char *text, const char *want)
{
	struct byte_buffer out = { 0 };
	struct record_format format;
	const char *problem;
	struct arena mem;

	arena_init(&mem, MEMORY_BYTES);
	problem = record_format_parse(&mem, str_of(text), &format);
	format.null_text = STR("-");
	if (problem)
		byte_buffer_add(&out, (struct str){ problem, strcspn(problem, ";") });
	else
		record_format_write(&format, &sample, &out);
	EXPECT_STR(((struct str){ out.at, out.n }), want);
	byte_buffer_fini(&out);
	arena_fini(&mem);
}

TEST(a_format_prints_each_field)
{
	expect_formatted("%t-%p@%o %T %d", "orders-2@41 1577836800007 2020-01-01T00:00:00.007Z");
	expect_formatted("%k %K %s %S %V %h", "- -1 \x01\xff 2 2 a=1,b=-");
	expect_formatted("%v{hex} %s{base64} %k{hex} %h{hex}", "01ff Af8= - a=31,b=-");
	expect_formatted("{100%%\\t\\x25s\\x7B\\\\%o{", "{100%\t%s{\\41{");
}

TEST(a_bad_format_is_explained)
{
	expect_formatted("%", "unknown field");
	expect_formatted("%z", "unknown field");
	expect_formatted("%s{json}", "unknown encoding");
	expect_formatted("\\", "unknown escape");
	expect_formatted("\\x4", "unknown escape");
}

TEST(json_has_text_as_strings_and_the_rest_as_base64)
{
	struct byte_buffer out = { 0 };

	record_json_write(&sample, &out);
	EXPECT_STR(
		((struct str){ out.at, out.n }),
		"{\"topic\":\"orders\",\"partition\":2,\"offset\":41,\"timestamp\":1577836800007,"
		"\"key\":null,\"value\":{\"base64\":\"Af8=\"},\"headers\":[{\"key\":\"a\","
		"\"value\":\"1\"},{\"key\":\"b\",\"value\":null}]}");
	byte_buffer_fini(&out);
}

TEST(a_bad_json_line_is_explained)
{
	static const char *const cases[][2] = {
		{ "{\"key\":\"k\"}", "\"value\" is missing" },
		{ "{\"value\":null,\"value\":\"\"}", "appears twice" },
		{ "{\"Value\":\"v\"}", "unknown field \"Value\"" },
		{ "{\"value\":{\"a\":1}}", "\"value\" must be" },
		{ "{\"value\":{\"base64\":\"A\"}}", "\"value\" must be" },
		{ "{\"value\":\"\",\"key\":7}", "\"key\" must be" },
		{ "{\"value\":\"\",\"partition\":2147483648}", "\"partition\" must be" },
		{ "{\"value\":\"\",\"timestamp\":1.5}", "\"timestamp\" must be" },
		{ "{\"value\":\"\",\"headers\":[{\"key\":null,\"value\":\"\"}]}",
		  "\"headers\" must" },
		{ "{\"value\":\"\\ud83d\"}", "invalid JSON" },
		{ "{\"value\":\"\xe9\"}", "not UTF-8" },
		{ "{\"value\":\"\"},", "invalid JSON at byte 13" },
		{ "\"value\"", "not a JSON object" },
	};
	struct byte_buffer many = { 0 };
	struct topic_record r;
	const char *problem;
	struct arena mem;

	arena_init(&mem, MEMORY_BYTES);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		problem = record_json_parse(&mem, str_of(cases[i][0]), 0, &r);
		if (!problem || !strstr(problem, cases[i][1]))
			FAIL("%s: %s", cases[i][0], problem ? problem : "accepted");
	}
	for (int i = 0; i < 200000; i++)
		byte_buffer_add(&many, i ? STR(",0") : STR("[0"));
	EXPECT_Z(record_json_parse(&mem, (struct str){ many.at, many.n }, 0, &r),
		 "more than 100000 JSON values");
	EXPECT(!record_json_parse(&mem, STR("{\"value\":\"\\ud83d\\ude00\\u0000\"}"), 0, &r));
	EXPECT_STR_EQ(r.value, STR("\xf0\x9f\x98\x80\0"));
	byte_buffer_fini(&many);
	arena_fini(&mem);
}

TEST(repeated_header_names_and_loose_numbers_are_accepted)
{
	struct topic_record r;
	struct arena mem;

	arena_init(&mem, MEMORY_BYTES);
	EXPECT(!record_json_parse(&mem,
				  STR("{\"value\":\"\",\"partition\":07,"
				      "\"offset\":18446744073709551615,"
				      "\"headers\":{\"a\":\"1\",\"a\":\"2\",\"\\u0000\":null}}"),
				  0, &r));
	EXPECT_EQ(r.partition, 7);
	EXPECT_EQ(r.n_headers, 3);
	arena_fini(&mem);
}

/* Feeds the input in chunks of every size, which must not change the result. */
static void expect_split(const char *delimiter, struct str input, const char *want,
			 enum record_split last)
{
	for (size_t chunk = 1; chunk <= input.n + 1; chunk++) {
		struct record_splitter s = { .delimiter = str_of(delimiter),
					     .record_bytes_max = 8 };
		enum record_split split = SPLIT_NEEDS_INPUT;
		struct byte_buffer joined = { 0 };
		struct str record;

		byte_buffer_reserve(&joined, 1);
		for (size_t at = 0; split == SPLIT_NEEDS_INPUT; at += chunk) {
			record_splitter_compact(&s);
			s.is_at_end = at >= input.n;
			if (!s.is_at_end)
				byte_buffer_add(&s.input,
						(struct str){ input.at + at,
							      size_min(chunk, input.n - at) });
			while ((split = record_splitter_next(&s, &record)) == SPLIT_RECORD) {
				byte_buffer_add(&joined, record);
				byte_buffer_add(&joined, STR("|"));
			}
		}
		EXPECT_STR(((struct str){ joined.at, joined.n }), want);
		EXPECT_EQ(split, last);
		byte_buffer_fini(&joined);
		byte_buffer_fini(&s.input);
	}
}

TEST(lines_end_as_editors_save_them)
{
	expect_split(NULL, STR(""), "", SPLIT_END);
	expect_split(NULL, STR("a\n\nb"), "a||b|", SPLIT_END);
	expect_split(NULL, STR("\xef\xbb\xbfx\r\n\r\nb\r\n"), "x||b|", SPLIT_END);
	expect_split(NULL, STR("\xef\xbb\xbf"), "", SPLIT_END);
	expect_split(NULL, STR("\xff\xfex\0\n\0"), "", SPLIT_UTF16);
	expect_split(NULL, STR("x\0\n\0"), "", SPLIT_UTF16);
	expect_split(NULL, STR("\0x\0\n"), "", SPLIT_UTF16);
	expect_split(NULL, STR("a\rb\r"), "", SPLIT_CR_LINES);
	expect_split(NULL, STR("12345678\n123456789\nx\n"), "12345678|", SPLIT_TOO_LONG);
}

TEST(a_delimiter_keeps_every_other_byte)
{
	expect_split("\n", STR("\xff\xfex\r\n"), "\xff\xfex\r|", SPLIT_END);
	expect_split("<->", STR("a<<-><->12345678<->b<-"), "a<||12345678|b<-|", SPLIT_END);
	expect_split("", STR("a\nb\n"), "a\nb\n|", SPLIT_END);
	expect_split("", STR(""), "", SPLIT_END);
	expect_split("", STR("123456789"), "", SPLIT_TOO_LONG);
}
