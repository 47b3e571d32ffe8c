/* settings.c - see settings.h. */
#include "common/meta/health/settings.h"

#include "common/base/map.h"
#include "common/base/text.h"
#include "common/meta/health/census.h"

#define VALUES_BYTES 500

struct comparison {
	struct arena *mem;
	const struct image *image;
	const Weir__Settings *const *of;
	struct str *values; /* of one option, by broker; null: unknown, or described already */
	int32_t *ids;
};

static const Weir__Setting *find_setting(const Weir__Settings *all, const char *name)
{
	for (size_t i = 0; all && i < size_min(all->n_items, SETTINGS_MAX); i++)
		if (strcmp(all->items[i]->name, name) == 0)
			return all->items[i];
	return NULL;
}

static struct str override_value(const struct image_config *v, int32_t n, const char *name,
				 struct str value)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(v[i].name, str_of(name)))
			return v[i].value;
	return value;
}

/* Dynamic configs override the file.  Returns whether the values differ. */
static bool load_values(struct comparison *c, const char *name)
{
	const struct image *im = c->image;
	struct str first = { 0 };
	bool differs = false;

	for (int32_t i = 0; i < im->n_brokers; i++) {
		const Weir__Setting *s = find_setting(c->of[i], name);
		struct str v = { 0 };

		if (s)
			v = str_of(s->value);
		if (s && !s->is_digest) {
			v = override_value(im->broker_configs, im->n_broker_configs, name, v);
			v = override_value(im->brokers[i]->configs, im->brokers[i]->n_configs, name,
					   v);
		}
		c->values[i] = v;
		first = str_null(first) ? v : first;
		differs |= s && !str_same(str_trim(v), str_trim(first));
	}
	return differs;
}

/* "true at brokers 1,3 and false at broker 2" */
static void describe_values(struct comparison *c, bool is_digest, struct text *t)
{
	bool has_digest = false;

	for (int32_t i = 0; i < c->image->n_brokers; i++) {
		struct str value = c->values[i];
		int32_t n = 0;

		if (str_null(value))
			continue;
		for (int32_t k = i; k < c->image->n_brokers; k++)
			if (!str_null(c->values[k]) &&
			    str_same(str_trim(c->values[k]), str_trim(value))) {
				c->ids[n++] = c->image->brokers[k]->id;
				c->values[k] = (struct str){ 0 };
			}
		if (value.n == 0) {
			value = STR("not set");
		} else if (is_digest) {
			value = has_digest ? STR("another value") : STR("one value");
			has_digest = true;
		}
		text_printf(t, "%s%.*s at broker%s %s", t->n ? " and " : "", (int)value.n, value.at,
			    n == 1 ? "" : "s", census_ids_text(c->mem, c->ids, n));
	}
}

static void compare_setting(struct comparison *c, const Weir__Setting *s, Weir__NodeFindings *all)
{
	char values[VALUES_BYTES];
	struct text t;

	if (!load_values(c, s->name))
		return;
	text_init(&t, values, sizeof(values));
	describe_values(c, s->is_digest, &t);
	findings_add(c->mem, all, CHECK_SETTINGS, GRADE_WARNING,
		     "%s is %s: %s; give all brokers the same value", s->name, values,
		     strcmp(s->name, "authorizer.class.name") == 0
			     ? "a broker without it enforces no ACL, and lets every client change "
			       "the ACLs"
			     : "the result of a request depends on the broker that receives it");
}

void settings_compare(struct arena *mem, const struct image *im, const Weir__Settings *const *of,
		      Weir__NodeFindings *all)
{
	size_t n = (size_t)im->n_brokers + 1;
	struct comparison c = { mem, im, of, arena_must(mem, n * sizeof(*c.values)),
				arena_must(mem, n * sizeof(*c.ids)) };
	struct strmap compared;

	strmap_init(&compared, 1);
	for (int32_t i = 0; i < im->n_brokers; i++)
		for (size_t k = 0; of[i] && k < size_min(of[i]->n_items, SETTINGS_MAX); k++) {
			Weir__Setting *s = of[i]->items[k];

			if (strmap_find(&compared, str_of(s->name)))
				continue;
			strmap_put(&compared, str_of(s->name), s);
			compare_setting(&c, s, all);
		}
	strmap_fini(&compared);
}

/* ---- listeners ------------------------------------------------------------------------------- */

static bool has_value(const Weir__Settings *all, const char *name, const char *value)
{
	const Weir__Setting *s = find_setting(all, name);

	return s && strcmp(s->value, value) == 0;
}

static bool authenticates_clients(struct arena *mem, const struct image_endpoint *e,
				  const Weir__Settings *settings)
{
	struct str option =
		arena_printf(mem, "ssl.client.auth of listener %.*s", (int)e->name.n, e->name.at);

	return str_same(e->protocol, STR("SASL_SSL")) ||
	       str_same(e->protocol, STR("SASL_PLAINTEXT")) ||
	       has_value(settings, option.at, "required");
}

static bool enforces_acls(const Weir__Settings *settings)
{
	return has_value(settings, "authorizer.report.only", "false");
}

bool settings_restrict_clients(struct arena *mem, const struct image *im,
			       const Weir__Settings *const *of)
{
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const Weir__Settings *settings = of ? of[i] : NULL;

		for (int32_t k = 0; k < im->brokers[i]->n_endpoints; k++)
			if (enforces_acls(settings) ||
			    authenticates_clients(mem, &im->brokers[i]->endpoints[k], settings))
				return true;
	}
	return false;
}

void settings_check_listeners(struct arena *mem, const struct image *im,
			      const Weir__Settings *const *of, Weir__NodeFindings *all)
{
	bool is_restricted = settings_restrict_clients(mem, im, of);
	int32_t n = 0, n_open = 0;

	for (int32_t i = 0; i < im->n_brokers; i++)
		for (int32_t k = 0; of[i] && k < im->brokers[i]->n_endpoints; k++) {
			const struct image_endpoint *e = &im->brokers[i]->endpoints[k];

			n++;
			if (authenticates_clients(mem, e, of[i]))
				continue;
			n_open++;
			if (is_restricted && !enforces_acls(of[i]))
				findings_add(mem, all, CHECK_SECURITY, GRADE_WARNING,
					     "listener %.*s of broker %d gives every client full "
					     "access, unlike other listeners: require SASL or "
					     "certificates there, enforce ACLs, or remove it",
					     (int)e->name.n, e->name.at, im->brokers[i]->id);
		}
	findings_add(mem, all, CHECK_SECURITY, GRADE_OK, "%d of %d broker listeners authenticate%s",
		     n - n_open, n,
		     !is_restricted ? ", and no ACLs are enforced: the cluster is open"
		     : n_open > 0   ? "; on the others clients have the rights of User:ANONYMOUS"
				    : "");
}
