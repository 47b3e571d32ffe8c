/* protobuf_decode.c - writes a Protobuf message as JSON.
 *
 * Fields may arrive in any order and more than once, so each message is first split into
 * occurrences and sorted by field.  The cost depends on the record, not on the schema's size. */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/varint.h"
#include "common/schema/json_value.h"
#include "common/schema/protobuf_walk.h"

struct occurrence {
	const struct protobuf_field *field;
	uint64_t bits;
	struct str bytes; /* a number has only its position here; packed numbers have their bytes */
};

struct run {
	struct occurrence *at;
	size_t n;
};

/* Most messages need no scratch memory. */
#define LOCAL_OCCURRENCES 16

static void write_message(struct protobuf_walk *, const struct protobuf_type *, struct run parts);

/* Integers become 64 bits wide, so that equal values have equal bits. */
static uint64_t normalize_bits(const struct protobuf_field *f, uint64_t bits)
{
	const struct protobuf_kind *kind = &protobuf_kinds[f->kind];

	if (f->kind == KIND_BOOL)
		return bits != 0;
	if (kind->width == 32)
		bits = kind->is_signed && !kind->zigzag ? (uint64_t)(int32_t)bits : (uint32_t)bits;
	return kind->zigzag ? (uint64_t)unzigzag(bits) : bits;
}

/* Returns false for one to skip: an unknown field, no packed numbers, or an error. */
static bool read_occurrence(struct protobuf_walk *w, const struct protobuf_type *t,
			    struct str *rest, struct occurrence *o)
{
	const struct protobuf_field *f;
	struct protobuf_item item;

	if (!protobuf_read_item(rest, &item)) {
		protobuf_fail(w, "the bytes of %s are truncated or damaged", t->name.at);
		return false;
	}
	if (!(f = protobuf_find_number(t, item.number)))
		return false;
	*o = (struct occurrence){ f, normalize_bits(f, item.bits), item.bytes };
	if (item.wire == protobuf_kinds[f->kind].wire || f->kind == KIND_UNRESOLVED)
		return true;
	if (item.wire == WIRE_LEN && protobuf_is_packable(f))
		return item.bytes.n;
	/* Protobuf's libraries skip it, but here the schema is the writer's own. */
	protobuf_fail(w, "field %s has wire type %d, but the schema says %d", f->name.at,
		      (int)item.wire, (int)protobuf_kinds[f->kind].wire);
	return false;
}

/* Stores as many as fit, and returns the count of all. */
static size_t read_occurrences(struct protobuf_walk *w, const struct protobuf_type *t,
			       struct run parts, struct run to)
{
	struct occurrence spare;
	size_t n = 0;

	for (size_t i = 0; i < parts.n; i++)
		for (struct str rest = parts.at[i].bytes; rest.n && !w->err && !w->out->cut;)
			n += read_occurrence(w, t, &rest, n < to.n ? &to.at[n] : &spare);
	return n;
}

static int compare_occurrences(const void *left, const void *right)
{
	const struct occurrence *a = left, *b = right;

	if (a->field->slot != b->field->slot)
		return a->field->slot - b->field->slot;
	return (a->bytes.at > b->bytes.at) - (a->bytes.at < b->bytes.at);
}

/* A message that occurs several times is merged by reading its parts as one. */
static struct run split_message(struct protobuf_walk *w, const struct protobuf_type *t,
				struct run parts, struct occurrence local[LOCAL_OCCURRENCES])
{
	struct run all = { local, LOCAL_OCCURRENCES };

	all.n = read_occurrences(w, t, parts, all);
	if (all.n > LOCAL_OCCURRENCES) {
		if (!(all.at = protobuf_alloc_scratch(w, all.n * sizeof(*all.at))))
			return (struct run){ local, 0 };
		all.n = read_occurrences(w, t, parts, all);
	}
	for (size_t i = 1; i < all.n; i++)
		if (all.at[i - 1].field->slot > all.at[i].field->slot) {
			qsort(all.at, all.n, sizeof(*all.at), compare_occurrences);
			break;
		}
	return all;
}

