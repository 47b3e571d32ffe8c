/* quotas.c - see quotas.h. */
#include "common/meta/security/quotas.h"

#include <float.h>

#include "common/base/ip.h"
#include "common/base/text.h"

#define NAME_BYTES_MAX 1024     /* all of them go into one answer */
#define RECORD_VALUE_MAX 9.2e18 /* release 0.2.0 reads no more; it stands for QUOTA_UNLIMITED */

static const char *const parts[QUOTA_PARTS] = { "user", "client-id", "ip" };
static const struct {
	const char *name;
	bool of_ip, is_whole;
} keys[QUOTA_KEYS] = {
	[QUOTA_PRODUCED] = { "producer_byte_rate", false, true },
	[QUOTA_CONSUMED] = { "consumer_byte_rate", false, true },
	[QUOTA_TIME] = { "request_percentage", false, false },
	[QUOTA_MUTATIONS] = { "controller_mutation_rate", false, false },
	[QUOTA_CONNECTIONS] = { "connection_creation_rate", true, true },
};

/* ---- names and rules ------------------------------------------------------------------------- */

const char *quota_key_name(enum quota_key key)
{
	return keys[key].name;
}

const char *quota_part_name(enum quota_part part)
{
	return parts[part];
}

bool quota_key_named(struct str s, enum quota_key *out)
{
	for (int i = 0; i < QUOTA_KEYS; i++)
		if (str_eq(s, str_of(keys[i].name))) {
			*out = (enum quota_key)i;
			return true;
		}
	return false;
}

bool quota_part_named(struct str s, enum quota_part *out)
{
	for (int i = 0; i < QUOTA_PARTS; i++)
		if (str_eq(s, str_of(parts[i]))) {
			*out = (enum quota_part)i;
			return true;
		}
	return false;
}

const char *quota_entity_of(Weir__QuotaEntity *const *v, size_t n, struct quota_entity *out)
{
	enum quota_part part;
	struct ip ip;

	*out = (struct quota_entity){ 0 };
	if (n == 0)
		return "A quota needs an entity: a user, a client-id or an ip.";
	for (size_t i = 0; i < n; i++) {
		if (!quota_part_named(str_of(v[i]->type), &part))
			return "A quota's entity type must be user, client-id or ip.";
		if (out->has[part])
			return "A quota may name each entity type at most once.";
		if (v[i]->name && !v[i]->name[0])
			return "The name of an entity is empty.";
		if (v[i]->name && strlen(v[i]->name) > NAME_BYTES_MAX)
			return "The name of an entity is longer than 1024 bytes.";
		out->has[part] = true;
		out->name[part] = str_of(v[i]->name);
	}
	if (out->has[QUOTA_IP] && n > 1)
		return "An ip entity cannot be combined with a user or a client-id.";
	if (!str_null(out->name[QUOTA_IP]) && !ip_parse(out->name[QUOTA_IP], &ip))
		return "The ip is not a valid address.";
	return NULL;
}

const char *quota_refuse(const struct quota_entity *e, const Weir__QuotaRecord *r)
{
	enum quota_key key;

	if (!quota_key_named(str_of(r->key), &key) || keys[key].of_ip != e->has[QUOTA_IP])
		return "This entity type has no such quota.";
	if (!r->has_value)
		return NULL;
	if (!(r->value > 0 && r->value <= DBL_MAX))
		return "A quota must be a number above 0.";
	if (keys[key].is_whole && r->value > (keys[key].of_ip ? INT32_MAX : QUOTA_UNLIMITED))
		return "This quota is too large.";
	if (keys[key].is_whole && r->value != (double)(uint64_t)r->value)
		return "This quota must be a whole number.";
	return NULL;
}

double quota_record_value(double limit)
{
	return limit < RECORD_VALUE_MAX ? limit : RECORD_VALUE_MAX;
}

double quota_record_limit(const Weir__QuotaRecord *r)
{
	if (!r->has_value)
		return 0;
	return r->value < RECORD_VALUE_MAX ? r->value : QUOTA_UNLIMITED;
}

/* ---- rows ------------------------------------------------------------------------------------ */

