/* json_schema.h - a compiled JSON Schema, shared by the files of json_schema_codec. */
#pragma once
#include "common/schema/json_value.h"
#include "common/schema/value_walk.h"

/* A schema that $ref can name: a document, or a part of one with an $id or an anchor.  A compiled
 * schema is a list of these, and the root document is first. */
struct schema_resource {
	const struct schema_resource *next;
	const struct json_value *schema;
	struct str uri, anchor;
	struct str alias; /* a document's name in the registry's references */
	int draft;        /* 4, 6, 7, 2019 or 2020 */
};

/* Puts the members of every object into an array that is sorted by key.  Schemas and validated
 * values are in this form.  False if the arena is full. */
bool json_sort_members(struct arena *, struct json_value *);
const struct json_value *json_find_sorted(const struct json_value *object, struct str key);

enum err json_schema_compile(struct arena *, const struct schema_source *, int n_sources,
			     const void **schema, struct text *why);
/* The resource that a subschema begins with its $id; otherwise `outer`. */
const struct schema_resource *json_schema_find_base(struct value_walk *,
						    const struct schema_resource *all,
						    const struct schema_resource *outer,
						    const struct json_value *schema);
/* Returns the target of a $ref, or NULL, and moves `base` there.  It never fetches a URL. */
const struct json_value *json_schema_resolve_ref(struct value_walk *, struct arena *,
						 const struct schema_resource *all,
						 const struct schema_resource **base, struct str);

bool json_schema_validate(const struct schema_call *, struct value_walk, const struct json_value *);
