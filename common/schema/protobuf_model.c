/* protobuf_model.c - builds, links and searches the model of a schema. */
#include "common/schema/protobuf_model.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Packages and messages around a type.  It bounds the parsers' recursion and name resolution. */
#define SCOPES_MAX 40

const struct protobuf_kind protobuf_kinds[KIND_COUNT] = {
	[KIND_UNRESOLVED] = { .wire = WIRE_LEN },
	[KIND_MESSAGE] = { .wire = WIRE_LEN },
	[KIND_GROUP] = { .wire = WIRE_GROUP },
	[KIND_STRING] = { "string", .wire = WIRE_LEN },
	[KIND_BYTES] = { "bytes", .wire = WIRE_LEN },
	[KIND_BOOL] = { "bool", .wire = WIRE_VARINT },
	[KIND_FLOAT] = { "float", .wire = WIRE_I32 },
	[KIND_DOUBLE] = { "double", .wire = WIRE_I64 },
	[KIND_ENUM] = { NULL, WIRE_VARINT, 32, .is_signed = true },
	[KIND_INT32] = { "int32", WIRE_VARINT, 32, .is_signed = true },
	[KIND_INT64] = { "int64", WIRE_VARINT, 64, .is_signed = true },
	[KIND_UINT32] = { "uint32", WIRE_VARINT, 32, .is_signed = false },
	[KIND_UINT64] = { "uint64", WIRE_VARINT, 64, .is_signed = false },
	[KIND_SINT32] = { "sint32", WIRE_VARINT, 32, .is_signed = true, .zigzag = true },
	[KIND_SINT64] = { "sint64", WIRE_VARINT, 64, .is_signed = true, .zigzag = true },
	[KIND_FIXED32] = { "fixed32", WIRE_I32, 32, .is_signed = false },
	[KIND_FIXED64] = { "fixed64", WIRE_I64, 64, .is_signed = false },
	[KIND_SFIXED32] = { "sfixed32", WIRE_I32, 32, .is_signed = true },
	[KIND_SFIXED64] = { "sfixed64", WIRE_I64, 64, .is_signed = true },
};

void protobuf_reject(struct protobuf_builder *b, const char *fmt, ...)
{
	char phrase[PROTOBUF_NAME_MAX];
	va_list args;

	if (b->err)
		return;
	b->err = ERR_INVALID;
	va_start(args, fmt);
	vsnprintf(phrase, sizeof(phrase), fmt, args);
	va_end(args);
	text_shown(b->why, str_of(phrase));
}

void *protobuf_alloc(struct protobuf_builder *b, size_t n)
{
	void *memory = b->err ? NULL : arena_alloc(b->arena, n);

	if (!memory && !b->err) {
		protobuf_reject(b, "the schema is too large");
		b->err = ERR_LIMIT;
	}
	return memory;
}

bool protobuf_is_name_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '_';
}

/* The copy is NUL terminated. */
static struct str copy_text(struct protobuf_builder *b, struct str text)
{
	char *copy = text.n ? protobuf_alloc(b, text.n + 1) : NULL;

	return copy ? (struct str){ memcpy(copy, text.at, text.n), text.n } : STR("");
}

struct str protobuf_copy_name(struct protobuf_builder *b, struct str name)
{
	int scopes = 0;

	if (name.n > PROTOBUF_NAME_MAX)
		protobuf_reject(b, "a name is longer than %d bytes", PROTOBUF_NAME_MAX);
	for (size_t i = 0; i < name.n && !b->err; i++) {
		if (name.at[i] != '.' && !protobuf_is_name_char(name.at[i]))
			protobuf_reject(b, "'%.*s' is not a valid name", (int)name.n, name.at);
		if (name.at[i] == '.' && ++scopes > SCOPES_MAX)
			protobuf_reject(b, "types are nested more than %d deep", SCOPES_MAX);
	}
	return copy_text(b, name);
}

