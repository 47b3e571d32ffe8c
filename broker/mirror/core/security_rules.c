#include "broker/mirror/core/security_rules.h"

/* NULL for null.  A zero byte would make another name of it, so the name becomes an invalid one. */
static char *copy_name(struct arena *a, struct str s)
{
	char *z = str_null(s) ? NULL : arena_must(a, s.n + 1);

	if (z && !memchr(s.at, 0, s.n))
		memcpy(z, s.at, s.n);
	return z;
}

static Weir__AlterQuota *begin_entry(struct arena *a,
				     const struct describe_client_quotas_response_entry *in)
{
	Weir__AlterQuota *entry = arena_must(a, sizeof(*entry));

	weir__alter_quota__init(entry);
	entry->entity = arena_must(a, sizeof(Weir__QuotaEntity *) * (size_t)(in->n_entity + 1));
	entry->changes = arena_must(a, sizeof(Weir__QuotaRecord *) * (size_t)(in->n_values + 1));
	for (int32_t i = 0; i < in->n_entity; i++) {
		Weir__QuotaEntity *e = entry->entity[entry->n_entity++] = arena_must(a, sizeof(*e));

		weir__quota_entity__init(e);
		e->type = copy_name(a, in->entity[i].entity_type);
		e->name = copy_name(a, in->entity[i].entity_name);
	}
	return entry;
}

struct mirror_entry_counts mirror_plan_quotas(struct arena *a, const struct meta_rows *quotas,
					      bool replaces,
					      const struct describe_client_quotas_response *in,
					      Weir__AlterQuotas *out)
{
	struct mirror_entry_counts counts = { 0 };

	out->entries = arena_must(a, sizeof(Weir__AlterQuota *) * MIRROR_ENTRIES_MAX);
	for (int32_t i = 0; i < meta_rows_n(quotas); i++)
		for (int key = 0; key < QUOTA_KEYS; key++)
			counts.n_only_here += quota_at(quotas, i)->limit[key] > 0;
	for (int32_t i = 0; i < in->n_entries; i++) {
		Weir__AlterQuota *entry = begin_entry(a, &in->entries[i]);
		struct quota_entity entity;
		bool is_valid = !quota_entity_of(entry->entity, entry->n_entity, &entity);
		const struct quota *here = is_valid ? quotas_find(quotas, &entity) : NULL;

		for (int32_t j = 0; j < in->entries[i].n_values; j++) {
			Weir__QuotaRecord *r = arena_must(a, sizeof(*r));
			enum quota_key key;

			weir__quota_record__init(r);
			r->key = copy_name(a, in->entries[i].values[j].key);
			r->has_value = true;
			r->value = in->entries[i].values[j].value;
			counts.n_source++;
			if (!is_valid || quota_refuse(&entity, r) ||
			    !quota_key_named(str_of(r->key), &key)) {
				counts.n_skipped++;
				continue;
			}
			counts.n_only_here -= here && here->limit[key] > 0;
			if (!here || here->limit[key] == 0 ||
			    (replaces && here->limit[key] != quota_record_limit(r)))
				entry->changes[entry->n_changes++] = r;
		}
		if (entry->n_changes > 0 && out->n_entries < MIRROR_ENTRIES_MAX)
			out->entries[out->n_entries++] = entry;
	}
	return counts;
}
