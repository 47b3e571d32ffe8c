/* protobuf.c - the Protobuf codec: compiles a schema's files and selects a record's message.
 *
 * A record names its message by indexes: a count, then the position at each level of nesting, all
 * as zigzag varints.  A count of 0 stands for the first message. */
#include "common/base/varint.h"
#include "common/crypto/crypto.h"
#include "common/schema/json_value.h"
#include "common/schema/protobuf_walk.h"

/* Text is never valid base64, because every statement has a semicolon or a brace. */
static void parse_source(struct protobuf_builder *b, struct schema_source source, int rank)
{
	struct arena temporary;
	struct str descriptor;

	arena_init(&temporary, SIZE_MAX); /* it takes less than twice the source's size */
	if (base64_read(&temporary, str_trim(source.text), &descriptor))
		protobuf_parse_descriptor(b, descriptor, rank);
	else
		protobuf_parse_text(b, source.text, rank);
	arena_fini(&temporary);
	if (b->err && source.name.n) {
		text_str(b->why, STR(" in "));
		text_shown(b->why, source.name);
	}
}

static enum err compile_schema(struct arena *arena, const struct schema_source *sources,
			       int n_sources, const void **schema, struct text *why)
{
	struct protobuf_builder b = { .arena = arena, .why = why };
	struct protobuf_schema *result = protobuf_alloc(&b, sizeof(*result));

	for (int rank = n_sources; rank > 0 && !b.err; rank--) {
		parse_source(&b, sources[rank - 1], rank);
		if (rank == n_sources)
			b.schema.root = b.file;
	}
	if (!b.schema.root || !b.schema.root->n_messages)
		protobuf_reject(&b, "the schema defines no message");
	protobuf_add_builtins(&b);
	protobuf_link(&b);
	if (b.err)
		return b.err;
	*result = b.schema;
	*schema = result;
	return ERR_OK;
}

static const struct protobuf_type *find_child(const struct protobuf_schema *s,
					      const struct protobuf_type *parent, int index)
{
	for (const struct protobuf_type *t = parent ? parent : s->types; t && t->file == s->root;
	     t = t->next)
		if (t->parent == parent && !t->is_enum && t->index == index)
			return t;
	return NULL;
}

static int32_t read_index(struct protobuf_walk *w, struct str *rest)
{
	struct protobuf_item item = { .wire = WIRE_VARINT };

	if (protobuf_read_value(rest, &item) && item.bits <= UINT32_MAX && unzigzag(item.bits) >= 0)
		return (int32_t)unzigzag(item.bits);
	protobuf_fail(w, "the message indexes are truncated or damaged");
	return -1;
}

static const struct protobuf_type *read_indexes(struct protobuf_walk *w, struct str *rest)
{
	const struct protobuf_type *t = NULL;
	int32_t count = read_index(w, rest);

	if (count == 0)
		return find_child(w->schema, NULL, 0);
	for (int32_t i = 0; i < count; i++) {
		int32_t index = read_index(w, rest);

		if (!(t = find_child(w->schema, t, index)) || t->is_map_entry) {
			protobuf_fail(w, "the schema has no message with index %d", index);
			return NULL;
		}
	}
	return t;
}

/* `below` counts the indexes that follow that of `t`. */
static void write_indexes(struct text *out, const struct protobuf_type *t, int below)
{
	uint8_t bytes[VARINT_MAX];

	if (t && (t->parent || t->index || below))
		write_indexes(out, t->parent, below + 1);
	text_str(out, (struct str){ (char *)bytes, varint_put(bytes, t ? t->index : below) });
}

static bool is_record_type(const struct protobuf_type *t)
{
	return !t->is_enum && !t->is_map_entry;
}

/* The name may omit the package. */
static const struct protobuf_type *find_message(struct protobuf_walk *w, struct str name)
{
	const struct protobuf_schema *s = w->schema;
	const struct protobuf_type *t, *named;

	if (!name.n)
		return find_child(s, NULL, 0);
	named = protobuf_resolve_type(s, s->root->package, name);
	for (t = s->types; named && t && t->file == s->root; t = t->next)
		if (is_record_type(t) && str_eq(t->name, named->name))
			return t;
	protobuf_fail(w, "the schema has no message \"%.*s\"; it has", (int)name.n, name.at);
	for (t = s->types; t && t->file == s->root; t = t->next)
		if (is_record_type(t))
			text_printf(w->why, " %s", t->name.at);
	return NULL;
}

/* If the root defines a well-known type, then only the built-in one is linked. */
static const struct protobuf_type *find_linked(struct protobuf_walk *w,
					       const struct protobuf_type *t)
{
	if (t && !t->by_number && (t = protobuf_find_type(w->schema, t->name))->is_enum) {
		protobuf_fail(w, "%s is not a message", t->name.at);
		return NULL;
	}
	return t;
}

static enum err decode_record(const struct schema_call *call, struct str payload)
{
	struct protobuf_walk w = { call->schema, call->scratch, call->out, .why = call->why };
	struct str header = call->message;
	const struct protobuf_type *t = read_indexes(&w, str_null(header) ? &payload : &header);

	if ((t = find_linked(&w, t)))
		protobuf_decode_message(&w, t, payload);
	return w.err ? ERR_CORRUPT : walk_finish(call, ERR_OK);
}

static enum err encode_record(const struct schema_call *call, struct str json)
{
	struct protobuf_walk w = { call->schema, call->scratch, call->out, .why = call->why };
	const struct protobuf_type *declared = find_message(&w, call->message);
	const struct protobuf_type *t = find_linked(&w, declared);
	const struct json_value *value;

	if (t && !(w.err = json_parse_document(w.scratch, json, &value, w.why))) {
		write_indexes(w.out, declared, 0);
		protobuf_encode_message(&w, t, value);
	}
	return w.err ? w.err : walk_finish(call, ERR_OK);
}

const struct schema_codec protobuf_codec = { "PROTOBUF", compile_schema, decode_record,
					     encode_record };
