/* protobuf_encode.c - writes JSON as a Protobuf message.
 *
 * Fields are written in order of number and without defaults, as Protobuf's libraries do, so that
 * a record key gets the same bytes and therefore the same partition. */
#include <stdlib.h>

#include "common/base/varint.h"
#include "common/schema/json_value.h"
#include "common/schema/protobuf_walk.h"

struct member {
	const struct protobuf_field *field;
	const struct json_value *value;
};

static void reject_value(struct protobuf_walk *w, const char *expected, const struct json_value *v)
{
	const char *quote = v->kind == JSON_TEXT ? "\"" : "";

	if (v->kind == JSON_TEXT || json_is_numeric(v))
		protobuf_fail(w, "expected %s, not %s%.40s%s", expected, quote, v->text.at, quote);
	else
		protobuf_fail(w, "expected %s, not %s", expected, json_describe_kind(v));
}

static bool expect_kind(struct protobuf_walk *w, const struct json_value *v, enum json_kind kind)
{
	if (v->kind != kind)
		reject_value(w, json_describe_kind(&(struct json_value){ .kind = kind }), v);
	return v->kind == kind;
}

static void put_varint(struct text *out, uint64_t value)
{
	uint8_t bytes[VARLONG_MAX];

	/* The 64-bit writer applies zigzag. */
	text_str(out, (struct str){ (char *)bytes, varlong_put(bytes, unzigzag(value)) });
}

static void put_tag(struct text *out, int32_t number, enum protobuf_wire wire)
{
	put_varint(out, (uint64_t)number << 3 | wire);
}

/* Makes a length-delimited field of everything that was written since `start`. */
static void wrap_bytes(struct text *out, int32_t number, size_t start)
{
	char header[2 * VARLONG_MAX];
	size_t n = out->n - start, header_n;

	put_tag(out, number, WIRE_LEN);
	put_varint(out, n);
	header_n = out->n - start - n;
	memcpy(header, out->at + start + n, header_n);
	memmove(out->at + start + header_n, out->at + start, n);
	memcpy(out->at + start, header, header_n);
}

static void put_number(struct text *out, const struct protobuf_field *f, uint64_t bits)
{
	const struct protobuf_kind *kind = &protobuf_kinds[f->kind];

	if (f->omits_default && !bits)
		return;
	if (!f->packed)
		put_tag(out, f->number, kind->wire);
	if (kind->wire == WIRE_VARINT)
		put_varint(out, kind->zigzag ? zigzag((int64_t)bits) : bits);
	else
		text_str(out, (struct str){ (char *)&bits, kind->wire == WIRE_I32 ? 4 : 8 });
}

static bool get_integer(const struct protobuf_kind *kind, const struct json_value *v,
			uint64_t *bits)
{
	if (!kind->is_signed)
		return json_get_u64(v, bits) && (kind->width == 64 || *bits <= UINT32_MAX);
	return json_get_i64(v, (int64_t *)bits) &&
	       (kind->width == 64 || (int64_t)*bits == (int32_t)*bits);
}

static bool get_enum(const struct protobuf_type *t, const struct json_value *v, uint64_t *bits)
{
	const struct protobuf_field *value =
		v->kind == JSON_TEXT ? protobuf_find_name(t, v->text) : NULL;

	*bits = value ? (uint64_t)value->number : 0;
	return value || (v->kind == JSON_NULL && t->form == FORM_NULL) ||
	       get_integer(&protobuf_kinds[KIND_ENUM], v, bits);
}

static void encode_number(struct protobuf_walk *w, const struct protobuf_field *f,
			  const struct json_value *v)
{
	union {
		uint64_t bits;
		double wide;
		float narrow;
	} number = { v->kind == JSON_BOOL && v->number };
	bool valid;

	if (f->kind == KIND_BOOL)
		valid = v->kind == JSON_BOOL;
	else if (f->kind == KIND_DOUBLE)
		valid = json_get_double(v, &number.wide);
	else if (f->kind == KIND_FLOAT)
		valid = json_get_float(v, &number.narrow);
	else if (f->type)
		valid = get_enum(f->type, v, &number.bits);
	else
		valid = get_integer(&protobuf_kinds[f->kind], v, &number.bits);
	if (valid)
		put_number(w->out, f, number.bits);
	else
		reject_value(w, f->type ? f->type->name.at : protobuf_kinds[f->kind].keyword, v);
}

