/* ctl_quota.c - how much clients may use: the good entries of a request in one batch, each wrong
 * one refused for itself. */
#include "controller/core/decide.h"

static struct kerr_why alter(struct ctl_result *, const Weir__AlterQuota *);
static void emit_change(struct ctl_result *, const Weir__AlterQuota *, const Weir__QuotaRecord *);

void decide_alter_quotas(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterQuotas *m = cmd->alter_quotas;
	Weir__QuotaResults *out;

	if (refuse_too_many(r, m->n_entries, REQUEST_RESOURCES_MAX, "entities"))
		return;
	out = arena_must(r->arena, sizeof(*out));
	*out = (Weir__QuotaResults)WEIR__QUOTA_RESULTS__INIT;
	out->entries = arena_must(r->arena, (m->n_entries + 1) * sizeof(*out->entries));
	for (size_t i = 0; i < m->n_entries; i++) {
		struct kerr_why w = alter(r, m->entries[i]);
		Weir__QuotaResult *one = arena_must(r->arena, sizeof(*one));

		*one = (Weir__QuotaResult)WEIR__QUOTA_RESULT__INIT;
		one->code = (int32_t)w.code;
		one->message = w.message;
		out->entries[out->n_entries++] = one;
		if (refuse_too_large(r))
			return;
	}
	if (m->has_validate_only && m->validate_only)
		r->n_records = 0;
	r->reply.body_case = WEIR__RESPONSE__BODY_QUOTAS;
	r->reply.quotas = out;
}

/* Everything is checked before the first record. */
static struct kerr_why alter(struct ctl_result *r, const Weir__AlterQuota *m)
{
	struct quota_entity e;
	const char *fault = quota_entity_of(m->entity, m->n_entity, &e);

	for (size_t i = 0; !fault && i < m->n_changes; i++) {
		fault = quota_refuse(&e, m->changes[i]);
		for (size_t j = 0; !fault && j < i; j++)
			if (strcmp(m->changes[j]->key, m->changes[i]->key) == 0)
				fault = "A quota is changed at most once in a request.";
	}
	if (fault)
		return because(r, KERR_INVALID_REQUEST, "%s", fault);
	for (size_t i = 0; i < m->n_changes; i++)
		emit_change(r, m, m->changes[i]);
	return (struct kerr_why){ KERR_NONE, NULL };
}

static Weir__QuotaEntity **entity_dup(struct ctl_result *r, const Weir__AlterQuota *m)
{
	Weir__QuotaEntity **v = arena_must(r->arena, m->n_entity * sizeof(*v));

	for (size_t i = 0; i < m->n_entity; i++) {
		v[i] = arena_must(r->arena, sizeof(*v[i]));
		*v[i] = (Weir__QuotaEntity)WEIR__QUOTA_ENTITY__INIT;
		v[i]->type = zdup(r, str_of(m->entity[i]->type));
		v[i]->name = zdup(r, str_of(m->entity[i]->name));
	}
	return v;
}

/* What is so already needs no record. */
static void emit_change(struct ctl_result *r, const Weir__AlterQuota *m, const Weir__QuotaRecord *c)
{
	const struct quota *q;
	struct quota_entity e;
	enum quota_key key;
	Weir__QuotaRecord *out;

	ASSERT(!quota_entity_of(m->entity, m->n_entity, &e));
	ASSERT(quota_key_named(str_of(c->key), &key));
	q = quotas_find(view(r)->quotas, &e);
	if ((q ? q->limit[key] : 0) == quota_record_limit(c))
		return;
	out = arena_must(r->arena, sizeof(*out));
	*out = (Weir__QuotaRecord)WEIR__QUOTA_RECORD__INIT;
	out->entity = entity_dup(r, m);
	out->n_entity = m->n_entity;
	out->key = zdup(r, str_of(c->key));
	out->has_value = c->has_value;
	out->value = quota_record_value(c->value);
	emit(r, WEIR__METADATA_RECORD__BODY_QUOTA)->quota = out;
}