size_t protobuf_to_camel_case(struct str name, char *to)
{
	size_t n = 0;

	for (size_t i = 0; i < name.n; i++) {
		char c = name.at[i];

		if (i && name.at[i - 1] == '_' && c >= 'a' && c <= 'z')
			c = (char)(c - 'a' + 'A');
		if (c != '_')
			to[n++] = c;
	}
	return n;
}

void protobuf_set_syntax(struct protobuf_builder *b, struct str syntax)
{
	bool proto2 = !syntax.n || str_eq(syntax, STR("proto2"));
	bool proto3 = str_eq(syntax, STR("proto3"));

	if (!proto2 && !proto3 && !str_eq(syntax, STR("editions")))
		protobuf_reject(b, "syntax '%.*s' is not supported", (int)syntax.n, syntax.at);
	b->file->features.presence = proto3 ? PRESENCE_IMPLICIT : PRESENCE_EXPLICIT;
	b->file->features.repeated = proto2 ? REPEATED_EXPANDED : REPEATED_PACKED;
}

/* A result that does not fit is one byte longer than any valid name. */
static struct str join_names(char buffer[PROTOBUF_NAME_MAX + 2], struct str scope, struct str name)
{
	struct text full;

	text_init(&full, buffer, PROTOBUF_NAME_MAX + 2);
	text_str(&full, scope);
	text_str(&full, scope.n ? STR(".") : STR(""));
	text_str(&full, name);
	return (struct str){ buffer, full.n };
}

struct protobuf_type *protobuf_add_type(struct protobuf_builder *b, struct protobuf_type *parent,
					struct str name, bool is_enum)
{
	char buffer[PROTOBUF_NAME_MAX + 2];
	struct protobuf_type *t;

	if (!name.n)
		protobuf_reject(b, "a type has no name");
	name = protobuf_copy_name(
		b, join_names(buffer, parent ? parent->name : b->file->package, name));
	if (!(t = protobuf_alloc(b, sizeof(*t))))
		return NULL;
	*t = (struct protobuf_type){ .parent = parent, .file = b->file, .name = name };
	t->is_enum = is_enum;
	if (!is_enum)
		t->index = parent ? parent->n_messages++ : b->file->n_messages++;
	*(b->last ? &b->last->next : &b->schema.types) = t;
	b->last = t;
	b->schema.n_types++;
	return t;
}

void protobuf_add_field(struct protobuf_builder *b, struct protobuf_type *t,
			struct protobuf_field f)
{
	struct protobuf_field *copy = protobuf_alloc(b, sizeof(f));
	char camel[PROTOBUF_NAME_MAX];

	if (!copy)
		return;
	f.name = protobuf_copy_name(b, f.name);
	f.type_name = protobuf_copy_name(b, f.type_name);
	if (!f.name.n)
		protobuf_reject(b, "a field of %s has no name", t->name.at);
	if (!t->is_enum && (f.number < 1 || f.number > PROTOBUF_NUMBER_MAX))
		protobuf_reject(b, "%s.%s has an invalid field number", t->name.at, f.name.at);
	if (t->is_enum)
		f.json_name = f.name;
	else if (!f.json_name.n)
		f.json_name = (struct str){ camel, protobuf_to_camel_case(f.name, camel) };
	f.json_name = str_eq(f.json_name, f.name) ? f.name : copy_text(b, f.json_name);
	f.order = (int)t->n_fields++;
	f.next = t->fields;
	*copy = f;
	t->fields = copy;
}

#define TYPE_AT(p) (*(const struct protobuf_type *const *)(p))
#define FIELD_AT(p) (*(const struct protobuf_field *const *)(p))

static int compare_type_names(const void *a, const void *b)
{
	return str_cmp(TYPE_AT(a)->name, TYPE_AT(b)->name);
}

