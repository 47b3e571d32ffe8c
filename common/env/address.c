/* address.c - see address.h. */
#include "common/env/address.h"

#include "common/base/conf/conf.h"
#include "common/base/text.h"

static bool is_host(struct str s)
{
	for (size_t i = 0; i < s.n; i++) {
		uint8_t c = (uint8_t)s.at[i];
		bool is_word = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');

		if (!is_word && c < 0x80 && !strchr("-._:%", c))
			return false;
	}
	return true;
}

/* The last colon separates, so that IPv6 works with brackets and without. */
const char *address_parse(struct str s, struct peer_addr *out)
{
	size_t colon = s.n;
	const char *slip = conf_slip(s);
	struct str host, port;
	int32_t number = -1;
	enum err e;

	if (slip)
		return slip;
	while (colon > 0 && s.at[colon - 1] != ':')
		colon--;
	if (colon == 0)
		return "has no port: write host:port";
	host = (struct str){ s.at, colon - 1 };
	port = (struct str){ s.at + colon, s.n - colon };
	if (host.n >= 2 && host.at[0] == '[' && host.at[host.n - 1] == ']')
		host = (struct str){ host.at + 1, host.n - 2 };
	if (memchr(host.at, '/', host.n) || memchr(host.at, ',', host.n))
		return "has a scheme or a list before its port: write one host:port";
	if (host.n >= sizeof(out->host) || !is_host(host))
		return "has no host name or address before its port";
	e = parse_i32(port, &number);
	if (e == ERR_INVALID)
		return "does not end in a port: write host:port";
	if (e || number < 0 || number > 65535)
		return "has a port that is not between 0 and 65535";
	out->port = number;
	if (host.n)
		memcpy(out->host, host.at, host.n);
	out->host[host.n] = '\0';
	return NULL;
}

const char *address_parse_listener(struct str s, struct str *name, struct peer_addr *out)
{
	const char *sign = s.n ? memmem(s.at, s.n, "://", 3) : NULL;
	const char *slip = conf_slip(s);

	if (slip)
		return slip;
	if (!sign || sign == s.at)
		return "is not NAME://host:port";
	*name = (struct str){ s.at, (size_t)(sign - s.at) };
	return address_parse((struct str){ sign + 3, s.n - name->n - 3 }, out);
}

/* Null: it does not begin so. */
static struct str behind(struct str s, struct str head)
{
	if (s.n < head.n || !str_same((struct str){ s.at, head.n }, head))
		return (struct str){ 0 };
	return (struct str){ s.at + head.n, s.n - head.n };
}

struct str address_file(struct str url)
{
	return behind(url, STR("file:///")).n > 0 ? behind(url, STR("file://")) : (struct str){ 0 };
}

const char *address_check_web(struct str url)
{
	struct str rest = behind(url, STR("https://")), host;
	struct peer_addr at;
	char with_port[sizeof(at.host) + 8];
	const char *why;
	struct text t;

	if (str_null(rest))
		rest = behind(url, STR("http://"));
	if (!str_cut(&rest, '/', &host))
		return "does not begin with https:// or http://";
	for (size_t i = 0; i < url.n; i++)
		if (url.at[i] <= ' ' || url.at[i] > '~' || url.at[i] == '#')
			return "has a character that must be percent-encoded in a URL";
	if (host.n == 0 || host.at[0] == ':' || host.n >= sizeof(at.host) ||
	    memchr(host.at, '@', host.n))
		return "needs a host, without a user";
	text_init(&t, with_port, sizeof(with_port));
	text_str(&t, host);
	if (host.at[host.n - 1] == ']' || !memchr(host.at, ':', host.n))
		text_str(&t, STR(":80"));
	if ((why = address_parse((struct str){ t.at, t.n }, &at)))
		return why;
	return at.host[0] && at.port > 0 ? NULL : "has no host that a client could connect to";
}

bool address_is_any(const char *host)
{
	return !host[0] || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

bool address_names(struct str list, struct str name)
{
	struct str one;

	while (str_cut(&list, ',', &one))
		if (str_same(str_trim(one), name))
			return true;
	return false;
}

struct str address_protocol(struct str map, struct str name)
{
	struct str one, of;

	while (str_cut(&map, ',', &one))
		if (str_cut(&one, ':', &of) && str_same(str_trim(of), name) && !str_null(one))
			return str_trim(one);
	return name;
}

const char *address_refuse_protocol(struct str protocol)
{
	return address_names(STR("PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"), protocol)
		       ? NULL
		       : "listener.security.protocol.map must give its protocol, as in NAME:SSL";
}

bool address_has_tls(struct str protocol)
{
	return address_names(STR("SSL,SASL_SSL"), protocol);
}

bool address_has_sasl(struct str protocol)
{
	return address_names(STR("SASL_PLAINTEXT,SASL_SSL"), protocol);
}
