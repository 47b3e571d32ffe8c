#include "broker/boot_authn.h"

#include <stdio.h>

#include "broker/authn/oauth_keys.h"
#include "common/base/log.h"
#include "common/crypto/jaas.h"
#include "common/env/address.h"
#include "common/rpc/node_authn.h"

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
	for (size_t i = 0; i < ARRAY_LEN(p->peer.keys); i++) {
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
	enum err e = open_peer(p, why, cap);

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
	arena_fini(&p->peer_mem);
	jaas_file_free(&p->conf.sasl.jaas_file);
}
