/* quotas.c - DescribeClientQuotas(48) is served from the image; AlterClientQuotas(49) is forwarded
 * to the controller. */
#include "broker/api/security/quotas.h"

#include "broker/api/forward.h"
#include "broker/api/handlers.h"
#include "common/base/map.h"
#include "kafka/alter_client_quotas.h"
#include "kafka/describe_client_quotas.h"
#include "kafka/weir_control.h"

#define WAIT_MS 10000 /* the request carries no timeout */

/* ---- looking --------------------------------------------------------------------------------- */

enum match { MATCH_NAME, MATCH_DEFAULT, MATCH_SET };
struct filter {
	bool is_strict;
	bool has[QUOTA_PARTS];
	enum match match[QUOTA_PARTS];
	struct str name[QUOTA_PARTS];
};

static enum kerr refuse(struct describe_client_quotas_response *out, enum kerr e, const char *why)
{
	out->error_code = (int16_t)e;
	out->error_message = str_of(why);
	out->n_entries = -1;
	return e;
}

/* Refusals are Kafka's. */
static enum kerr read_filter(const struct describe_client_quotas_request *in, struct filter *f,
			     struct describe_client_quotas_response *out)
{
	f->is_strict = in->strict;
	for (int32_t i = 0; i < in->n_components; i++) {
		const struct describe_client_quotas_request_component *c = &in->components[i];
		enum quota_part part;

		if (!quota_part_named(c->entity_type, &part))
			return refuse(out, KERR_UNSUPPORTED_VERSION,
				      "A quota applies to a user, a client-id or an ip.");
		if (f->has[part])
			return refuse(out, KERR_INVALID_REQUEST,
				      "The filter names an entity type twice.");
		if (c->match_type < MATCH_NAME || c->match_type > MATCH_SET ||
		    (c->match_type == MATCH_NAME) == str_null(c->match))
			return refuse(
				out, KERR_INVALID_REQUEST,
				"An exact match requires a name, and other match types take none.");
		f->has[part] = true;
		f->match[part] = (enum match)c->match_type;
		f->name[part] = c->match;
	}
	if (f->has[QUOTA_IP] && in->n_components > 1)
		return refuse(out, KERR_INVALID_REQUEST,
			      "An ip entity cannot be combined with a user or a client-id.");
	return KERR_NONE;
}

static bool matches(const struct filter *f, const struct quota_entity *e)
{
	for (int p = 0; p < QUOTA_PARTS; p++) {
		if (!f->has[p]) {
			if (f->is_strict && e->has[p])
				return false;
			continue;
		}
		if (!e->has[p] || (f->match[p] == MATCH_NAME && !str_eq(f->name[p], e->name[p])) ||
		    (f->match[p] == MATCH_DEFAULT && !str_null(e->name[p])))
			return false;
	}
	return true;
}

static void tell(struct req *q, const struct quota *from,
		 struct describe_client_quotas_response_entry *to)
{
	to->entity =
		schema_new(&describe_client_quotas_response_entity_schema, &q->arena, QUOTA_PARTS);
	to->values =
		schema_new(&describe_client_quotas_response_value_schema, &q->arena, QUOTA_KEYS);
	for (int p = 0; p < QUOTA_PARTS; p++) {
		if (!from->of.has[p])
			continue;
		to->entity[to->n_entity].entity_type = str_of(quota_part_name((enum quota_part)p));
		to->entity[to->n_entity++].entity_name = from->of.name[p];
	}
	for (int k = 0; k < QUOTA_KEYS; k++) {
		if (from->limit[k] <= 0)
			continue;
		to->values[to->n_values].key = str_of(quota_key_name((enum quota_key)k));
		to->values[to->n_values++].value = from->limit[k];
	}
}

enum api_ret handle_describe_quotas(struct req *q)
{
	struct describe_client_quotas_response *out = q->out;
	const struct meta_rows *t = q->image->quotas;
	struct filter f = { 0 };

	if (read_filter(q->in, &f, out) != KERR_NONE)
		return API_DONE;
	out->entries = schema_new(&describe_client_quotas_response_entry_schema, &q->arena,
				  meta_rows_n(t));
	for (int32_t i = 0; i < meta_rows_n(t); i++)
		if (matches(&f, &quota_at(t, i)->of))
			tell(q, quota_at(t, i), &out->entries[out->n_entries++]);
	return API_DONE;
}

/* ---- changing -------------------------------------------------------------------------------- */

static Weir__AlterQuota *ask_entry(struct req *q,
				   const struct alter_client_quotas_request_entry *in)
{
	Weir__AlterQuota *m = ARENA_NEW(q, Weir__AlterQuota, 1);

	weir__alter_quota__init(m);
	m->entity = ARENA_NEW(q, Weir__QuotaEntity *, in->n_entity);
	for (int32_t i = 0; i < in->n_entity; i++) {
		Weir__QuotaEntity *e = m->entity[m->n_entity++] =
			ARENA_NEW(q, Weir__QuotaEntity, 1);

		weir__quota_entity__init(e);
		e->type = forward_z(q, in->entity[i].entity_type);
		e->name = forward_z(q, in->entity[i].entity_name);
	}
	m->changes = ARENA_NEW(q, Weir__QuotaRecord *, in->n_ops);
	for (int32_t i = 0; i < in->n_ops; i++) {
		Weir__QuotaRecord *c = m->changes[m->n_changes++] =
			ARENA_NEW(q, Weir__QuotaRecord, 1);

		weir__quota_record__init(c);
		c->key = forward_z(q, in->ops[i].key);
		c->has_value = !in->ops[i].remove;
		c->value = in->ops[i].value;
	}
	return m;
}

