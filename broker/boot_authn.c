#include "broker/boot_authn.h"

#include <stdio.h>

#include "broker/authn/kerberos_listener.h"
#include "broker/authn/oauth_keys.h"
#include "common/base/log.h"
#include "common/crypto/jaas.h"
#include "common/env/address.h"
#include "common/rpc/node_authn.h"

/* Kafka's default is GSSAPI.  It applies where the listener lacks Weir's default. */
static void choose_peer_mechanism(const struct boot *p, struct sasl_conf *c)
{
	const struct conf_row *row =
		conf_find(p->rows, p->n_rows, STR("sasl.mechanism.inter.broker.protocol"));

	if (c->has[SASL_GSSAPI] && !c->has[SASL_SCRAM_256] && !conf_is_set(p->store, row) &&
	    str_eq(c->by[0].to_brokers, str_of(row->def)))
		c->by[0].to_brokers = sasl_name(SASL_GSSAPI);
}

static enum err open_peer(struct boot *p, char *why, size_t cap)
{
	const struct broker_listener *l = &p->conf.listener[p->conf.inter_broker];
	struct uuid salt = p->broker.incarnation;
	enum err e;

	if (!l->sasl.is_on)
		return ERR_OK;
	arena_init(&p->peer_mem, JAAS_ARENA_BYTES);
	if ((e = sasl_conf_peer(&p->peer_mem, &l->sasl, l->name, &p->peer, why, cap)))
		return e;
	for (size_t i = 0; p->peer.password.n > 0 && i < ARRAY_LEN(p->peer.keys); i++) {
		struct scram_keys *k = &p->peer.keys[i];

		k->hash = i == 0 ? HASH_SHA256 : HASH_SHA512;
		k->iterations = SCRAM_ITERATIONS_MIN;
		k->salt = arena_str(&p->peer_mem, (struct str){ (char *)salt.b, sizeof(salt.b) });
		scram_keys_of(k, p->peer.password);
	}
	for (int i = 0; i < p->broker.n_shards; i++)
		p->env[i]->as_peer = &p->peer;
	return ERR_OK;
}

static bool has_only_kerberos(const struct sasl_conf *c)
{
	for (int m = 0; m < SASL_MECHANISMS; m++)
		if (c->has[m] && m != SASL_GSSAPI)
			return false;
	return true;
}

/* Only a warning, because krb5.conf or the KDC may map the names to each other. */
static void check_own_principal(const struct broker_listener *l)
{
	const struct kerberos_listener *k = l->sasl.kerberos;

	if (!str_eq(k->login.service, k->own_name.primary) ||
	    !str_same(str_of(l->advertised.host), k->own_name.instance))
		log_warn("conf",
			 "the principal does not match the service name and the advertised host, "
			 "so logins may fail",
			 F_STR("principal", k->login.principal),
			 F_STR("sasl.kerberos.service.name", k->login.service),
			 F_Z("host", l->advertised.host));
}

/* Earlier releases ignored GSSAPI beside another mechanism, so a mistake there only warns. */
static enum err open_kerberos(struct boot *p, int listener, char *why, size_t cap)
{
	struct str name = p->conf.listener[listener].name;
	struct sasl_conf *c = &p->conf.listener[listener].sasl;
	bool is_for_peers = listener == p->conf.inter_broker &&
			    str_eq(c->by[0].to_brokers, sasl_name(SASL_GSSAPI));
	char cause[SASL_WHY_BYTES];
	struct text t;

	text_init(&t, cause, sizeof(cause));
	c->kerberos = kerberos_listener_open(p->broker.sasl_providers, &c->by[SASL_GSSAPI], name,
					     is_for_peers, &t);
	if (!c->kerberos && (is_for_peers || has_only_kerberos(c))) {
		snprintf(why, cap, "GSSAPI on listener %.*s: %s", (int)name.n, name.at, cause);
		return ERR_INVALID;
	}
	if (!c->kerberos) {
		c->has[SASL_GSSAPI] = false;
		log_warn("conf",
			 "GSSAPI in sasl.enabled.mechanisms is ignored: Kerberos clients cannot "
			 "authenticate",
			 F_STR("listener", name), F_Z("why", cause));
	} else if (is_for_peers) {
		check_own_principal(&p->conf.listener[listener]);
		p->peer.provider = c->kerberos->initiator;
		p->peer.user = c->kerberos->login.principal;
	}
	return ERR_OK;
}

