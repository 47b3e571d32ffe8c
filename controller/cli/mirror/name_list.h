/* name_list.h - a growing list of names in an arena.  A zeroed list is empty. */
#pragma once
#include "common/base/arena.h"

struct name_list {
	const char **v;
	int32_t n;
};

void name_list_add(struct name_list *, struct arena *, const char *name);
/* "a, b, c and 4 more" */
const char *name_list_format(const struct name_list *, struct arena *);
struct json;
void name_list_write_json(struct json *, const char *key, const struct name_list *);
