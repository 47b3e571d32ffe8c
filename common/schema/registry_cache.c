/* registry_cache.c - see registry_cache.h.
 *
 * A big-endian integer also begins with a zero byte, so every record of a topic may seem to have
 * another id.  Failed lookups therefore have their own table, where they evict no schema, and a
 * rate limit for each subject, so that such keys do not hold up the lookups for values. */
#include "common/schema/registry_cache.h"

#include "common/base/map.h"
#include "common/schema/registry.h"

#define TABLE_ENTRIES_MAX 2048
#define TABLE_BYTES_MAX (64 << 20)
#define KEY_BYTES 320 /* a GUID, a topic's name and "-value" */
#define FAILURE_KEPT_MS 30000
#define FAILURE_COST_MS 1000
#define FAILURE_CREDIT_MS 20000 /* 20 failures at once, then one a second */
#define PAUSE_MS_MIN 2000
#define PAUSE_MS_MAX 60000

struct cache_entry {
	struct fetched_schema schema;
	int64_t until_ms;
	char note[SCHEMA_NOTE_BYTES];
	char key[];
};

struct schema_cache {
	struct http_client *http;
	struct strmap schemas;
	struct strmap failures; /* until_ms: when to retry */
	struct strmap subjects; /* until_ms: when the cost of its failures has elapsed */
	size_t schema_bytes;
	int64_t pause_ms, paused_until_ms;
	char outage[SCHEMA_NOTE_BYTES];
};

static void clear_table(struct strmap *table)
{
	STRMAP_FOR (slot, table) {
		struct cache_entry *entry = slot->value;

		arena_fini(&entry->schema.mem);
		mem_free(entry);
	}
	strmap_fini(table);
	strmap_init(table, 0);
}

/* A full table is emptied: the entries in use come back with one lookup each. */
static struct cache_entry *put_entry(struct strmap *table, struct str key)
{
	struct cache_entry *entry = strmap_find(table, key);

	if (entry)
		return entry;
	if (table->n == TABLE_ENTRIES_MAX)
		clear_table(table);
	entry = mem_alloc(sizeof(*entry) + key.n);
	memcpy(entry->key, key.at, key.n);
	strmap_put(table, (struct str){ entry->key, key.n }, entry);
	return entry;
}

struct schema_cache *schema_cache_create(struct http_client *http)
{
	struct schema_cache *c = mem_alloc(sizeof(*c));

	c->http = http;
	strmap_init(&c->schemas, 0);
	strmap_init(&c->failures, 0);
	strmap_init(&c->subjects, 0);
	return c;
}

void schema_cache_destroy(struct schema_cache *c)
{
	clear_table(&c->schemas);
	clear_table(&c->failures);
	clear_table(&c->subjects);
	mem_free(c);
}

/* True: the registry must not be asked now. */
static bool explain_wait(struct schema_cache *c, struct str key, struct str subject,
			 struct text *why)
{
	const struct cache_entry *failure = strmap_find(&c->failures, key);
	const struct cache_entry *limit = strmap_find(&c->subjects, subject);
	int64_t now_ms = c->http->read_clock_ms(c->http);

	if (failure && now_ms < failure->until_ms)
		text_str(why, str_of(failure->note));
	else if (now_ms < c->paused_until_ms)
		text_str(why, str_of(c->outage));
	else if (limit && limit->until_ms - now_ms > FAILURE_CREDIT_MS - FAILURE_COST_MS)
		text_printf(why,
			    "not looked up after many failed lookups; the data may have no schema");
	else
		return false;
	return true;
}

static void store_failure(struct schema_cache *c, struct str key, struct str subject,
			  const char note[SCHEMA_NOTE_BYTES], int64_t began_ms)
{
	struct cache_entry *failure = put_entry(&c->failures, key);
	struct cache_entry *limit = put_entry(&c->subjects, subject);
	int64_t now_ms = c->http->read_clock_ms(c->http);

	memcpy(failure->note, note, sizeof(failure->note));
	failure->until_ms = now_ms + FAILURE_KEPT_MS;
	/* A slow lookup costs more, or it would earn the credit for the next one. */
	limit->until_ms = i64_max(limit->until_ms, now_ms) +
			  i64_max(FAILURE_COST_MS, 10 * (now_ms - began_ms));
}

static void pause_lookups(struct schema_cache *c, const char note[SCHEMA_NOTE_BYTES])
{
	memcpy(c->outage, note, sizeof(c->outage));
	c->pause_ms = i64_min(i64_max(2 * c->pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
	c->paused_until_ms = c->http->read_clock_ms(c->http) + c->pause_ms;
}

static struct cache_entry *store_schema(struct schema_cache *c, struct str key,
					const struct fetched_schema *schema)
{
	struct cache_entry *entry;

	if (c->schemas.n == TABLE_ENTRIES_MAX ||
	    c->schema_bytes + schema->mem.used_bytes > TABLE_BYTES_MAX) {
		clear_table(&c->schemas);
		c->schema_bytes = 0;
	}
	c->schema_bytes += schema->mem.used_bytes;
	entry = put_entry(&c->schemas, key);
	entry->schema = *schema;
	return entry;
}

static struct cache_entry *fetch_entry(struct schema_cache *c, struct str key,
				       const struct schema_address *a, struct text *why)
{
	int64_t began_ms = c->http->read_clock_ms(c->http);
	char note[SCHEMA_NOTE_BYTES] = "";
	struct fetched_schema schema;
	struct text t;
	enum err e;

	text_init(&t, note, sizeof(note));
	e = schema_fetch(c->http, a, &schema, &t);
	if (!schema.is_outage)
		c->pause_ms = 0;
	if (!e)
		return store_schema(c, key, &schema);
	if (schema.is_outage)
		pause_lookups(c, note);
	else
		store_failure(c, key, a->subject, note, began_ms);
	arena_fini(&schema.mem);
	text_str(why, str_of(note));
	return NULL;
}

/* The subject is part of the key, because each context of a registry has its own ids. */
const struct fetched_schema *schema_cache_get(struct schema_cache *c,
					      const struct schema_address *a, struct text *why)
{
	const struct cache_entry *entry;
	char bytes[KEY_BYTES];
	struct str key;
	struct text t;

	text_init(&t, bytes, sizeof(bytes));
	text_str(&t, (struct str){ (const char *)&a->id, sizeof(a->id) });
	text_str(&t, str_of(a->guid));
	text_str(&t, a->subject);
	key = (struct str){ t.at, t.n };
	entry = strmap_find(&c->schemas, key);
	if (!entry && !explain_wait(c, key, a->subject, why))
		entry = fetch_entry(c, key, a, why);
	return entry ? &entry->schema : NULL;
}
