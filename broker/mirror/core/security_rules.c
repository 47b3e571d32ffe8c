#include "broker/mirror/core/security_rules.h"

/* NULL for null.  A zero byte would make another name of it, so the name becomes an invalid one. */
static char *copy_name(struct arena *a, struct str s)
{
	char *z = str_null(s) ? NULL : arena_must(a, s.n + 1);

	if (z && !memchr(s.at, 0, s.n))
		memcpy(z, s.at, s.n);
	return z;
}

/* ---- ACLs ------------------------------------------------------------------------------------ */

struct acl_plan {
	struct arena *arena;
	const struct mirror_acl_rules *rules;
	bool *is_at_source; /* by row of this cluster's ACLs */
	bool keeps_cluster_open;
	struct mirror_entry_counts counts;
	Weir__AlterAcls *out;
};

static bool note_if_here(struct acl_plan *p, const struct acl *acl)
{
	if (!acls_has(p->rules->acls, acl))
		return false;
	p->is_at_source[acls_find(p->rules->acls, acl, ACL_BY_ALL, false)] = true;
	return true;
}

static void add_acl(struct acl_plan *p, Weir__AclRecord r, int op)
{
	struct acl acl;

	r.operation = op;
	acl = acl_of(&r);
	if (note_if_here(p, &acl) || p->out->n_create == MIRROR_ENTRIES_MAX)
		return;
	p->out->create[p->out->n_create++] = memcpy(arena_must(p->arena, sizeof(r)), &r, sizeof(r));
}

static void plan_acl(struct acl_plan *p, const struct describe_acls_response_resource *resource,
		     const struct describe_acls_response_acl *in)
{
	Weir__AclRecord r = WEIR__ACL_RECORD__INIT;
	struct acl acl;

	r.resource_type = (uint8_t)resource->resource_type;
	r.resource = copy_name(p->arena, resource->resource_name);
	r.pattern = (uint8_t)resource->pattern_type;
	r.principal = copy_name(p->arena, in->principal);
	r.host = copy_name(p->arena, in->host);
	r.operation = (uint8_t)in->operation;
	r.permission = (uint8_t)in->permission_type;
	acl = acl_of(&r);
	p->counts.n_source++;
	if (acl_refuse(&acl)) {
		p->counts.n_skipped++;
	} else if (note_if_here(p, &acl)) {
		return;
	} else if (acl.type == ACL_CLUSTER) {
		bool is_for_clients = acl.op == ACL_CREATE || acl.op == ACL_IDEMPOTENT_WRITE;

		p->counts.n_skipped += p->keeps_cluster_open || !is_for_clients;
		if (!p->keeps_cluster_open && (acl.op == ACL_ALL || acl.op == ACL_CREATE))
			add_acl(p, r, ACL_CREATE);
		if (!p->keeps_cluster_open && (acl.op == ACL_ALL || acl.op == ACL_IDEMPOTENT_WRITE))
			add_acl(p, r, ACL_IDEMPOTENT_WRITE);
	} else if (acl.type != ACL_TOPIC || acl.pattern != ACL_LITERAL ||
		   str_eq(acl.resource, STR("*")) ||
		   p->rules->covers_topic(p->rules->arg, acl.resource)) {
		add_acl(p, r, acl.op);
	}
}

struct mirror_entry_counts mirror_plan_acls(struct arena *a, const struct mirror_acl_rules *rules,
					    const struct describe_acls_response *in,
					    Weir__AlterAcls *out)
{
	int32_t n_here = meta_rows_n(rules->acls);
	struct acl_plan p = { .arena = a, .rules = rules, .out = out };

	p.is_at_source = arena_must(a, (size_t)n_here + 1);
	out->create = arena_must(a, sizeof(Weir__AclRecord *) * MIRROR_ENTRIES_MAX);
	/* There the first ACL on the cluster would shut out everybody else, even the brokers. */
	p.keeps_cluster_open = rules->allows_everyone;
	for (int32_t i = 0; i < n_here; i++)
		p.keeps_cluster_open &= acl_at(rules->acls, i)->type != ACL_CLUSTER;
	/* Denials first: a request that is cut short must not allow more than the source does. */
	for (int denies = 1; denies >= 0; denies--)
		for (int32_t i = 0; i < in->n_resources; i++) {
			const struct describe_acls_response_resource *r = &in->resources[i];

			for (int32_t j = 0; j < r->n_acls; j++)
				if ((r->acls[j].permission_type == ACL_DENY) == denies)
					plan_acl(&p, r, &r->acls[j]);
		}
	for (int32_t i = 0; i < n_here; i++)
		p.counts.n_only_here +=
			!p.is_at_source[i] && acl_at(rules->acls, i)->type != ACL_CLUSTER;
	return p.counts;
}

/* ---- quotas ---------------------------------------------------------------------------------- */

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
