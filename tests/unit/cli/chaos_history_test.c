/* chaos_history_test.c - histories round-trip, and a damaged file is refused with its cause. */
#include <stdio.h>

#include "common/base/prng.h"
#include "controller/cli/chaos/check/verdict.h"
#include "controller/cli/chaos/check/history.h"
#include "tests/lib/test.h"

#define HEAD "weir-history 1\n"

static char path[512], why[512];
static struct history_reader reader;
static int n_events;

static bool count_event(struct history_reader *r, const struct history_event *e)
{
	const struct history_event *wanted = r->user;

	if (wanted) {
		wanted += n_events;
		EXPECT(!memcmp(e, wanted, offsetof(struct history_event, flags)));
		EXPECT_EQ(e->flags, wanted->flags);
		EXPECT_EQ(str_cmp(e->name, wanted->name), 0);
		EXPECT_EQ(str_cmp(e->text, wanted->text), 0);
	}
	n_events++;
	return true;
}

static enum err read_history(struct history_event *wanted)
{
	static struct text error;

	text_init(&error, why, sizeof why);
	reader =
		(struct history_reader){ .on_event = count_event, .user = wanted, .error = &error };
	n_events = 0;
	return history_read_file(&reader, path);
}

static void write_file(const char *mode, struct str content)
{
	snprintf(path, sizeof path, "%s/history", test_tmpdir());
	FILE *f = fopen(path, mode);

	ASSERT(f && fwrite(content.at, 1, content.n, f) == content.n && !fclose(f));
}

TEST(events_of_two_writers_round_trip)
{
	static struct history_event events[3000];
	char bytes[1000];
	struct history_writer *writers[2];
	struct prng rng;

	prng_seed(&rng, 1);
	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (char)prng_u64(&rng);
	write_file("w", STR(""));
	for (int i = 0; i < 2; i++)
		writers[i] = history_open_writer(path);
	for (size_t i = 0; i < ARRAY_LEN(events); i++) {
		struct history_event *e = &events[i];

		e->at_us = (int64_t)prng_below(&rng, 1ull << 60);
		e->outcome = (enum history_outcome)prng_below(&rng, 3);
		if (i % 10) {
			e->kind = HISTORY_SEND;
			e->client = e->partition = HISTORY_ID_MAX;
			e->offset = (int64_t)prng_u64(&rng);
			e->value = (int64_t)prng_u64(&rng);
			e->key = e->txn = e->began_us = (int64_t)prng_below(&rng, 3);
			e->flags = (uint32_t)prng_below(&rng, 512);
		} else {
			e->kind = HISTORY_FAULT;
			e->name = (struct str){ bytes, prng_below(&rng, sizeof bytes + 1) };
			e->text = (struct str){ bytes, prng_below(&rng, sizeof bytes + 1) };
		}
		history_append(writers[i >= ARRAY_LEN(events) / 2], e);
		if (i + 1 == ARRAY_LEN(events) / 2)
			EXPECT(history_close_writer(writers[0]));
	}
	EXPECT(history_close_writer(writers[1]));
	EXPECT_OK(read_history(events));
	EXPECT_EQ(n_events, ARRAY_LEN(events));
	EXPECT_EQ(reader.line, ARRAY_LEN(events) + 1);
	EXPECT(!reader.is_cut);
}

TEST(a_byte_order_mark_crlf_and_empty_lines_change_nothing)
{
	static struct history_event wanted = { .kind = HISTORY_PROBLEM, .at_us = 5 };

	wanted.text = STR("a b=c\n");
	write_file("w", STR("\xef\xbb\xbfweir-history 1\r\n\r\nproblem at=5 text=a b=c%0A\r\n"));
	EXPECT_OK(read_history(&wanted));
	EXPECT_EQ(n_events, 1);
}

TEST(a_cut_line_is_not_read_until_it_is_complete)
{
	struct chaos_progress progress = { 0 };

	write_file(
		"w",
		STR(HEAD
		    "send client=0 topic=0 partition=0 offset=0 value=1 began=1 outcome=ok at=12"));
	EXPECT_OK(read_history(NULL));
	EXPECT(reader.is_cut && n_events == 0);
	verdict_update_progress(path, &progress);
	write_file("a", STR("34\nread at=1 client=0 topic=0 partition=0 offset=0 value=1\n"));
	for (int i = 0; i < 2; i++)
		verdict_update_progress(path, &progress);
	EXPECT_EQ(progress.last_acknowledged_us, 1234);
	EXPECT(progress.n_acknowledged == 1 && progress.n_read == 1);
}

TEST(reading_a_buffer_stops_behind_its_last_complete_line)
{
	char text[] = HEAD "end at=1\nend at=2";
	struct history_reader r = { .on_event = count_event };

	EXPECT(history_read_lines(&r, text, sizeof text - 1));
	EXPECT(r.is_cut && r.line == 2);
	EXPECT_Z(text + r.position, "end at=2");
}

TEST(an_invalid_line_is_named)
{
	const struct {
		struct str content;
		int line;
		const char *cause;
	} cases[] = {
		{ STR("end at=1\n"), 1, "not a history" },
		{ STR("{}"), 1, "not a history" },
		{ STR("weir-history 2\n"), 1, "not version \"2\"" },
		{ STR("\xff\xfew\0e\0\n\0"), 1, "UTF-16" },
		{ STR("\x1f\x8b\x08"), 1, "gunzip" },
		{ STR("weir-history 1\rend at=1\r"), 1, "carriage return" },
		{ STR(HEAD "\nfinish\x1b at=1\n"), 3, "unknown event \"finish\\x1b\"" },
		{ STR(HEAD "end\n"), 2, "missing field \"at\"" },
		{ STR(HEAD "end at=1 at=2\n"), 2, "repeated field \"at=2\"" },
		{ STR(HEAD "end at=1 value=2\n"), 2, "field \"value=2\"" },
		{ STR(HEAD "end at\n"), 2, "field \"at\"" },
		{ STR(HEAD "end at=-1\n"), 2, "invalid value" },
		{ STR(HEAD "end at=99999999999999999999\n"), 2, "invalid value" },
		{ STR(HEAD "delete at=1 topic=1000000\n"), 2, "invalid value" },
		{ STR(HEAD "client at=1 client=1 flags=final,\n"), 2, "invalid value" },
		{ STR(HEAD "txn at=1 client=1 txn=1 outcome=maybe\n"), 2, "invalid value" },
		{ STR(HEAD "problem at=1 text=100%\n"), 2, "invalid value" },
	};
	static char long_line[100000];

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		write_file("w", cases[i].content);
		if (read_history(NULL) != ERR_INVALID || reader.line != cases[i].line ||
		    !strstr(why, cases[i].cause))
			FAIL("case %zu: line %d: %s", i, (int)reader.line, why);
	}
	write_file("w", STR(HEAD));
	write_file("a", (struct str){ long_line, sizeof long_line });
	EXPECT_EQ(read_history(NULL), ERR_INVALID);
	EXPECT_Z(why, "the line is longer than 8192 bytes");
}

TEST(a_full_disk_is_an_error)
{
	EXPECT(!history_open_writer("/dev/full"));
}
