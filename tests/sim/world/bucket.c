/* bucket.c - see bucket.h. */
#include "tests/sim/world/bucket.h"

#include "tests/sim/story.h"

struct bucket_write {
	struct bucket_object *object;
	struct str bytes; /* null: a remove */
};

static void free_bytes(struct str bytes)
{
	mem_free((void *)(uintptr_t)bytes.at);
}

struct bucket *bucket_new(struct world *w)
{
	struct bucket *b = mem_alloc(sizeof(*b));

	b->world = w;
	prng_seed(&b->prng, prng_u64(&w->stream[STREAM_FAULT]));
	strmap_init(&b->objects, 1);
	return b;
}

void bucket_free(struct bucket *b)
{
	STRMAP_FOR (slot, &b->objects) {
		struct bucket_object *o = slot->value;

		free_bytes(o->bytes);
		mem_free(o);
	}
	strmap_fini(&b->objects);
	mem_free(b);
}

struct str bucket_find(const struct bucket *b, const char *key)
{
	const struct bucket_object *o = strmap_find(&b->objects, str_of(key));

	return o && o->is_present ? o->bytes : (struct str){ 0 };
}

void bucket_fail(struct bucket *b, const struct machine *m, uint32_t odds, int64_t for_us)
{
	for (int i = 0; i < WORLD_MACHINES_MAX; i++)
		if (!m || m->id == i) {
			b->clients[i].failing_odds = odds;
			b->clients[i].failing_until_us = b->world->now_us + for_us;
		}
}

static enum err draw_error(struct bucket_client *c)
{
	struct bucket *b = c->bucket;

	ASSERT(!b->world->running); /* calls block, so only jobs may make them */
	if (c->is_cancelled)
		return ERR_CLOSED;
	if (b->world->now_us < c->failing_until_us && prng_chance(&b->prng, 1, c->failing_odds))
		return prng_chance(&b->prng, 1, 2) ? ERR_TIMEOUT : ERR_IO;
	return ERR_OK;
}

static enum err explain_error(enum err e, const char *key, struct text *why)
{
	if (e)
		text_printf(why, "%s in " BUCKET_URL ": %s", key, err_text(e));
	return e;
}

/* ---- writes --------------------------------------------------------------------------------- */

static struct bucket_object *find_or_add_object(struct bucket *b, struct str key)
{
	struct bucket_object *o = strmap_find(&b->objects, key);

	if (o)
		return o;
	o = mem_alloc(sizeof(*o) + key.n + 1);
	o->key = (struct str){ memcpy(o + 1, key.at, key.n), key.n };
	strmap_put(&b->objects, o->key, o);
	return o;
}

static enum err apply_write(struct bucket *b, struct bucket_write w)
{
	struct bucket_object *o = w.object;

	story_tell(b->world, "the store %s %s", w.bytes.at ? "writes" : "removes", o->key.at);
	b->on_write(b->arg, o, w.bytes);
	if (str_null(w.bytes)) {
		b->n_removes += o->is_present && str_has_suffix(o->key, STR(".log"));
		o->is_present = false;
		return ERR_OK;
	}
	if (o->is_present && !str_eq(o->bytes, w.bytes)) {
		free_bytes(w.bytes);
		return ERR_EXISTS;
	}
	free_bytes(o->bytes);
	o->bytes = w.bytes;
	o->is_present = true;
	return ERR_OK;
}

static void apply_late_write(void *bucket, void *write)
{
	struct bucket *b = bucket;

	b->n_late--;
	(void)apply_write(b, *(struct bucket_write *)write);
	mem_free(write);
}

static void defer_write(struct bucket *b, struct bucket_write w, int64_t delay_us)
{
	struct bucket_write *late = mem_alloc(sizeof(*late));

	*late = w;
	b->n_late++;
	world_at(b->world, b->world->now_us + delay_us, apply_late_write, b, late);
}

