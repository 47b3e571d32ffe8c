#include "controller/cli/client/client_keys.h"

#include <ctype.h>
#include <stdio.h>

#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/env/tls.h"
#include "common/meta/config/kafka_options.h"

#define KEY_MAX 64
#define TYPOS_MAX 2
#define WARNINGS_MAX 10

/* The keys that weir reads beside the rows of TLS. */
static const struct conf_row login_rows[] = {
	{ .name = "security.protocol" },    { .name = "sasl.mechanism" },
	{ .name = "sasl.jaas.config" },     { .name = "sasl.username" },
	{ .name = "sasl.password" },        { .name = "cluster.secret.file" },
	{ .name = "sasl.kerberos.keytab" }, { .name = "sasl.kerberos.principal" },
};

/* SECURITY_PROTOCOL and security-protocol become security.protocol. */
static struct str normalize_key(struct str key, char out[KEY_MAX])
{
	for (size_t i = 0; i < key.n; i++)
		out[i] = (char)(strchr("_-", key.at[i]) ? '.' : tolower((unsigned char)key.at[i]));
	return (struct str){ out, key.n };
}

static bool is_security_key(struct str key)
{
	struct str first = { 0 };

	return str_cut(&key, '.', &first) && !str_null(key) &&
	       (str_eq(first, STR("ssl")) || str_eq(first, STR("sasl")) ||
		str_eq(first, STR("security")));
}

/* librdkafka's names come first, because the nearest spelling would be the wrong advice. */
static const char *suggest_key(struct str key, const struct conf_row *rows, int n_rows)
{
	static const struct {
		const char *librdkafka, *java;
	} names[] = {
		{ "ssl.ca.location", "ssl.truststore.location" },
		{ "ssl.ca.pem", "ssl.truststore.certificates" },
		{ "ssl.certificate.location", "ssl.keystore.location" },
		{ "ssl.certificate.pem", "ssl.keystore.certificate.chain" },
		{ "ssl.key.location", "ssl.keystore.location" },
		{ "ssl.key.pem", "ssl.keystore.key" },
	};
	const char *nearest = conf_nearest(rows, n_rows, key);

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_eq(key, str_of(names[i].librdkafka)))
			return names[i].java;
	return nearest && text_distance(str_of(nearest), key) <= TYPOS_MAX ? nearest : NULL;
}

/* Kafka's clients share their ssl.* and sasl.* options with brokers, so the table has them. */
static bool warn_of_key(const char *path, const struct property *line, const struct conf_row *rows,
			int n_rows)
{
	char text[KEY_MAX];
	const char *nearest;
	struct str key;

	if (line->key.n > KEY_MAX || conf_find(rows, n_rows, line->key) ||
	    kafka_option_find(line->key))
		return false;
	key = normalize_key(line->key, text);
	nearest = suggest_key(key, rows, n_rows);
	if (!nearest && !is_security_key(key))
		return false;
	(void)fprintf(stderr, "warning: %s:%d: %.*s is ignored: weir has no such option", path,
		      line->line, (int)line->key.n, line->key.at);
	if (nearest)
		(void)fprintf(stderr, "; did you mean %s?", nearest);
	(void)fputc('\n', stderr);
	return true;
}

void client_keys_warn(const char *path, struct str file)
{
	struct conf_row rows[TLS_CONF_ROWS + ARRAY_LEN(login_rows)];
	int n_rows = tls_conf_rows(rows, 0), n_warnings = 0;
	struct properties *lines = properties_new(file);
	struct property line;
	const char *why;

	for (size_t i = 0; i < ARRAY_LEN(login_rows); i++)
		rows[n_rows++] = login_rows[i];
	while (n_warnings < WARNINGS_MAX && !properties_next(lines, &line, &why))
		n_warnings += warn_of_key(path, &line, rows, n_rows);
	properties_free(lines);
}
