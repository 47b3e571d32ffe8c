#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "common/base/duration.h"
#include "tests/lib/test.h"

TEST(a_time_that_is_printed_can_be_given_back)
{
	struct cli cli = { 0 };
	int64_t ms;

	arena_init(&cli.mem, 1 << 20);
	for (int64_t at = 1766293240123; at < 1800000000000; at += 3333333337) {
		EXPECT(time_read(text_of_time(&cli, at), &ms));
		EXPECT_EQ(ms, at);
	}
	arena_fini(&cli.mem);
}

TEST(times_are_read_in_all_forms_that_help_names)
{
	static const struct {
		const char *text;
		int64_t ms; /* -1: refused */
	} cases[] = {
		{ "1970-01-02", 86400000 },
		{ "1970-01-01T00:01", 60000 },
		{ "1970-01-01T00:00:01Z", 1000 },
		{ "1970-01-01 00:00:01.5", 1500 },
		{ "1970-01-01T00:00:01.123456Z", 1123 },
		{ "1970-01-01T01:00:01.5+01:00", 1500 },
		{ "1970-01-01T00:00-0530", 19800000 },
		{ "1970-01-01 02:01:00+02", 60000 },
		{ "1970-01-01T00:00:01+", -1 },
		{ "1970-01-01T00:00:01+130", -1 },
		{ "1970-01-01T00:00:01+24:00", -1 },
		{ "1970-01-02-05", -1 },
		{ "1970-01-01T00:00:01.Z", -1 },
		{ "1970-01-01T00:00:01x", -1 },
		{ "1969-12-31T23:59:59.999Z", 0 },
		{ "2026-02-31", -1 },
		{ "@1700000000000", 1700000000000 },
		{ "@1700000000", -1 },
		{ "@-1", -1 },
		{ "@", -1 },
		{ "yesterday", -1 },
	};
	int64_t ms;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		EXPECT_EQ(time_read(cases[i].text, &ms), cases[i].ms >= 0);
		if (cases[i].ms >= 0)
			EXPECT_EQ(ms, cases[i].ms);
	}
}

TEST(spans_are_read_as_iso_8601_has_them)
{
	static const struct {
		const char *text;
		int64_t ms; /* -1: refused */
	} cases[] = {
		{ "PT1M", 60000 },    { "P1DT2H3M4.5S", 93784500 },
		{ "P1W", 604800000 }, { "PT0S", 0 },
		{ "P", -1 },          { "PT", -1 },
		{ "PT1M1H", -1 },     { "1M", -1 },
		{ "PT1.5M", -1 },     { "P1M", -1 },
		{ "PT1D", -1 },       { "PTM", -1 },
	};
	int64_t ms;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		EXPECT_EQ(duration_parse(str_of(cases[i].text), &ms), cases[i].ms >= 0);
		if (cases[i].ms >= 0)
			EXPECT_EQ(ms, cases[i].ms);
	}
}
