/* avro_json_schema_fuzz.c - a schema, a newline and data, for the codecs of Avro and JSON Schema.
 * Decoding gives valid JSON, which survives another round trip, and every error has a message. */
#include "common/schema/codec.h"
#include "common/schema/json_value.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

/* Returns null after an error. */
static struct str convert(enum err (*function)(const struct schema_call *, struct str),
			  struct schema_call call, struct str input)
{
	const size_t cap = 8192;
	struct text out;
	enum err e;

	text_init(&out, arena_must(call.scratch, cap), cap);
	text_init(call.why, call.why->at, call.why->cap);
	call.out = &out;
	e = function(&call, input);
	ASSERT(!e == !call.why->n);
	return (struct str){ e ? NULL : out.at, out.n };
}

static void check_payload(const struct schema_codec *codec, struct schema_call call,
			  struct str payload)
{
	struct str json = payload.at ? convert(codec->decode, call, payload) : payload;
	const struct json_value *v;

	if (str_null(json))
		return;
	ASSERT(!json_parse_document(call.scratch, json, &v, call.why));
	payload = convert(codec->encode, call, json);
	if (payload.at)
		ASSERT(str_eq(convert(codec->decode, call, payload), json));
	else /* decoding does not check constraints */
		ASSERT(codec != &avro_codec || strstr(call.why->at, "a decimal") ||
		       strstr(call.why->at, "a UUID") || strstr(call.why->at, "larger than"));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	const struct schema_codec *codecs[] = { &avro_codec, &json_schema_codec };
	struct str data = { (const char *)bytes, n };
	struct schema_source source = { 0 };
	char message[2048];
	struct arena mem;
	struct text why;
	struct schema_call call = { .scratch = &mem, .why = &why };

	if (!str_cut(&data, '\n', &source.text) || str_null(data))
		return 0;
	arena_init(&mem, SIZE_MAX);
	text_init(&why, message, sizeof(message));
	for (size_t i = 0; i < ARRAY_LEN(codecs); i++)
		if (!codecs[i]->compile(&mem, &source, 1, &call.schema, &why)) {
			check_payload(codecs[i], call, data);
			check_payload(codecs[i], call, convert(codecs[i]->encode, call, data));
		}
	arena_fini(&mem);
	return 0;
}
