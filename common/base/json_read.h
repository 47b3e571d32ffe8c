/* json_read.h - a JSON text as a tree of values, for small texts that others write.
 *
 * Everything lies in the arena, texts are unescaped copies.  At most JSON_NEST_MAX deep.  A number
 * that is whole is a JSON_INT however it is written, 1.0 and 1e0 as well.
 *
 * Jansson cannot replace it: it keeps only the last of two record headers with one name, and
 * refuses leading zeros, integers beyond 64 bits and a NUL in a key, which releases accept. */
#pragma once
#include "common/base/arena.h"

#define JSON_NEST_MAX 16
enum json_kind { JSON_NULL, JSON_BOOL, JSON_INT, JSON_REAL, JSON_TEXT, JSON_LIST, JSON_OBJECT };

struct json_value {
	enum json_kind kind;
	int64_t number;                  /* of JSON_INT and JSON_BOOL */
	struct str text;                 /* of JSON_TEXT; of a number, as it was written */
	struct str key;                  /* its name, in an object */
	struct str source;               /* of a member or an element: a view of the input */
	struct json_value *first, *next; /* of lists and objects; the sibling */
	int n;
};

/* ERR_CORRUPT: `*at` is where it stops making sense. */
must_check enum err json_read(struct arena *, struct str text, struct json_value **out, size_t *at);
/* The same for data: texts may contain \u0000.  ERR_LIMIT: it has more than values_max values. */
must_check enum err json_read_data(struct arena *, struct str text, size_t values_max,
				   struct json_value **out, size_t *at);
/* The same with another limit than JSON_NEST_MAX. */
must_check enum err json_read_nested(struct arena *, struct str text, size_t values_max,
				     int depth_max, struct json_value **out, size_t *at);
/* Only what RFC 8259 allows, \u0000 included.  ERR_UNSUPPORTED: a value is deeper than depth_max.
 * ERR_LIMIT: the arena is full. */
must_check enum err json_read_strict(struct arena *, struct str text, int depth_max,
				     struct json_value **out, size_t *at);
/* The member of an object; NULL when there is none, or it is no object. */
const struct json_value *json_member(const struct json_value *, const char *key);