/* Takes the occurrences of the next field.  In a oneof, each member clears the one before. */
static struct run take_field(struct run *rest)
{
	struct run taken = { rest->at, 0 };

	for (; rest->n && rest->at->field->slot == taken.at->field->slot; rest->at++, rest->n--) {
		if (rest->at->field != taken.at->field)
			taken = (struct run){ rest->at, 0 };
		taken.n++;
	}
	return taken;
}

static struct run find_field(struct run rest, int32_t number)
{
	while (rest.n) {
		struct run field = take_field(&rest);

		if (field.at->field->number == number)
			return field;
	}
	return rest;
}

/* The value of a singular scalar field. */
static struct occurrence get_last(struct run field)
{
	return field.n ? field.at[field.n - 1] : (struct occurrence){ .bytes = STR("") };
}

static double get_double(uint64_t bits)
{
	double value;

	memcpy(&value, &bits, sizeof(value));
	return value;
}

static void write_separator(struct protobuf_walk *w)
{
	if (!w->out->cut && w->out->at[w->out->n - 1] != '{' && w->out->at[w->out->n - 1] != '[')
		json_put_char(w->out, ',');
}

static void write_integer(struct text *out, const struct protobuf_field *f, uint64_t bits,
			  bool quoted)
{
	if (quoted)
		json_put_char(out, '"');
	if (f->kind == KIND_BOOL)
		text_str(out, bits ? STR("true") : STR("false"));
	else if (protobuf_kinds[f->kind].is_signed)
		json_put_i64(out, (int64_t)bits);
	else
		json_put_u64(out, bits);
	if (quoted)
		json_put_char(out, '"');
}

static void write_string(struct protobuf_walk *w, struct str bytes)
{
	if (str_is_utf8(bytes))
		json_put_string(w->out, bytes);
	else
		protobuf_fail(w, "the string is not UTF-8");
}

static void write_enum(struct text *out, const struct protobuf_type *t, int32_t number)
{
	const struct protobuf_field *value = protobuf_find_number(t, number);

	if (!value)
		json_put_i64(out, number);
	else if (t->form == FORM_NULL)
		text_str(out, STR("null"));
	else
		json_put_string(out, value->name);
}

static void write_single(struct protobuf_walk *w, const struct protobuf_field *f, struct run field)
{
	struct occurrence last = get_last(field);
	float narrow;

	switch (f->kind) {
	case KIND_MESSAGE:
	case KIND_GROUP: write_message(w, f->type, field); break;
	case KIND_STRING: write_string(w, last.bytes); break;
	case KIND_BYTES: json_put_base64(w->out, last.bytes); break;
	case KIND_ENUM: write_enum(w->out, f->type, (int32_t)last.bits); break;
	case KIND_DOUBLE: json_put_double(w->out, get_double(last.bits)); break;
	case KIND_FLOAT:
		memcpy(&narrow, &last.bits, sizeof(narrow));
		json_put_float(w->out, narrow);
		break;
	default:
		if (protobuf_check_resolved(w, f))
			write_integer(w->out, f, last.bits, protobuf_kinds[f->kind].width == 64);
	}
}

static bool write_element(struct protobuf_walk *w, struct occurrence element, size_t index)
{
	if (!protobuf_enter(w, (struct str){ NULL, index }))
		return false;
	write_separator(w);
	write_single(w, element.field, (struct run){ &element, 1 });
	w->depth--;
	return true;
}

static void write_array(struct protobuf_walk *w, const struct protobuf_field *f, struct run field)
{
	struct protobuf_item item = { .wire = protobuf_kinds[f->kind].wire };

	json_put_char(w->out, '[');
	for (size_t i = 0, index = 0; i < field.n; i++) {
		struct occurrence element = field.at[i];
		struct str packed = protobuf_is_packable(f) ? element.bytes : STR("");

		do {
			if (packed.n) {
				if (!protobuf_read_value(&packed, &item))
					protobuf_fail(w, "a packed number is truncated or damaged");
				element.bits = normalize_bits(f, item.bits);
			}
		} while (write_element(w, element, index++) && packed.n);
	}
	json_put_char(w->out, ']');
}

