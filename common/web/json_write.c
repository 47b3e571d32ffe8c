/* json_write.c - see json_write.h. */
#include "common/web/json_write.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/text.h"

static void put_bytes(struct json *j, const char *at, size_t n)
{
	if (j->w)
		writer_raw(j->w, at, n);
	else
		fwrite(at, 1, n, stdout);
}

static void put_quoted(struct json *j, struct str s)
{
	size_t cap = 6 * s.n + 8;
	char small[512], *at = cap <= sizeof(small) ? small : mem_alloc(cap);
	struct text t;

	text_init(&t, at, cap);
	text_json(&t, s);
	put_bytes(j, t.at, t.n);
	if (at != small)
		mem_free(at);
}

static void begin_item(struct json *j, const char *key)
{
	if (j->used[j->depth])
		put_bytes(j, ",", 1);
	j->used[j->depth] = true;
	if (!key)
		return;
	put_quoted(j, str_of(key));
	put_bytes(j, ":", 1);
}

static void put_literal(struct json *j, const char *key, const char *literal)
{
	begin_item(j, key);
	put_bytes(j, literal, strlen(literal));
}

void json_open(struct json *j, const char *key, char opening, char closing)
{
	begin_item(j, key);
	put_bytes(j, &opening, 1);
	j->depth++;
	ASSERT(j->depth < JSON_DEPTH_MAX);
	j->used[j->depth] = false;
	j->closing[j->depth] = closing;
}

void json_close(struct json *j)
{
	ASSERT(j->depth > 0);
	put_bytes(j, &j->closing[j->depth], 1);
	j->depth--;
}

void json_str(struct json *j, const char *key, struct str s)
{
	begin_item(j, key);
	put_quoted(j, s);
}

void json_i64(struct json *j, const char *key, int64_t v)
{
	char number[32];

	snprintf(number, sizeof(number), "%" PRId64, v);
	put_literal(j, key, number);
}

void json_f64(struct json *j, const char *key, double v)
{
	char number[32];

	snprintf(number, sizeof(number), "%.15g", v);
	put_literal(j, key, number);
}

void json_bool(struct json *j, const char *key, bool v)
{
	put_literal(j, key, v ? "true" : "false");
}

void json_ids(struct json *j, const char *key, const int32_t *v, int32_t n)
{
	json_array(j, key);
	for (int32_t i = 0; i < n; i++)
		json_i64(j, NULL, v[i]);
	json_close(j);
}
