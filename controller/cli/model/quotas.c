/* quotas.c - see quotas.h. */
#include "controller/cli/model/quotas.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"

/* ---- limits ---------------------------------------------------------------------------------- */

static const struct {
	const char *name, *unit;
} short_names[QUOTA_KEYS] = {
	[QUOTA_PRODUCED] = { "produce", "B/s" },
	[QUOTA_CONSUMED] = { "fetch", "B/s" },
	[QUOTA_TIME] = { "requests", "%" },
	[QUOTA_MUTATIONS] = { "partitions", "/s" },
	[QUOTA_CONNECTIONS] = { "connections", "/s" },
};

static bool is_of_bytes(enum quota_key key)
{
	return key == QUOTA_PRODUCED || key == QUOTA_CONSUMED;
}

const char *quotas_limit_text(struct cli *cli, enum quota_key key, double limit)
{
	if (limit >= QUOTA_UNLIMITED)
		return "unlimited";
	if (is_of_bytes(key) && limit < 1e18)
		return arena_printf(&cli->mem, "%s/s", text_of_bytes(cli, (int64_t)limit)).at;
	return arena_printf(&cli->mem, "%.15g%s", limit, short_names[key].unit).at;
}

static bool key_named(struct str name, enum quota_key *out)
{
	for (int k = 0; k < QUOTA_KEYS; k++)
		if (str_eq(name, str_of(short_names[k].name))) {
			*out = (enum quota_key)k;
			return true;
		}
	return quota_key_named(name, out);
}

static bool read_limit(const char *text, enum quota_key key, double *out)
{
	struct str s = str_of(text), unit = str_of(short_names[key].unit);
	int64_t bytes;

	if (strcmp(text, "unlimited") == 0) {
		*out = key == QUOTA_CONNECTIONS ? INT32_MAX : QUOTA_UNLIMITED;
		return true;
	}
	if (is_of_bytes(key) && cli_rate(text, &bytes)) {
		*out = (double)bytes;
		return true;
	}
	if (s.n > unit.n && memcmp(s.at + s.n - unit.n, unit.at, unit.n) == 0)
		s.n -= unit.n;
	return !parse_f64(s, out);
}

int quotas_read(struct cli *cli, const char *text, Weir__QuotaRecord *out)
{
	const char *equals = strchr(text, '=');
	enum quota_key key;

	weir__quota_record__init(out);
	if (!equals || !key_named((struct str){ text, (size_t)(equals - text) }, &key))
		return cli_fail(cli, CLI_USAGE,
				"%s: write produce=10MB/s, fetch=10MB/s, requests=50%%, "
				"partitions=5/s or connections=10/s",
				text);
	out->key = (char *)(uintptr_t)quota_key_name(key);
	out->has_value = strcmp(equals + 1, "none") != 0;
	if (out->has_value && !read_limit(equals + 1, key, &out->value))
		return cli_fail(cli, CLI_USAGE, "%s: write a limit as %s, or none", text,
				quotas_limit_text(cli, key, is_of_bytes(key) ? 1e7 : 50));
	return CLI_OK;
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static void fill(struct cli *cli, const struct quota_entity *e, Weir__AlterQuota *m)
{
	m->entity = arena_must(&cli->mem, QUOTA_PARTS * sizeof(*m->entity));
	for (int p = 0; p < QUOTA_PARTS; p++) {
		Weir__QuotaEntity *one;

		if (!e->has[p])
			continue;
		one = m->entity[m->n_entity++] = arena_must(&cli->mem, sizeof(*one));
		weir__quota_entity__init(one);
		one->type = (char *)(uintptr_t)quota_part_name((enum quota_part)p);
		one->name = str_null(e->name[p]) ? NULL : (char *)(uintptr_t)cli_z(cli, e->name[p]);
	}
}

int quotas_change(struct cli *cli, const struct quota_entity *e, Weir__QuotaRecord *const *v,
		  size_t n)
{
	Weir__AlterQuota one = WEIR__ALTER_QUOTA__INIT, *list[] = { &one };
	Weir__AlterQuotas m = WEIR__ALTER_QUOTAS__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	const Weir__QuotaResult *r;
	Weir__Response *response;
	int code;

	fill(cli, e, &one);
	one.changes = (Weir__QuotaRecord **)(uintptr_t)v;
	one.n_changes = n;
	m.entries = list;
	m.n_entries = 1;
	m.has_validate_only = m.validate_only = cli_switch(cli, "dry-run");
	m.has_timeout_ms = true;
	m.timeout_ms = cli_wait_ms(cli);
	request.body_case = WEIR__REQUEST__BODY_ALTER_QUOTAS;
	request.alter_quotas = &m;
	if ((code = link_call(cli, &request, "change quotas", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_QUOTAS || response->quotas->n_entries != 1)
		return link_fail_unexpected(cli, "change quotas");
	r = response->quotas->entries[0];
	return r->code ? cli_fail_code(cli, r->code, str_of(r->message), "%s",
				       quota_whose(&cli->mem, e))
		       : CLI_OK;
}
