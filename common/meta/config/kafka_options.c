/* kafka_options.c - look-ups in kafka_option_table.c, and the verdict on a line of a file. */
#include "common/meta/config/kafka_options.h"

#include "common/base/text.h"

static bool matches_name(const char *pattern, struct str name)
{
	size_t n = strlen(pattern);

	if (pattern[n - 1] == '*')
		return name.n >= n - 1 && memcmp(pattern, name.at, n - 1) == 0;
	return str_eq(str_of(pattern), name);
}

/* A scan will do: it serves starts and admin requests.  Prefixes are last in the table. */
static const struct kafka_option *scan_table(const struct kafka_option *v, int n, struct str name)
{
	for (int i = 0; i < n; i++)
		if (matches_name(v[i].name, name))
			return &v[i];
	return NULL;
}

const struct kafka_option *kafka_option_find(struct str key)
{
	const struct kafka_option *o =
		scan_table(kafka_broker_options, kafka_n_broker_options, key);
	struct conf_scope split = { 0 };

	while (!o && conf_split_scope(key, &split))
		o = scan_table(kafka_broker_options, kafka_n_broker_options, split.name);
	return o;
}

const struct kafka_option *kafka_option_find_group(struct str name)
{
	return scan_table(kafka_group_options, kafka_n_group_options, name);
}

bool kafka_option_is_default(const struct kafka_option *o, struct str value)
{
	value = str_trim(value);
	return value.n == 0 || str_same(value, str_of(o->usual)) ||
	       (o->also && str_same(value, str_of(o->also)));
}

bool kafka_option_is_hidden(struct str key)
{
	const struct kafka_option *o = kafka_option_find(key);

	return !o || o->is_secret;
}

const char *kafka_option_refuse_for_broker(struct str name)
{
	const struct kafka_option *o = kafka_option_find(name);

	if (!o || !o->is_cluster_wide)
		return NULL;
	return "controllers ignore one broker's value: set it for a topic, or as the default of "
	       "the cluster";
}

/* Why a key without a row has no effect in this file.  NULL: something else applies it. */
static const char *explain_key(enum kafka_status reader, bool is_shared,
			       const struct kafka_option *o, struct str key)
{
	if (o->why)
		return o->why;
	if (o->status == reader && !matches_name(o->name, key))
		return "it applies to the whole node, and cannot be set for one listener";
	if (is_shared || o->status == KAFKA_PROVIDER)
		return NULL;
	return reader == KAFKA_BROKER ? KAFKA_CONTROLLERS_DECIDE
				      : "only brokers read it: set it in their files";
}

enum conf_verdict kafka_option_judge(enum kafka_status reader, bool is_shared, struct str key,
				     struct str value, char *why, size_t cap)
{
	const struct kafka_option *o = kafka_option_find(key);
	const char *reason;
	struct text t;

	if (!o)
		return CONF_UNKNOWN;
	reason = explain_key(reader, is_shared, o, key);
	if (!reason || kafka_option_is_default(o, value))
		return CONF_QUIET;
	text_init(&t, why, cap);
	text_str(&t, key);
	/* A long value must leave room for the reason. */
	if (!o->is_secret && value.n < cap / 4)
		text_printf(&t, "=%.*s", (int)value.n, value.at);
	if (o->status == KAFKA_REFUSED) {
		text_printf(&t, ": %s; remove the line to start without it", reason);
		return CONF_REFUSED;
	}
	text_printf(&t, ": has no effect here: %s", reason);
	return CONF_WARNED;
}
