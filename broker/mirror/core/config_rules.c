#include "broker/mirror/core/config_rules.h"

#include "common/base/crc32c.h"
#include "common/base/text.h"
#include "common/meta/mirrors.h"

#define SOURCE_TOPIC_OVERRIDE 1 /* Kafka's DYNAMIC_TOPIC_CONFIG */
#define FOR_EVER "9223372036854775807"

const struct str *mirror_list_defaults(struct arena *a, const struct topic_conf *defaults)
{
	struct str *v = arena_must(a, sizeof(*v) * (size_t)topic_conf_n_rows);
	char text[64];

	for (int i = 0; i < topic_conf_n_rows; i++)
		v[i] = arena_str(
			a, topic_conf_text(defaults, &topic_conf_rows[i], text, sizeof(text)));
	return v;
}

static struct str find_config(const struct mirror_configs *configs, struct str name)
{
	for (size_t i = 0; i < configs->n; i++)
		if (str_eq(str_of(configs->v[i]->name), name))
			return str_of(configs->v[i]->value);
	return (struct str){ 0 };
}

static void add_config(struct arena *a, struct mirror_configs *out, const struct conf_row *row,
		       struct str value)
{
	Weir__Config *c;

	if (!str_null(find_config(out, str_of(row->name))))
		return;
	c = out->v[out->n++] = arena_must(a, sizeof(*c));
	weir__config__init(c);
	c->name = (char *)(uintptr_t)row->name;
	c->value = memcpy(arena_must(a, value.n + 1), value.at, value.n);
}

/* Sets a config that removes records to the value that removes none, unless it is set. */
static void keep_records(struct arena *a, struct mirror_configs *out, const struct conf_row *row)
{
	if (!str_null(find_config(out, str_of(row->name))))
		return;
	out->unusable = row->name;
	add_config(a, out, row,
		   str_of(row->type == CONF_LIST ? ""
			  : row->min < 0         ? "-1"
						 : FOR_EVER));
}

/* The controller refuses a minimum above the maximum; the minimum is the one that keeps records. */
static void order_compaction_lags(struct arena *a, struct mirror_configs *out,
				  const struct str *defaults)
{
	const struct conf_row *row = topic_conf_row(STR("max.compaction.lag.ms"));
	struct str min = find_config(out, STR("min.compaction.lag.ms"));
	struct str max = find_config(out, str_of(row->name));
	int64_t min_ms, max_ms;

	if (str_null(min) || parse_i64(min, &min_ms) ||
	    parse_i64(str_null(max) ? defaults[row - topic_conf_rows] : max, &max_ms) ||
	    min_ms <= max_ms)
		return;
	add_config(a, out, row, min);
	for (size_t i = 0; i < out->n; i++)
		if (out->v[i]->name == row->name)
			out->v[i]->value = (char *)(uintptr_t)min.at;
}

/* Returns false if the value cannot be used here. */
static bool take_config(struct arena *a, struct mirror_configs *out, struct str name,
			const struct describe_configs_response_config *c,
			const struct str *defaults)
{
	const struct conf_row *row = topic_conf_row(name);
	struct str value = str_trim(c->value);
	bool removes_records;
	char why[256];
	int64_t n;

	if (!row || str_eq(name, STR(MIRROR_DELETE_DELAY)))
		return false;
	if (str_eq(name, STR(MIRROR_FLUSH_ACK))) {
		out->needs_fsync |= str_eq(value, STR("fsync"));
		if (out->needs_fsync)
			add_config(a, out, row, value);
		return true;
	}
	/* Redpanda's value for tombstones that are never removed. */
	if (str_eq(name, STR("delete.retention.ms")) && str_eq(value, STR("-1")))
		value = STR(FOR_EVER);
	removes_records = topic_conf_retention_option(row) != RETENTION_OPTIONS;
	/* How often this cluster flushes is not for the defaults of the source to say. */
	if (!removes_records && c->config_source != SOURCE_TOPIC_OVERRIDE &&
	    (str_eq(value, defaults[row - topic_conf_rows]) || str_has_prefix(name, STR("flush."))))
		return true;
	if (!mirror_copies_config(name))
		return false;
	if (!memchr(value.at, 0, value.n) && !topic_conf_check(name, value, why, sizeof(why))) {
		add_config(a, out, row, value);
		return true;
	}
	if (removes_records)
		keep_records(a, out, row);
	/* Kafka before 4.0 allows smaller segments; the minimum is nearer than the default. */
	if (str_eq(name, STR("segment.bytes")) && !parse_i64(value, &n) && n < row->min)
		add_config(a, out, row, arena_printf(a, "%lld", (long long)row->min));
	return false;
}

void mirror_choose_configs(struct arena *a, const struct describe_configs_response_result *in,
			   const struct str *defaults, struct mirror_configs *out)
{
	const struct describe_configs_response_config *difference = NULL;
	bool has_timestamp_limits = false;
	struct text skipped;

	*out = (struct mirror_configs){ 0 };
	out->v = arena_must(a, sizeof(Weir__Config *) * (size_t)topic_conf_n_rows);
	text_init(&skipped, out->skipped, sizeof(out->skipped));
	for (int32_t i = 0; i < in->n_configs; i++) {
		const struct describe_configs_response_config *c = &in->configs[i];

		if (str_null(c->value))
			continue;
		has_timestamp_limits |= str_eq(c->name, STR("message.timestamp.after.max.ms"));
		if (str_eq(c->name, STR("message.timestamp.difference.max.ms")))
			difference = c;
		else if (!take_config(a, out, c->name, c, defaults) &&
			 c->config_source == SOURCE_TOPIC_OVERRIDE)
			text_printf(&skipped, "%s%.*s=%.*s", skipped.n ? ", " : "", (int)c->name.n,
				    c->name.at, (int)c->value.n, c->value.at);
	}
	/* Kafka 3.6 split the limit in two, and until 4.0 applies the old one where it is set. */
	if (difference &&
	    (!has_timestamp_limits || difference->config_source == SOURCE_TOPIC_OVERRIDE)) {
		take_config(a, out, STR("message.timestamp.before.max.ms"), difference, defaults);
		take_config(a, out, STR("message.timestamp.after.max.ms"), difference, defaults);
	}
	keep_records(a, out, topic_conf_row(STR("retention.ms")));
	keep_records(a, out, topic_conf_row(STR("cleanup.policy")));
	order_compaction_lags(a, out, defaults);
}

bool mirror_configs_differ(const struct mirror_configs *configs, const struct image_topic *copy)
{
	size_t n = configs->needs_fsync;

	for (int32_t i = 0; i < copy->n_configs; i++) {
		const struct image_config *c = &copy->configs[i];

		if (!mirror_copies_config(c->name))
			continue;
		if (!str_eq(c->value, find_config(configs, c->name)))
			return true;
		n++;
	}
	return n != configs->n;
}

static uint64_t hash_value(struct str value)
{
	return str_null(value) ? 0 : (uint64_t)(value.n + 1) << 32 | crc32c(0, value.at, value.n);
}

enum group_config_step mirror_judge_group_config(struct group_config_memory *m, struct str source,
						 struct str here)
{
	if (hash_value(source) == hash_value(here)) {
		m->agreed = m->sent = hash_value(here);
		return GROUP_CONFIG_KEEP;
	}
	if (str_null(here) || hash_value(here) == m->agreed || hash_value(here) == m->sent) {
		*m = (struct group_config_memory){ hash_value(here), hash_value(source) };
		return GROUP_CONFIG_COPY;
	}
	return str_null(source) ? GROUP_CONFIG_KEEP : GROUP_CONFIG_CONFLICT;
}
