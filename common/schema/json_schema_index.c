/* json_schema_index.c - indexes JSON Schema documents, and finds the targets of $ref in them. */
#include "common/schema/json_schema.h"

#include <stdlib.h>

static int compare_keys(const void *a, const void *b)
{
	const struct json_value *x = a, *y = b;

	return str_cmp(x->key, y->key);
}

bool json_sort_members(struct arena *mem, struct json_value *v)
{
	struct json_value *sorted;
	size_t n = 0;

	for (struct json_value *m = v->first; m; m = m->next)
		if (!json_sort_members(mem, m))
			return false;
	if (v->kind != JSON_OBJECT || v->n < 2)
		return true;
	if (!(sorted = arena_alloc(mem, (size_t)v->n * sizeof(*sorted))))
		return false;
	for (const struct json_value *m = v->first; m; m = m->next)
		sorted[n++] = *m;
	qsort(sorted, n, sizeof(*sorted), compare_keys);
	for (size_t i = 0; i < n; i++)
		sorted[i].next = i + 1 < n ? &sorted[i + 1] : NULL;
	v->first = sorted;
	return true;
}

const struct json_value *json_find_sorted(const struct json_value *object, struct str key)
{
	struct json_value wanted = { .key = key };

	if (!object || object->kind != JSON_OBJECT || !object->first)
		return NULL;
	return bsearch(&wanted, object->first, (size_t)object->n, sizeof(wanted), compare_keys);
}

static struct str find_string(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_find_sorted(object, str_of(key));

	return v && v->kind == JSON_TEXT ? v->text : STR("");
}

static struct str find_id(const struct json_value *schema, int draft)
{
	return find_string(schema, draft == 4 ? "id" : "$id");
}

/* ---- URIs ---------------------------------------------------------------------------------- */

/* The length of "scheme://host/", or 0. */
static size_t measure_origin(struct str uri)
{
	const char *host = memmem(uri.at, uri.n, "://", 3), *path;

	if (!host)
		return 0;
	path = memchr(host + 3, '/', (size_t)(uri.at + uri.n - host - 3));
	return path ? (size_t)(path + 1 - uri.at) : uri.n;
}

static void drop_last_segment(struct str *uri, size_t origin)
{
	while (uri->n > origin && uri->at[uri->n - 1] != '/')
		uri->n--;
}

/* Resolves a reference that has no fragment.  Returns null if the arena is full. */
static struct str join_uri(struct arena *mem, struct str base, struct str ref)
{
	size_t origin = measure_origin(base);
	char *joined;

	if (ref.n == 0)
		return base;
	if (str_contains(ref, STR(":")))
		base.n = 0;
	else if (str_skip_prefix(&ref, STR("/")))
		base.n = origin;
	str_skip_prefix(&ref, STR("./"));
	drop_last_segment(&base, origin);
	while (base.n > origin && str_skip_prefix(&ref, STR("../"))) {
		base.n--;
		drop_last_segment(&base, origin);
	}
	if ((joined = arena_alloc(mem, base.n + ref.n)))
		memcpy(mempcpy(joined, base.at, base.n), ref.at, ref.n);
	return (struct str){ joined, base.n + ref.n };
}

/* ---- compiling ----------------------------------------------------------------------------- */

static int find_draft(const struct json_value *document, int otherwise)
{
	static const struct {
		const char *name;
		int draft;
	} drafts[] = { { "draft-04", 4 },
		       { "draft-06", 6 },
		       { "draft-07", 7 },
		       { "2019-09", 2019 },
		       { "2020-12", 2020 } };

	for (size_t i = 0; i < ARRAY_LEN(drafts); i++)
		if (str_contains(find_string(document, "$schema"), str_of(drafts[i].name)))
			return drafts[i].draft;
	return otherwise;
}

static bool add_resource(struct arena *mem, struct schema_resource r,
			 const struct schema_resource **all)
{
	struct schema_resource *added = arena_alloc(mem, sizeof(*added));

	if (!added)
		return false;
	r.next = *all;
	*added = r;
	*all = added;
	return true;
}