static int compare_types(const void *a, const void *b)
{
	int order = compare_type_names(a, b);

	return order ? order : TYPE_AT(b)->file->rank - TYPE_AT(a)->file->rank;
}

static int compare_numbers(const void *a, const void *b)
{
	if (FIELD_AT(a)->number == FIELD_AT(b)->number)
		return FIELD_AT(a)->order - FIELD_AT(b)->order;
	return FIELD_AT(a)->number < FIELD_AT(b)->number ? -1 : 1;
}

static int compare_names(const void *a, const void *b)
{
	return str_cmp(FIELD_AT(a)->name, FIELD_AT(b)->name);
}

static int compare_json_names(const void *a, const void *b)
{
	return str_cmp(FIELD_AT(a)->json_name, FIELD_AT(b)->json_name);
}

const struct protobuf_type *protobuf_find_type(const struct protobuf_schema *s, struct str name)
{
	const struct protobuf_type *key = &(struct protobuf_type){ .name = name };
	const void *found = bsearch(&key, s->by_name, s->n_types, sizeof(key), compare_type_names);

	return found ? TYPE_AT(found) : NULL;
}

const struct protobuf_type *protobuf_resolve_type(const struct protobuf_schema *s, struct str scope,
						  struct str name)
{
	char buffer[PROTOBUF_NAME_MAX + 2];

	if (str_skip_prefix(&name, STR(".")))
		scope.n = 0;
	while (scope.n) {
		const struct protobuf_type *t =
			protobuf_find_type(s, join_names(buffer, scope, name));
		const char *dot = memrchr(scope.at, '.', scope.n);

		if (t)
			return t;
		scope.n = dot ? (size_t)(dot - scope.at) : 0;
	}
	return protobuf_find_type(s, name);
}

/* Unlike bsearch, this finds the first of an enum's aliases. */
const struct protobuf_field *protobuf_find_number(const struct protobuf_type *t, int32_t number)
{
	size_t low = 0, high = t->n_fields;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (t->by_number[middle]->number < number)
			low = middle + 1;
		else
			high = middle;
	}
	return low < t->n_fields && t->by_number[low]->number == number ? t->by_number[low] : NULL;
}

const struct protobuf_field *protobuf_find_name(const struct protobuf_type *t, struct str name)
{
	const struct protobuf_field *key =
		&(struct protobuf_field){ .name = name, .json_name = name };
	const void *found = bsearch(&key, t->by_name, t->n_fields, sizeof(key), compare_names);

	if (!found)
		found = bsearch(&key, t->by_json_name, t->n_fields, sizeof(key),
				compare_json_names);
	return found ? FIELD_AT(found) : NULL;
}

static struct protobuf_field **sort_fields(struct protobuf_builder *b, struct protobuf_type *t,
					   int (*compare)(const void *, const void *))
{
	struct protobuf_field **sorted = protobuf_alloc(b, t->n_fields * sizeof(*sorted));

	if (!sorted)
		return NULL;
	for (struct protobuf_field *f = t->fields; f; f = f->next)
		sorted[f->order] = f;
	qsort(sorted, t->n_fields, sizeof(*sorted), compare);
	return sorted;
}

static void resolve_field(struct protobuf_builder *b, struct protobuf_type *t,
			  struct protobuf_field *f)
{
	int encoding = f->features.message ? f->features.message : t->file->features.message;

	f->type = protobuf_resolve_type(&b->schema, t->name, f->type_name);
	if (!f->type) {
		/* Files that define options use descriptor.proto in types that no record holds. */
		f->kind = KIND_UNRESOLVED;
		if (t->file == b->schema.root)
			protobuf_reject(b,
					"type %s of %s.%s is not in the schema or its references",
					f->type_name.at, t->name.at, f->name.at);
		return;
	}
	f->is_map = f->repeated && f->type->is_map_entry;
	if (f->type->is_enum)
		f->kind = KIND_ENUM;
	else if (f->is_map || t->is_map_entry)
		f->kind = KIND_MESSAGE;
	else if (f->kind != KIND_GROUP)
		f->kind = encoding == MESSAGE_DELIMITED ? KIND_GROUP : KIND_MESSAGE;
}

