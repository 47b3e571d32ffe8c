/* json_schema_validate.c - validates a value against JSON Schema, drafts 4 to 2020-12.
 *
 * `format` and the content keywords are annotations, and are not checked.  A value that reaches
 * $dynamicRef or $recursiveRef is refused.  Numbers have the precision of a long double. */
#include "common/schema/json_schema.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define SUBSCHEMA_DEPTH_MAX (5 * SCHEMA_DEPTH_MAX)
#define PATTERN_HEAP_KIB 16384

struct validator {
	struct value_walk walk;
	struct arena *scratch;
	const struct schema_resource *resources;
	size_t match_position;
};

/* One schema applied to one value. */
struct scope {
	struct validator *validator;
	struct value_walk *walk;
	const struct schema_resource *base;
	const struct json_value *schema, *value;
	const struct value_path *at;
	bool *evaluated; /* by child of the value; NULL unless an `unevaluated` keyword needs it */
	int depth;
};

static bool apply_schema(const struct scope *, const struct json_value *schema);

static const struct json_value *find_keyword(const struct scope *s, const char *name)
{
	return json_find_sorted(s->schema, str_of(name));
}

static bool is_true(const struct json_value *v)
{
	return v && v->kind == JSON_BOOL && v->number;
}

static bool reject_keyword(const struct scope *s, const struct json_value *keyword)
{
	return walk_reject(s->walk, s->at, "the value violates the schema's %s%s%.80s",
			   keyword->key.at, keyword->text.n ? " " : "",
			   keyword->text.n ? keyword->text.at : "");
}

static bool try_schema(const struct scope *s, const struct json_value *schema)
{
	bool ok;

	s->walk->n_trials++;
	ok = apply_schema(s, schema);
	s->walk->n_trials--;
	return ok;
}

static bool apply_to_child(const struct scope *s, const struct json_value *schema,
			   const struct json_value *child, size_t index)
{
	struct value_path at = { s->at, child->key, index };
	struct scope inner = *s;

	inner.value = child;
	inner.at = &at;
	inner.evaluated = NULL;
	if (!apply_schema(&inner, schema))
		return false;
	if (s->evaluated)
		s->evaluated[index] = true;
	return true;
}

/* ---- any value ----------------------------------------------------------------------------- */

static long double get_number(const struct json_value *v)
{
	return v->kind == JSON_INT ? (long double)v->number : strtold(v->text.at, NULL);
}

static int compare_values(struct value_walk *walk, const struct json_value *a,
			  const struct json_value *b)
{
	int order = 0;

	if (!walk_spend_steps(walk, 1 + (a->key.n + a->text.n + b->text.n) / 16))
		return 0;
	if (json_is_numeric(a) && json_is_numeric(b)) {
		long double x = get_number(a), y = get_number(b);

		return (x > y) - (x < y);
	}
	if (a->kind != b->kind)
		return (int)a->kind - (int)b->kind;
	if (a->kind == JSON_TEXT)
		return str_cmp(a->text, b->text);
	if (a->kind == JSON_BOOL)
		return (int)(a->number - b->number);
	if (a->n != b->n)
		return a->n - b->n;
	for (a = a->first, b = b->first; a && !order; a = a->next, b = b->next)
		if (!(order = str_cmp(a->key, b->key)))
			order = compare_values(walk, a, b);
	return order;
}

static bool has_type(const struct scope *s, struct str type)
{
	static const char *const names[] = {
		[JSON_NULL] = "null",     [JSON_BOOL] = "boolean", [JSON_INT] = "number",
		[JSON_REAL] = "number",   [JSON_TEXT] = "string",  [JSON_LIST] = "array",
		[JSON_OBJECT] = "object",
	};
	const struct json_value *v = s->value;

	if (!json_is_numeric(v) || !str_eq(type, STR("integer")))
		return str_eq(type, str_of(names[v->kind]));
	if (!walk_spend_steps(s->walk, v->text.n / 16))
		return false;
	return !strpbrk(v->text.at, ".eE") || (s->base->draft > 4 && fmodl(get_number(v), 1) == 0);
}

static bool check_type(const struct scope *s, const struct json_value *keyword)
{
	char memory[80];
	struct text types;

	text_init(&types, memory, sizeof(memory));
	text_str(&types, keyword->text);
	for (const struct json_value *t = keyword->first; t; t = t->next) {
		if (has_type(s, t->text))
			return true;
		text_str(&types, t->text);
		text_str(&types, t->next ? STR(" or ") : STR(""));
	}
	return has_type(s, keyword->text) || walk_reject(s->walk, s->at, "expected %s, but got %s",
							 types.at, json_describe_kind(s->value));
}

