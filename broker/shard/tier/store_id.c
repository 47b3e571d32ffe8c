/* store_id.c - see store_id.h. */
#include "broker/shard/tier/store_id.h"

#include <stdio.h>

#define ID_BYTES_MAX 32

static enum err read_id(struct store *store, const char *cluster_id, uint64_t id, bool rewrites,
			struct text *why)
{
	char key[STORE_KEY_BYTES], digits[ID_BYTES_MAX];
	struct store_bytes got;
	enum err e;

	(void)snprintf(key, sizeof(key), "%s/store-id", cluster_id);
	(void)snprintf(digits, sizeof(digits), "%016llx", (unsigned long long)id);
	e = store_get_bytes(store, key, ID_BYTES_MAX, &got, why);
	if (e == ERR_NOT_FOUND ||
	    (!e && !str_eq(str_trim((struct str){ got.at, got.n }), str_of(digits)))) {
		text_init(why, why->at, why->cap);
		text_printf(why,
			    "%s is no longer the cluster's store: its %s is missing or has "
			    "changed; check the mount or the bucket",
			    store->url, key);
		e = ERR_INVALID;
	}
	if (!e && rewrites)
		e = store_put_bytes(store, key, (struct str){ got.at, got.n }, why);
	mem_free(got.at);
	return e == ERR_EXISTS ? ERR_OK : e;
}

enum err store_id_check(struct store *store, const char *cluster_id, uint64_t id, struct text *why)
{
	return read_id(store, cluster_id, id, false, why);
}

enum err store_id_rewrite(struct store *store, const char *cluster_id, uint64_t id,
			  struct text *why)
{
	return read_id(store, cluster_id, id, true, why);
}