/* Takes over the bytes. */
static enum err send_write(struct bucket_client *c, const char *key, struct str bytes)
{
	struct bucket *b = c->bucket;
	struct bucket_write w = { find_or_add_object(b, str_of(key)), bytes };
	enum err e = draw_error(c);

	if (!c->is_cancelled && b->writes_to_crash > 0 && --b->writes_to_crash == 0) {
		c->is_cancelled = true; /* the rest of this job does not reach the store */
		machine_at(c->machine, 0, b->crash, b->crash_arg, c->machine);
	}
	if (!e && b->are_puts_late && bytes.at) {
		defer_write(b, w, b->late_us);
		return ERR_TIMEOUT;
	}
	if (!e)
		return apply_write(b, w);
	if (e != ERR_TIMEOUT)
		free_bytes(bytes);
	else if (prng_chance(&b->prng, 1, 3))
		(void)apply_write(b, w);
	else
		defer_write(b, w, (int64_t)prng_below(&b->prng, (uint64_t)b->late_us));
	return e;
}

static struct bucket_client *get_client(struct store *s)
{
	return CONTAINER_OF(s, struct bucket_client, store);
}

/* It reads the body twice, as S3 does for the checksum. */
static enum err put_object(struct store *s, const char *key, const struct store_body *body,
			   struct text *why)
{
	size_t n = (size_t)body->bytes;
	char *bytes = mem_alloc(n + 1);
	enum err e = ERR_OK;

	for (int pass = 0; pass < 2 && !e; pass++)
		e = body->read(body->arg, bytes, n, 0);
	if (e)
		mem_free(bytes);
	else
		e = send_write(get_client(s), key, (struct str){ bytes, n });
	return explain_error(e, key, why);
}

static enum err remove_object(struct store *s, const char *key, struct text *why)
{
	return explain_error(send_write(get_client(s), key, (struct str){ 0 }), key, why);
}

/* ---- reads ---------------------------------------------------------------------------------- */

static enum err get_object_size(struct store *s, const char *key, int64_t *bytes, struct text *why)
{
	struct str found = bucket_find(get_client(s)->bucket, key);
	enum err e = draw_error(get_client(s));

	*bytes = (int64_t)found.n;
	return explain_error(!e && str_null(found) ? ERR_NOT_FOUND : e, key, why);
}

/* It may fail after half of the bytes. */
static enum err get_object(struct store *s, const char *key, struct store_range range,
			   struct store_sink sink, struct text *why)
{
	struct bucket_client *c = get_client(s);
	int64_t size;
	enum err e = get_object_size(s, key, &size, why);
	const char *at;
	size_t n;

	if (e)
		return e;
	if (range.at + i64_max(range.bytes, 0) > size)
		return explain_error(ERR_CORRUPT, key, why);
	at = bucket_find(c->bucket, key).at + range.at;
	n = (size_t)(range.bytes < 0 ? size - range.at : range.bytes);
	e = sink.write(sink.arg, (struct str){ at, n / 2 });
	if (!e)
		e = draw_error(c);
	if (!e)
		e = sink.write(sink.arg, (struct str){ at + n / 2, n - n / 2 });
	c->bucket->n_downloads += !e && str_has_suffix(str_of(key), STR(".log"));
	return explain_error(e, key, why);
}

static void cancel_calls(struct store *s)
{
	get_client(s)->is_cancelled = true;
}

/* There is no `list`: a broker that lists the store crashes. */
struct store *bucket_connect(struct bucket *b, struct machine *m)
{
	struct bucket_client *c = &b->clients[m->id];

	c->store = (struct store){ .url = BUCKET_URL,
				   .put = put_object,
				   .get = get_object,
				   .get_size = get_object_size,
				   .remove = remove_object,
				   .cancel = cancel_calls,
				   .destroy = cancel_calls };
	c->bucket = b;
	c->machine = m;
	c->is_cancelled = false;
	return &c->store;
}
