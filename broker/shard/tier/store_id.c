/* store_id.c - see store_id.h. */
#include "broker/shard/tier/store_id.h"

#include <stdio.h>

#define KEY_FORMAT "%s/store-id"
#define ID_DIGITS 16
#define ID_BYTES_MAX 32

/* 0: malformed.  An operator may have written it anew, with a line end. */
static uint64_t parse_id(struct str text)
{
	static const char digits[] = "0123456789abcdef";
	uint64_t id = 0;

	text = str_trim(text);
	for (size_t i = 0; text.n == ID_DIGITS && i < text.n; i++) {
		const char *digit = memchr(digits, text.at[i], sizeof(digits) - 1);

		if (!digit)
			return 0;
		id = id << 4 | (uint64_t)(digit - digits);
	}
	return id;
}

enum err store_id_read(struct store *store, const char *cluster_id, uint64_t *id, struct text *why)
{
	char key[STORE_KEY_BYTES];
	struct store_bytes got;
	enum err e;

	(void)snprintf(key, sizeof(key), KEY_FORMAT, cluster_id);
	e = store_get_bytes(store, key, ID_BYTES_MAX, &got, why);
	*id = e ? 0 : parse_id((struct str){ got.at, got.n });
	mem_free(got.at);
	return e;
}

enum err store_id_write(struct store *store, const char *cluster_id, uint64_t id, struct text *why)
{
	char key[STORE_KEY_BYTES], digits[ID_DIGITS + 1];
	enum err e;

	(void)snprintf(key, sizeof(key), KEY_FORMAT, cluster_id);
	(void)snprintf(digits, sizeof(digits), "%016llx", (unsigned long long)id);
	e = store_put_bytes(store, key, str_of(digits), why);
	return e == ERR_EXISTS ? ERR_OK : e;
}

enum err store_id_check(struct store *store, const char *cluster_id, uint64_t id, struct text *why)
{
	uint64_t found;
	enum err e = store_id_read(store, cluster_id, &found, why);

	if (e ? e != ERR_NOT_FOUND : found != 0 && found == id)
		return e;
	text_init(why, why->at, why->cap);
	text_printf(why,
		    "%s is no longer the cluster's store: its " KEY_FORMAT " is missing or has "
		    "changed; check the mount or the bucket",
		    store->url, cluster_id);
	return ERR_INVALID;
}

enum err store_id_rewrite(struct store *store, const char *cluster_id, uint64_t id,
			  struct text *why)
{
	enum err e = store_id_check(store, cluster_id, id, why);

	return e ? e : store_id_write(store, cluster_id, id, why);
}
