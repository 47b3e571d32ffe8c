/* protobuf_model.h - the parts of a Protobuf schema that affect the wire or the JSON mapping.
 *
 * The two parsers add types and fields to a builder; protobuf_link then resolves and sorts them.
 * All files share one namespace, so import statements are not needed. */
#pragma once
#include "common/schema/codec.h"
#include "common/schema/protobuf_wire.h"

#define PROTOBUF_NAME_MAX 512 /* bytes in a full name */

/* Kinds and features have the numbers of descriptor.proto. */
enum {
	KIND_UNRESOLVED, KIND_DOUBLE, KIND_FLOAT, KIND_INT64, KIND_UINT64, KIND_INT32, KIND_FIXED64,
	KIND_FIXED32, KIND_BOOL, KIND_STRING, KIND_GROUP, KIND_MESSAGE, KIND_BYTES, KIND_UINT32,
	KIND_ENUM, KIND_SFIXED32, KIND_SFIXED64, KIND_SINT32, KIND_SINT64, KIND_COUNT
};
enum { PRESENCE_EXPLICIT = 1, PRESENCE_IMPLICIT, PRESENCE_REQUIRED };
enum { REPEATED_PACKED = 1, REPEATED_EXPANDED };
enum { MESSAGE_LENGTH_PREFIXED = 1, MESSAGE_DELIMITED };

struct protobuf_kind {
	const char *keyword; /* NULL unless it is a scalar */
	enum protobuf_wire wire;
	int width; /* of an integer, in bits */
	bool is_signed, zigzag;
};
extern const struct protobuf_kind protobuf_kinds[KIND_COUNT];

/* The JSON form of a type.  Only built-in types have special ones, so their fields are known. */
enum protobuf_form {
	FORM_PLAIN, FORM_WRAPPER, FORM_TIMESTAMP, FORM_DURATION, FORM_FIELD_MASK, FORM_VALUE,
	FORM_NULL, FORM_ANY
};

struct protobuf_features {
	uint8_t presence, repeated, message; /* 0: as in the file */
};

struct protobuf_file {
	struct str package;
	struct protobuf_features features;
	int rank; /* of two types with one name, the higher rank wins */
	int n_messages;
};

/* A field of a message, or a value of an enum. */
struct protobuf_field {
	struct protobuf_field *next;
	struct str name, json_name, type_name;
	int32_t number;
	int kind;
	uint32_t oneof; /* 0 for none, otherwise at most the type's n_fields */
	struct protobuf_features features;
	bool repeated;
	int order; /* of declaration */
	/* Set by protobuf_link. */
	const struct protobuf_type *type;
	int32_t slot; /* the number; in a oneof, the lowest number of its members */
	bool packed, required, omits_default, is_map;
};

/* A message or an enum. */
struct protobuf_type {
	struct protobuf_type *next; /* in order of declaration */
	const struct protobuf_type *parent;
	const struct protobuf_file *file;
	struct str name; /* full, without a leading dot */
	bool is_enum, is_map_entry;
	enum protobuf_form form;
	int index, n_messages; /* its message index, and the count of nested messages */
	size_t n_fields, n_required;
	struct protobuf_field *fields, **by_number, **by_name, **by_json_name;
};

struct protobuf_schema {
	struct protobuf_type *types, **by_name; /* the list begins with the root's types */
	size_t n_types;
	const struct protobuf_file *root;
};

/* After the first error, `err` stays set and nothing more is allocated or added. */
struct protobuf_builder {
	struct arena *arena;
	struct text *why;
	enum err err;
	struct protobuf_schema schema;
	struct protobuf_type *last;
	struct protobuf_file *file; /* that is being parsed */
};

void protobuf_reject(struct protobuf_builder *, const char *fmt, ...) printf_like(2, 3);
void *protobuf_alloc(struct protobuf_builder *, size_t);
struct str protobuf_copy_name(struct protobuf_builder *, struct str); /* it may have dots */
bool protobuf_is_name_char(char);
size_t protobuf_to_camel_case(struct str, char *to); /* returns the length */
void protobuf_set_syntax(struct protobuf_builder *, struct str syntax);
struct protobuf_type *protobuf_add_type(struct protobuf_builder *, struct protobuf_type *parent,
					struct str name, bool is_enum);
void protobuf_add_field(struct protobuf_builder *, struct protobuf_type *, struct protobuf_field);
void protobuf_link(struct protobuf_builder *);

void protobuf_parse_text(struct protobuf_builder *, struct str text, int rank);
void protobuf_parse_descriptor(struct protobuf_builder *, struct str bytes, int rank);
void protobuf_add_builtins(struct protobuf_builder *);

/* These return NULL if there is none. */
const struct protobuf_type *protobuf_find_type(const struct protobuf_schema *, struct str name);
const struct protobuf_type *protobuf_resolve_type(const struct protobuf_schema *, struct str scope,
						  struct str name);
const struct protobuf_field *protobuf_find_number(const struct protobuf_type *, int32_t);
const struct protobuf_field *protobuf_find_name(const struct protobuf_type *, struct str);

static inline bool protobuf_is_packable(const struct protobuf_field *f)
{
	enum protobuf_wire wire = protobuf_kinds[f->kind].wire;

	return f->repeated && wire != WIRE_LEN && wire != WIRE_GROUP;
}
