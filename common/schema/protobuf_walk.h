/* protobuf_walk.h - one conversion between Protobuf and JSON, and the path that errors name.
 *
 * The JSON is that of protobuf.dev/programming-guides/json, with the schema's field names. */
#pragma once
#include "common/base/json_read.h"
#include "common/schema/protobuf_model.h"
#include "common/schema/value_walk.h"

#define PROTOBUF_DURATION_SECONDS_MAX INT64_C(315576000000) /* 10,000 years */

struct protobuf_walk {
	const struct protobuf_schema *schema;
	struct arena *scratch;
	struct text *out, *why;
	enum err err;
	int depth;
	struct value_path path[SCHEMA_DEPTH_MAX - 1];
};

/* Only the first error is kept. */
void protobuf_fail(struct protobuf_walk *, const char *fmt, ...) printf_like(2, 3);
void *protobuf_alloc_scratch(struct protobuf_walk *, size_t); /* NULL: the walk has failed */
/* Extends the path by a key, or by index `n` if `at` is NULL; the caller then decrements `depth`.
 * False: the walk has failed or the output is full. */
bool protobuf_enter(struct protobuf_walk *, struct str step);
/* For a field that is present.  False: the walk has failed. */
bool protobuf_check_resolved(struct protobuf_walk *, const struct protobuf_field *);
/* The elements of `present` have `size` bytes and begin with a pointer to their field. */
void protobuf_report_missing(struct protobuf_walk *, const struct protobuf_type *,
			     const void *present, size_t n, size_t size);
/* The message that the URL of an Any names, or NULL. */
const struct protobuf_type *protobuf_find_url(const struct protobuf_walk *, struct str url);

void protobuf_decode_message(struct protobuf_walk *, const struct protobuf_type *, struct str);
void protobuf_encode_message(struct protobuf_walk *, const struct protobuf_type *,
			     const struct json_value *);