static bool check_const(const struct scope *s, const struct json_value *keyword)
{
	return compare_values(s->walk, keyword, s->value) == 0 || reject_keyword(s, keyword);
}

static bool check_enum(const struct scope *s, const struct json_value *keyword)
{
	for (const struct json_value *v = keyword->first; v; v = v->next)
		if (compare_values(s->walk, v, s->value) == 0)
			return true;
	return reject_keyword(s, keyword);
}

/* ---- bounds and patterns ------------------------------------------------------------------- */

/* What a bound applies to: a number, or the count of characters, items or properties. */
static long double measure_value(const struct json_value *v)
{
	size_t n = (size_t)v->n;

	if (json_is_numeric(v))
		return get_number(v);
	for (size_t i = 0; i < v->text.n; i++)
		n += (v->text.at[i] & 0xc0) != 0x80;
	return n;
}

static bool check_min(const struct scope *s, const struct json_value *keyword)
{
	return measure_value(s->value) >= get_number(keyword) || reject_keyword(s, keyword);
}

static bool check_max(const struct scope *s, const struct json_value *keyword)
{
	return measure_value(s->value) <= get_number(keyword) || reject_keyword(s, keyword);
}

static bool check_exclusive(const struct scope *s, const struct json_value *keyword)
{
	bool is_min = str_eq(keyword->key, STR("exclusiveMinimum"));
	const struct json_value *bound = keyword;
	int order;

	if (is_true(keyword)) /* draft 4 */
		bound = find_keyword(s, is_min ? "minimum" : "maximum");
	if (!bound || !json_is_numeric(bound))
		return true;
	order = compare_values(s->walk, s->value, bound);
	return (is_min ? order > 0 : order < 0) || reject_keyword(s, keyword);
}

static bool check_multiple(const struct scope *s, const struct json_value *keyword)
{
	long double v = get_number(s->value), divisor = get_number(keyword);
	/* 19.99 is a multiple of 0.01, but neither is exact in binary. */
	long double tolerance =
		keyword->kind == JSON_INT ? 0 : fminl(fabsl(v) * LDBL_EPSILON, divisor / 1000);

	return fabsl(remainderl(v, divisor)) <= tolerance || reject_keyword(s, keyword);
}

/* PCRE2 calls this before each item of a pattern, so backtracking counts against the budget. */
static int count_match_steps(pcre2_callout_block *block, void *arg)
{
	struct validator *v = arg;
	size_t scanned =
		block->current_position - size_min(block->current_position, v->match_position);

	v->match_position = block->current_position;
	return walk_spend_steps(&v->walk, 1 + scanned / 16) ? 0 : PCRE2_ERROR_CALLOUT;
}

static bool matches_pattern(const struct scope *s, struct str pattern, struct str text)
{
	const uint32_t like_javascript =
		PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C;
	pcre2_match_context *context;
	pcre2_match_data *match;
	pcre2_code *code;
	size_t offset;
	int result;

	if (!walk_spend_steps(s->walk, 20 + pattern.n + text.n / 16))
		return false;
	code = pcre2_compile((PCRE2_SPTR)pattern.at, pattern.n,
			     like_javascript | PCRE2_AUTO_CALLOUT, &result, &offset, NULL);
	if (!code)
		return walk_abort(s->walk, s->at, "cannot compile the pattern %.80s", pattern.at);
	context = pcre2_match_context_create(NULL);
	match = pcre2_match_data_create(1, NULL);
	ASSERT(context && match);
	pcre2_set_callout(context, count_match_steps, s->validator);
	pcre2_set_heap_limit(context, PATTERN_HEAP_KIB);
	result = pcre2_match(code, (PCRE2_SPTR)text.at, text.n, 0, 0, match, context);
	pcre2_match_data_free(match);
	pcre2_match_context_free(context);
	pcre2_code_free(code);
	if (result < PCRE2_ERROR_NOMATCH)
		return walk_abort(s->walk, s->at, "the pattern %.80s is too costly", pattern.at);
	return result >= 0;
}

static bool check_pattern(const struct scope *s, const struct json_value *keyword)
{
	return matches_pattern(s, keyword->text, s->value->text) || reject_keyword(s, keyword);
}

/* ---- arrays -------------------------------------------------------------------------------- */

