#include "broker/core/group/member_text.h"
#include "common/base/order.h"

#include <stdlib.h>

void member_set_text(struct str *to, struct str from)
{
	char *at = NULL;

	if (!str_null(from)) {
		at = mem_alloc(from.n + 1);
		memcpy(at, from.at, from.n);
	}
	mem_free((void *)(uintptr_t)to->at);
	*to = (struct str){ at, from.n };
}

void member_set_names(struct str **v, int32_t *n, const struct str *from, int32_t n_from)
{
	int32_t kept = 0;

	member_free_names(v, n);
	*v = mem_alloc(sizeof(**v) * (size_t)i32_max(n_from, 1));
	for (int32_t i = 0; i < n_from; i++)
		member_set_text(&(*v)[i], from[i]);
	if (n_from > 1)
		qsort(*v, (size_t)n_from, sizeof(**v), compare_strs);
	for (int32_t i = 0; i < n_from; i++) {
		if (kept > 0 && str_eq((*v)[kept - 1], (*v)[i]))
			mem_free((void *)(uintptr_t)(*v)[i].at);
		else
			(*v)[kept++] = (*v)[i];
	}
	*n = kept;
}

bool member_has_name(const struct str *v, int32_t n, struct str name)
{
	return n > 0 && bsearch(&name, v, (size_t)n, sizeof(*v), compare_strs) != NULL;
}

void member_free_names(struct str **v, int32_t *n)
{
	for (int32_t i = 0; i < *n; i++)
		mem_free((void *)(uintptr_t)(*v)[i].at);
	mem_free(*v);
	*v = NULL;
	*n = 0;
}
