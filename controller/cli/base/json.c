/* json.c - JSON as it is made: no tree, no memory but the nesting. */
#include "controller/cli/base/json.h"
#include "common/base/text.h"

#include <inttypes.h>
#include <stdio.h>

static void quote(struct str);

static void item(struct json *j, const char *key)
{
	if (j->used[j->depth])
		putchar(',');
	j->used[j->depth] = true;
	if (!key)
		return;
	quote(str_of(key));
	putchar(':');
}

static void nest(struct json *j, const char *key, char opening, char closing)
{
	item(j, key);
	putchar(opening);
	j->depth++;
	ASSERT(j->depth < JSON_DEPTH_MAX);
	j->used[j->depth] = false;
	j->closing[j->depth] = closing;
}

void json_object(struct json *j, const char *key)
{
	nest(j, key, '{', '}');
}

void json_array(struct json *j, const char *key)
{
	nest(j, key, '[', ']');
}

void json_close(struct json *j)
{
	ASSERT(j->depth > 0);
	putchar(j->closing[j->depth]);
	j->depth--;
}

void json_end(struct json *j)
{
	ASSERT(j->depth == 0);
	putchar('\n');
	j->used[0] = false;
}

void json_str(struct json *j, const char *key, struct str s)
{
	item(j, key);
	if (str_null(s))
		fputs("null", stdout);
	else
		quote(s);
}

void json_i64(struct json *j, const char *key, int64_t v)
{
	item(j, key);
	printf("%" PRId64, v);
}

void json_f64(struct json *j, const char *key, double v)
{
	item(j, key);
	printf("%.15g", v);
}

void json_bool(struct json *j, const char *key, bool v)
{
	item(j, key);
	fputs(v ? "true" : "false", stdout);
}

void json_ids(struct json *j, const char *key, const int32_t *v, int n)
{
	json_array(j, key);
	for (int i = 0; i < n; i++)
		json_i64(j, NULL, v[i]);
	json_close(j);
}

static void quote(struct str s)
{
	size_t cap = 6 * s.n + 3;
	char small[512], *at = cap <= sizeof(small) ? small : mem_alloc(cap);
	struct text t;

	text_init(&t, at, cap);
	text_json(&t, s);
	fwrite(t.at, 1, t.n, stdout);
	if (at != small)
		mem_free(at);
}