static bool check_prefix_items(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *v = s->value->first, *schema = keyword->first;

	for (size_t i = 0; v && schema; v = v->next, schema = schema->next, i++)
		if (!apply_to_child(s, schema, v, i))
			return false;
	return true;
}

static bool check_items(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *prefix =
		s->base->draft >= 2020 ? find_keyword(s, "prefixItems") : NULL;
	const struct json_value *v = s->value->first, *schema = keyword;

	if (keyword->kind == JSON_LIST) { /* a tuple before 2020-12 */
		if (!check_prefix_items(s, keyword))
			return false;
		prefix = keyword;
		schema = find_keyword(s, "additionalItems");
	}
	for (size_t i = 0; v && schema; v = v->next, i++)
		if ((!prefix || i >= (size_t)prefix->n) && !apply_to_child(s, schema, v, i))
			return false;
	return true;
}

static bool check_contains(const struct scope *s, const struct json_value *keyword)
{
	bool has_bounds = s->base->draft >= 2019;
	const struct json_value *min = has_bounds ? find_keyword(s, "minContains") : NULL;
	const struct json_value *max = has_bounds ? find_keyword(s, "maxContains") : NULL;
	const struct json_value *v = s->value->first;
	int n = 0;

	s->walk->n_trials++;
	for (size_t i = 0; v; v = v->next, i++)
		n += apply_to_child(s, keyword, v, i);
	s->walk->n_trials--;
	if (max && n > max->number)
		return reject_keyword(s, max);
	return n >= (min ? min->number : 1) || reject_keyword(s, min ? min : keyword);
}

static int compare_items(const void *a, const void *b, void *walk)
{
	const struct json_value *const *x = a, *const *y = b;

	return compare_values(walk, *x, *y);
}

static bool check_unique(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value **items;
	size_t n = 0;

	if (!is_true(keyword))
		return true;
	if (!(items = arena_alloc(s->validator->scratch, (size_t)s->value->n * sizeof(*items))))
		return walk_abort_for_memory(s->walk);
	for (const struct json_value *v = s->value->first; v; v = v->next)
		items[n++] = v;
	qsort_r(items, n, sizeof(*items), compare_items, s->walk);
	for (size_t i = 1; i < n; i++)
		if (compare_values(s->walk, items[i - 1], items[i]) == 0)
			return reject_keyword(s, keyword);
	return true;
}

/* ---- objects ------------------------------------------------------------------------------- */

static const struct json_value *find_property(const struct scope *s,
					      const struct json_value *object, struct str key)
{
	return walk_spend_steps(s->walk, 1 + key.n / 16) ? json_find_sorted(object, key) : NULL;
}

static bool check_required(const struct scope *s, const struct json_value *keyword)
{
	for (const struct json_value *name = keyword->first; name; name = name->next)
		if (!find_property(s, s->value, name->text))
			return walk_reject(s->walk, &(struct value_path){ s->at, name->text, 0 },
					   "the required property is missing");
	return true;
}

static bool check_dependencies(const struct scope *s, const struct json_value *keyword)
{
	for (const struct json_value *d = keyword->first; d; d = d->next)
		if (find_property(s, s->value, d->key) &&
		    !(d->kind == JSON_LIST ? check_required(s, d) : apply_schema(s, d)))
			return false;
	return true;
}

static bool check_properties(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *v = s->value->first;

	for (size_t i = 0; v; v = v->next, i++) {
		const struct json_value *schema = find_property(s, keyword, v->key);

		if (schema && !apply_to_child(s, schema, v, i))
			return false;
	}
	return true;
}

static bool check_pattern_properties(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *v = s->value->first;

	for (size_t i = 0; v && !s->walk->is_aborted; v = v->next, i++)
		for (const struct json_value *p = keyword->first; p; p = p->next)
			if (matches_pattern(s, p->key, v->key) && !apply_to_child(s, p, v, i))
				return false;
	return true;
}

static bool is_declared(const struct scope *s, struct str key)
{
	const struct json_value *patterns = find_keyword(s, "patternProperties");

	for (const struct json_value *p = patterns ? patterns->first : NULL; p; p = p->next)
		if (matches_pattern(s, p->key, key))
			return true;
	return find_property(s, find_keyword(s, "properties"), key) != NULL;
}

static bool check_additional(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *v = s->value->first;

	for (size_t i = 0; v; v = v->next, i++)
		if (!is_declared(s, v->key) && !apply_to_child(s, keyword, v, i))
			return false;
	return true;
}

