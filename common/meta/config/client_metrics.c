/* client_metrics.c - see client_metrics.h. */
#include "common/meta/config/client_metrics.h"

#include "common/base/text.h"
#include "common/meta/topic_pattern.h"

const struct conf_row client_metrics_rows[CLIENT_METRICS_CONFIGS] = {
	[CLIENT_METRICS_INTERVAL] = { "interval.ms", NULL, CONF_I32, 0, 100, 3600000, "300000",
				      NULL, true,
				      .doc = "time between two pushes of a client, at least 100; a "
					     "longer one than the default acts as the default" },
	[CLIENT_METRICS_MATCH] = { "match", NULL, CONF_LIST, 0, 0, 0, "", NULL, true,
				   .doc = "the clients that push, as a list of SELECTOR=REGEX that "
					  "must all match; empty means every client" },
	[CLIENT_METRICS_PREFIXES] = { "metrics", NULL, CONF_LIST, 0, 0, 0, "", NULL, true,
				      .doc = "prefixes of the names of the metrics that clients "
					     "push; * means all" },
};

static const char *const selector_names[CLIENT_SELECTORS] = {
	[SELECTOR_INSTANCE_ID] = "client_instance_id",
	[SELECTOR_CLIENT_ID] = "client_id",
	[SELECTOR_SOFTWARE_NAME] = "client_software_name",
	[SELECTOR_SOFTWARE_VERSION] = "client_software_version",
	[SELECTOR_SOURCE_ADDRESS] = "client_source_address",
	[SELECTOR_SOURCE_PORT] = "client_source_port",
};

static int find_selector(struct str name)
{
	for (int i = 0; i < CLIENT_SELECTORS; i++)
		if (str_eq(name, str_of(selector_names[i])))
			return i;
	return -1;
}

/* Finds each selector's expression; of several the last one counts, as in Kafka. */
static bool split_match(struct str value, struct str expressions[CLIENT_SELECTORS],
			struct text *why)
{
	struct str entry, name;

	while (str_cut(&value, ',', &entry)) {
		struct str expression = entry = str_trim(entry);
		int selector;

		if (entry.n == 0)
			continue;
		(void)str_cut(&expression, '=', &name);
		selector = find_selector(str_trim(name));
		if (selector >= 0 && expression.n > 0) {
			expressions[selector] = str_trim(expression);
			continue;
		}
		text_printf(why,
			    "match: '%.*s' is not SELECTOR=REGEX. A comma ends an expression, and "
			    "the selectors are",
			    (int)size_min(entry.n, 100), entry.at);
		for (int i = 0; i < CLIENT_SELECTORS; i++)
			text_printf(why, "%s %s", i ? "," : "", selector_names[i]);
		return false;
	}
	return true;
}

enum err client_match_compile(struct client_match *m, struct str value, char *why, size_t cap)
{
	struct str expressions[CLIENT_SELECTORS] = { 0 };
	char reason[200];
	struct text t;

	*m = (struct client_match){ 0 };
	text_init(&t, why, cap);
	if (!split_match(value, expressions, &t))
		return ERR_INVALID;
	for (int i = 0; i < CLIENT_SELECTORS; i++) {
		if (str_null(expressions[i]))
			continue;
		m->patterns[i] = topic_pattern_new(expressions[i], reason, sizeof(reason));
		if (m->patterns[i])
			continue;
		text_printf(&t, "match: the expression for %s is not valid in RE2's syntax: %s",
			    selector_names[i], reason);
		client_match_fini(m);
		return ERR_INVALID;
	}
	return ERR_OK;
}

void client_match_fini(struct client_match *m)
{
	for (int i = 0; i < CLIENT_SELECTORS; i++)
		topic_pattern_free(m->patterns[i]);
	*m = (struct client_match){ 0 };
}

bool client_match_test(const struct client_match *m, const struct str values[CLIENT_SELECTORS])
{
	for (int i = 0; i < CLIENT_SELECTORS; i++)
		if (m->patterns[i] &&
		    (str_null(values[i]) || !topic_pattern_matches(m->patterns[i], values[i])))
			return false;
	return true;
}

enum err client_metrics_check(struct str name, struct str value, char *why, size_t cap)
{
	const struct conf_row *row = conf_find(client_metrics_rows, CLIENT_METRICS_CONFIGS, name);
	struct client_match match;
	struct text t;
	int32_t number;

	if (!row) {
		text_init(&t, why, cap);
		text_printf(&t,
			    "Unknown client metrics config: %.*s; the configs are metrics, "
			    "interval.ms and match",
			    (int)name.n, name.at);
		return ERR_NOT_FOUND;
	}
	if (row != &client_metrics_rows[CLIENT_METRICS_MATCH]) {
		if (!conf_check(row, value, why, cap))
			return ERR_OK;
		return parse_i32(str_trim(value), &number) ? ERR_INVALID : ERR_LIMIT;
	}
	if (client_match_compile(&match, value, why, cap))
		return ERR_INVALID;
	client_match_fini(&match);
	return ERR_OK;
}