struct entry {
	struct occurrence key, *whole;
};

static int compare_keys(const struct entry *a, const struct entry *b)
{
	if (a->key.bits != b->key.bits)
		return (int64_t)a->key.bits < (int64_t)b->key.bits ? -1 : 1;
	return str_cmp(a->key.bytes, b->key.bytes);
}

static int compare_entries(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;
	int order = compare_keys(a, b);

	return order ? order : (a->whole > b->whole) - (a->whole < b->whole);
}

/* Sorting finds repeated keys, of which the last one counts. */
static void write_map(struct protobuf_walk *w, const struct protobuf_type *t, struct run field)
{
	struct entry *entries = protobuf_alloc_scratch(w, field.n * sizeof(*entries));
	struct occurrence local[LOCAL_OCCURRENCES];

	if (!entries)
		return;
	for (size_t i = 0; i < field.n; i++) {
		struct run all = split_message(w, t, (struct run){ &field.at[i], 1 }, local);

		entries[i] = (struct entry){ get_last(find_field(all, 1)), &field.at[i] };
	}
	qsort(entries, field.n, sizeof(*entries), compare_entries);
	json_put_char(w->out, '{');
	for (struct entry *e = entries, *end = entries + field.n; e < end; e++) {
		struct run all = split_message(w, t, (struct run){ e->whole, 1 }, local);
		struct str key = e->key.bytes;
		char digits[24];
		struct text number;

		if (e + 1 < end && compare_keys(e, e + 1) == 0)
			continue;
		if (t->by_number[0]->kind != KIND_STRING) {
			text_init(&number, digits, sizeof(digits));
			write_integer(&number, t->by_number[0], e->key.bits, false);
			key = str_of(digits);
		}
		if (!protobuf_enter(w, key))
			return;
		write_separator(w);
		write_string(w, key);
		json_put_char(w->out, ':');
		write_single(w, t->by_number[1], find_field(all, 2));
		w->depth--;
	}
	json_put_char(w->out, '}');
}

static void write_field(struct protobuf_walk *w, const struct protobuf_field *f, struct run field)
{
	if (f->is_map)
		write_map(w, f->type, field);
	else if (f->repeated)
		write_array(w, f, field);
	else
		write_single(w, f, field);
}

static void write_members(struct protobuf_walk *w, const struct protobuf_type *t, struct run all)
{
	size_t n_required = 0;

	for (struct run rest = all; rest.n;) {
		struct run field = take_field(&rest);
		const struct protobuf_field *f = field.at->field;

		n_required += f->required;
		if (f->omits_default && !get_last(field).bits && !get_last(field).bytes.n)
			continue;
		if (!protobuf_enter(w, f->name))
			return;
		write_separator(w);
		json_put_string(w->out, f->name);
		json_put_char(w->out, ':');
		write_field(w, f, field);
		w->depth--;
	}
	if (n_required < t->n_required)
		protobuf_report_missing(w, t, all.at, all.n, sizeof(*all.at));
}

/* ---- well-known types ---------------------------------------------------------------------- */

static bool write_duration(struct text *out, int64_t seconds, int64_t nanos)
{
	int places = 9;

	if (seconds < -PROTOBUF_DURATION_SECONDS_MAX || seconds > PROTOBUF_DURATION_SECONDS_MAX ||
	    labs(nanos) > 999999999 || (seconds && nanos && (seconds < 0) != (nanos < 0)))
		return false;
	text_str(out, seconds < 0 || nanos < 0 ? STR("\"-") : STR("\""));
	json_put_i64(out, labs(seconds));
	for (; nanos && nanos % 1000 == 0; places -= 3)
		nanos /= 1000;
	if (nanos)
		text_printf(out, ".%0*ld", places, labs(nanos));
	text_str(out, STR("s\""));
	return true;
}

