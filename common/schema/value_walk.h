/* value_walk.h - the step budget and the error messages of a walk through a nested value. */
#pragma once
#include "common/schema/codec.h"

/* A position in a value, linked through the stack.  NULL is the root. */
struct value_path {
	const struct value_path *parent;
	struct str key; /* null in an array */
	size_t index;
};

struct value_walk {
	struct text *why;
	size_t steps_left;
	int n_trials;    /* alternatives being tried, whose mismatches are not reported */
	bool is_aborted; /* no alternative can succeed */
};

struct value_walk walk_begin(const struct schema_call *, struct str input);
/* Both write a message such as "items[2].price: ..." and return false. */
bool walk_reject(struct value_walk *, const struct value_path *, const char *fmt, ...)
	printf_like(3, 4);
bool walk_abort(struct value_walk *, const struct value_path *, const char *fmt, ...)
	printf_like(3, 4);
bool walk_abort_for_memory(struct value_walk *);
bool walk_spend_steps(struct value_walk *, size_t n); /* false: aborted */
/* The call's result: ERR_LIMIT if the output did not fit, and otherwise `e`. */
enum err walk_finish(const struct schema_call *, enum err e);
