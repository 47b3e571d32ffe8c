/* users.c - see users.h.  A row and its text are one piece of memory. */
#include "common/meta/security/users.h"

#include "common/meta/image_priv.h"

/* ---- rows ------------------------------------------------------------------------------------ */

static enum hash hash_of_mechanism(int32_t mechanism)
{
	return mechanism == USER_SCRAM_512 ? HASH_SHA512 : HASH_SHA256;
}

static struct str bytes(const ProtobufCBinaryData *b)
{
	return (struct str){ (const char *)b->data, b->len };
}

/* Keys of the wrong length would let nobody in. */
static bool is_sound(const Weir__UserRecord *r)
{
	size_t n = hash_size(hash_of_mechanism(r->mechanism));

	if (!r->has_stored_key && !r->has_server_key)
		return true; /* hidden, removed, or the secret */
	return r->has_salt && r->salt.len > 0 && r->iterations > 0 && r->stored_key.len == n &&
	       r->server_key.len == n;
}

static struct user *user_new(const Weir__UserRecord *r)
{
	struct str name = str_of(r->name), salt = bytes(&r->salt);
	struct user *u = meta_row_new(sizeof(*u) + name.n + 1 + salt.n);
	char *at = (char *)(u + 1);

	u->mechanism = r->mechanism;
	u->created_ms = r->created_ms;
	u->name = (struct str){ memcpy(at, name.at, name.n), name.n };
	u->keys.hash = hash_of_mechanism(r->mechanism);
	u->keys.iterations = r->iterations;
	if (salt.n > 0)
		u->keys.salt = (struct str){ memcpy(at + name.n + 1, salt.at, salt.n), salt.n };
	if (r->has_stored_key && r->has_server_key) {
		memcpy(u->keys.stored, r->stored_key.data, r->stored_key.len);
		memcpy(u->keys.server, r->server_key.data, r->server_key.len);
	}
	return u;
}

Weir__UserRecord user_record(const struct user *u)
{
	const struct scram_keys *k = &u->keys;
	Weir__UserRecord r = WEIR__USER_RECORD__INIT;

	r.name = (char *)(uintptr_t)u->name.at;
	r.mechanism = u->mechanism;
	r.has_created_ms = u->created_ms != 0;
	r.created_ms = u->created_ms;
	r.has_iterations = true;
	r.iterations = k->iterations;
	r.has_salt = k->salt.n > 0;
	r.salt = (ProtobufCBinaryData){ k->salt.n, (uint8_t *)(uintptr_t)k->salt.at };
	r.has_stored_key = r.has_server_key = r.has_salt && u->name.n > 0;
	r.stored_key = (ProtobufCBinaryData){ hash_size(k->hash), (uint8_t *)(uintptr_t)k->stored };
	r.server_key = (ProtobufCBinaryData){ hash_size(k->hash), (uint8_t *)(uintptr_t)k->server };
	return r;
}

static ProtobufCBinaryData copy(struct arena *a, const void *at, size_t n)
{
	struct str s = arena_str(a, (struct str){ at, n });

	return (ProtobufCBinaryData){ n, (uint8_t *)(uintptr_t)s.at };
}

Weir__UserRecord *user_record_new(struct arena *a, struct str name, int32_t mechanism,
				  int32_t iterations, struct str password, struct str salt)
{
	struct scram_keys k = { .hash = hash_of_mechanism(mechanism),
				.iterations = iterations,
				.salt = salt };
	Weir__UserRecord *r = arena_must(a, sizeof(*r));

	scram_keys_of(&k, password);
	weir__user_record__init(r);
	r->name = (char *)(uintptr_t)arena_str(a, name).at;
	r->mechanism = mechanism;
	r->has_iterations = r->has_salt = r->has_stored_key = r->has_server_key = true;
	r->iterations = iterations;
	r->salt = copy(a, salt.at, salt.n);
	r->stored_key = copy(a, k.stored, hash_size(k.hash));
	r->server_key = copy(a, k.server, hash_size(k.hash));
	return r;
}

void user_hide(Weir__UserRecord *r)
{
	r->has_salt = r->has_stored_key = r->has_server_key = false;
}

/* ---- tables ---------------------------------------------------------------------------------- */

/* Where it is, or where it would be inserted; true: it is there. */
static bool find(const struct meta_rows *t, struct str name, int32_t mechanism, int32_t *at)
{
	int32_t lo = 0, hi = t ? t->n : 0;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;
		int order = str_cmp(user_at(t, mid)->name, name);

		if (order == 0 && user_at(t, mid)->mechanism == mechanism) {
			*at = mid;
			return true;
		}
		if (order < 0 || (order == 0 && user_at(t, mid)->mechanism < mechanism))
			lo = mid + 1;
		else
			hi = mid;
	}
	*at = lo;
	return false;
}

const struct user *users_find(const struct meta_rows *t, struct str name, int32_t mechanism)
{
	int32_t at;

	return find(t, name, mechanism, &at) ? user_at(t, at) : NULL;
}

bool users_has(const struct meta_rows *t, struct str name)
{
	return users_find(t, name, USER_SCRAM_256) || users_find(t, name, USER_SCRAM_512);
}

int64_t users_get_created_ms(const struct meta_rows *t, struct str name)
{
	const struct user *a = users_find(t, name, USER_SCRAM_256);
	const struct user *b = users_find(t, name, USER_SCRAM_512);

	return i64_max(a ? a->created_ms : 0, b ? b->created_ms : 0);
}

struct str users_secret(const struct meta_rows *t)
{
	const struct user *u = users_find(t, STR(""), 0);

	return u ? u->keys.salt : (struct str){ 0 };
}

enum err users_apply(struct meta_rows **at, const Weir__UserRecord *r)
{
	bool goes = r->has_removed && r->removed, had;
	int32_t i;

	if (!is_sound(r))
		return ERR_INVALID;
	had = find(*at, str_of(r->name), r->mechanism, &i);
	if (goes && !had)
		return ERR_NOT_FOUND;
	if (had)
		meta_rows_remove(at, i);
	if (!goes)
		meta_rows_insert(at, i, &user_new(r)->row);
	return ERR_OK;
}