static void write_time(struct protobuf_walk *w, const struct protobuf_type *t, struct run all)
{
	struct json_time time = { (int64_t)get_last(find_field(all, 1)).bits,
				  (int32_t)get_last(find_field(all, 2)).bits };

	if (t->form == FORM_TIMESTAMP ? !json_put_time(w->out, TIME_FORM_UTC, time)
				      : !write_duration(w->out, time.seconds, time.nanos))
		protobuf_fail(w, "%" PRId64 " s and %d ns are out of range for %s", time.seconds,
			      time.nanos, t->name.at);
}

/* True if the path can be recovered from its camel case. */
static bool is_snake_case(struct str path)
{
	for (size_t i = 0; i < path.n; i++) {
		char c = path.at[i];

		if (c == ',' || (c >= 'A' && c <= 'Z') ||
		    (i && path.at[i - 1] == '_' && (c < 'a' || c > 'z')))
			return false;
	}
	return path.n && path.at[path.n - 1] != '_';
}

static void write_field_mask(struct protobuf_walk *w, struct run paths)
{
	size_t size = 0, n = 0;
	char *joined;

	for (size_t i = 0; i < paths.n; i++)
		size += paths.at[i].bytes.n + 1;
	if (!(joined = protobuf_alloc_scratch(w, size)))
		return;
	for (size_t i = 0; i < paths.n; i++) {
		if (!is_snake_case(paths.at[i].bytes))
			protobuf_fail(w, "a path of the FieldMask is not in snake_case");
		if (i)
			joined[n++] = ',';
		n += protobuf_to_camel_case(paths.at[i].bytes, joined + n);
	}
	write_string(w, (struct str){ joined, n });
}

static void write_dynamic_value(struct protobuf_walk *w, struct run all)
{
	struct run field = take_field(&all);
	struct occurrence last = get_last(field);

	if (!last.field || last.field->kind == KIND_ENUM)
		text_str(w->out, STR("null"));
	else if (last.field->kind == KIND_DOUBLE && !isfinite(get_double(last.bits)))
		protobuf_fail(w, "a google.protobuf.Value holds a number that is not finite");
	else
		write_single(w, last.field, field);
}

/* Schemas seldom import the types in their Any fields.  Such a value is shown in base64. */
static void write_any(struct protobuf_walk *w, struct run all)
{
	struct str url = get_last(find_field(all, 1)).bytes;
	struct occurrence value = get_last(find_field(all, 2)), local[LOCAL_OCCURRENCES];
	const struct protobuf_type *t = protobuf_find_url(w, url);
	struct run parts = { &value, 1 };

	if (!url.n && !value.bytes.n) {
		text_str(w->out, STR("{}"));
		return;
	}
	text_str(w->out, STR("{\"@type\":"));
	write_string(w, url);
	if (t && t->form == FORM_PLAIN) {
		write_members(w, t, split_message(w, t, parts, local));
	} else if (protobuf_enter(w, STR("value"))) {
		text_str(w->out, STR(",\"value\":"));
		if (t)
			write_message(w, t, parts);
		else
			json_put_base64(w->out, value.bytes);
		w->depth--;
	}
	json_put_char(w->out, '}');
}

static void write_message(struct protobuf_walk *w, const struct protobuf_type *t, struct run parts)
{
	struct occurrence local[LOCAL_OCCURRENCES];
	struct run all = split_message(w, t, parts, local);

	switch (t->form) {
	case FORM_WRAPPER: write_field(w, t->fields, all); break;
	case FORM_TIMESTAMP:
	case FORM_DURATION: write_time(w, t, all); break;
	case FORM_FIELD_MASK: write_field_mask(w, all); break;
	case FORM_VALUE: write_dynamic_value(w, all); break;
	case FORM_ANY: write_any(w, all); break;
	case FORM_NULL:
	case FORM_PLAIN:
		json_put_char(w->out, '{');
		write_members(w, t, all);
		json_put_char(w->out, '}');
	}
}

void protobuf_decode_message(struct protobuf_walk *w, const struct protobuf_type *t,
			     struct str bytes)
{
	write_message(w, t, (struct run){ &(struct occurrence){ .bytes = bytes }, 1 });
}
