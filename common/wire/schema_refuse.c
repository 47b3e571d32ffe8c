/* schema_refuse.c - see schema_refuse.h. */
#include "common/wire/schema_refuse.h"

#include "common/wire/schema_walk.h"

static void fill(const struct schema *, uint8_t *to, const struct schema_parts *,
		 const uint8_t *part, const struct refusal *, struct arena *);

static const struct schema_row *find(const struct schema *s, struct str name)
{
	for (int i = 0; i < s->n_rows; i++)
		if (str_eq(str_of(s->rows[i].name), name))
			return &s->rows[i];
	return NULL;
}

static struct schema_parts parts_of(const struct schema_row *row, int version, const uint8_t *in)
{
	return (struct schema_parts){ .at = *(uint8_t *const *)(const void *)(in + row->at),
				      .n = *(const int32_t *)(const void *)(in + row->n_at),
				      .size = walk_size(row),
				      .row = row,
				      .version = version };
}

bool schema_parts(const struct schema *s, int version, const void *message, const char *name,
		  struct schema_parts *out)
{
	const struct schema_row *row = find(s, str_of(name));

	ASSERT(row && row->is_array);
	*out = parts_of(row, version, message);
	return walk_has(row, version) && out->n >= 0;
}

void schema_parts_cut(const struct schema *s, void *message, const char *name, int32_t n)
{
	*(int32_t *)(void *)((uint8_t *)message + find(s, str_of(name))->n_at) = n;
}

/* The first field of a kind that says what a part is about. */
static const struct schema_row *first(const struct schema *s, enum schema_kind kind, int version)
{
	for (int i = 0; i < s->n_plain; i++)
		if (s->rows[i].kind == kind && !s->rows[i].is_array &&
		    walk_has(&s->rows[i], version) && strcmp(s->rows[i].name, "error_message") != 0)
			return &s->rows[i];
	return NULL;
}

struct str schema_part_name(const struct schema_parts *p, const void *part)
{
	const struct schema_row *row;

	if (p->row->kind == KIND_STR)
		return *(const struct str *)part;
	row = first(p->row->sub, KIND_STR, p->version);
	return row ? *(const struct str *)(const void *)((const uint8_t *)part + row->at)
		   : (struct str){ 0 };
}

struct uuid schema_part_id(const struct schema_parts *p, const void *part)
{
	const struct schema_row *row =
		p->row->kind == KIND_STRUCT ? first(p->row->sub, KIND_UUID, p->version) : NULL;

	return row ? *(const struct uuid *)(const void *)((const uint8_t *)part + row->at)
		   : (struct uuid){ { 0 } };
}

int schema_part_kind(const struct schema_parts *p, const void *part)
{
	const struct schema_row *row = first(p->row->sub, KIND_I8, p->version);

	ASSERT(row);
	return ((const int8_t *)part)[row->at];
}

struct str schema_text(const struct schema *s, const void *message, const char *name)
{
	const struct schema_row *row = find(s, str_of(name));

	ASSERT(row && row->kind == KIND_STR && !row->is_array);
	return *(const struct str *)(const void *)((const uint8_t *)message + row->at);
}

/* ---- errors ---------------------------------------------------------------------------------- */

static bool is_error(const struct schema_row *row)
{
	return row->kind == KIND_I16 && !row->is_array &&
	       (strcmp(row->name, "error_code") == 0 ||
		strcmp(row->name, "partition_error_code") == 0);
}

/* True: this version has one. */
static bool set_error(const struct schema *s, int version, uint8_t *to, const struct refusal *why)
{
	bool has_error = false;

	for (int i = 0; i < s->n_rows; i++) {
		const struct schema_row *row = &s->rows[i];

		if (is_error(row)) {
			*(int16_t *)(void *)(to + row->at) = why->error;
			has_error |= walk_has(row, version);
		} else if (strcmp(row->name, "error_message") == 0) {
			*(struct str *)(void *)(to + row->at) = why->message;
		}
	}
	return has_error;
}

bool schema_refuse(const struct schema *s, int version, void *reply, const struct refusal *why)
{
	return set_error(s, version, reply, why);
}

static bool has_errors(const struct schema *s)
{
	for (int i = 0; i < s->n_rows; i++)
		if (is_error(&s->rows[i]) || (s->rows[i].kind == KIND_STRUCT &&
					      s->rows[i].is_array && has_errors(s->rows[i].sub)))
			return true;
	return false;
}

/* ---- parts ----------------------------------------------------------------------------------- */

