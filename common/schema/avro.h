/* avro.h - a compiled Avro schema (specification 1.12), shared by the files of avro_codec.
 *
 * The JSON is for people, so it differs from Avro's JSON encoding.  Bytes are base64, and logical
 * types are readable.  A union's value is plain if its JSON kind identifies the branch, and
 * {"branch":value} otherwise. */
#pragma once
#include "common/schema/json_value.h"
#include "common/schema/value_walk.h"

enum avro_kind {
	AVRO_NULL,
	AVRO_BOOLEAN,
	AVRO_INT,
	AVRO_LONG,
	AVRO_FLOAT,
	AVRO_DOUBLE,
	AVRO_BYTES,
	AVRO_STRING,
	AVRO_FIXED,
	AVRO_ENUM,
	AVRO_RECORD,
	AVRO_ARRAY,
	AVRO_MAP,
	AVRO_UNION,
};
enum avro_logical { AVRO_PLAIN, AVRO_DECIMAL, AVRO_UUID, AVRO_DURATION, AVRO_TIME };

#define AVRO_UUID_BYTES 16
#define AVRO_DURATION_BYTES 12

struct avro_time {
	const char *name;
	enum avro_kind kind;
	enum json_time_form form;
	int64_t unit_nanos;
};
#define NANOS_PER_SECOND INT64_C(1000000000)

/* A record's field, an enum's symbol or a union's branch. */
struct avro_member {
	struct str name;
	const struct avro_type *type;
	const struct json_value *default_value;
};

/* All names end in a NUL. */
struct avro_type {
	enum avro_kind kind;
	enum avro_logical logical;
	struct str name; /* the full name, or the kind's */
	const struct avro_time *time;
	int precision, scale;
	size_t size;                   /* of a fixed */
	const struct avro_type *items; /* of an array or a map */
	size_t n_members;
	struct avro_member *members;
	const struct avro_member **by_name;
	/* Of a union, by json_kind: the branch of a plain value, or NULL.  Numbers are JSON_INT. */
	const struct avro_member **plain_branch;
};

static inline const struct avro_member *avro_find_member(const struct avro_type *t, struct str name)
{
	for (size_t low = 0, high = t->n_members; low < high;) {
		size_t middle = (low + high) / 2;
		int order = str_cmp(name, t->by_name[middle]->name);

		if (order == 0)
			return t->by_name[middle];
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

/* In a UUID's text, does a dash precede this byte? */
static inline bool avro_uuid_has_dash(size_t i) { return i == 4 || i == 6 || i == 8 || i == 10; }

enum err avro_decode(const struct schema_call *, struct str payload);
enum err avro_encode(const struct schema_call *, struct str json);
