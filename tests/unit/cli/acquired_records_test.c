/* acquired_records_test.c - a share consumer gets exactly the acquired records, and their gaps. */
#include "common/base/text.h"
#include "controller/cli/client/share/acquired_records.h"
#include "tests/lib/test.h"

static uint8_t bytes[4096];
static int32_t n_bytes;
static struct text seen;

static void on_record(void *user, const struct record *r, int16_t delivery_count)
{
	(void)user;
	EXPECT(str_eq(r->value, STR("value")));
	text_printf(&seen, "%dx%d ", (int)r->offset, delivery_count);
}

static void on_gap(void *user, int64_t first, int64_t last)
{
	(void)user;
	text_printf(&seen, "gap%d-%d ", (int)first, (int)last);
}

/* The last `n_compacted` of the batch's offsets have no record. */
static void append_batch(int64_t base_offset, int n, int n_compacted, uint16_t attributes)
{
	struct codec_state *codecs = codec_state_new();
	struct batch_builder builder;
	struct codec_buf packed;
	uint8_t plain[512];
	struct batch b;

	batch_builder_init(&builder, plain, sizeof plain);
	builder.head.base_offset = base_offset;
	for (int i = 0; i < n; i++)
		batch_builder_add(&builder, &(struct record){ .value = STR("value") });
	ASSERT(batch_view(&b, plain, (int64_t)batch_builder_finish(&builder)) == BATCH_OK);
	struct str body = { (char *)plain + BATCH_HEADER_BYTES,
			    (size_t)b.size - BATCH_HEADER_BYTES };

	codec_buf_init(&packed, sizeof bytes * 1024);
	if (attributes & BATCH_CODEC_MASK) {
		EXPECT_OK(codec_compress(codecs, attributes & BATCH_CODEC_MASK, CODEC_LEVEL_DEFAULT,
					 body, &packed));
		body = (struct str){ (char *)packed.at, packed.n };
	}
	b.attributes = attributes;
	b.last_offset_delta += n_compacted;
	b.size = BATCH_HEADER_BYTES + (int64_t)body.n;
	batch_seal(bytes + n_bytes, &b, (const uint8_t *)body.at, body.n);
	memcpy(bytes + n_bytes + BATCH_HEADER_BYTES, body.at, body.n);
	n_bytes += (int32_t)b.size;
	codec_buf_fini(&packed);
	codec_state_free(codecs);
}

static void expect_read(struct share_fetch_response_acquired *ranges, int32_t n, const char *wanted)
{
	struct share_fetch_response_partition p = { .records = { .at = bytes, .n = n_bytes },
						    .acquired_records = ranges,
						    .n_acquired_records = n };
	struct acquired_reader reader = { on_record, on_gap, .codecs = codec_state_new() };
	const char *problem;
	char text[512];
	int64_t offset;

	codec_buf_init(&reader.plain, 1 << 20);
	text_init(&seen, text, sizeof text);
	if ((problem = acquired_records_read(&reader, &p, &offset)))
		text_printf(&seen, "at %d: %s", (int)offset, problem);
	if (strcmp(text, wanted) != 0)
		FAIL("got \"%s\", not \"%s\"", text, wanted);
	codec_buf_fini(&reader.plain);
	codec_state_free(reader.codecs);
}

TEST(only_acquired_offsets_are_reported_with_every_codec)
{
	struct share_fetch_response_acquired ranges[] = { { 11, 11, 2 },
							  { 13, 21, 1 },
							  { 23, 30, 3 } };

	for (int codec = 0; codec < CODECS; codec++) {
		n_bytes = 0;
		append_batch(10, 4, 2, (uint16_t)codec);
		append_batch(16, 1, 0, BATCH_CONTROL | BATCH_TRANSACTIONAL);
		append_batch(20, 4, 0, (uint16_t)codec);
		expect_read(ranges, 3, "11x2 13x1 gap14-19 20x1 21x1 23x3 gap24-30 ");
		expect_read(ranges, 0, "");
	}
}

TEST(records_that_cannot_be_read_never_become_gaps)
{
	struct share_fetch_response_acquired ranges[] = { { 0, 3, 1 }, { 3, 4, 1 } };

	n_bytes = 0;
	expect_read(ranges, 1, "at 0: the response lacks the acquired records");
	append_batch(0, 2, 0, 0);
	append_batch(2, 2, 0, 0);
	expect_read(ranges, 2, "at 0: the acquired offsets are not in order");
	bytes[n_bytes - 2] ^= 1;
	expect_read(ranges, 1, "0x1 1x1 at 2: a batch fails its checksum");
	n_bytes--;
	expect_read(ranges, 1, "0x1 1x1 at 2: a batch is incomplete");
	ranges[0].last_offset = 1;
	expect_read(ranges, 1, "0x1 1x1 ");
}