/* An array with a place for errors answers the first array that was asked with; another one repeats
 * the one of its name. */
static const struct schema_row *asked_by(const struct schema *from, const struct schema_row *to)
{
	const struct schema_row *same = find(from, str_of(to->name));

	if (same && same->is_array)
		return same;
	for (int i = 0; i < from->n_rows && has_errors(to->sub); i++)
		if (from->rows[i].is_array)
			return &from->rows[i];
	return NULL;
}

static void fill_array(const struct schema_row *to, uint8_t *out, const struct schema_parts *p,
		       const uint8_t *part, const struct refusal *why, struct arena *a)
{
	const struct schema_row *row = asked_by(p->row->sub, to);
	struct schema_parts in;
	uint8_t *v;

	if (!row || (row->kind == KIND_STRUCT && !row->sub))
		return;
	in = parts_of(row, p->version, part);
	v = schema_new(to->sub, a, i32_max(in.n, 0));
	for (int32_t i = 0; i < in.n; i++)
		fill(to->sub, v + (size_t)i * to->sub->size, &in, in.at + (size_t)i * in.size, why,
		     a);
	*(uint8_t **)(void *)(out + to->at) = v;
	*(int32_t *)(void *)(out + to->n_at) = i32_max(in.n, 0);
}

/* Some replies call it otherwise: `user` for `name`. */
static void name_it(const struct schema *s, uint8_t *to, const struct schema_parts *p,
		    const uint8_t *part)
{
	const struct schema_row *row = first(s, KIND_STR, p->version);

	if (row && p->row->kind == KIND_STRUCT && !find(p->row->sub, str_of(row->name)))
		*(struct str *)(void *)(to + row->at) = schema_part_name(p, part);
}

static void fill(const struct schema *s, uint8_t *to, const struct schema_parts *p,
		 const uint8_t *part, const struct refusal *why, struct arena *a)
{
	const struct schema_row *only =
		p->row->kind == KIND_STRUCT ? NULL : first(s, (enum schema_kind)p->row->kind, 127);

	if (only)
		memcpy(to + only->at, part, p->size);
	for (int i = 0; !only && i < s->n_rows; i++) {
		const struct schema_row *row = &s->rows[i];
		const struct schema_row *same = find(p->row->sub, str_of(row->name));

		if (!same && strcmp(row->name, "partition_index") == 0) /* Fetch */
			same = find(p->row->sub, STR("partition"));
		if (row->is_array && row->kind == KIND_STRUCT)
			fill_array(row, to, p, part, why, a);
		else if (same && same->kind == row->kind && !row->is_array && !same->is_array &&
			 row->kind != KIND_STRUCT)
			memcpy(to + row->at, part + same->at, walk_size(row));
	}
	name_it(s, to, p, part);
	(void)set_error(s, p->version, to, why);
}

void schema_refuse_parts(const struct schema *s, void *reply, const char *name,
			 const struct schema_parts *in, const struct refusal *why, struct arena *a)
{
	const struct schema_row *row = find(s, str_of(name));
	struct schema_parts out = parts_of(row, in->version, reply);
	int32_t had = i32_max(out.n, 0);
	uint8_t *v = schema_new(row->sub, a, had + in->n);

	ASSERT(row->is_array && row->kind == KIND_STRUCT);
	if (had > 0)
		memcpy(v, out.at, (size_t)had * out.size);
	for (int32_t i = 0; i < in->n; i++)
		fill(row->sub, v + (size_t)(had + i) * out.size, in, in->at + (size_t)i * in->size,
		     &why[i], a);
	*(uint8_t **)(void *)((uint8_t *)reply + row->at) = v;
	schema_parts_cut(s, reply, name, had + in->n);
}

void schema_hide(const struct schema *s, int version, void *message, const char *path,
		 schema_sees *may_see, void *arg)
{
	struct str rest = str_of(path), name;
	const struct schema_row *row;
	struct schema_parts p;
	int32_t n = 0;

	if (!str_cut(&rest, '.', &name))
		return;
	row = find(s, name);
	p = parts_of(row, version, message);
	for (int32_t i = 0; i < p.n; i++) {
		uint8_t *part = p.at + (size_t)i * p.size;

		if (!str_null(rest))
			schema_hide(row->sub, version, part, rest.at, may_see, arg);
		else if (!may_see(arg, &p, part))
			continue;
		if (n < i)
			memcpy(p.at + (size_t)n * p.size, part, p.size);
		n++;
	}
	if (p.n > 0)
		*(int32_t *)(void *)((uint8_t *)message + row->n_at) = n;
}
