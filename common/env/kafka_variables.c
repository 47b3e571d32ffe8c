#include "common/env/kafka_variables.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>

#include "common/base/conf/properties.h"

#define PREFIX "KAFKA_"

/* Kubernetes sets KAFKA_PORT and the last three for a Service whose name begins with kafka. */
static const char *const not_options[] = {
	"KAFKA_OPTS",     "KAFKA_*_OPTS",    "KAFKA_HOME",    "KAFKA_JARS",    "KAFKA_VERSION",
	"KAFKA_DEBUG",    "KAFKA_JMX_*",     "KAFKA_LOG4J_*", "KAFKA_TOOLS_*", "KAFKA_PORT",
	"*_SERVICE_HOST", "*_SERVICE_PORT*", "*_PORT_[0-9]*",
};

static bool may_be_option(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(not_options); i++)
		if (fnmatch(not_options[i], name, 0) == 0)
			return false;
	return true;
}

/* One underscore is a dot, two are an underscore, three are a dash. */
static struct str convert_name(struct arena *mem, const char *name)
{
	char *key = arena_must(mem, strlen(name) + 1);
	size_t n = 0;

	while (*name) {
		size_t run = size_min(strspn(name, "_"), 3);

		key[n++] = (char)(run ? "._-"[run - 1] : tolower((unsigned char)*name));
		name += size_max(run, 1);
	}
	return (struct str){ key, n };
}

/* Kafka's image writes the value into a properties file, so backslashes are escapes.  A value of
 * several lines, which Kafka cuts off after the first, is kept whole. */
static void parse_value(struct arena *mem, const char *value, struct kafka_variable *v)
{
	char *line = arena_must(mem, 2 * strlen(value) + 3);
	bool is_escaped = false;
	struct properties *file;
	struct property one;
	size_t n = 0;

	line[n++] = 'k';
	line[n++] = '=';
	for (; *value; value++) {
		if (*value == '\r')
			continue;
		if (*value == '\n' && !is_escaped) {
			line[n++] = '\\';
			line[n++] = 'n';
		} else {
			line[n++] = *value;
		}
		is_escaped = *value == '\\' && !is_escaped;
	}
	file = properties_new((struct str){ line, n });
	v->value = properties_next(file, &one, &v->error) ? STR("") : arena_str(mem, one.value);
	properties_free(file);
}

/* The roles decide what becomes of other options.  The alphabet puts the aliases broker.id and
 * log.dir before the names that override them. */
static int compare_variables(const void *left, const void *right)
{
	const struct kafka_variable *a = left, *b = right;
	int roles = str_eq(b->key, STR("process.roles")) - str_eq(a->key, STR("process.roles"));

	return roles ? roles : strcmp(a->name, b->name);
}

int kafka_variables_list(struct arena *mem, char *const *environment, struct kafka_variable **out)
{
	size_t size = 0;
	int n = 0;

	while (environment[size])
		size++;
	*out = arena_must(mem, (size + 1) * sizeof(**out));
	for (size_t i = 0; i < size; i++) {
		const char *entry = environment[i], *equals = strchr(entry, '=');
		struct kafka_variable *v = &(*out)[n];

		if (!equals)
			continue;
		v->name = arena_printf(mem, "%.*s", (int)(equals - entry), entry).at;
		if (strcmp(v->name, "CLUSTER_ID") == 0)
			v->key = STR("cluster.id");
		else if (strncmp(v->name, PREFIX, strlen(PREFIX)) == 0 && may_be_option(v->name))
			v->key = convert_name(mem, v->name + strlen(PREFIX));
		else
			continue;
		parse_value(mem, equals + 1, v);
		n++;
	}
	qsort(*out, (size_t)n, sizeof(**out), compare_variables);
	return n;
}