/* The mapping also allows the URL-safe alphabet, and no padding. */
static void encode_base64(struct protobuf_walk *w, const struct json_value *v)
{
	struct json_value standard = { .kind = v->kind, .text.n = (v->text.n + 3) / 4 * 4 };
	char *text = protobuf_alloc_scratch(w, standard.text.n);
	struct str bytes;

	if (!text)
		return;
	standard.text.at = memset(text, '=', standard.text.n);
	for (size_t i = 0; i < v->text.n; i++)
		text[i] = (char)(v->text.at[i] == '-'   ? '+'
				 : v->text.at[i] == '_' ? '/'
							: v->text.at[i]);
	if (json_get_base64(w->scratch, &standard, &bytes))
		text_str(w->out, bytes);
	else if (protobuf_alloc_scratch(w, standard.text.n + 1)) /* or memory was the cause */
		reject_value(w, "base64", v);
}

static void encode_single(struct protobuf_walk *w, const struct protobuf_field *f,
			  const struct json_value *v)
{
	size_t start = w->out->n;

	switch (f->kind) {
	case KIND_MESSAGE: protobuf_encode_message(w, f->type, v); break;
	case KIND_STRING:
		if (expect_kind(w, v, JSON_TEXT))
			text_str(w->out, v->text);
		break;
	case KIND_BYTES: encode_base64(w, v); break;
	case KIND_GROUP:
		put_tag(w->out, f->number, WIRE_GROUP);
		protobuf_encode_message(w, f->type, v);
		put_tag(w->out, f->number, WIRE_GROUP_END);
		return;
	default:
		if (protobuf_check_resolved(w, f))
			encode_number(w, f, v);
		return;
	}
	if (w->out->n > start || !f->omits_default)
		wrap_bytes(w->out, f->number, start);
}

static void encode_entry(struct protobuf_walk *w, const struct protobuf_field *f,
			 const struct json_value *v)
{
	struct json_value key = { .kind = JSON_TEXT, .text = v->key };
	size_t start = w->out->n;
	bool truth;

	if (f->type->by_number[0]->kind == KIND_BOOL && !parse_bool(v->key, &truth))
		key = (struct json_value){ .kind = JSON_BOOL, .number = truth };
	encode_single(w, f->type->by_number[0], &key);
	encode_single(w, f->type->by_number[1], v);
	wrap_bytes(w->out, f->number, start);
}

static void encode_field(struct protobuf_walk *w, const struct protobuf_field *f,
			 const struct json_value *v)
{
	size_t start = w->out->n, index = 0;

	if (!f->repeated) {
		encode_single(w, f, v);
		return;
	}
	if (!expect_kind(w, v, f->is_map ? JSON_OBJECT : JSON_LIST))
		return;
	for (const struct json_value *e = v->first; e; e = e->next) {
		if (!protobuf_enter(w, f->is_map ? e->key : (struct str){ NULL, index++ }))
			return;
		if (f->is_map)
			encode_entry(w, f, e);
		else
			encode_single(w, f, e);
		w->depth--;
	}
	if (f->packed && v->first)
		wrap_bytes(w->out, f->number, start);
}

static int compare_numbers(const void *left, const void *right)
{
	const struct member *a = left, *b = right;

	return a->field->number - b->field->number;
}

static int compare_slots(const void *left, const void *right)
{
	const struct member *a = left, *b = right;

	return a->field->slot != b->field->slot ? a->field->slot - b->field->slot
						: compare_numbers(a, b);
}

static void check_conflicts(struct protobuf_walk *w, struct member *members, size_t n)
{
	qsort(members, n, sizeof(*members), compare_slots);
	for (size_t i = 1; i < n; i++) {
		const struct protobuf_field *a = members[i - 1].field, *b = members[i].field;

		if (a == b)
			protobuf_fail(w, "field %s is given twice", a->name.at);
		else if (a->slot == b->slot)
			protobuf_fail(w, "%s and %s share a oneof; give only one", a->name.at,
				      b->name.at);
	}
}

/* In other fields, null means that the field is absent. */
static bool can_hold_null(const struct protobuf_field *f)
{
	return !f->repeated && f->type &&
	       (f->type->form == FORM_VALUE || f->type->form == FORM_NULL);
}

static void encode_members(struct protobuf_walk *w, const struct protobuf_type *t,
			   const struct json_value *object, const struct json_value *ignored)
{
	struct member *members = protobuf_alloc_scratch(w, (size_t)object->n * sizeof(*members));
	size_t n = 0, n_required = 0;

	if (!members || !expect_kind(w, object, JSON_OBJECT))
		return;
	for (const struct json_value *v = object->first; v; v = v->next) {
		const struct protobuf_field *f = protobuf_find_name(t, v->key);

		if (v == ignored)
			continue;
		if (!f)
			protobuf_fail(w, "%s has no field \"%.60s\"", t->name.at, v->key.at);
		else if (v->kind != JSON_NULL || can_hold_null(f))
			members[n++] = (struct member){ f, v };
	}
	check_conflicts(w, members, n);
	qsort(members, n, sizeof(*members), compare_numbers);
	for (size_t i = 0; i < n && protobuf_enter(w, members[i].value->key); i++) {
		n_required += members[i].field->required;
		encode_field(w, members[i].field, members[i].value);
		w->depth--;
	}
	if (n_required < t->n_required)
		protobuf_report_missing(w, t, members, n, sizeof(*members));
}

