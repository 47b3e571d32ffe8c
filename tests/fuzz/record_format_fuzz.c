/* record_format_fuzz.c - arbitrary bytes as a format string, and as a record that is shown on a
 * terminal: no control character of the record gets through. */
#include "controller/cli/records/record_format.h"

#define MEMORY_BYTES ((size_t)256 << 20)
#define FIELD_BYTES_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str text = { (const char *)bytes, n }, plain;
	struct str field = { n ? text.at : "", size_min(n, FIELD_BYTES_MAX) };
	struct topic_record_header header = { field, field };
	struct topic_record record = { field, 1, 2, 0, field, field, &header, 1, NULL };
	struct byte_buffer out = { 0 };
	struct record_format format;
	struct arena mem;

	arena_init(&mem, MEMORY_BYTES);
	memcpy(&record.timestamp_ms, field.at, size_min(field.n, sizeof(record.timestamp_ms)));
	if (!record_format_unescape(&mem, text, &plain))
		ASSERT(plain.n <= n);
	if (!record_format_parse(&mem, text, &format))
		record_format_write(&format, &record, &out);

	out.n = 0;
	ASSERT(!record_format_parse(&mem, STR("%t%k%s%h%d%T"), &format));
	format.escapes_controls = true;
	record_format_write(&format, &record, &out);
	ASSERT(str_is_utf8((struct str){ out.at, out.n }));
	for (size_t i = 0; i < out.n; i++)
		ASSERT((uint8_t)out.at[i] >= ' ' && out.at[i] != 0x7f);
	byte_buffer_fini(&out);
	arena_fini(&mem);
	return 0;
}