static int cmp(const struct quota_entity *a, const struct quota_entity *b)
{
	for (int i = 0; i < QUOTA_PARTS; i++) {
		int order = a->has[i] - b->has[i];

		if (order == 0)
			order = str_null(b->name[i]) - str_null(a->name[i]);
		if (order == 0 && !str_null(a->name[i]))
			order = str_cmp(a->name[i], b->name[i]);
		if (order != 0)
			return order;
	}
	return 0;
}

static bool find(const struct meta_rows *t, const struct quota_entity *e, int32_t *at)
{
	int32_t lo = 0, hi = meta_rows_n(t);

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (cmp(&quota_at(t, mid)->of, e) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	*at = lo;
	return lo < meta_rows_n(t) && cmp(&quota_at(t, lo)->of, e) == 0;
}

const struct quota *quotas_find(const struct meta_rows *t, const struct quota_entity *e)
{
	int32_t at;

	return find(t, e, &at) ? quota_at(t, at) : NULL;
}

static struct quota *quota_new(const struct quota_entity *e)
{
	struct quota *q;
	size_t n = 0;
	char *at;

	for (int i = 0; i < QUOTA_PARTS; i++)
		n += e->name[i].n + 1;
	q = meta_row_new(sizeof(*q) + n);
	at = (char *)(q + 1);
	for (int i = 0; i < QUOTA_PARTS; i++) {
		q->of.has[i] = e->has[i];
		if (str_null(e->name[i]))
			continue;
		memcpy(at, e->name[i].at, e->name[i].n);
		q->of.name[i] = (struct str){ at, e->name[i].n };
		at += e->name[i].n + 1;
	}
	return q;
}

/* The row is replaced, for others may read the old one. */
enum err quotas_apply(struct meta_rows **at, const Weir__QuotaRecord *r)
{
	struct quota_entity e;
	enum quota_key key;
	struct quota *q;
	bool is_empty = true, had;
	int32_t i;

	if (quota_entity_of(r->entity, r->n_entity, &e) || quota_refuse(&e, r) ||
	    !quota_key_named(str_of(r->key), &key))
		return ERR_INVALID;
	had = find(*at, &e, &i);
	q = quota_new(&e);
	if (had)
		memcpy(q->limit, quota_at(*at, i)->limit, sizeof(q->limit));
	q->limit[key] = quota_record_limit(r);
	for (int k = 0; k < QUOTA_KEYS; k++)
		is_empty &= q->limit[k] == 0;
	if (had)
		meta_rows_remove(at, i);
	if (is_empty)
		mem_free(q);
	else
		meta_rows_insert(at, i, &q->row);
	return ERR_OK;
}

void quota_records(const struct quota *q, void (*each)(void *, const Weir__QuotaRecord *),
		   void *arg)
{
	Weir__QuotaEntity part[QUOTA_PARTS], *list[QUOTA_PARTS];
	Weir__QuotaRecord r = WEIR__QUOTA_RECORD__INIT;

	r.entity = list;
	for (int i = 0; i < QUOTA_PARTS; i++) {
		if (!q->of.has[i])
			continue;
		part[i] = (Weir__QuotaEntity)WEIR__QUOTA_ENTITY__INIT;
		part[i].type = (char *)(uintptr_t)parts[i];
		part[i].name = (char *)(uintptr_t)q->of.name[i].at;
		list[r.n_entity++] = &part[i];
	}
	for (int k = 0; k < QUOTA_KEYS; k++) {
		if (q->limit[k] == 0)
			continue;
		r.key = (char *)(uintptr_t)keys[k].name;
		r.has_value = true;
		r.value = quota_record_value(q->limit[k]);
		each(arg, &r);
	}
}

const char *quota_whose(struct arena *mem, const struct quota_entity *e)
{
	size_t cap = 64;
	struct text t;

	for (int p = 0; p < QUOTA_PARTS; p++)
		cap += 4 * e->name[p].n;
	text_init(&t, arena_must(mem, cap), cap);
	for (int p = 0; p < QUOTA_PARTS; p++) {
		const char *kind = quota_part_name((enum quota_part)p);

		if (!e->has[p])
			continue;
		text_printf(&t, "%s%s%s", t.n ? ", " : "", str_null(e->name[p]) ? "any " : "",
			    kind);
		if (str_null(e->name[p]))
			continue;
		text_printf(&t, " ");
		text_shown(&t, e->name[p]);
	}
	return t.at;
}
