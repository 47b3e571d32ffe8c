/* value_walk.c - see value_walk.h. */
#include "common/schema/value_walk.h"

#include <stdarg.h>
#include <stdio.h>

#define STEPS_MIN 2000000
#define STEPS_PER_BYTE 100
/* A long path must leave space for the cause. */
#define SEGMENTS_SHOWN 6
#define KEY_BYTES_SHOWN 40

struct value_walk walk_begin(const struct schema_call *call, struct str input)
{
	return (struct value_walk){ .why = call->why,
				    .steps_left = STEPS_MIN + STEPS_PER_BYTE * input.n };
}

static void put_path(struct text *t, const struct value_path *at, int segments_left)
{
	if (at->parent && segments_left > 1)
		put_path(t, at->parent, segments_left - 1);
	else if (at->parent)
		text_str(t, STR(".."));
	if (str_null(at->key)) {
		text_printf(t, "[%zu]", at->index);
		return;
	}
	if (at->parent)
		text_str(t, STR("."));
	text_shown(t, (struct str){ at->key.at, size_min(at->key.n, KEY_BYTES_SHOWN) });
}

printf_like(3, 0) static void put_message(struct text *t, const struct value_path *at,
					  const char *fmt, va_list args)
{
	char message[200];

	if (at) {
		put_path(t, at, SEGMENTS_SHOWN);
		text_str(t, STR(": "));
	}
	vsnprintf(message, sizeof(message), fmt, args);
	text_shown(t, str_of(message));
}

bool walk_reject(struct value_walk *w, const struct value_path *at, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	if (!w->is_aborted && !w->n_trials)
		put_message(w->why, at, fmt, args);
	va_end(args);
	return false;
}

bool walk_abort(struct value_walk *w, const struct value_path *at, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	if (!w->is_aborted)
		put_message(w->why, at, fmt, args);
	va_end(args);
	w->is_aborted = true;
	return false;
}

bool walk_abort_for_memory(struct value_walk *w)
{
	return walk_abort(w, NULL, "it needs more memory than the limit allows");
}

bool walk_spend_steps(struct value_walk *w, size_t n)
{
	if (n > w->steps_left)
		return walk_abort(w, NULL, "matching the value to its schema takes too many steps");
	w->steps_left -= n;
	return !w->is_aborted;
}

enum err walk_finish(const struct schema_call *call, enum err e)
{
	if (!call->out->cut)
		return e;
	if (call->why->n == 0)
		text_printf(call->why, "the result is larger than %zu bytes", call->out->cap - 1);
	return ERR_LIMIT;
}
