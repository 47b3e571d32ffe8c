/* acl_filters.c - see acl_filters.h. */
#include "common/meta/security/acl_filters.h"

#include "common/base/crc32c.h"

#define CHAINS 4 /* with and without the resource, with and without the principal */

struct indexed_filter {
	struct acl filter;
	const struct indexed_filter *next; /* with the same key, later in the request */
	int32_t chain_length;              /* from this filter on */
};

/* Zero for absent text.  A collision only costs a comparison. */
static uint64_t hash_text(struct str s)
{
	return str_null(s) ? 0 : crc32c(0, s.at, s.n);
}

void acl_filters_init(struct acl_filters *index, Weir__AclFilter *const *v, size_t n, uint64_t seed)
{
	index->v = mem_alloc((n + 1) * sizeof(*index->v));
	map_init(&index->chains, seed);
	for (size_t i = n; i-- > 0;) {
		struct indexed_filter *f = &index->v[i];
		uint64_t key;

		f->filter = acl_filter_of(v[i]);
		key = hash_text(f->filter.principal);
		if (f->filter.pattern != ACL_MATCH) /* MATCH also finds prefixes and wildcards */
			key |= hash_text(f->filter.resource) << 32;
		f->next = map_find(&index->chains, key);
		f->chain_length = 1 + (f->next ? f->next->chain_length : 0);
		map_put(&index->chains, key, f);
	}
}

void acl_filters_fini(struct acl_filters *index)
{
	map_fini(&index->chains);
	mem_free(index->v);
}

static void find_chains(const struct acl_filters *index, const struct acl *a,
			const struct indexed_filter *chains[CHAINS])
{
	uint64_t resource = hash_text(a->resource) << 32, principal = hash_text(a->principal);
	const uint64_t keys[CHAINS] = { resource | principal, resource, principal, 0 };

	for (int i = 0; i < CHAINS; i++)
		chains[i] = map_find(&index->chains, keys[i]);
}

int32_t acl_filters_count_candidates(const struct acl_filters *index, const struct acl *a)
{
	const struct indexed_filter *chains[CHAINS];
	int32_t n = 0;

	find_chains(index, a, chains);
	for (int i = 0; i < CHAINS; i++)
		n += chains[i] ? chains[i]->chain_length : 0;
	return n;
}

int32_t acl_filters_find_first(const struct acl_filters *index, const struct acl *a)
{
	const struct indexed_filter *chains[CHAINS], *first = NULL;

	find_chains(index, a, chains);
	for (int i = 0; i < CHAINS; i++)
		for (const struct indexed_filter *f = chains[i]; f && (!first || f < first);
		     f = f->next)
			if (acl_matches(&f->filter, a))
				first = f;
	return first ? (int32_t)(first - index->v) : -1;
}
