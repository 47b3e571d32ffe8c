/* codec.h - converts the payloads of one schema format to JSON and back.
 *
 * Codecs are pure.  Schemas and payloads are untrusted, so every call is bounded: depth by
 * SCHEMA_DEPTH_MAX, memory by the arena, and time by a count of steps that is proportional to the
 * sizes of the input and of the output buffer.  On an error, `why` gets one phrase for the user. */
#pragma once
#include "common/base/arena.h"
#include "common/base/text.h"

#define SCHEMA_DEPTH_MAX 100

/* One schema as the registry returns it. */
struct schema_source {
	struct str name; /* that other schemas refer to it by; empty for the root */
	struct str text; /* Protobuf: .proto text, or a FileDescriptorProto in base64 */
};

struct schema_call {
	const void *schema;    /* from compile */
	struct arena *scratch; /* the caller resets it */
	struct text *out;      /* the result is appended; ERR_LIMIT if it does not fit */
	struct text *why;
	/* Protobuf only.  Decode: the message indexes, if a record header has them; otherwise null,
	 * and they begin the payload.  Encode: the message's name, or null for the first one. */
	struct str message;
};

struct schema_codec {
	const char *type; /* the registry's schemaType */
	/* References precede the schemas that use them, and the root is last.  The result is
	 * immutable, lies in the arena, and does not point into the sources. */
	enum err (*compile)(struct arena *, const struct schema_source *, int n_sources,
			    const void **schema, struct text *why);
	/* The payload follows the schema id.  The result is one line of valid JSON. */
	enum err (*decode)(const struct schema_call *, struct str payload);
	/* Accepts every result of decode that meets the schema's constraints, such as a precision.
	 * The result is the bytes that follow the schema id. */
	enum err (*encode)(const struct schema_call *, struct str json);
};

extern const struct schema_codec avro_codec, protobuf_codec, json_schema_codec;
