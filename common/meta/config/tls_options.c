/* tls_options.c - see tls_options.h. */
#include "common/meta/config/tls_options.h"

#include "common/base/text.h"

static const struct {
	const char *name;
	bool is_secret;
} options[TLS_OPTIONS] = {
	[TLS_KEYSTORE_TYPE] = { "ssl.keystore.type", false },
	[TLS_KEYSTORE_LOCATION] = { "ssl.keystore.location", false },
	[TLS_KEYSTORE_PASSWORD] = { "ssl.keystore.password", true },
	[TLS_KEYSTORE_KEY] = { "ssl.keystore.key", true },
	[TLS_KEYSTORE_CHAIN] = { "ssl.keystore.certificate.chain", true }, /* may include the key */
	[TLS_KEY_PASSWORD] = { "ssl.key.password", true },
	[TLS_TRUSTSTORE_TYPE] = { "ssl.truststore.type", false },
	[TLS_TRUSTSTORE_LOCATION] = { "ssl.truststore.location", false },
	[TLS_TRUSTSTORE_PASSWORD] = { "ssl.truststore.password", true },
	[TLS_TRUSTSTORE_CERTIFICATES] = { "ssl.truststore.certificates", false },
	[TLS_CRL_LOCATION] = { "ssl.crl.location", false },
};

bool tls_option_parse(struct str name, struct str *listener, enum tls_option *out)
{
	size_t n_prefix = strlen(TLS_LISTENER_PREFIX);

	for (int i = 0; i < TLS_OPTIONS; i++) {
		size_t n = strlen(options[i].name);

		if (name.n < n || memcmp(name.at + name.n - n, options[i].name, n) != 0)
			continue;
		*out = (enum tls_option)i;
		*listener = STR("");
		if (name.n == n)
			return true;
		if (name.n <= n_prefix + 1 + n || !str_has_prefix(name, STR(TLS_LISTENER_PREFIX)) ||
		    name.at[name.n - n - 1] != '.')
			return false;
		*listener = (struct str){ name.at + n_prefix, name.n - n_prefix - 1 - n };
		return true;
	}
	return false;
}

bool tls_option_is_named(struct str name)
{
	enum tls_option option;
	struct str listener;

	return tls_option_parse(name, &listener, &option);
}

const char *tls_option_name(enum tls_option option)
{
	return options[option].name;
}

bool tls_option_is_secret(enum tls_option option)
{
	return options[option].is_secret;
}

static bool is_upper_case(char c)
{
	return c >= 'A' && c <= 'Z';
}

struct str tls_option_lower_case(struct arena *mem, struct str name)
{
	char *at = arena_must(mem, name.n + 1);

	for (size_t i = 0; i < name.n; i++)
		at[i] = (char)(is_upper_case(name.at[i]) ? name.at[i] - 'A' + 'a' : name.at[i]);
	return (struct str){ at, name.n };
}

const char *tls_option_refuse(struct str name, struct str value, bool is_for_one_broker)
{
	enum tls_option option;
	struct str listener;

	if (!tls_option_parse(name, &listener, &option))
		return NULL;
	if (listener.n == 0)
		return "can change only for one listener: put listener.name.NAME. before it";
	if (!is_for_one_broker)
		return "can change only for one broker: name its id";
	for (size_t i = 0; i < listener.n; i++)
		if (is_upper_case(listener.at[i]))
			return "needs the listener's name in lower case";
	if (options[option].is_secret && !str_has_prefix(value, STR(TLS_ENCRYPTED_PREFIX)))
		return "is a secret that only its broker may see: send the request to that broker";
	return NULL;
}
