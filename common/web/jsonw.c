/* jsonw.c - see jsonw.h. */
#include "common/web/jsonw.h"

#include <inttypes.h>

#include "common/base/text.h"

static void quote(struct writer *w, struct str s)
{
	size_t cap = 6 * s.n + 8;
	char small[512], *at = cap <= sizeof(small) ? small : mem_alloc(cap);
	struct text t;

	text_init(&t, at, cap);
	text_json(&t, s);
	writer_raw(w, t.at, t.n);
	if (at != small)
		mem_free(at);
}

static void item(struct jsonw *j, const char *key)
{
	if (j->used[j->depth])
		writer_u8(j->w, ',');
	j->used[j->depth] = true;
	if (!key)
		return;
	quote(j->w, str_of(key));
	writer_u8(j->w, ':');
}

static void nest(struct jsonw *j, const char *key, char opening, char closing)
{
	item(j, key);
	writer_u8(j->w, (uint8_t)opening);
	j->depth++;
	ASSERT(j->depth < JSONW_DEPTH_MAX);
	j->used[j->depth] = false;
	j->closing[j->depth] = closing;
}

void jsonw_object(struct jsonw *j, const char *key)
{
	nest(j, key, '{', '}');
}

void jsonw_array(struct jsonw *j, const char *key)
{
	nest(j, key, '[', ']');
}

void jsonw_close(struct jsonw *j)
{
	ASSERT(j->depth > 0);
	writer_u8(j->w, (uint8_t)j->closing[j->depth]);
	j->depth--;
}

void jsonw_str(struct jsonw *j, const char *key, struct str s)
{
	item(j, key);
	quote(j->w, s);
}

void jsonw_i64(struct jsonw *j, const char *key, int64_t v)
{
	char small[32];
	struct text t;

	item(j, key);
	text_init(&t, small, sizeof(small));
	text_printf(&t, "%" PRId64, v);
	writer_raw(j->w, small, t.n);
}

void jsonw_bool(struct jsonw *j, const char *key, bool v)
{
	struct str word = v ? STR("true") : STR("false");

	item(j, key);
	writer_raw(j->w, word.at, word.n);
}

void jsonw_ids(struct jsonw *j, const char *key, const int32_t *v, int32_t n)
{
	jsonw_array(j, key);
	for (int32_t i = 0; i < n; i++)
		jsonw_i64(j, NULL, v[i]);
	jsonw_close(j);
}
