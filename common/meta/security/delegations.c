/* delegations.c - see delegations.h.  A row is its record, with the texts behind it. */
#include "common/meta/security/delegations.h"

#include "common/crypto/crypto.h"

struct delegation {
	struct meta_row row;
	Weir__DelegationRecord is;
	char *renewers[];
};

/* ---- rows ------------------------------------------------------------------------------------ */

static char *keep(char **at, const char *text)
{
	size_t n = strlen(text) + 1;
	char *kept = memcpy(*at, text, n);

	*at += n;
	return kept;
}

static struct meta_row *row_of(const Weir__DelegationRecord *r)
{
	size_t n = strlen(r->id) + strlen(r->owner) + strlen(r->requester) + 3;
	struct delegation *d;
	char *at;

	for (size_t i = 0; i < r->n_renewers; i++)
		n += sizeof(char *) + strlen(r->renewers[i]) + 1;
	d = meta_row_new(sizeof(*d) + n);
	at = (char *)(d->renewers + r->n_renewers);
	d->is = *r;
	d->is.base = (ProtobufCMessage){ .descriptor = r->base.descriptor };
	d->is.id = keep(&at, r->id);
	d->is.owner = keep(&at, r->owner);
	d->is.requester = keep(&at, r->requester);
	d->is.renewers = d->renewers;
	for (size_t i = 0; i < r->n_renewers; i++)
		d->renewers[i] = keep(&at, r->renewers[i]);
	return &d->row;
}

bool delegation_may_renew(const Weir__DelegationRecord *d, struct str user)
{
	for (size_t i = 0; i < d->n_renewers; i++)
		if (str_eq(str_of(d->renewers[i]), user))
			return true;
	return str_eq(str_of(d->owner), user);
}

/* ---- the table ------------------------------------------------------------------------------- */

const Weir__DelegationRecord *delegation_at(const struct meta_rows *t, int32_t i)
{
	return &((const struct delegation *)meta_rows_at(t, i))->is;
}

/* Where it is, or where it would be inserted; true: it is there. */
static bool find(const struct meta_rows *t, struct str id, int32_t *at)
{
	int32_t lo = 0, hi = meta_rows_n(t);

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (str_cmp(str_of(delegation_at(t, mid)->id), id) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	*at = lo;
	return lo < meta_rows_n(t) && str_eq(str_of(delegation_at(t, lo)->id), id);
}

const Weir__DelegationRecord *delegation_find(const struct meta_rows *t, struct str id)
{
	int32_t at;

	return find(t, id, &at) ? delegation_at(t, at) : NULL;
}

enum err delegations_apply(struct meta_rows **t, const Weir__DelegationRecord *r)
{
	struct meta_row *row = r->removed ? NULL : row_of(r);
	int32_t at;
	bool had = find(*t, str_of(r->id), &at);

	if (had)
		meta_rows_remove(t, at);
	if (row)
		meta_rows_insert(t, at, row);
	return had || row ? ERR_OK : ERR_NOT_FOUND;
}

/* ---- what proves a token --------------------------------------------------------------------- */

void delegation_hmac(struct str secret, struct str id, uint8_t out[DELEGATION_HMAC_BYTES])
{
	struct uuid bytes;

	hmac_of(HASH_SHA512, secret, id, out);
	if (uuid_parse(id, &bytes) == ERR_OK)
		memcpy(out, bytes.b, sizeof(bytes.b));
}

bool delegation_id_of(struct str secret, struct str hmac, char id[UUID_TEXT])
{
	uint8_t right[DELEGATION_HMAC_BYTES];
	struct uuid bytes;

	if (hmac.n != sizeof(right))
		return false;
	memcpy(bytes.b, hmac.at, sizeof(bytes.b));
	uuid_text(bytes, id);
	delegation_hmac(secret, str_of(id), right);
	return same_secret(right, hmac.at, sizeof(right));
}
