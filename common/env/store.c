/* store.c - objects that fit in memory. */
#include "common/env/store.h"

struct collector {
	struct store_bytes *out;
	size_t cap, bytes_max;
};

static enum err read_memory(void *arg, void *to, size_t n, int64_t at)
{
	const struct str *bytes = arg;

	memcpy(to, bytes->at + at, n);
	return ERR_OK;
}

struct store_body store_make_body(struct str *bytes)
{
	return (struct store_body){ (int64_t)bytes->n, read_memory, bytes };
}

enum err store_put_bytes(struct store *s, const char *key, struct str bytes, struct text *why)
{
	struct store_body body = store_make_body(&bytes);

	return s->put(s, key, &body, why);
}

static enum err collect_bytes(void *arg, struct str bytes)
{
	struct collector *c = arg;
	size_t n = c->out->n + bytes.n;

	if (n > c->bytes_max)
		return ERR_LIMIT;
	if (n > c->cap) {
		c->cap = n + n / 2;
		c->out->at = mem_grow(c->out->at, c->cap);
	}
	if (bytes.n > 0)
		memcpy(c->out->at + c->out->n, bytes.at, bytes.n);
	c->out->n = n;
	return ERR_OK;
}

enum err store_get_bytes(struct store *s, const char *key, size_t bytes_max,
			 struct store_bytes *out, struct text *why)
{
	struct collector c = { .out = out, .bytes_max = bytes_max };
	enum err e;

	*out = (struct store_bytes){ 0 };
	e = s->get(s, key, (struct store_range){ 0, -1 }, (struct store_sink){ collect_bytes, &c },
		   why);
	if (e == ERR_LIMIT) {
		text_init(why, why->at, why->cap);
		text_printf(why, "%s in %s is larger than %zu bytes", key, s->url, bytes_max);
	}
	return e;
}
