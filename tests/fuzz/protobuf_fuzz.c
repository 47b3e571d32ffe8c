/* protobuf_fuzz.c - a schema, the separator "\n--\n", and a record.
 *
 * The schema is tried as text and as a descriptor, the record as Protobuf and as JSON.  Whatever
 * decodes must encode, and then decode to the same JSON. */
#include "common/crypto/crypto.h"
#include "common/schema/codec.h"

#define MEMORY_BYTES ((size_t)64 << 20)
#define JSON_BYTES 16384

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_record(struct schema_call call, struct str record)
{
	static char json[JSON_BYTES], again[JSON_BYTES], encoded[16 * JSON_BYTES];
	struct text out;

	call.out = &out;
	text_init(&out, encoded, sizeof(encoded));
	(void)protobuf_codec.encode(&call, record);
	text_init(&out, json, sizeof(json));
	if (protobuf_codec.decode(&call, record) || record.at[0] != 0)
		return; /* the round trip is for the first message */
	text_init(&out, encoded, sizeof(encoded));
	ASSERT(protobuf_codec.encode(&call, str_of(json)) == ERR_OK);
	record = (struct str){ encoded, out.n };
	text_init(&out, again, sizeof(again));
	ASSERT(protobuf_codec.decode(&call, record) == ERR_OK);
	ASSERT(strcmp(json, again) == 0);
}

static void check_schema(struct arena *memory, struct str schema, struct str record)
{
	struct schema_source source = { .text = schema };
	char phrase[200];
	struct text why;
	struct schema_call call = { .scratch = memory, .why = &why };

	text_init(&why, phrase, sizeof(phrase));
	if (protobuf_codec.compile(memory, &source, 1, &call.schema, &why))
		ASSERT(why.n > 0);
	else
		check_record(call, record);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct str schema = { (const char *)bytes, n }, record = STR("\0");
	const char *separator = memmem(bytes, n, "\n--\n", 4);
	struct arena memory;

	if (separator) {
		schema.n = (size_t)(separator - schema.at);
		record = (struct str){ separator + 4, n - schema.n - 4 };
	}
	arena_init(&memory, MEMORY_BYTES);
	check_schema(&memory, schema, record);
	check_schema(&memory, base64_of(&memory, schema), record);
	arena_fini(&memory);
	return 0;
}
