/* avro_schema.c - compiles Avro schemas.  The registry has validated them, so this checks only
 * what decoding and encoding depend on. */
#include "common/schema/avro.h"

#include <stdlib.h>

#include "common/base/map.h"

struct compiler {
	struct value_walk walk;
	struct arena *mem;
	struct strmap named; /* types by full name */
};

static const char *const kind_names[] = { "null",   "boolean", "int",    "long",  "float",
					  "double", "bytes",   "string", "fixed", "enum",
					  "record", "array",   "map",    "union" };

static const struct avro_time times[] = {
	{ "date", AVRO_INT, TIME_FORM_DATE, 86400 * NANOS_PER_SECOND },
	{ "time-millis", AVRO_INT, TIME_FORM_CLOCK, 1000000 },
	{ "time-micros", AVRO_LONG, TIME_FORM_CLOCK, 1000 },
	{ "timestamp-millis", AVRO_LONG, TIME_FORM_UTC, 1000000 },
	{ "timestamp-micros", AVRO_LONG, TIME_FORM_UTC, 1000 },
	{ "timestamp-nanos", AVRO_LONG, TIME_FORM_UTC, 1 },
	{ "local-timestamp-millis", AVRO_LONG, TIME_FORM_LOCAL, 1000000 },
	{ "local-timestamp-micros", AVRO_LONG, TIME_FORM_LOCAL, 1000 },
	{ "local-timestamp-nanos", AVRO_LONG, TIME_FORM_LOCAL, 1 },
};

static struct avro_type *compile_type(struct compiler *, const struct json_value *,
				      struct str space, const struct value_path *);

static void *allocate(struct compiler *c, size_t n)
{
	void *p = arena_alloc(c->mem, n);

	if (!p)
		walk_abort_for_memory(&c->walk);
	return p;
}

static struct str get_string(const struct json_value *v)
{
	return v && v->kind == JSON_TEXT ? v->text : (struct str){ 0 };
}

/* Returns -1 for anything but an integer from 0 to max. */
static int get_count(const struct json_value *v, int max)
{
	int64_t n;

	return v && json_get_i64(v, &n) && n >= 0 && n <= max ? (int)n : -1;
}

/* ---- names --------------------------------------------------------------------------------- */

static bool qualify_name(struct compiler *c, struct str space, struct str *name)
{
	size_t cap = space.n + name->n + 2;
	char *full;

	if (str_skip_prefix(name, STR(".")) || space.n == 0 || str_contains(*name, STR(".")))
		return true;
	if (!(full = allocate(c, cap)))
		return false;
	memcpy(full, space.at, space.n);
	full[space.n] = '.';
	memcpy(full + space.n + 1, name->at, name->n);
	*name = (struct str){ full, cap - 1 };
	return true;
}

/* Updates the namespace for the type's fields.  A name may be defined twice, because two
 * references may contain the same type. */
static bool define_name(struct compiler *c, struct avro_type *t, const struct json_value *v,
			struct str *space, const struct value_path *at)
{
	struct str own = get_string(json_member(v, "namespace"));
	const char *dot;

	t->name = get_string(json_member(v, "name"));
	if (t->name.n == 0)
		return walk_reject(&c->walk, at, "the %s has no name", kind_names[t->kind]);
	if (!qualify_name(c, str_null(own) ? *space : own, &t->name))
		return false;
	dot = memrchr(t->name.at, '.', t->name.n);
	*space = (struct str){ t->name.at, dot ? (size_t)(dot - t->name.at) : 0 };
	strmap_put(&c->named, t->name, t);
	return true;
}

static struct avro_type *resolve_name(struct compiler *c, struct str name, struct str space,
				      const struct value_path *at)
{
	struct str full = name;
	struct avro_type *t;

	if (!qualify_name(c, space, &full))
		return NULL;
	if (!(t = strmap_find(&c->named, full)) && !(t = strmap_find(&c->named, name)))
		walk_reject(&c->walk, at,
			    "neither the schema nor its references define the type %s", full.at);
	return t;
}

/* ---- fields, symbols and branches ---------------------------------------------------------- */