static bool check_names(const struct scope *s, const struct json_value *keyword)
{
	struct scope names = *s;

	names.evaluated = NULL;
	for (const struct json_value *v = s->value->first; v; v = v->next) {
		struct json_value name = { .kind = JSON_TEXT, .text = v->key, .key = v->key };

		if (!apply_to_child(&names, keyword, &name, 0))
			return false;
	}
	return true;
}

static bool check_unevaluated(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *v = s->value->first;

	for (size_t i = 0; v; v = v->next, i++)
		if (!s->evaluated[i] && !apply_to_child(s, keyword, v, i))
			return false;
	return true;
}

/* ---- combinators and references ------------------------------------------------------------ */

static bool check_all_of(const struct scope *s, const struct json_value *keyword)
{
	for (const struct json_value *schema = keyword->first; schema; schema = schema->next)
		if (!apply_schema(s, schema))
			return false;
	return true;
}

static bool check_alternatives(const struct scope *s, const struct json_value *keyword)
{
	bool is_any = str_eq(keyword->key, STR("anyOf"));
	int n = 0;

	for (const struct json_value *schema = keyword->first; schema; schema = schema->next)
		if ((n += try_schema(s, schema)) && is_any && !s->evaluated)
			break;
	return n == 1 || (n && is_any) ||
	       walk_reject(s->walk, s->at, "the value matches %d of the %d schemas in %s", n,
			   keyword->n, keyword->key.at);
}

static bool check_not(const struct scope *s, const struct json_value *keyword)
{
	return !try_schema(s, keyword) ||
	       walk_reject(s->walk, s->at, "the value matches the schema in \"not\"");
}

static bool check_if(const struct scope *s, const struct json_value *keyword)
{
	const struct json_value *schema = find_keyword(s, try_schema(s, keyword) ? "then" : "else");

	return !schema || apply_schema(s, schema);
}

static bool check_ref(const struct scope *s, const struct json_value *keyword)
{
	struct scope inner = *s;
	const struct json_value *target =
		json_schema_resolve_ref(s->walk, s->validator->scratch, s->validator->resources,
					&inner.base, keyword->text);

	if (!target)
		return walk_abort(s->walk, s->at,
				  "neither the schema nor its references define $ref %.100s",
				  keyword->text.at);
	return apply_schema(&inner, target);
}

static bool refuse_keyword(const struct scope *s, const struct json_value *keyword)
{
	return walk_abort(s->walk, s->at, "the schema's %s is not supported", keyword->key.at);
}

/* Sets of json_kind. */
enum {
	BOOLEAN = 1 << JSON_BOOL,
	NUMBER = 1 << JSON_INT | 1 << JSON_REAL,
	STRING = 1 << JSON_TEXT,
	ARRAY = 1 << JSON_LIST,
	OBJECT = 1 << JSON_OBJECT,
	SCHEMA = BOOLEAN | OBJECT,
	ANY = 0xff,
};

