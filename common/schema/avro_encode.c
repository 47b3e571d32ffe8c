/* avro_encode.c - converts JSON to Avro's binary encoding.  It never drops a field, rounds a
 * decimal or a time, or guesses between the branches of a union. */
#include "common/schema/avro.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "common/base/varint.h"

struct encoder {
	struct value_walk walk;
	struct arena *scratch;
	struct text *out;
	const struct avro_type *root;
	int depth;
	bool is_default; /* the value is from the schema, in the specification's form */
};

static bool encode_value(struct encoder *, const struct avro_type *, const struct json_value *,
			 const struct value_path *);

/* The write functions return true, so that they chain.  encode_value notices a full output. */
static bool write_fixed(struct encoder *e, const void *bytes, size_t n)
{
	text_str(e->out, (struct str){ bytes, n });
	return true;
}

static bool write_long(struct encoder *e, int64_t v)
{
	uint8_t bytes[VARLONG_MAX];

	return write_fixed(e, bytes, varlong_put(bytes, v));
}

static bool write_bytes(struct encoder *e, struct str s)
{
	return write_long(e, (int64_t)s.n) && write_fixed(e, s.at, s.n);
}

/* ---- messages ------------------------------------------------------------------------------ */

static void describe_type(struct text *out, const struct avro_type *t)
{
	if (t->logical == AVRO_TIME) {
		text_printf(out, "%s such as ", t->time->name);
		json_put_time(out, t->time->form, (struct json_time){ 45000, 0 });
	} else if (t->logical == AVRO_DECIMAL) {
		text_printf(out, "a decimal of precision %d and scale %d", t->precision, t->scale);
	} else if (t->logical == AVRO_UUID) {
		text_printf(out, "a UUID");
	} else if (t->logical == AVRO_DURATION) {
		text_printf(out, "an object of months, days and milliseconds");
	} else if (t->kind == AVRO_BYTES) {
		text_printf(out, "bytes in base64");
	} else if (t->kind == AVRO_FIXED) {
		text_printf(out, "%zu bytes in base64", t->size);
	} else if (t->kind == AVRO_ENUM || t->kind == AVRO_UNION) {
		for (size_t i = 0; i < t->n_members && !out->cut; i++)
			text_printf(out, "%s%s", i ? ", " : "one of ", t->members[i].name.at);
	} else {
		text_printf(out, "%s%s", t->kind == AVRO_RECORD ? "record " : "", t->name.at);
	}
}

static bool reject_value(struct encoder *e, const struct avro_type *t, const struct json_value *v,
			 const struct value_path *at)
{
	const char *quote = v->kind == JSON_TEXT ? "\"" : "";
	char memory[100];
	struct text expected;

	if (e->walk.n_trials)
		return false;
	text_init(&expected, memory, sizeof(memory));
	describe_type(&expected, t);
	return walk_reject(&e->walk, at, "expected %s%s, but %s %s%.40s%s", expected.at,
			   expected.cut ? "..." : "",
			   e->is_default ? "the schema's default is" : "got", quote,
			   v->text.at ? v->text.at : json_describe_kind(v), quote);
}

/* ---- scalars: the caller reports a mismatch ------------------------------------------------ */

static bool get_time(const struct avro_time *time, const struct json_value *v, int64_t *units)
{
	__extension__ __int128 nanos = NANOS_PER_SECOND;
	struct json_time parts;

	if (!json_get_time(v, time->form, &parts))
		return false;
	nanos = nanos * parts.seconds + parts.nanos;
	*units = (int64_t)(nanos / time->unit_nanos);
	return nanos % time->unit_nanos == 0 && *units == nanos / time->unit_nanos;
}

static bool encode_integer(struct encoder *e, const struct avro_type *t, const struct json_value *v)
{
	int64_t n;
	bool ok = json_is_numeric(v) ? json_get_i64(v, &n) : t->time && get_time(t->time, v, &n);

	return ok && (t->kind == AVRO_LONG || n == (int32_t)n) && write_long(e, n);
}

static bool encode_real(struct encoder *e, const struct avro_type *t, const struct json_value *v)
{
	float narrow;
	double wide;

	if (!json_get_double(v, &wide) || (v->kind == JSON_TEXT && isfinite(wide)))
		return false;
	if (t->kind == AVRO_DOUBLE)
		return write_fixed(e, &wide, sizeof(wide));
	return json_get_float(v, &narrow) && write_fixed(e, &narrow, sizeof(narrow));
}

static bool write_blob(struct encoder *e, const struct avro_type *t, struct str bytes)
{
	if (t->kind == AVRO_FIXED)
		return bytes.n == t->size && write_fixed(e, bytes.at, bytes.n);
	/* Confluent's serializers omit the length if the whole schema is "bytes". */
	return t == e->root ? write_fixed(e, bytes.at, bytes.n) : write_bytes(e, bytes);
}

