/* name_list.c - see name_list.h. */
#include "controller/cli/mirror/name_list.h"

#include "common/base/words.h"
#include "common/web/json_write.h"

#define NAMES_SHOWN 5

/* The capacity is the next power of two. */
void name_list_add(struct name_list *list, struct arena *mem, const char *name)
{
	if ((list->n & (list->n - 1)) == 0) {
		const char **v = arena_must(mem, sizeof(*v) * (size_t)i32_max(2 * list->n, 1));

		for (int32_t i = 0; i < list->n; i++)
			v[i] = list->v[i];
		list->v = v;
	}
	list->v[list->n++] = name;
}

const char *name_list_format(const struct name_list *list, struct arena *mem)
{
	const char *text = "";

	for (int32_t i = 0; i < i32_min(list->n, NAMES_SHOWN); i++)
		text = arena_printf(mem, "%s%s%s", text, i ? ", " : "",
				    words_shown(mem, list->v[i]))
			       .at;
	if (list->n > NAMES_SHOWN)
		text = arena_printf(mem, "%s and %d more", text, list->n - NAMES_SHOWN).at;
	return text;
}

void name_list_write_json(struct json *j, const char *key, const struct name_list *list)
{
	json_array(j, key);
	for (int32_t i = 0; i < list->n; i++)
		json_str(j, NULL, str_of(list->v[i]));
	json_close(j);
}