/* In the order of evaluation: a keyword may rely on those before it. */
static const struct rule {
	const char *keyword;
	int first_draft, applies_to, operand;
	bool (*check)(const struct scope *, const struct json_value *keyword);
} rules[] = {
	{ "$ref", 4, ANY, STRING, check_ref },
	{ "$recursiveRef", 2019, ANY, ANY, refuse_keyword },
	{ "$dynamicRef", 2020, ANY, ANY, refuse_keyword },
	{ "type", 4, ANY, STRING | ARRAY, check_type },
	{ "const", 6, ANY, ANY, check_const },
	{ "enum", 4, ANY, ARRAY, check_enum },
	{ "minimum", 4, NUMBER, NUMBER, check_min },
	{ "maximum", 4, NUMBER, NUMBER, check_max },
	{ "exclusiveMinimum", 4, NUMBER, NUMBER | BOOLEAN, check_exclusive },
	{ "exclusiveMaximum", 4, NUMBER, NUMBER | BOOLEAN, check_exclusive },
	{ "multipleOf", 4, NUMBER, NUMBER, check_multiple },
	{ "minLength", 4, STRING, NUMBER, check_min },
	{ "maxLength", 4, STRING, NUMBER, check_max },
	{ "pattern", 4, STRING, STRING, check_pattern },
	{ "minItems", 4, ARRAY, NUMBER, check_min },
	{ "maxItems", 4, ARRAY, NUMBER, check_max },
	{ "prefixItems", 2020, ARRAY, ARRAY, check_prefix_items },
	{ "items", 4, ARRAY, SCHEMA | ARRAY, check_items },
	{ "contains", 6, ARRAY, SCHEMA, check_contains },
	{ "uniqueItems", 4, ARRAY, BOOLEAN, check_unique },
	{ "minProperties", 4, OBJECT, NUMBER, check_min },
	{ "maxProperties", 4, OBJECT, NUMBER, check_max },
	{ "required", 4, OBJECT, ARRAY, check_required },
	{ "properties", 4, OBJECT, OBJECT, check_properties },
	{ "patternProperties", 4, OBJECT, OBJECT, check_pattern_properties },
	{ "additionalProperties", 4, OBJECT, SCHEMA, check_additional },
	{ "propertyNames", 6, OBJECT, SCHEMA, check_names },
	{ "dependencies", 4, OBJECT, OBJECT, check_dependencies },
	{ "dependentRequired", 2019, OBJECT, OBJECT, check_dependencies },
	{ "dependentSchemas", 2019, OBJECT, OBJECT, check_dependencies },
	{ "allOf", 4, ANY, ARRAY, check_all_of },
	{ "anyOf", 4, ANY, ARRAY, check_alternatives },
	{ "oneOf", 4, ANY, ARRAY, check_alternatives },
	{ "not", 4, ANY, SCHEMA, check_not },
	{ "if", 7, ANY, SCHEMA, check_if },
	{ "unevaluatedItems", 2019, ARRAY, SCHEMA, check_unevaluated },
	{ "unevaluatedProperties", 2019, OBJECT, SCHEMA, check_unevaluated },
};

static size_t count_steps(const struct json_value *v)
{
	return 1 + (size_t)v->n / 4 + v->text.n / 16;
}

static bool apply_rules(const struct scope *s, size_t n_rules)
{
	for (const struct rule *r = rules; r < rules + n_rules; r++) {
		const struct json_value *keyword;

		if (!(r->applies_to & 1 << s->value->kind) || s->base->draft < r->first_draft ||
		    !(keyword = find_keyword(s, r->keyword)))
			continue;
		if (!(r->operand & 1 << keyword->kind))
			return walk_abort(s->walk, s->at, "the schema's %s cannot be %s",
					  r->keyword, json_describe_kind(keyword));
		if (!walk_spend_steps(s->walk, count_steps(keyword)) || !r->check(s, keyword))
			return false;
	}
	return !s->walk->is_aborted;
}

static bool apply_schema(const struct scope *outer, const struct json_value *schema)
{
	struct arena *scratch = outer->validator->scratch;
	struct arena_mark mark = arena_mark(scratch);
	struct scope s = *outer;
	bool is_only_ref, ok;

	if (!walk_spend_steps(s.walk, 4 + count_steps(s.value)))
		return false;
	if (schema->kind == JSON_BOOL)
		return schema->number || walk_reject(s.walk, s.at, "the schema does not allow it");
	if (schema->kind != JSON_OBJECT)
		return walk_abort(s.walk, s.at, "a schema cannot be %s",
				  json_describe_kind(schema));
	if (++s.depth > SUBSCHEMA_DEPTH_MAX)
		return walk_abort(s.walk, s.at, "the schema's references are nested too deeply");
	s.schema = schema;
	is_only_ref = s.base->draft < 2019 && find_keyword(&s, "$ref"); /* it hides its siblings */
	if (!is_only_ref)
		s.base = json_schema_find_base(s.walk, s.validator->resources, s.base, schema);
	if ((outer->evaluated || find_keyword(&s, "unevaluatedItems") ||
	     find_keyword(&s, "unevaluatedProperties")) &&
	    !(s.evaluated = arena_alloc(scratch, (size_t)s.value->n)))
		return walk_abort_for_memory(s.walk);
	ok = apply_rules(&s, is_only_ref ? 1 : ARRAY_LEN(rules));
	for (int i = 0; ok && outer->evaluated && i < s.value->n; i++)
		outer->evaluated[i] |= s.evaluated[i];
	arena_release(scratch, mark);
	return ok;
}

bool json_schema_validate(const struct schema_call *call, struct value_walk walk,
			  const struct json_value *value)
{
	struct validator v = { .walk = walk, .scratch = call->scratch, .resources = call->schema };
	struct scope s = { .validator = &v, .walk = &v.walk, .base = v.resources, .value = value };

	return apply_schema(&s, v.resources->schema);
}