/* ---- well-known types ---------------------------------------------------------------------- */

static bool parse_digits(struct str s, int64_t *value)
{
	return s.n && s.at[0] >= '0' && !parse_i64(s, value);
}

static bool parse_duration(struct str s, struct json_time *duration)
{
	int sign = str_skip_prefix(&s, STR("-")) ? -1 : 1;
	int64_t seconds, nanos = 0;
	struct str whole;

	if (!str_has_suffix(s, STR("s")))
		return false;
	s.n--;
	if (!str_cut(&s, '.', &whole) || !parse_digits(whole, &seconds) ||
	    (!str_null(s) && (s.n > 9 || !parse_digits(s, &nanos))))
		return false;
	for (size_t places = s.n; places < 9; places++)
		nanos *= 10;
	*duration = (struct json_time){ sign * seconds, sign * (int32_t)nanos };
	return seconds <= PROTOBUF_DURATION_SECONDS_MAX;
}

static void encode_time(struct protobuf_walk *w, const struct protobuf_type *t,
			const struct json_value *v)
{
	struct json_time time = { 0 };

	if (t->form == FORM_TIMESTAMP && !json_get_time(v, TIME_FORM_UTC, &time))
		reject_value(w, "a time such as \"2026-01-31T23:59:00Z\"", v);
	if (t->form == FORM_DURATION && !parse_duration(v->text, &time))
		reject_value(w, "a duration such as \"1.5s\"", v);
	put_number(w->out, t->by_number[0], (uint64_t)time.seconds);
	put_number(w->out, t->by_number[1], (uint64_t)time.nanos);
}

static void encode_field_mask(struct protobuf_walk *w, const struct json_value *v)
{
	if (!expect_kind(w, v, JSON_TEXT) || !v->text.n)
		return;
	for (struct str rest = v->text, path; str_cut(&rest, ',', &path);) {
		size_t start = w->out->n;

		if (!path.n || str_contains(path, STR("_")))
			reject_value(w, "paths such as \"user.firstName,id\"", v);
		for (size_t i = 0; i < path.n; i++) {
			if (path.at[i] >= 'A' && path.at[i] <= 'Z')
				text_printf(w->out, "_%c", path.at[i] - 'A' + 'a');
			else
				json_put_char(w->out, path.at[i]);
		}
		wrap_bytes(w->out, 1, start);
	}
}

static void encode_any(struct protobuf_walk *w, const struct protobuf_type *any,
		       const struct json_value *v)
{
	const struct json_value *url = json_member(v, "@type"), *value = json_member(v, "value");
	const struct protobuf_type *t;
	size_t start;

	if (!expect_kind(w, v, JSON_OBJECT) || !v->first)
		return;
	if (!url || url->kind != JSON_TEXT) {
		protobuf_fail(w, "an Any needs its type's URL in \"@type\"");
		return;
	}
	encode_single(w, any->by_number[0], url);
	start = w->out->n;
	if ((t = protobuf_find_url(w, url->text)) && t->form == FORM_PLAIN) {
		encode_members(w, t, v, url);
	} else if (!value || v->n != 2) {
		protobuf_fail(w, "give only \"@type\" and \"value\"%s",
			      t ? "" : " in base64, because the type is not in the schema");
	} else if (protobuf_enter(w, value->key)) {
		if (t)
			protobuf_encode_message(w, t, value);
		else
			encode_base64(w, value);
		w->depth--;
	}
	if (w->out->n > start)
		wrap_bytes(w->out, 2, start);
}

void protobuf_encode_message(struct protobuf_walk *w, const struct protobuf_type *t,
			     const struct json_value *v)
{
	static const int32_t value_numbers[] = {
		[JSON_NULL] = 1, [JSON_INT] = 2,    [JSON_REAL] = 2, [JSON_TEXT] = 3,
		[JSON_BOOL] = 4, [JSON_OBJECT] = 5, [JSON_LIST] = 6,
	};

	switch (t->form) {
	case FORM_WRAPPER: encode_field(w, t->fields, v); break;
	case FORM_TIMESTAMP:
	case FORM_DURATION: encode_time(w, t, v); break;
	case FORM_FIELD_MASK: encode_field_mask(w, v); break;
	case FORM_VALUE:
		encode_single(w, protobuf_find_number(t, value_numbers[v->kind]), v);
		break;
	case FORM_ANY: encode_any(w, t, v); break;
	case FORM_NULL:
	case FORM_PLAIN: encode_members(w, t, v, NULL);
	}
}