static bool compile_member(struct compiler *c, enum avro_kind kind, struct avro_member *m,
			   const struct json_value *v, struct str space,
			   const struct value_path *at)
{
	struct value_path field = { .parent = at };

	if (kind == AVRO_UNION) {
		if (!(m->type = compile_type(c, v, space, at)))
			return false;
		m->name = m->type->name;
		return m->type->kind != AVRO_UNION ||
		       walk_reject(&c->walk, at, "a union cannot contain a union");
	}
	m->name = field.key = get_string(kind == AVRO_ENUM ? v : json_member(v, "name"));
	if (str_null(m->name))
		return walk_reject(&c->walk, at, "a field or a symbol has no name");
	if (kind == AVRO_ENUM)
		return true;
	m->default_value = json_member(v, "default");
	m->type = compile_type(c, json_member(v, "type"), space, &field);
	return m->type != NULL;
}

static int compare_members(const void *a, const void *b)
{
	const struct avro_member *const *x = a, *const *y = b;

	return str_cmp((*x)->name, (*y)->name);
}

static bool compile_members(struct compiler *c, struct avro_type *t, const struct json_value *list,
			    struct str space, const struct value_path *at)
{
	if (!list || list->kind != JSON_LIST)
		return walk_reject(&c->walk, at, "%s has no array of %s", t->name.at,
				   t->kind == AVRO_ENUM ? "symbols" : "fields");
	t->members = allocate(c, (size_t)list->n * sizeof(*t->members));
	t->by_name = allocate(c, (size_t)list->n * sizeof(*t->by_name));
	if (!t->members || !t->by_name)
		return false;
	for (const struct json_value *v = list->first; v; v = v->next) {
		struct avro_member *m = &t->members[t->n_members];

		if (!compile_member(c, t->kind, m, v, space, at))
			return false;
		t->by_name[t->n_members++] = m;
	}
	qsort(t->by_name, t->n_members, sizeof(*t->by_name), compare_members);
	for (size_t i = 1; i < t->n_members; i++)
		if (str_eq(t->by_name[i - 1]->name, t->by_name[i]->name))
			return walk_reject(&c->walk, at, "%s contains %s twice", t->name.at,
					   t->by_name[i]->name.at);
	return true;
}

/* 2: the type's values have this JSON kind.  1: only NaN, infinities or times out of range do. */
static int rank_kind(const struct avro_type *t, enum json_kind kind)
{
	static const enum json_kind usual[AVRO_UNION] = {
		[AVRO_NULL] = JSON_NULL,  [AVRO_BOOLEAN] = JSON_BOOL,  [AVRO_INT] = JSON_INT,
		[AVRO_LONG] = JSON_INT,   [AVRO_FLOAT] = JSON_INT,     [AVRO_DOUBLE] = JSON_INT,
		[AVRO_BYTES] = JSON_TEXT, [AVRO_STRING] = JSON_TEXT,   [AVRO_FIXED] = JSON_TEXT,
		[AVRO_ENUM] = JSON_TEXT,  [AVRO_RECORD] = JSON_OBJECT, [AVRO_ARRAY] = JSON_LIST,
		[AVRO_MAP] = JSON_OBJECT,
	};

	if (t->logical == AVRO_TIME)
		return kind == JSON_TEXT ? 2 : kind == JSON_INT;
	if (kind == (t->logical == AVRO_DURATION ? JSON_OBJECT : usual[t->kind]))
		return 2;
	return kind == JSON_TEXT && (t->kind == AVRO_FLOAT || t->kind == AVRO_DOUBLE);
}

static bool choose_plain_branches(struct compiler *c, struct avro_type *t)
{
	bool has_wrappers = false;

	if (!(t->plain_branch = allocate(c, (JSON_OBJECT + 1) * sizeof(*t->plain_branch))))
		return false;
	for (enum json_kind kind = JSON_NULL; kind <= JSON_OBJECT; kind++) {
		int best = 0;

		for (size_t i = 0; i < t->n_members; i++) {
			int rank = rank_kind(t->members[i].type, kind);

			has_wrappers |= rank && best;
			if (rank >= best)
				t->plain_branch[kind] = rank > best ? &t->members[i] : NULL;
			best = i32_max(best, rank);
		}
	}
	if (has_wrappers) /* a plain object could be taken for a wrapper */
		t->plain_branch[JSON_OBJECT] = NULL;
	return true;
}

/* ---- types --------------------------------------------------------------------------------- */

/* The specification says to ignore a logical type that is unknown or invalid. */
static enum avro_logical compile_logical(struct avro_type *t, const struct json_value *v)
{
	struct str name = get_string(json_member(v, "logicalType"));
	const struct json_value *scale = json_member(v, "scale");