static void altered(struct forward *f)
{
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_QUOTAS);
	struct alter_client_quotas_response *out = f->q->out;

	for (int32_t i = 0; i < out->n_entries; i++) {
		struct alter_client_quotas_response_entry *to = &out->entries[i];

		if (!r || (size_t)i >= r->quotas->n_entries) {
			to->error_code = (int16_t)(r ? KERR_UNKNOWN_SERVER_ERROR : f->call.code);
			to->error_message = f->call.message;
			continue;
		}
		to->error_code = (int16_t)r->quotas->entries[i]->code;
		to->error_message =
			forward_message(f->q, to->error_code, r->quotas->entries[i]->message);
	}
}

static void echo(struct req *q, const struct alter_client_quotas_request_entry *in,
		 struct alter_client_quotas_response_entry *out)
{
	out->entity =
		schema_new(&alter_client_quotas_response_entity_schema, &q->arena, in->n_entity);
	for (; out->n_entity < in->n_entity; out->n_entity++) {
		out->entity[out->n_entity].entity_type = in->entity[out->n_entity].entity_type;
		out->entity[out->n_entity].entity_name = in->entity[out->n_entity].entity_name;
	}
}

enum api_ret handle_alter_quotas(struct req *q)
{
	const struct alter_client_quotas_request *in = q->in;
	struct alter_client_quotas_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ALTER_QUOTAS, WAIT_MS);
	Weir__AlterQuotas *m = f->request->alter_quotas = ARENA_NEW(q, Weir__AlterQuotas, 1);

	weir__alter_quotas__init(m);
	m->has_validate_only = m->has_timeout_ms = true;
	m->validate_only = in->validate_only;
	m->timeout_ms = f->wait_ms;
	m->entries = ARENA_NEW(q, Weir__AlterQuota *, in->n_entries);
	out->entries =
		schema_new(&alter_client_quotas_response_entry_schema, &q->arena, in->n_entries);
	for (; out->n_entries < in->n_entries; out->n_entries++) {
		echo(q, &in->entries[out->n_entries], &out->entries[out->n_entries]);
		m->entries[m->n_entries++] = ask_entry(q, &in->entries[out->n_entries]);
	}
	return m->n_entries > 0 ? forward_go(f, altered) : API_DONE;
}

/* ---- who uses how much ----------------------------------------------------------------------- */

struct all_usage { /* of all shards, added up */
	struct req *q;
	struct strmap by_name;
	Weir__Usage said;
	size_t cap;
};

static Weir__UsageRow *row_new(struct all_usage *u, struct str name)
{
	struct req *q = u->q;
	Weir__UsageRow *r = ARENA_NEW(q, Weir__UsageRow, 1);
	struct str own = arena_str(&q->arena, name), principal = own;

	weir__usage_row__init(r);
	(void)str_cut(&own, '\0', &principal);
	r->principal = forward_z(q, principal);
	r->client_id = forward_z(q, str_null(own) ? STR("") : own);
	r->has_bytes_in = r->has_bytes_out = r->has_busy_us = r->has_throttled_ms = true;
	strmap_put(&u->by_name, (struct str){ principal.at, name.n }, r);
	return r;
}

static void add_user(void *arg, struct str name, const int64_t *v)
{
	struct all_usage *u = arg;
	Weir__UsageRow *r = strmap_find(&u->by_name, name);

	if (!r)
		r = row_new(u, name);
	r->bytes_in += v[USED_BYTES_IN];
	r->bytes_out += v[USED_BYTES_OUT];
	r->busy_us += v[USED_BUSY_US];
	r->throttled_ms += v[USED_PAUSE_MS];
}

enum api_ret quotas_describe_usage(struct req *q)
{
	struct weir_control_response *out = q->out;
	const struct broker *b = q->shard->broker;
	Weir__Response m = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	struct all_usage u = { .q = q, .said = WEIR__USAGE__INIT };
	uint8_t *packed;

	strmap_init(&u.by_name, prng_u64(&q->shard->env->prng));
	for (int i = 0; i < b->n_shards; i++)
		metric_table_read(&b->shards[i]->counts.users, add_user, &u);
	u.said.rows = ARENA_NEW(q, Weir__UsageRow *, u.by_name.n);
	STRMAP_FOR (slot, &u.by_name)
		u.said.rows[u.said.n_rows++] = slot->value;
	strmap_fini(&u.by_name);
	m.status = &ok;
	m.body_case = WEIR__RESPONSE__BODY_USAGE;
	m.usage = &u.said;
	packed = ARENA_NEW(q, uint8_t, (int64_t)weir__response__get_packed_size(&m));
	out->payload = (struct str){ (const char *)packed, weir__response__pack(&m, packed) };
	return API_DONE;
}