static bool encode_decimal(struct encoder *e, const struct avro_type *t, const struct json_value *v)
{
	struct json_decimal d;
	bool ok = json_get_decimal(v, t->scale, &d);
	size_t n = size_max(d.n, t->size);

	return walk_spend_steps(&e->walk, d.n * d.n / 16) && ok && d.precision <= t->precision &&
	       write_blob(e, t, (struct str){ (char *)d.bytes + sizeof(d.bytes) - n, n });
}

static bool encode_uuid(struct encoder *e, const struct avro_type *t, const struct json_value *v)
{
	uint8_t bytes[AVRO_UUID_BYTES];
	const char *c = v->text.at;

	if (v->text.n != 2 * sizeof(bytes) + 4)
		return false;
	for (size_t i = 0; i < sizeof(bytes); i++, c += 2) {
		if ((avro_uuid_has_dash(i) && *c++ != '-') || !isxdigit((uint8_t)c[0]) ||
		    !isxdigit((uint8_t)c[1]))
			return false;
		bytes[i] = (uint8_t)strtoul((char[]){ c[0], c[1], '\0' }, NULL, 16);
	}
	return t->kind == AVRO_STRING ? write_bytes(e, v->text)
				      : write_fixed(e, bytes, sizeof(bytes));
}

static bool encode_duration(struct encoder *e, const struct json_value *v)
{
	static const char *const keys[] = { "months", "days", "milliseconds" };

	if (v->n != ARRAY_LEN(keys))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const struct json_value *part = json_member(v, keys[i]);

		if (!part || part->kind != JSON_INT || part->number != (uint32_t)part->number)
			return false;
		write_fixed(e, &(uint32_t){ (uint32_t)part->number }, sizeof(uint32_t));
	}
	return true;
}

/* In a default, each character is one byte. */
static bool get_latin1(struct arena *mem, const struct json_value *v, struct str *bytes)
{
	char *to = v->kind == JSON_TEXT ? arena_alloc(mem, v->text.n) : NULL;
	uint32_t c = 0;

	*bytes = (struct str){ to, 0 };
	for (size_t i = 0; to && i < v->text.n && c <= UINT8_MAX;) {
		i += utf8_decode(v->text.at + i, v->text.n - i, &c);
		to[bytes->n++] = (char)c;
	}
	return to && c <= UINT8_MAX;
}

static bool encode_string_or_bytes(struct encoder *e, const struct avro_type *t,
				   const struct json_value *v)
{
	enum avro_logical logical = e->is_default ? AVRO_PLAIN : t->logical;
	struct str bytes;

	if (logical == AVRO_DECIMAL)
		return encode_decimal(e, t, v);
	if (logical == AVRO_UUID)
		return encode_uuid(e, t, v);
	if (logical == AVRO_DURATION)
		return encode_duration(e, v);
	if (t->kind == AVRO_STRING)
		return v->kind == JSON_TEXT && write_bytes(e, v->text);
	return (e->is_default ? get_latin1 : json_get_base64)(e->scratch, v, &bytes) &&
	       write_blob(e, t, bytes);
}

static bool encode_scalar(struct encoder *e, const struct avro_type *t, const struct json_value *v)
{
	const struct avro_member *symbol;

	switch (t->kind) {
	case AVRO_NULL: return v->kind == JSON_NULL;
	case AVRO_BOOLEAN:
		return v->kind == JSON_BOOL && write_fixed(e, v->number ? "\1" : "\0", 1);
	case AVRO_INT:
	case AVRO_LONG: return encode_integer(e, t, v);
	case AVRO_FLOAT:
	case AVRO_DOUBLE: return encode_real(e, t, v);
	case AVRO_BYTES:
	case AVRO_STRING:
	case AVRO_FIXED: return encode_string_or_bytes(e, t, v);
	case AVRO_ENUM:
		symbol = v->kind == JSON_TEXT ? avro_find_member(t, v->text) : NULL;
		return symbol && write_long(e, symbol - t->members);
	case AVRO_RECORD:
	case AVRO_ARRAY:
	case AVRO_MAP:
	case AVRO_UNION: break;
	}
	return false;
}

/* ---- nested values ------------------------------------------------------------------------- */

static bool encode_default(struct encoder *e, const struct avro_member *m,
			   const struct value_path *at)
{
	bool was_default = e->is_default, ok;

	if (!m->default_value)
		return walk_reject(&e->walk, at, "the field is missing, and has no default");
	e->is_default = true;
	ok = encode_value(e, m->type, m->default_value, at);
	e->is_default = was_default;
	return ok;
}

static bool encode_record(struct encoder *e, const struct avro_type *t, const struct json_value *v,
			  const struct value_path *at)
{
	const struct json_value **given = arena_alloc(e->scratch, t->n_members * sizeof(*given));
	struct value_path field = { .parent = at };
	bool ok = walk_spend_steps(&e->walk, t->n_members);

	if (!given)
		return walk_abort_for_memory(&e->walk);
	for (v = v->first; ok && v; v = v->next) {
		const struct avro_member *m = avro_find_member(t, v->key);

		ok = walk_spend_steps(&e->walk, v->key.n / 16);
		field.key = v->key;
		if (!m)
			return walk_reject(&e->walk, &field, "%s has no such field", t->name.at);
		if (given[m - t->members])
			return walk_reject(&e->walk, &field, "the field appears twice");
		given[m - t->members] = v;
	}
	for (size_t i = 0; ok && i < t->n_members; i++) {
		field.key = t->members[i].name;
		ok = given[i] ? encode_value(e, t->members[i].type, given[i], &field)
			      : encode_default(e, &t->members[i], &field);
	}
	return ok;
}