	for (size_t i = 0; i < ARRAY_LEN(times); i++)
		if (t->kind == times[i].kind && str_eq(name, str_of(times[i].name))) {
			t->time = &times[i];
			return AVRO_TIME;
		}
	if (str_eq(name, STR("uuid")) && (t->kind == AVRO_STRING || t->size == AVRO_UUID_BYTES))
		return AVRO_UUID;
	if (str_eq(name, STR("duration")) && t->size == AVRO_DURATION_BYTES)
		return AVRO_DURATION;
	if (!str_eq(name, STR("decimal")) || (t->kind != AVRO_BYTES && t->size == 0) ||
	    t->size > DECIMAL_BYTES_MAX)
		return AVRO_PLAIN;
	t->precision = get_count(json_member(v, "precision"), INT32_MAX);
	t->scale = scale ? get_count(scale, i32_min(t->precision, DECIMAL_DIGITS_MAX)) : 0;
	return t->precision > 0 && t->scale >= 0 ? AVRO_DECIMAL : AVRO_PLAIN;
}

static bool compile_attributes(struct compiler *c, struct avro_type *t, const struct json_value *v,
			       struct str space, const struct value_path *at)
{
	if (t->kind == AVRO_UNION)
		return compile_members(c, t, v, space, at) && choose_plain_branches(c, t);
	if (t->kind == AVRO_ARRAY || t->kind == AVRO_MAP) {
		v = json_member(v, t->kind == AVRO_MAP ? "values" : "items");
		t->items = compile_type(c, v, space, at);
		return t->items != NULL;
	}
	if (t->kind >= AVRO_FIXED && !define_name(c, t, v, &space, at))
		return false;
	if (t->kind == AVRO_ENUM || t->kind == AVRO_RECORD) {
		v = json_member(v, t->kind == AVRO_ENUM ? "symbols" : "fields");
		return compile_members(c, t, v, space, at);
	}
	if (t->kind == AVRO_FIXED) {
		int size = get_count(json_member(v, "size"), INT32_MAX);

		if (size < 0)
			return walk_reject(&c->walk, at, "%s has no valid size", t->name.at);
		t->size = (size_t)size;
	}
	t->logical = compile_logical(t, v);
	return true;
}

static bool find_kind(const struct json_value *v, struct str name, enum avro_kind *kind)
{
	/* As a bare string, "record" is the name of a user's type. */
	enum avro_kind last = v->kind == JSON_OBJECT ? AVRO_MAP : AVRO_STRING;

	if (str_eq(name, STR("error")))
		name = STR("record");
	for (*kind = AVRO_NULL; *kind <= last; (*kind)++)
		if (str_eq(name, str_of(kind_names[*kind])))
			return true;
	return false;
}

/* The depth of the JSON bounds the recursion. */
static struct avro_type *compile_type(struct compiler *c, const struct json_value *v,
				      struct str space, const struct value_path *at)
{
	const struct json_value *inner = json_member(v, "type");
	struct str name = get_string(inner ? inner : v);
	enum avro_kind kind = AVRO_UNION;
	struct avro_type *t;

	if (inner && str_null(name))
		return compile_type(c, inner, space, at);
	if (!v || (str_null(name) && v->kind != JSON_LIST)) {
		walk_reject(&c->walk, at, "a type is missing");
		return NULL;
	}
	if (!str_null(name) && !find_kind(v, name, &kind))
		return resolve_name(c, name, space, at);
	if (!(t = allocate(c, sizeof(*t))))
		return NULL;
	*t = (struct avro_type){ .kind = kind, .name = str_of(kind_names[kind]) };
	return compile_attributes(c, t, v, space, at) ? t : NULL;
}

static enum err compile_schema(struct arena *mem, const struct schema_source *sources,
			       int n_sources, const void **schema, struct text *why)
{
	struct compiler c = { .walk.why = why, .mem = mem };
	enum err e = ERR_OK;

	strmap_init(&c.named, 0);
	for (int i = 0; !e && i < n_sources; i++) {
		const struct json_value *v;

		e = json_parse_document(mem, sources[i].text, &v, why);
		if (!e && !(*schema = compile_type(&c, v, STR(""), NULL)))
			e = ERR_INVALID;
	}
	strmap_fini(&c.named);
	return e;
}

const struct schema_codec avro_codec = { "AVRO", compile_schema, avro_decode, avro_encode };