/* `r` has the schema, and the URI and the draft that it inherits. */
static bool index_schema(struct arena *mem, struct schema_resource r,
			 const struct schema_resource **all)
{
	struct str anchor, id;

	r.draft = find_draft(r.schema, r.draft);
	anchor = find_id(r.schema, r.draft);
	str_cut(&anchor, '#', &id);
	if (str_null(r.uri = join_uri(mem, r.uri, id)))
		return false;
	for (const struct json_value *m = r.schema->first; m; m = m->next) {
		struct schema_resource child = { .schema = m, .uri = r.uri, .draft = r.draft };

		if (m->first && !index_schema(mem, child, all))
			return false;
	}
	r.anchor = anchor.n ? anchor : find_string(r.schema, "$anchor");
	if (r.anchor.n && !add_resource(mem, r, all))
		return false;
	r.anchor = STR("");
	return (id.n == 0 && str_null(r.alias)) || add_resource(mem, r, all);
}

enum err json_schema_compile(struct arena *mem, const struct schema_source *sources, int n_sources,
			     const void **schema, struct text *why)
{
	const struct schema_resource *all = NULL;

	for (int i = 0; i < n_sources; i++) {
		struct json_value *sorted = arena_alloc(mem, sizeof(*sorted));
		struct str name = join_uri(mem, STR(""), sources[i].name);
		struct schema_resource r = {
			.schema = sorted, .uri = name, .alias = name, .draft = 2020
		};
		const struct json_value *v;

		if (json_parse_document(mem, sources[i].text, &v, why))
			return ERR_INVALID;
		if (sorted)
			*sorted = *v;
		if (!sorted || str_null(name) || !json_sort_members(mem, sorted) ||
		    !index_schema(mem, r, &all)) {
			walk_abort_for_memory(&(struct value_walk){ .why = why });
			return ERR_INVALID;
		}
	}
	*schema = all;
	return ERR_OK;
}

/* ---- resolving ----------------------------------------------------------------------------- */

const struct schema_resource *json_schema_find_base(struct value_walk *walk,
						    const struct schema_resource *all,
						    const struct schema_resource *outer,
						    const struct json_value *schema)
{
	struct str id = find_id(schema, outer->draft);

	if (id.n == 0 || id.at[0] == '#')
		return outer;
	for (; all && walk_spend_steps(walk, 1); all = all->next)
		if (all->schema == schema)
			return all;
	return outer;
}

static const struct schema_resource *find_resource(struct value_walk *walk,
						   const struct schema_resource *r, struct str uri,
						   struct str anchor)
{
	for (; r && uri.at && walk_spend_steps(walk, 1 + (uri.n + anchor.n) / 16); r = r->next)
		if (str_eq(r->anchor, anchor) && (str_eq(r->uri, uri) || str_eq(r->alias, uri)))
			return r;
	return NULL;
}

/* Follows one token of a JSON pointer in a URI fragment (RFC 6901). */
static const struct json_value *find_child(struct value_walk *walk, struct arena *mem,
					   const struct json_value *v, struct str token)
{
	char *key = arena_alloc(mem, token.n);
	size_t n = 0;
	int32_t index;

	if (v->kind == JSON_LIST && !parse_i32(token, &index)) {
		for (v = v->first; v && index > 0 && walk_spend_steps(walk, 1); index--)
			v = v->next;
		return index ? NULL : v;
	}
	for (const char *c = token.at, *end = c + token.n; key && c < end; c++) {
		if (*c == '%' && end - c > 2) {
			key[n++] = (char)strtol((char[]){ c[1], c[2], '\0' }, NULL, 16);
			c += 2;
		} else if (*c == '~' && end - c > 1) {
			key[n++] = *++c == '1' ? '/' : '~';
		} else {
			key[n++] = *c;
		}
	}
	return key ? json_find_sorted(v, (struct str){ key, n }) : NULL;
}

const struct json_value *json_schema_resolve_ref(struct value_walk *walk, struct arena *mem,
						 const struct schema_resource *all,
						 const struct schema_resource **base,
						 struct str ref)
{
	const struct schema_resource *r = *base;
	const struct json_value *v;
	struct str uri, token;

	str_cut(&ref, '#', &uri);
	/* Registries name a reference by the text of the $ref, even where that is relative. */
	if (uri.n && !(r = find_resource(walk, all, join_uri(mem, r->uri, uri), STR(""))) &&
	    !(r = find_resource(walk, all, join_uri(mem, STR(""), uri), STR(""))))
		return NULL;
	*base = r;
	if (!str_skip_prefix(&ref, STR("/"))) {
		r = ref.n ? find_resource(walk, all, r->uri, ref) : r;
		return r ? r->schema : NULL;
	}
	for (v = r->schema; v && str_cut(&ref, '/', &token); v = find_child(walk, mem, v, token))
		*base = json_schema_find_base(walk, all, *base, v);
	return v;
}
