/* checks.c - see checks.h. */
#include "common/store/checks.h"

enum err store_check_key(const char *key, struct text *why)
{
	struct str rest = str_of(key), name;
	bool is_valid = rest.n < STORE_KEY_BYTES;

	while (is_valid && rest.n > 0 && str_cut(&rest, '/', &name))
		is_valid = name.n > 0 && !str_eq(name, STR(".")) && !str_eq(name, STR(".."));
	if (is_valid)
		return ERR_OK;
	text_printf(why,
		    "a key must be shorter than %d bytes, and no part of it may be empty, "
		    "\".\" or \"..\": ",
		    STORE_KEY_BYTES);
	text_shown(why, str_of(key));
	return ERR_INVALID;
}

struct comparison {
	const struct store_body *body;
	int64_t at;
};

static enum err compare_bytes(void *arg, struct str bytes)
{
	struct comparison *c = arg;
	char expected[16 << 10] not_zeroed;

	if ((int64_t)bytes.n > c->body->bytes - c->at)
		return ERR_EXISTS;
	for (size_t done = 0; done < bytes.n; done += sizeof(expected)) {
		size_t n = size_min(bytes.n - done, sizeof(expected));
		enum err e = c->body->read(c->body->arg, expected, n, c->at);

		if (e || memcmp(expected, bytes.at + done, n) != 0)
			return e ? e : ERR_EXISTS;
		c->at += (int64_t)n;
	}
	return ERR_OK;
}

enum err store_compare_object(struct store *s, const char *key, const struct store_body *body,
			      struct text *why)
{
	struct comparison c = { body, 0 };
	struct text before = *why;
	enum err e = s->get(s, key, (struct store_range){ 0, -1 },
			    (struct store_sink){ compare_bytes, &c }, why);

	if (e ? e != ERR_EXISTS : c.at == body->bytes)
		return e == ERR_NOT_FOUND ? ERR_IO : e;
	*why = before;
	text_printf(why, "%s/%s already exists with other content, and is never overwritten",
		    s->url, key);
	return ERR_EXISTS;
}