static bool encode_items(struct encoder *e, const struct avro_type *t, const struct json_value *v,
			 const struct value_path *at)
{
	struct value_path item = { .parent = at };

	if (v->n)
		write_long(e, v->n);
	for (v = v->first; v; v = v->next, item.index++) {
		item.key = v->key;
		if (t->kind == AVRO_MAP)
			write_bytes(e, v->key);
		if (!encode_value(e, t->items, v, &item))
			return false;
	}
	return write_long(e, 0);
}

static bool encode_branch(struct encoder *e, const struct avro_type *t, const struct avro_member *m,
			  const struct json_value *v, const struct value_path *at)
{
	return write_long(e, m - t->members) && encode_value(e, m->type, v, at);
}

/* Tries every branch.  A default takes the first that fits, as the specification says. */
static bool encode_matching_branch(struct encoder *e, const struct avro_type *t,
				   const struct json_value *v, const struct value_path *at)
{
	const struct avro_member *match = NULL;

	for (const struct avro_member *m = t->members; m < t->members + t->n_members; m++) {
		size_t start = e->out->n;
		bool fits;

		e->walk.n_trials++;
		fits = encode_branch(e, t, m, v, at);
		e->walk.n_trials--;
		if (e->out->cut || e->walk.is_aborted || (fits && e->is_default))
			return fits;
		if (fits && match)
			return walk_abort(
				&e->walk, at,
				"the value fits both %s and %s; write {\"%s\":...} to choose",
				match->name.at, m->name.at, m->name.at);
		if (fits)
			match = m;
		else
			e->out->at[e->out->n = start] = '\0';
	}
	return match || reject_value(e, t, v, at);
}

/* The branch that {"branch":value} names, unless the object can be a plain value. */
static const struct avro_member *find_named_branch(const struct avro_type *t,
						   const struct json_value *v)
{
	const struct avro_member *plain = t->plain_branch[JSON_OBJECT];

	if (v->kind != JSON_OBJECT || v->n != 1 ||
	    (plain &&
	     (plain->type->kind == AVRO_MAP || avro_find_member(plain->type, v->first->key))))
		return NULL;
	return avro_find_member(t, v->first->key);
}

static bool encode_union(struct encoder *e, const struct avro_type *t, const struct json_value *v,
			 const struct value_path *at)
{
	const struct avro_member *m;

	if (e->is_default)
		return encode_matching_branch(e, t, v, at);
	if ((m = find_named_branch(t, v)))
		return encode_branch(e, t, m, v->first, at);
	m = t->plain_branch[json_is_numeric(v) ? JSON_INT : v->kind];
	/* An optional value has one candidate, whose error says more than a list of branches. */
	if (!m && t->n_members == 2 && t->plain_branch[JSON_NULL])
		m = &t->members[t->plain_branch[JSON_NULL] == t->members];
	return m ? encode_branch(e, t, m, v, at) : encode_matching_branch(e, t, v, at);
}

static bool encode_value(struct encoder *e, const struct avro_type *t, const struct json_value *v,
			 const struct value_path *at)
{
	struct arena_mark mark = arena_mark(e->scratch);
	bool ok;

	if (e->out->cut || !walk_spend_steps(&e->walk, 1 + (v->key.n + v->text.n) / 16))
		return false;
	if (t->kind == AVRO_UNION)
		return encode_union(e, t, v, at);
	if (e->depth > SCHEMA_DEPTH_MAX) /* a default can contain itself */
		return walk_abort(&e->walk, at, "nested deeper than %d levels", SCHEMA_DEPTH_MAX);
	e->depth++;
	if (t->kind == AVRO_RECORD && v->kind == JSON_OBJECT)
		ok = encode_record(e, t, v, at);
	else if (t->items && v->kind == (t->kind == AVRO_MAP ? JSON_OBJECT : JSON_LIST))
		ok = encode_items(e, t, v, at);
	else
		ok = encode_scalar(e, t, v) || reject_value(e, t, v, at);
	e->depth--;
	arena_release(e->scratch, mark);
	return ok;
}

enum err avro_encode(const struct schema_call *call, struct str json)
{
	struct encoder e = { .walk = walk_begin(call, json),
			     .scratch = call->scratch,
			     .out = call->out,
			     .root = call->schema };
	const struct json_value *v;
	bool ok = !json_parse_document(call->scratch, json, &v, call->why) &&
		  encode_value(&e, e.root, v, NULL);

	return walk_finish(call, ok ? ERR_OK : ERR_INVALID);
}