static void link_field(struct protobuf_builder *b, struct protobuf_type *t,
		       struct protobuf_field *f)
{
	int presence = f->features.presence ? f->features.presence : t->file->features.presence;
	int repeated = f->features.repeated ? f->features.repeated : t->file->features.repeated;
	bool singular = !f->repeated && !f->oneof;

	if (!protobuf_kinds[f->kind].keyword)
		resolve_field(b, t, f);
	f->packed = protobuf_is_packable(f) && repeated == REPEATED_PACKED;
	f->required = singular && presence == PRESENCE_REQUIRED;
	f->omits_default = singular && presence == PRESENCE_IMPLICIT && !t->is_map_entry &&
			   (!f->type || f->type->is_enum);
	t->n_required += f->required;
}

static bool is_valid_map_entry(const struct protobuf_type *t)
{
	const struct protobuf_field *key = protobuf_find_number(t, 1);
	const struct protobuf_field *value = protobuf_find_number(t, 2);

	if (t->n_fields != 2 || !key || !value || key->repeated || value->repeated || key->type ||
	    key->oneof)
		return false;
	return protobuf_kinds[key->kind].width || key->kind == KIND_BOOL ||
	       key->kind == KIND_STRING;
}

static void link_type(struct protobuf_builder *b, struct protobuf_type *t)
{
	int32_t *slots = protobuf_alloc(b, (t->n_fields + 1) * sizeof(*slots)); /* by oneof */

	t->by_number = sort_fields(b, t, compare_numbers);
	t->by_name = sort_fields(b, t, compare_names);
	t->by_json_name = sort_fields(b, t, compare_json_names);
	if (!slots || !t->by_number || !t->by_name)
		return;
	for (size_t i = 0; i < t->n_fields && !b->err; i++) {
		struct protobuf_field *f = t->by_number[i];

		if (i && str_eq(t->by_name[i - 1]->name, t->by_name[i]->name))
			protobuf_reject(b, "%s.%s is defined twice", t->name.at,
					t->by_name[i]->name.at);
		if (t->is_enum)
			continue;
		if (i && t->by_number[i - 1]->number == f->number)
			protobuf_reject(b, "%s uses field number %d twice", t->name.at, f->number);
		if (f->oneof > t->n_fields || (f->oneof && f->repeated)) {
			protobuf_reject(b, "%s has an invalid oneof", t->name.at);
			return;
		}
		if (!f->oneof || !slots[f->oneof])
			slots[f->oneof] = f->number;
		f->slot = slots[f->oneof];
		link_field(b, t, f);
	}
	if (t->is_map_entry && !is_valid_map_entry(t))
		protobuf_reject(b, "%s is not a valid map entry", t->name.at);
}

void protobuf_link(struct protobuf_builder *b)
{
	struct protobuf_schema *s = &b->schema;
	size_t n = 0;

	if (!(s->by_name = protobuf_alloc(b, s->n_types * sizeof(*s->by_name))))
		return;
	for (struct protobuf_type *t = s->types; t; t = t->next)
		s->by_name[n++] = t;
	qsort(s->by_name, n, sizeof(*s->by_name), compare_types);
	s->n_types = size_min(n, 1);
	for (size_t i = 1; i < n; i++) {
		struct protobuf_type *kept = s->by_name[s->n_types - 1], *t = s->by_name[i];

		if (!str_eq(kept->name, t->name))
			s->by_name[s->n_types++] = t;
		else if (kept->file == t->file)
			protobuf_reject(b, "%s is defined twice", t->name.at);
	}
	for (size_t i = 0; i < s->n_types; i++)
		link_type(b, s->by_name[i]);
}
