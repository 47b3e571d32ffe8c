/* broker_listeners.c - listeners, advertised.listeners and inter.broker.listener.name become one
 * list.  Rules and defaults are Kafka's. */
#include "broker/config/broker_listeners.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/env/address.h"

static enum err add_all(struct broker_conf *, char *why, size_t cap);
static enum err add(struct broker_conf *, struct str text, char *why, size_t cap);
static enum err advertise_all(struct broker_conf *, char *why, size_t cap);
static void advertise_host(struct broker_conf *, struct peer_addr *);
static enum err choose_inter_broker(struct broker_conf *, char *why, size_t cap);

enum err broker_listeners_finish(struct broker_conf *c, char *why, size_t cap)
{
	enum err e;

	c->n_listeners = c->inter_broker = 0;
	if ((e = add_all(c, why, cap)) || (e = advertise_all(c, why, cap)))
		return e;
	return choose_inter_broker(c, why, cap);
}

/* A comma at the end of the list is no listener. */
static enum err add_all(struct broker_conf *c, char *why, size_t cap)
{
	struct str rest = c->listeners, one;
	enum err e;

	while (str_cut(&rest, ',', &one))
		if (str_trim(one).n && (e = add(c, str_trim(one), why, cap)))
			return e;
	if (c->n_listeners > 0)
		return ERR_OK;
	snprintf(why, cap, "listeners: a broker needs one, for example PLAINTEXT://127.0.0.1:9092");
	return ERR_INVALID;
}

/* One name twice is for a machine that has an IPv4 and an IPv6 address, on one port. */
static bool is_other_family(const struct peer_addr *a, const struct peer_addr *b)
{
	return a->port == b->port && !strchr(a->host, ':') != !strchr(b->host, ':');
}

/* As others are told it, whatever the case in the file. */
static struct str in_capitals(struct str protocol)
{
	struct str known = STR("SSL,SASL_PLAINTEXT,SASL_SSL"), one;

	while (str_cut(&known, ',', &one))
		if (str_same(one, protocol))
			return one;
	return STR("PLAINTEXT");
}

static enum err add(struct broker_conf *c, struct str text, char *why, size_t cap)
{
	struct broker_listener l = { 0 };
	const char *wrong = address_parse_listener(text, &l.name, &l.bind);

	if (!wrong && address_names(c->controller_listeners, l.name))
		return ERR_OK; /* of a shared file */
	if (!wrong && c->n_listeners == BROKER_LISTENERS_MAX)
		wrong = "is one too many";
	if (wrong) {
		snprintf(why, cap, "listeners: '%.*s' %s", (int)text.n, text.at, wrong);
		return ERR_INVALID;
	}
	for (int32_t i = 0; i < c->n_listeners; i++)
		if (str_same(c->listener[i].name, l.name) &&
		    !is_other_family(&c->listener[i].bind, &l.bind)) {
			snprintf(why, cap,
				 "listeners: two are called %.*s: give each a name of its own, and "
				 "its "
				 "protocol in listener.security.protocol.map",
				 (int)l.name.n, l.name.at);
			return ERR_INVALID;
		}
	l.protocol = address_protocol(c->security_map, l.name);
	if ((wrong = address_refuse_protocol(l.protocol))) {
		snprintf(why, cap, "listener %.*s with protocol %.*s: %s", (int)l.name.n, l.name.at,
			 (int)l.protocol.n, l.protocol.at, wrong);
		return ERR_UNSUPPORTED;
	}
	l.protocol = in_capitals(l.protocol);
	l.advertised = l.bind;
	c->listener[c->n_listeners++] = l;
	return ERR_OK;
}

/* ---- what others are told -------------------------------------------------------------------- */

static enum err advertise(struct broker_conf *c, struct str text, char *why, size_t cap)
{
	struct str name = { 0 };
	struct peer_addr at;
	const char *wrong = address_parse_listener(text, &name, &at);
	bool is_known = !wrong && address_names(c->controller_listeners, name);

	for (int32_t i = 0; !wrong && i < c->n_listeners; i++)
		if (str_same(c->listener[i].name, name)) {
			c->listener[i].advertised = at;
			is_known = true;
		}
	if (is_known)
		return ERR_OK;
	snprintf(why, cap, "advertised.listeners: '%.*s' %s", (int)text.n, text.at,
		 wrong ? wrong : "has a name that is not among listeners");
	return ERR_INVALID;
}

static enum err advertise_all(struct broker_conf *c, char *why, size_t cap)
{
	struct str rest = c->advertised_listeners, one;
	enum err e;

	while (str_cut(&rest, ',', &one))
		if (str_trim(one).n && (e = advertise(c, str_trim(one), why, cap)))
			return e;
	for (int32_t i = 0; i < c->n_listeners; i++)
		advertise_host(c, &c->listener[i].advertised);
	return ERR_OK;
}

/* Every address of a machine is none to give a client: it gets the machine's name. */
static void advertise_host(struct broker_conf *c, struct peer_addr *at)
{
	if (address_is_any(at->host))
		snprintf(at->host, sizeof(at->host), "%s",
			 c->host_name[0] != '\0' ? c->host_name : "localhost");
}

/* The one that is named, else the one called PLAINTEXT, else the first. */
static enum err choose_inter_broker(struct broker_conf *c, char *why, size_t cap)
{
	bool is_named = c->inter_broker_listener.n > 0;
	struct str want = is_named ? c->inter_broker_listener : c->inter_broker_protocol;

	for (int32_t i = 0; i < c->n_listeners; i++)
		if (str_same(c->listener[i].name, want.n ? want : STR("PLAINTEXT"))) {
			c->inter_broker = i;
			return ERR_OK;
		}
	if (!want.n || (!is_named && str_same(want, STR("PLAINTEXT"))))
		return ERR_OK;
	snprintf(why, cap, "%s: %.*s is not among listeners",
		 is_named ? "inter.broker.listener.name" : "security.inter.broker.protocol",
		 (int)want.n, want.at);
	return ERR_INVALID;
}
