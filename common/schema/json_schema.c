/* json_schema.c - the codec of JSON Schema, whose payloads are JSON already.  Only encoding
 * validates, so that a record that violates its schema can still be read. */
#include "common/schema/json_schema.h"

static void put_compact(struct text *out, const struct json_value *v)
{
	switch (v->kind) {
	case JSON_NULL: text_str(out, STR("null")); break;
	case JSON_BOOL: text_str(out, v->number ? STR("true") : STR("false")); break;
	case JSON_INT:
	case JSON_REAL: text_str(out, v->text); break;
	case JSON_TEXT: json_put_string(out, v->text); break;
	case JSON_LIST:
	case JSON_OBJECT:
		json_put_char(out, v->kind == JSON_LIST ? '[' : '{');
		for (const struct json_value *m = v->first; m; m = m->next) {
			if (v->kind == JSON_OBJECT) {
				json_put_string(out, m->key);
				json_put_char(out, ':');
			}
			put_compact(out, m);
			if (m->next)
				json_put_char(out, ',');
		}
		json_put_char(out, v->kind == JSON_LIST ? ']' : '}');
	}
}

static enum err decode_json(const struct schema_call *call, struct str payload)
{
	const struct json_value *v;

	str_skip_prefix(&payload, STR("\xef\xbb\xbf")); /* .NET can write a byte order mark */
	if (json_parse_document(call->scratch, payload, &v, call->why))
		return ERR_CORRUPT;
	put_compact(call->out, v);
	return walk_finish(call, ERR_OK);
}

/* Consumers disagree about which of two equal keys counts. */
static bool check_unique_keys(struct value_walk *walk, const struct json_value *sorted,
			      const struct value_path *at)
{
	struct value_path child = { .parent = at };

	for (const struct json_value *m = sorted->first; m; m = m->next, child.index++) {
		child.key = m->key;
		if (sorted->kind == JSON_OBJECT && m->next && str_eq(m->key, m->next->key))
			return walk_reject(walk, &child, "the property appears twice");
		if (!check_unique_keys(walk, m, &child))
			return false;
	}
	return true;
}

static enum err encode_json(const struct schema_call *call, struct str json)
{
	struct value_walk walk = walk_begin(call, json);
	const struct json_value *v;
	struct json_value sorted;

	if (json_parse_document(call->scratch, json, &v, call->why))
		return ERR_INVALID;
	put_compact(call->out, v);
	sorted = *v;
	if (!json_sort_members(call->scratch, &sorted))
		walk_abort_for_memory(&walk);
	else if (check_unique_keys(&walk, &sorted, NULL) &&
		 json_schema_validate(call, walk, &sorted))
		return walk_finish(call, ERR_OK);
	return ERR_INVALID;
}

const struct schema_codec json_schema_codec = { "JSON", json_schema_compile, decode_json,
						encode_json };
