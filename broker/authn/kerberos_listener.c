#include "broker/authn/kerberos_listener.h"

#include "common/base/log.h"
#include "common/client/kerberos_login.h"

static bool read_login(struct kerberos_listener *k, const struct sasl_options *o,
		       struct str listener, struct text *why)
{
	const struct jaas_file *f = &o->jaas_file;
	struct str entry = o->jaas;
	struct jaas j = { 0 };
	const char *wrong;

	if (entry.n == 0 && f->path &&
	    (!jaas_find_module(f->path, (struct str){ f->text, f->n }, listener, SASL_GSSAPI,
			       &entry, why) ||
	     entry.n == 0))
		return false;
	if (entry.n > 0 && (wrong = jaas_read(&k->mem, entry, &j))) {
		text_printf(why, "sasl.jaas.config %s", wrong);
		return false;
	}
	wrong = kerberos_login_read(&j, o->kerberos_service, &k->login);
	if (!wrong && k->login.keytab_path.n == 0)
		wrong = "sasl.jaas.config or the JAAS file needs Krb5LoginModule required "
			"useKeyTab=true keyTab=\"FILE\" principal=\"SERVICE/HOST@REALM\";";
	if (wrong)
		text_str(why, str_of(wrong));
	return !wrong;
}

static struct sasl_provider *open_provider(const struct kerberos_listener *k,
					   const struct sasl_provider_ops *ops, enum sasl_role role,
					   struct text *why)
{
	return ops->open(&(struct sasl_provider_conf){ .role = role, .kerberos = k->login }, why);
}

static bool open_initiator(struct kerberos_listener *k, struct text *why)
{
	struct str principal = k->login.principal, realm = k->acceptor->realm;
	const char *wrong = "it must be SERVICE/HOST@REALM";

	if (!str_contains(principal, STR("@")))
		principal = arena_printf(&k->mem, "%.*s@%.*s", (int)principal.n, principal.at,
					 (int)realm.n, realm.at);
	if (!kerberos_name_parse(principal, &k->own_name) || !k->own_name.instance.at ||
	    (wrong = kerberos_rules_map(k->rules, realm, principal, k->own_user))) {
		text_printf(why, "other brokers would refuse the principal %.*s: %s",
			    (int)principal.n, principal.at, wrong);
		return false;
	}
	if (k->login.service.n == 0)
		k->login.service = k->own_name.primary;
	k->initiator = open_provider(k, k->acceptor->ops, SASL_ROLE_PEER, why);
	return k->initiator != NULL;
}

struct kerberos_listener *kerberos_listener_open(const struct sasl_provider_ops *ops,
						 const struct sasl_options *o, struct str listener,
						 bool is_for_peers, struct text *why)
{
	struct kerberos_listener *k = mem_alloc(sizeof(*k));

	arena_init(&k->mem, JAAS_ARENA_BYTES);
	if (!read_login(k, o, listener, why) ||
	    !(k->rules = kerberos_rules_new(o->kerberos_rules, why)) ||
	    !(k->acceptor = open_provider(k, ops, SASL_ROLE_SERVER, why)) ||
	    (is_for_peers && !open_initiator(k, why))) {
		kerberos_listener_free(k);
		return NULL;
	}
	if (k->acceptor->realm.n == 0)
		log_warn("conf",
			 "Kerberos has no default realm, so the rule DEFAULT accepts no principal: "
			 "set default_realm in krb5.conf",
			 F_STR("listener", listener));
	if (kerberos_rules_ignore_realm(k->rules))
		log_warn("conf",
			 "a rule in sasl.kerberos.principal.to.local.rules ignores the realm, so "
			 "equal names of all trusted realms are one user: match $0 in its filter",
			 F_STR("listener", listener));
	return k;
}

void kerberos_listener_free(struct kerberos_listener *k)
{
	if (!k)
		return;
	if (k->initiator)
		k->initiator->ops->close(k->initiator);
	if (k->acceptor)
		k->acceptor->ops->close(k->acceptor);
	kerberos_rules_free(k->rules);
	arena_fini(&k->mem);
	mem_free(k);
}

static bool is_listed(struct str super_users, struct str user)
{
	struct str one;

	while (str_cut(&super_users, ';', &one)) {
		one = str_trim(one);
		if (str_skip_prefix(&one, STR("User:")) && str_eq(one, user))
			return true;
	}
	return false;
}

bool kerberos_listener_is_peer(const struct kerberos_listener *k, struct str principal,
			       struct str user, struct str super_users)
{
	struct kerberos_name name;

	return k->initiator && kerberos_name_parse(principal, &name) && name.instance.at &&
	       str_eq(name.primary, k->own_name.primary) && str_eq(name.realm, k->own_name.realm) &&
	       (str_eq(user, str_of(k->own_user)) || is_listed(super_users, user));
}