/* A file from Kafka may rely on its default mechanism. */
static void warn_of_unused_kerberos(const struct broker_conf *c)
{
	for (int i = 0; i < c->n_listeners; i++)
		if (c->listener[i].sasl.has[SASL_GSSAPI])
			return;
	if (c->sasl.kerberos_service.n > 0)
		log_warn("conf",
			 "sasl.kerberos.service.name has no effect: add GSSAPI to "
			 "sasl.enabled.mechanisms of a SASL listener",
			 F_STR("sasl.enabled.mechanisms", c->sasl.mechanisms));
}

/* Without credentials the broker still starts: its controller may have no SASL, and one that has
 * will turn it away. */
static void derive_secret(struct boot *p)
{
	struct broker_conf scoped = p->conf;
	struct node_authn authn = { .mechanism = p->conf.sasl.to_controllers,
				    .file = &p->conf.sasl.jaas_file };
	struct str names = p->conf.controller_listeners;
	char scope[256], why[512];

	(void)str_cut(&names, ',', &authn.listener);
	authn.listener = str_trim(authn.listener);
	if (p->secret.n > 0 ||
	    !address_has_sasl(address_protocol(p->conf.security_map, authn.listener)))
		return;
	snprintf(scope, sizeof(scope), "%.*s.%.*s", (int)authn.listener.n, authn.listener.at,
		 (int)authn.mechanism.n, authn.mechanism.at);
	conf_scoped(p->store, authn.listener, &scoped);
	conf_scoped(p->store, str_of(scope), &scoped);
	authn.jaas = scoped.sasl.jaas;
	if (node_authn_dial(&authn, &p->secret, why, sizeof(why)))
		log_warn("conf", "this broker cannot authenticate to the controllers",
			 F_Z("why", why));
	/* Earlier releases ran such a file against a controller without SASL, so refusing one takes
	 * an explicit option. */
	p->secret.is_required = p->secret.n > 0 && p->conf.secret_required &&
				conf_is_set(p->store, conf_find(p->rows, p->n_rows,
								STR("cluster.secret.required")));
}

enum err boot_authn_open(struct boot *p, char *why, size_t cap)
{
	enum err e = ERR_OK;

	warn_of_unused_kerberos(&p->conf);
	choose_peer_mechanism(p, &p->conf.listener[p->conf.inter_broker].sasl);
	for (int i = 0; i < p->conf.n_listeners && !e; i++)
		if (p->conf.listener[i].sasl.has[SASL_GSSAPI])
			e = open_kerberos(p, i, why, cap);
	if (!e)
		e = open_peer(p, why, cap);
	derive_secret(p);
	for (int i = 0; i < p->conf.n_listeners && !e; i++) {
		const struct sasl_conf *c = &p->conf.listener[i].sasl;

		if (c->is_on && c->has[SASL_BEARER])
			e = oauth_keys_open(p->env[0], p->download, &c->by[SASL_BEARER],
					    &p->broker.oauth_keys[i], why, cap);
		p->broker.token_trust[i] = oauth_keys_get_trust(p->broker.oauth_keys[i]);
		p->broker.token_status[i] = oauth_keys_get_status(p->broker.oauth_keys[i]);
	}
	return e;
}

void boot_authn_start(struct boot *p)
{
	for (size_t i = 0; i < ARRAY_LEN(p->broker.oauth_keys); i++)
		oauth_keys_start(p->broker.oauth_keys[i]);
}

void boot_authn_stop(struct boot *p)
{
	for (size_t i = 0; i < ARRAY_LEN(p->broker.oauth_keys); i++)
		oauth_keys_stop(p->broker.oauth_keys[i]);
}

void boot_authn_close(struct boot *p)
{
	for (size_t i = 0; i < ARRAY_LEN(p->broker.oauth_keys); i++)
		oauth_keys_free(p->broker.oauth_keys[i]);
	for (int i = 0; i < p->conf.n_listeners; i++)
		kerberos_listener_free(p->conf.listener[i].sasl.kerberos);
	arena_fini(&p->peer_mem);
	jaas_file_free(&p->conf.sasl.jaas_file);
}
