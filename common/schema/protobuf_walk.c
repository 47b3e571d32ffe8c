/* protobuf_walk.c - the checks and errors that decoding and encoding share. */
#include "common/schema/protobuf_walk.h"

#include <stdarg.h>
#include <stdio.h>

static const struct value_path *get_path(const struct protobuf_walk *w)
{
	return w->depth ? &w->path[w->depth - 1] : NULL;
}

void protobuf_fail(struct protobuf_walk *w, const char *fmt, ...)
{
	char phrase[PROTOBUF_NAME_MAX];
	va_list args;

	if (w->err || w->out->cut)
		return;
	w->err = ERR_INVALID;
	va_start(args, fmt);
	vsnprintf(phrase, sizeof(phrase), fmt, args);
	va_end(args);
	walk_reject(&(struct value_walk){ .why = w->why }, get_path(w), "%s", phrase);
}

void *protobuf_alloc_scratch(struct protobuf_walk *w, size_t n)
{
	void *memory = arena_alloc(w->scratch, n);

	if (!memory)
		protobuf_fail(w, "the record needs more than %zu bytes of memory",
			      w->scratch->max_bytes);
	return memory;
}

bool protobuf_enter(struct protobuf_walk *w, struct str step)
{
	if (w->depth == (int)ARRAY_LEN(w->path))
		protobuf_fail(w, "the record is nested deeper than %d levels", SCHEMA_DEPTH_MAX);
	if (w->err || w->out->cut)
		return false;
	w->path[w->depth] = (struct value_path){ get_path(w), step, step.n };
	w->depth++;
	return true;
}

bool protobuf_check_resolved(struct protobuf_walk *w, const struct protobuf_field *f)
{
	if (f->kind == KIND_UNRESOLVED)
		protobuf_fail(w, "type %s is not in the schema or its references", f->type_name.at);
	return f->kind != KIND_UNRESOLVED;
}

void protobuf_report_missing(struct protobuf_walk *w, const struct protobuf_type *t,
			     const void *present, size_t n, size_t size)
{
	bool *seen = w->err || w->out->cut ? NULL : protobuf_alloc_scratch(w, t->n_fields);

	if (!seen)
		return;
	for (size_t i = 0; i < n; i++) {
		const struct protobuf_field *const *f =
			(const void *)((const char *)present + i * size);

		seen[(*f)->order] = true;
	}
	for (size_t i = 0; i < t->n_fields; i++)
		if (t->by_number[i]->required && !seen[t->by_number[i]->order])
			protobuf_fail(w, "required field %s is missing", t->by_number[i]->name.at);
}

const struct protobuf_type *protobuf_find_url(const struct protobuf_walk *w, struct str url)
{
	const char *slash = url.n ? memrchr(url.at, '/', url.n) : NULL;
	const struct protobuf_type *t;

	if (!slash)
		return NULL;
	t = protobuf_find_type(w->schema,
			       (struct str){ slash + 1, url.n - (size_t)(slash + 1 - url.at) });
	return t && !t->is_enum ? t : NULL;
}
