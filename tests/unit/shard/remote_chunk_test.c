/* Searches in a downloaded chunk agree with a plain scan, with holes and a logical end. */
#include "broker/shard/tier/remote_chunk.h"

#include "broker/shard/tier/remote_file.h"
#include "common/base/crc32c.h"
#include "tests/lib/test.h"

#define BATCHES 200
#define STRIDE INT64_C(5) /* two records, then a hole */
#define VALUE_BYTES 1000

static uint8_t object[BATCHES * 3 * VALUE_BYTES];
static int64_t positions[BATCHES + 1];

static int64_t get_time(int64_t offset)
{
	return offset + offset * 37 % 101;
}

static void build_object(void)
{
	static const char value[VALUE_BYTES];

	for (int i = 0; i < BATCHES; i++) {
		struct batch_builder b;

		batch_builder_init(&b, object + positions[i], sizeof(object) / BATCHES);
		b.head.base_offset = i * STRIDE;
		for (int k = 0; k < 2; k++) {
			struct record r = { .timestamp_ms = get_time(i * STRIDE + k),
					    .value = { value, (size_t)(i * 97 % VALUE_BYTES) } };

			EXPECT(batch_builder_add(&b, &r));
		}
		positions[i + 1] = positions[i] + (int64_t)batch_builder_finish(&b);
	}
}

static enum err get_object(struct store *s, const char *key, struct store_range range,
			   struct store_sink sink, struct text *why)
{
	(void)s, (void)key, (void)why;
	return sink.write(sink.arg, (struct str){ (const char *)object, (size_t)range.bytes });
}

static enum err download_chunk(struct remote_chunk *c, int64_t bytes)
{
	struct store store = { .url = "test", .get = get_object };
	struct tier_chunk part = { .range.bytes = bytes, .crc = crc32c(0, object, (size_t)bytes) };
	char text[STORE_WHY_BYTES];
	struct text why;

	text_init(&why, text, sizeof(text));
	*c = (struct remote_chunk){ .file = remote_file_create_in_memory(bytes), .dir = -1 };
	return remote_chunk_download(c, &store, &(struct tier_object){ .cluster_id = "c" }, &part,
				     &why);
}

static void check_read(const struct remote_chunk *c, struct read_range r, int64_t end)
{
	int64_t first = (r.offset + 3) / STRIDE, next = first;
	struct plog_read span;

	while (next * STRIDE + 2 <= i64_min(r.bound, end) &&
	       (positions[next + 1] - positions[first] <= r.max_bytes ||
		(r.min_one && next == first)))
		next++;
	EXPECT_EQ(remote_chunk_read(c, r, end, &span),
		  first * STRIDE + 2 > end ? ERR_NOT_FOUND : ERR_OK);
	EXPECT_EQ(span.n, positions[next] - positions[first]);
	if (span.n > 0) {
		EXPECT_EQ(span.at, positions[first]);
		EXPECT_EQ(span.next_offset, next * STRIDE - 3);
	}
	file_put(span.file);
}

static void check_time(const struct remote_chunk *c, int64_t timestamp_ms, int64_t from,
		       int64_t end)
{
	struct plog_time found = { .offset = -1 };

	EXPECT_OK(remote_chunk_find_time(c, timestamp_ms, from, end, &found));
	while (from % STRIDE >= 2 || get_time(from) < timestamp_ms)
		from++;
	EXPECT_EQ(found.offset, from / STRIDE * STRIDE + 2 <= end ? from : -1);
}

TEST(searches_agree_with_a_scan)
{
	const int64_t n = BATCHES * STRIDE;
	struct remote_chunk c;

	build_object();
	EXPECT_OK(download_chunk(&c, positions[BATCHES]));
	for (int64_t i = 0; i < 5 * n; i++) {
		struct read_range r = { i % n, i % n + i * 7 % 311, i * 7919 % 100003, i % 3 == 0 };

		check_read(&c, r, n - i % 331);
		check_time(&c, i * 13 % 1103, r.offset, n - i % 331);
	}
	remote_chunk_fini(&c);
}

TEST(a_chunk_that_ends_within_a_batch_is_damaged)
{
	struct remote_chunk c;

	build_object();
	EXPECT_EQ(download_chunk(&c, positions[BATCHES] - 1), ERR_CORRUPT);
	EXPECT_OK(c.file_error);
	remote_chunk_fini(&c);
}
