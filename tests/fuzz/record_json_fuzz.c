/* record_json_fuzz.c - arbitrary bytes as JSON lines, and as the parts of a record: every record
 * is written as one line that parses back to the same bytes. */
#include "controller/cli/records/record_json.h"
#include "controller/cli/records/record_splitter.h"

#define MEMORY_BYTES ((size_t)256 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_round_trip(struct arena *mem, const struct topic_record *r)
{
	struct byte_buffer line = { 0 };
	struct topic_record copy;

	record_json_write(r, &line);
	ASSERT(!memchr(line.at, '\n', line.n));
	ASSERT(!record_json_parse(mem, (struct str){ line.at, line.n }, 0, &copy));
	ASSERT(str_eq(copy.key, r->key) && str_eq(copy.value, r->value));
	ASSERT(copy.partition == r->partition && copy.timestamp_ms == r->timestamp_ms);
	ASSERT(copy.n_headers == r->n_headers);
	for (size_t i = 0; i < r->n_headers; i++)
		ASSERT(str_eq(copy.headers[i].key, r->headers[i].key) &&
		       str_eq(copy.headers[i].value, r->headers[i].value));
	byte_buffer_fini(&line);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str text = { n ? (const char *)bytes : "", n }, line;
	struct record_splitter splitter = { .record_bytes_max = 1 << 16, .is_at_end = true };
	struct topic_record_header header = { text, text };
	struct topic_record r = { STR("t"), 0, 0, -1, text, text, &header, 1, NULL };
	struct arena mem;

	arena_init(&mem, MEMORY_BYTES);
	check_round_trip(&mem, &r);
	byte_buffer_add(&splitter.input, text);
	while (record_splitter_next(&splitter, &line) == SPLIT_RECORD) {
		arena_reset(&mem);
		if (record_json_parse(&mem, line, line.n % 4, &r))
			continue;
		r.partition = i32_max(r.partition, 0); /* as in every consumed record */
		check_round_trip(&mem, &r);
	}
	byte_buffer_fini(&splitter.input);
	arena_fini(&mem);
	return 0;
}
